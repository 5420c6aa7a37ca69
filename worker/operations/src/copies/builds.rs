//! Saves this program's components once a repository pins them. A later program contains only
//! releases, but must still render what a build from source has pinned: to go on working until the
//! pin moves, to show that difference, and to revert it.

use std::cmp::Reverse;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context as _, Result};
use windlass_model::ids::Digest;
use windlass_render::component::ORIGIN_FILE;

use super::catalog::{self, ByName, ComponentCatalog};
use super::origin;
use crate::console::Console;

/// Where `windlass worker install` puts a saved build.
const INSTALLED: &str = "/usr/local/share/windlass";
/// A saved build is deleted once so many others were used after it, and it was unused for so long.
const KEPT_BUILDS: usize = 10;
const KEPT_UNUSED: Duration = Duration::from_secs(180 * 24 * 3600);

/// The folder for saved builds in the user's data directory.
pub(crate) fn user_folder() -> Option<PathBuf> {
    let absolute = |name| {
        std::env::var_os(name)
            .map(PathBuf::from)
            .filter(|path| path.is_absolute())
    };
    // A follower's HOME is /nonexistent, which a worker with root would otherwise create.
    let home = absolute("HOME").filter(|home| home.is_dir());
    let data = absolute("XDG_DATA_HOME").or_else(|| Some(home?.join(".local/share")));
    Some(data?.join("windlass"))
}

pub(crate) fn file_name(digest: &Digest) -> String {
    format!("components-{digest}.tar")
}

/// For the commands that write a pin on this program's components.
pub fn save_or_warn(catalog: &ComponentCatalog, console: &dyn Console) {
    if let Err(error) = save(catalog) {
        console.error(&format!(
            "warning: cannot save the pinned components: {error:#}. If you built this program from source, a later one will not find them, and cannot undo its `windlass component update`."
        ));
    }
}

pub(super) fn save(catalog: &ComponentCatalog) -> Result<()> {
    let folder = catalog.builds_folder.as_ref().context("HOME is not set")?;
    let path = folder.join(file_name(catalog.digest()));
    if path.exists() {
        mark_used(&path);
        return Ok(());
    }
    let file = fs::create_dir_all(folder).and_then(|()| tempfile::NamedTempFile::new_in(folder));
    let mut archive = tar::Builder::new(file.with_context(|| folder.display().to_string())?);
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
    // The next saved build tries again.
    drop(delete_unused(folder));
    Ok(())
}

/// The time of a saved build is that of its last use.
fn mark_used(path: &Path) {
    drop(File::open(path).and_then(|file| file.set_modified(SystemTime::now())));
}

fn delete_unused(folder: &Path) -> std::io::Result<()> {
    let mut builds = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with("components-") && name.ends_with(".tar") {
            builds.push((entry.metadata()?.modified()?, entry.path()));
        }
    }
    builds.sort_by_key(|(used, _)| Reverse(*used));
    for (used, path) in builds.iter().skip(KEPT_BUILDS) {
        if used.elapsed().is_ok_and(|age| age > KEPT_UNUSED) {
            fs::remove_file(path)?;
        }
    }
    Ok(())
}

pub(crate) fn archive(catalog: &ComponentCatalog, digest: &Digest) -> Option<Vec<u8>> {
    let own = catalog.builds_folder.as_deref();
    let mut folders = own.into_iter().chain([Path::new(INSTALLED)]);
    folders.find_map(|folder| {
        let path = folder.join(file_name(digest));
        mark_used(&path);
        fs::read(path).ok()
    })
}

/// The saved components, each with its `.origin`. The caller must verify their digest.
pub(super) fn load(catalog: &ComponentCatalog, digest: &Digest) -> Option<ByName> {
    catalog::unpack(archive(catalog, digest)?.as_slice()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_builds_that_are_old_and_many_are_deleted() {
        for (days, left) in [(0, 12), (200, 10)] {
            let folder = tempfile::tempdir().unwrap();
            let names = (0..12).map(|number| format!("components-{number}.tar"));
            for (age, name) in (days..).zip(names.chain(["worker.db".to_owned()])) {
                let used = SystemTime::now() - Duration::from_secs(age * 24 * 3600);
                let file = File::create(folder.path().join(name)).unwrap();
                file.set_modified(used).unwrap();
            }
            mark_used(&folder.path().join("components-11.tar"));
            delete_unused(folder.path()).unwrap();
            assert_eq!(fs::read_dir(folder.path()).unwrap().count(), left + 1);
            for name in ["components-0.tar", "components-11.tar", "worker.db"] {
                assert!(folder.path().join(name).exists(), "{name}");
            }
        }
    }
}
