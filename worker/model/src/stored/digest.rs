//! The digest of a release, which is taken of its stored form.

use std::collections::BTreeMap;

use super::tasks::is_tasks;
use crate::ids::{Digest, NodePath};
use crate::release::{FileMeta, ReleaseMeta};

/// What identifies the release if it has these files: paths, contents, modes, owners, components
/// and packages. Gates, checks and provenance may change without a node's turn. What is run between
/// rolls may not, because it is read from the node.
pub fn release_digest(release: &ReleaseMeta, files: &BTreeMap<NodePath, FileMeta>) -> Digest {
    let mut parts = Vec::new();
    for (path, file) in files {
        parts.push(format!(
            "{path} {} {} {} {}",
            file.digest, file.mode, file.owner, file.component
        ));
    }
    for component in &release.stored_components() {
        let packages = component.packages.join(" ");
        parts.push(format!("{} {packages}", component.name));
        if component.needs_membership_checks() || is_tasks(component) {
            let commands = (
                &component.apply,
                &component.drain,
                &component.undrain,
                &component.remove,
                &component.units,
            );
            let all = (
                &component.members,
                &component.needs,
                &component.watch,
                commands,
            );
            parts.push(serde_json::to_string(&all).unwrap_or_default());
        }
    }
    Digest::of_parts(parts.iter().map(String::as_bytes))
}
