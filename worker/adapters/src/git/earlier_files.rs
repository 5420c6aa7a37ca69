//! Files that a commit is rolled out without: they are read from earlier commits instead.

use std::collections::BTreeMap;
use std::io::{self, Write as _};
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// For each path, the commit that has the version in use, or that lacks the file.
pub type EarlierFiles = BTreeMap<String, String>;

/// A note in the mirror's folder. One that is missing or damaged counts as empty.
pub(super) fn read<T: DeserializeOwned + Default>(mirror: &Path, name: &str) -> T {
    let bytes = std::fs::read(mirror.join("windlass").join(name)).unwrap_or_default();
    serde_json::from_slice(&bytes).unwrap_or_default()
}

pub(super) fn write(mirror: &Path, name: &str, value: &impl Serialize) -> io::Result<()> {
    let dir = mirror.join("windlass");
    if !dir.exists() {
        std::fs::create_dir(&dir)?;
    }
    let mut file = tempfile::NamedTempFile::new_in(&dir)?;
    file.write_all(&serde_json::to_vec(value)?)?;
    file.as_file().sync_all()?;
    file.persist(dir.join(name))?;
    Ok(())
}
