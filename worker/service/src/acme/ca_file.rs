//! The roots in `ca_file` of worker.yaml, which the worker trusts beside an authority's own. Set
//! once for the process, like the machine's roots.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

static FURTHER: OnceLock<PathBuf> = OnceLock::new();

/// Trusts the authorities in this PEM file for all orders. Each session reads the file again.
pub fn trust_also(file: &Path) {
    drop(FURTHER.set(file.to_path_buf()));
}

/// The current content of `ca_file`.
pub(super) fn further() -> Option<Vec<u8>> {
    let file = FURTHER.get()?;
    let read = std::fs::read(file);
    if let Err(error) = &read {
        tracing::warn!(file = %file.display(), %error, "cannot read `ca_file`; its roots are not trusted");
    }
    read.ok()
}
