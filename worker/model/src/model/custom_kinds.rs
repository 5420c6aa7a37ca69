//! Kinds that the repository defines, each with a JSON Schema: `definitions/<kind>/*.yaml` with the
//! `schema.json` beside them, and `<kind>/*.yaml` where a component brings `kinds/<kind>.json`.

use std::collections::BTreeMap;

use serde_json::Value;

use super::compose::folder::{is_compose, stack_names};
use super::files::{self, brought_kinds};
use super::kind_schema::KindSchema;
use super::names::Label;
use super::references::References;
use super::{Defined, ModelCache};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::snapshot::{Snapshot, SnapshotEntry};

pub(super) type CustomKinds = BTreeMap<Label, BTreeMap<Label, Defined<Value>>>;

const FOLDER: &str = "definitions/";

struct Kind<'a> {
    /// Where its definitions are, with a slash at the end.
    folder: String,
    schema: String,
    /// Path, name and content of each.
    files: Vec<(&'a str, &'a str, &'a [u8])>,
}

/// `references`: what a definition may name beside those of these kinds.
pub(super) fn load(
    snapshot: &Snapshot,
    cache: &ModelCache,
    mut references: References,
    findings: &mut Findings,
) -> CustomKinds {
    let kinds = kinds(snapshot, findings);
    for (name, kind) in &kinds {
        references.add(name, kind.files.iter().map(|(_, name, _)| name));
        if is_compose(snapshot, &kind.schema) {
            references.add(name, stack_names(snapshot, name));
        }
    }
    let mut own = CustomKinds::new();
    for (name, kind) in kinds {
        match name.parse::<Label>() {
            Ok(label) => {
                let schema = KindSchema::read(snapshot, name, &kind.schema, &references);
                let schema = schema.map_err(|finding| findings.push(*finding)).ok();
                own.insert(label, definitions(&kind, schema.as_ref(), cache, findings));
            }
            Err(why) => findings.push(
                Finding::error(codes::BAD_FILE_NAME, why)
                    .at(Location::file(kind.folder.trim_end_matches('/'))),
            ),
        }
    }
    own
}

fn below<'a>(
    snapshot: &'a Snapshot,
    folder: &str,
) -> impl Iterator<Item = (&'a str, &'a str, &'a [u8])> {
    let entries = snapshot.entries.range(folder.to_owned()..);
    let entries =
        entries.map_while(move |(path, own)| Some((path, path.strip_prefix(folder)?, own)));
    entries.filter_map(|(path, rest, entry)| match entry {
        SnapshotEntry::File(bytes) => Some((path.as_str(), rest, &**bytes)),
        _ => None,
    })
}

fn kinds<'a>(snapshot: &'a Snapshot, findings: &mut Findings) -> BTreeMap<&'a str, Kind<'a>> {
    let mut kinds: BTreeMap<&str, Kind<'_>> = BTreeMap::new();
    for (path, rest, bytes) in below(snapshot, FOLDER) {
        let Some((name, file)) = rest.split_once('/') else {
            continue;
        };
        let kind = kinds.entry(name).or_insert_with(|| Kind {
            folder: format!("{FOLDER}{name}/"),
            schema: format!("{FOLDER}{name}/schema.json"),
            files: Vec::new(),
        });
        let stem = file.strip_suffix(".yaml");
        kind.files.extend(stem.map(|stem| (path, stem, bytes)));
    }
    for (name, schema) in brought_kinds(snapshot) {
        if files::is_taken(name) || kinds.contains_key(name) {
            let message = format!("the name `{name}` is taken by another kind or folder");
            let finding = Finding::error(codes::BAD_FILE_NAME, message).at(Location::file(schema));
            findings.push(finding.hint("rename this file"));
            continue;
        }
        let folder = format!("{name}/");
        let is_plain = !is_compose(snapshot, schema);
        let files = below(snapshot, &folder).filter(|_| is_plain);
        let files = files.filter_map(|(path, rest, bytes)| {
            Some((path, files::definition_name(name, rest)?, bytes))
        });
        let (files, schema) = (files.collect(), schema.to_owned());
        let kind = Kind {
            folder,
            schema,
            files,
        };
        kinds.insert(name, kind);
    }
    kinds
}

fn definitions(
    kind: &Kind<'_>,
    schema: Option<&KindSchema>,
    cache: &ModelCache,
    findings: &mut Findings,
) -> BTreeMap<Label, Defined<Value>> {
    let mut definitions = BTreeMap::new();
    for (path, stem, bytes) in &kind.files {
        let name = match stem.parse::<Label>() {
            Ok(name) => name,
            Err(why) => {
                findings.push(Finding::error(codes::BAD_FILE_NAME, why).at(Location::file(*path)));
                continue;
            }
        };
        match cache.own.parse(path, bytes) {
            Ok(mut definition) => {
                if let Some(schema) = schema {
                    findings.extend(schema.fit(&mut definition, bytes));
                }
                definitions.insert(name, definition);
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
        let kinds = load(
            &snapshot,
            &ModelCache::default(),
            References::default(),
            &mut findings,
        );
        assert_eq!(findings, Findings::default());
        assert_eq!(*kinds["volume"]["data"].value, json!({ "on": ["7"] }));
    }

    const STACKS: &str = r##"{ "$defs": { "node": { "type": "string", "refers_to": "nodes" } },
        "properties": { "on": { "type": "array", "items": { "$ref": "#/$defs/node" } },
            "after": { "type": "string", "refers_to": "stacks" },
            "role": { "refers_to": "roles" }, "refers_to": { "type": "integer" } } }"##;

    fn told(files: &[(&str, &str)]) -> (Vec<String>, Option<std::sync::Arc<super::super::Model>>) {
        let mut snapshot = super::super::example::snapshot();
        let schema = ("components/swarm/kinds/stacks.json", STACKS);
        for (path, text) in [schema].iter().chain(files) {
            super::super::example::put(&mut snapshot, path, text);
        }
        let loaded = super::super::load(&snapshot);
        let told = loaded.findings.iter().map(|own| {
            let at = own.at.as_ref().unwrap();
            let hint = own.hint.as_deref().unwrap_or_default();
            format!("{}:{} {}; {hint}", at.file, at.line, own.message)
        });
        (told.collect(), loaded.model)
    }

    #[test]
    fn a_component_makes_a_folder_of_definitions_known() {
        let shop = ("stacks/shop.yaml", "on: vps1\nafter: db\nrole: edge\n");
        let (told, model) = told(&[shop, ("stacks/db.yaml", "refers_to: 1\n")]);
        assert_eq!(told, [""; 0]);
        assert_eq!(
            model.unwrap().definitions["stacks"]["shop"].value["on"],
            json!(["vps1"])
        );
    }

    #[test]
    fn what_such_a_definition_names_must_exist() {
        let shop = (
            "stacks/shop.yaml",
            "on:\n  - vps1\n  - vsp2\nafter: shops\n",
        );
        assert_eq!(
            told(&[shop]).0,
            [
                "stacks/shop.yaml:3 there is no `vsp2` among the nodes; did you mean `vps2`?",
                "stacks/shop.yaml:4 there is no `shops` among the stacks; did you mean `shop`?"
            ]
        );
    }

    #[test]
    fn mistakes_around_such_a_kind_are_errors() {
        for (file, words) in [
            (("stacks/shop.yml", "{}"), "rename it to `shop.yaml`"),
            (("components/a/kinds/sites.json", "{}"), "`sites` is taken"),
            (
                ("components/z/kinds/stacks.json", "{}"),
                "`stacks` is taken",
            ),
            (
                ("components/a/kinds/b.json", r#"{ "refers_to": "node" }"#),
                "did you mean `nodes`?",
            ),
        ] {
            let (told, model) = told(&[file]);
            assert!(model.is_none() && told[0].contains(words), "{told:?}");
        }
    }
}
