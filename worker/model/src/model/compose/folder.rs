//! Finds the stacks of a repository, and the files of each.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::codes::definitions as codes;
use crate::finding::{Finding, Location};
use crate::snapshot::{Snapshot, SnapshotEntry};

/// In Compose's order of preference.
pub(super) const COMPOSE_FILES: [&str; 4] = [
    "compose.yaml",
    "compose.yml",
    "docker-compose.yaml",
    "docker-compose.yml",
];

/// The `reader` of a kind's schema.
pub(super) fn reader(snapshot: &Snapshot, schema: &str) -> Option<Value> {
    let schema: Value = serde_json::from_slice(snapshot.file(schema)?).ok()?;
    schema.get("reader").cloned()
}

/// Whether the schema lists this in `features`. An owner's copy of the component may predate it.
pub(super) fn has_feature(snapshot: &Snapshot, schema: &str, feature: &str) -> bool {
    let bytes = snapshot.file(schema).unwrap_or_default();
    let schema: Value = serde_json::from_slice(bytes).unwrap_or_default();
    schema["features"]
        .as_array()
        .is_some_and(|features| features.iter().any(|listed| listed == feature))
}

/// Whether the definitions of the kind with this schema are Compose files.
pub(in crate::model) fn is_compose(snapshot: &Snapshot, schema: &str) -> bool {
    reader(snapshot, schema).is_some_and(|reader| reader == "compose")
}

/// The files below a folder, by their paths within it.
pub(super) fn files<'a>(snapshot: &'a Snapshot, folder: &str) -> Vec<(&'a str, &'a [u8])> {
    let prefix = format!("{folder}/");
    let entries = snapshot.entries.range(prefix.clone()..);
    let below = entries.map_while(|(path, entry)| Some((path.strip_prefix(&prefix)?, entry)));
    let files = below.filter_map(|(path, entry)| match entry {
        SnapshotEntry::File(bytes) => Some((path, &**bytes)),
        _ => None,
    });
    files.collect()
}

pub(in crate::model) fn stack_names<'a>(snapshot: &'a Snapshot, kind: &str) -> BTreeSet<&'a str> {
    let paths = files(snapshot, kind).into_iter();
    let names = paths.filter_map(|(path, _)| Some(path.split_once('/')?.0));
    names.filter(|name| !name.starts_with('.')).collect()
}

/// A file directly in the kind's folder belongs to no stack.
pub(super) fn strays(snapshot: &Snapshot, kind: &str) -> Vec<Finding> {
    let names = files(snapshot, kind).into_iter().map(|(path, _)| path);
    let strays = names.filter(|name| !name.contains('/') && !name.ends_with(".md"));
    let strays = strays.filter(|name| *name == ".env" || !name.starts_with('.'));
    let findings = strays.map(|name| {
        let at = Location::file(format!("{kind}/{name}"));
        let message = "nothing reads this file: each stack has a folder";
        match name.rsplit_once('.') {
            Some((stem, "yaml" | "yml")) => {
                let stack = if COMPOSE_FILES.contains(&name) {
                    "NAME"
                } else {
                    stem
                };
                let finding = Finding::error(codes::UNKNOWN_FILE, message).at(at);
                finding.hint(format!("move it to `{kind}/{stack}/compose.yaml`"))
            }
            _ => Finding::warning(codes::UNKNOWN_FILE, message)
                .at(at)
                .hint("move it into the folder of the stack that uses it"),
        }
    });
    findings.collect()
}

/// The path of a stack's Compose file. `report` gets those that Compose would read beside it.
pub(super) fn compose_file(
    snapshot: &Snapshot,
    folder: &str,
    report: &mut dyn FnMut(Finding),
) -> Option<String> {
    let paths = COMPOSE_FILES.map(|name| format!("{folder}/{name}"));
    let exists = |path: &String| snapshot.entries.contains_key(path);
    let mut present = paths.iter().filter(|path| exists(path));
    let Some(first) = present.next() else {
        let (name, _) = *files(snapshot, folder).first()?;
        let finding = Finding::error(codes::UNKNOWN_FILE, format!("{folder} has no compose.yaml"));
        let finding = finding.at(Location::file(format!("{folder}/{name}")));
        report(finding.hint("name the stack's Compose file `compose.yaml`, or delete the folder"));
        return None;
    };
    let overrides = paths.iter().filter_map(|path| {
        let (stem, extension) = path.rsplit_once('.')?;
        Some(format!("{stem}.override.{extension}")).filter(exists)
    });
    for other in present.cloned().chain(overrides) {
        let finding = Finding::error(codes::UNKNOWN_FILE, "a stack has only one Compose file");
        let hint =
            format!("merge what the cluster needs into {first}, and remove this file from Git");
        report(finding.at(Location::file(other)).hint(hint));
    }
    Some(first.clone())
}
