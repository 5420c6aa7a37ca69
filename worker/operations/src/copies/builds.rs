//! Saves this program's components once a repository pins them. A later program contains only
//! releases, but must still render what a build from source has pinned: to go on working until the
//! pin moves, to show that difference, and to revert it.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use anyhow::{Context as _, Result};
use windlass_model::ids::Digest;
use windlass_render::component::ORIGIN_FILE;

use super::catalog::{self, ByName, ComponentCatalog};
use super::origin;

/// Where `windlass worker install` puts a saved build.
const INSTALLED: &str = "/usr/local/share/windlass";

static WORKER_STATE: OnceLock<PathBuf> = OnceLock::new();

/// Saves builds in a worker's state directory, instead of in the user's data directory.
pub fn use_worker_state(state: &Path) {
    WORKER_STATE.get_or_init(|| state.to_owned());
}

fn folder() -> Option<PathBuf> {
    let absolute = |name| {
        std::env::var_os(name)
            .map(PathBuf::from)
            .filter(|path| path.is_absolute())
    };
    // A follower's HOME is /nonexistent, which a worker with root would otherwise create.
    let home = absolute("HOME").filter(|home| home.is_dir());
    let data = absolute("XDG_DATA_HOME").or_else(|| Some(home?.join(".local/share")));
    WORKER_STATE
        .get()
        .cloned()
        .or_else(|| Some(data?.join("windlass")))
}

pub(crate) fn file_name(digest: &Digest) -> String {
    format!("components-{digest}.tar")
}

pub(super) fn save(catalog: &ComponentCatalog) -> Result<()> {
    let folder = folder().context("HOME is not set")?;
    let path = folder.join(file_name(catalog.digest()));
    if path.exists() {
        return Ok(());
    }
    fs::create_dir_all(&folder)?;
    let mut archive = tar::Builder::new(tempfile::NamedTempFile::new_in(&folder)?);
    for (name, files) in &catalog.today {
        let origin = origin::text(catalog, name, None)?;
        let files = files.iter().map(|(file, bytes)| (file.as_str(), &**bytes));
        for (file, bytes) in files.chain([(ORIGIN_FILE, origin.as_bytes())]) {
            let mut header = tar::Header::new_gnu();
            header.set_size(bytes.len() as u64);
            header.set_mode(0o644);
            archive.append_data(&mut header, format!("{name}/{file}"), bytes)?;
        }
    }
    let file = archive.into_inner()?;
    // Root may write it for the worker's user.
    file.as_file()
        .set_permissions(Permissions::from_mode(0o644))?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    Ok(())
}

pub(crate) fn archive(digest: &Digest) -> Option<Vec<u8>> {
    let mut folders = folder().into_iter().chain([INSTALLED.into()]);
    folders.find_map(|folder| fs::read(folder.join(file_name(digest))).ok())
}

/// The saved components, each with its `.origin`. The caller must verify their digest.
pub(super) fn load(digest: &Digest) -> Option<ByName> {
    catalog::unpack(archive(digest)?.as_slice()).ok()
}
