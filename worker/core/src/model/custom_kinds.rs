//! Kinds that the repository defines: `definitions/<kind>/*.yaml`, validated against the
//! `schema.json` in the same folder.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;

use super::kind_schema::KindSchema;
use super::names::Label;
use super::{Defined, ModelCache};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::snapshot::{Snapshot, SnapshotEntry};

pub(super) type CustomKinds = BTreeMap<Label, BTreeMap<Label, Defined<Value>>>;

const FOLDER: &str = "definitions/";

/// A file in the folder of a kind.
struct OwnFile<'a> {
    path: &'a str,
    name: &'a str,
    bytes: &'a [u8],
}

pub(super) fn load(
    snapshot: &Snapshot,
    cache: &ModelCache,
    findings: &mut Findings,
) -> CustomKinds {
    let mut kinds: BTreeMap<&str, Vec<OwnFile<'_>>> = BTreeMap::new();
    let entries = snapshot.entries.range(FOLDER.to_owned()..);
    for (path, entry) in entries.take_while(|(path, _)| path.starts_with(FOLDER)) {
        let (SnapshotEntry::File(bytes), Some((kind, file))) =
            (entry, path[FOLDER.len()..].split_once('/'))
        else {
            continue;
        };
        kinds.entry(kind).or_default().push(OwnFile {
            path,
            name: file,
            bytes,
        });
    }
    let mut own = CustomKinds::new();
    for (kind, files) in kinds {
        match kind.parse::<Label>() {
            Ok(label) => {
                own.insert(label, definitions(snapshot, kind, &files, cache, findings));
            }
            Err(why) => findings.push(
                Finding::error(codes::BAD_FILE_NAME, why)
                    .at(Location::file(format!("{FOLDER}{kind}"))),
            ),
        }
    }
    own
}

fn definitions(
    snapshot: &Snapshot,
    kind: &str,
    files: &[OwnFile<'_>],
    cache: &ModelCache,
    findings: &mut Findings,
) -> BTreeMap<Label, Defined<Value>> {
    let schema = KindSchema::read(snapshot, kind, &format!("{FOLDER}{kind}/schema.json"))
        .map_err(|finding| findings.push(*finding))
        .ok();
    let mut definitions = BTreeMap::new();
    for OwnFile { path, name, bytes } in files {
        let Some(stem) = name.strip_suffix(".yaml") else {
            continue;
        };
        let name = match stem.parse::<Label>() {
            Ok(name) => name,
            Err(why) => {
                findings.push(Finding::error(codes::BAD_FILE_NAME, why).at(Location::file(*path)));
                continue;
            }
        };
        match cache.own.parse(path, bytes) {
            Ok(mut value) => {
                if let Some(schema) = &schema {
                    findings.extend(schema.fit(&mut value, path, bytes));
                }
                definitions.insert(
                    name,
                    Defined {
                        file: Arc::from(*path),
                        value,
                    },
                );
            }
            Err(errors) => findings.extend(errors),
        }
    }
    definitions
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_kind_of_ones_own_is_read_as_kindly_as_the_others() {
        let schema = r##"{ "$defs": { "texts": { "type": "array", "items": { "type": "string" } } },
            "properties": { "on": { "$ref": "#/$defs/texts" }, "tags": { "type": "array" } } }"##;
        let files = [
            ("definitions/volume/schema.json", schema),
            ("definitions/volume/data.yaml", "on: 7\ntags:\n"),
        ];
        let mut findings = Findings::default();
        let snapshot = Snapshot::of_texts("c", files);
        let kinds = load(&snapshot, &ModelCache::default(), &mut findings);
        assert_eq!(findings, Findings::default());
        assert_eq!(*kinds["volume"]["data"].value, json!({ "on": ["7"] }));
    }
}
