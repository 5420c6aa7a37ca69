//! Finds the product's crates, so that the tests that read sources miss no new one.

use std::fs;
use std::path::{Path, PathBuf};

/// Each crate's name in Rust, and its folder `src`.
pub(super) fn crates() -> Vec<(String, PathBuf)> {
    let worker = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut crates = vec![("windlass".to_owned(), worker.join("src"))];
    for entry in fs::read_dir(worker).unwrap().map(Result::unwrap) {
        if entry.path().join("Cargo.toml").is_file() {
            let name = format!("windlass_{}", entry.file_name().display());
            crates.push((name, entry.path().join("src")));
        }
    }
    crates.sort();
    crates
}
