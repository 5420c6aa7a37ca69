//! The files that every new repository starts with.

use std::collections::BTreeMap;

use include_dir::DirEntry;
use windlass_core::component::ORIGIN_FILE;

use crate::cli::BuiltInFiles;
use crate::copies::origin;

/// The template by path, without the components that only `component add` brings.
pub(super) fn files(built_in: &BuiltInFiles) -> anyhow::Result<BTreeMap<String, Vec<u8>>> {
    let catalog = built_in.components()?;
    let mut files = BTreeMap::new();
    let mut entries: Vec<&DirEntry<'_>> = built_in.starter.entries().iter().collect();
    while let Some(entry) = entries.pop() {
        entries.extend(entry.children());
        if let Some(file) = entry.as_file() {
            files.insert(file.path().display().to_string(), file.contents().to_vec());
        }
    }
    for name in catalog
        .names()
        .filter(|name| !catalog.index.init.contains(*name))
    {
        let folder = format!("components/{name}/");
        files.retain(|path, _| !path.starts_with(&folder));
    }
    for name in &catalog.index.init {
        let text = origin::text(&catalog, name, None)?;
        files.insert(
            format!("components/{name}/{ORIGIN_FILE}"),
            text.into_bytes(),
        );
    }
    Ok(files)
}
