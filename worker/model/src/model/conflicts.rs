//! Refuses conflict markers in the files that Windlass uses.

use memchr::memmem;

use super::files::{brought_folders, holds_root, is_read};
use crate::codes::components as codes;
use crate::finding::{Finding, Location};
use crate::snapshot::{ATTRIBUTES_FILE, Snapshot, conflict_marker, first_marker};

pub(super) fn unresolved(snapshot: &Snapshot) -> Vec<Finding> {
    let brought = brought_folders(snapshot);
    let cluster = String::from_utf8_lossy(snapshot.file("cluster.yaml").unwrap_or_default());
    let is_used = |path: &str| {
        let folder = path.split_once('/').map(|(folder, _)| folder);
        is_read(path)
            || path == ATTRIBUTES_FILE
            || folder.is_some_and(|folder| brought.contains(folder))
            || holds_root(&cluster, path)
    };
    let findings = snapshot.entries.keys().filter_map(|path| {
        let bytes = snapshot.file(path)?;
        let line = first_marker(bytes).filter(|_| is_used(path))?;
        if conflict_marker(path, bytes).is_none() && !is_named_by_component(snapshot, path) {
            return None;
        }
        let message = "the file has an unresolved merge conflict";
        let hint =
            "keep the lines that you want, and delete the markers <<<<<<<, ======= and >>>>>>>";
        let finding = Finding::error(codes::CONFLICT_MARKER, message);
        Some(finding.at(Location::new(path, line, 1)).hint(hint))
    });
    findings.collect()
}

/// A component can install a file that looks like a note or a backup.
fn is_named_by_component(snapshot: &Snapshot, path: &str) -> bool {
    let below = path.strip_prefix("components/");
    below
        .and_then(|below| below.split_once('/'))
        .and_then(|(name, file)| {
            let definition = snapshot.file(&format!("components/{name}/component.yaml"))?;
            let file_or_folder = file.split_inclusive('/').next()?;
            memmem::find(definition, file_or_folder.as_bytes())
        })
        .is_some()
}
