//! Builds the template values that do not differ between nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tera::Value;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_model::model::revocations::{self, RevokedKey};
use windlass_model::model::{Defined, Model, Site};
use windlass_model::secrets::STAND_IN_SECRET;
use windlass_model::snapshot::Snapshot;

use super::inputs::Inputs;
use super::values::{Files, Named, as_written, named, object, text, texts};
use crate::component::Folder;

/// The SSH keys in the record of revocations.
pub(super) fn revocations(snapshot: &Snapshot) -> Arc<Named> {
    let keys = revocations::all(snapshot).into_iter();
    let values = keys.filter(RevokedKey::is_ssh).map(|key| {
        let time = Value::from(key.time.as_second());
        Value::from(object([("time", time), ("fingerprint", text(key.id))]))
    });
    let files = snapshot
        .file(revocations::FILE)
        .map(|_| revocations::FILE.into());
    Named::new(Value::from(Vec::from_iter(values)), Vec::from_iter(files))
}

pub(super) fn definitions(model: &Model) -> Arc<Named> {
    let kinds = model.definitions.iter().map(|(kind, values)| {
        let values = values.iter();
        (
            kind,
            named(values.map(|(name, value)| (name, as_written(value)))),
        )
    });
    let files = model.definitions.iter().map(|(kind, values)| {
        let values = values.iter();
        let files = values.map(|(name, value)| {
            let files = [&value.file].into_iter().chain(value.files_beside());
            (name.to_string(), files.cloned().collect())
        });
        (kind.to_string(), files.collect_map())
    });
    Named::of_kinds(named(kinds), files.collect_map())
}

/// All defined certificates that are not pending, and those without a definition that serve a host
/// until its own is issued.
pub(super) fn certificates(inputs: &Inputs<'_>, with_pem: bool) -> Arc<Named> {
    let (model, materials) = (inputs.model, inputs.materials);
    let mut sites: BTreeMap<&str, Vec<(&Label, &Defined<Site>)>> = BTreeMap::new();
    for (name, site) in &model.sites {
        for (_, certificate) in inputs.secure(site) {
            let users = sites.entry(certificate).or_default();
            if users.last().is_none_or(|(last, _)| *last != name) {
                users.push((name, site));
            }
        }
    }
    let named = model.certificates.keys().map(Label::as_str);
    let there = named.filter(|name| !materials.pending.contains(*name));
    let all: BTreeSet<&str> = there.chain(sites.keys().copied()).collect();
    let mut values = Vec::new();
    let mut files: Vec<Files> = Vec::new();
    for name in all {
        let users = sites.get(name).map_or(&[][..], Vec::as_slice);
        let definition = model.certificates.get(name);
        let names = match (definition, materials.facts.get(name)) {
            (Some(definition), _) => texts(&definition.names),
            (None, facts) => texts(facts.iter().flat_map(|facts| &facts.names)),
        };
        let mut value = object([
            ("name", text(name)),
            ("names", names),
            ("sites", texts(users.iter().map(|(site, _)| site))),
        ]);
        if with_pem {
            let given = materials.certificates.get(name);
            let pem = given.unwrap_or(&materials.stand_in_certificate);
            value.insert("pem".into(), text(pem.reveal()));
        }
        values.push(Value::from(value));
        files.push(match definition {
            Some(definition) => Arc::from([Arc::clone(&definition.file)]),
            None => users
                .iter()
                .map(|(_, site)| Arc::clone(&site.file))
                .collect(),
        });
    }
    Named::list(values, files)
}

/// The secrets that a component declares; of those that each node has, only this node's.
pub(super) fn secrets<'a>(
    inputs: &Inputs<'a>,
    folder: &'a Folder,
    node: &NodeName,
    offered: impl Iterator<Item = &'a str>,
) -> Arc<Named> {
    let value = |stored: &str| {
        let given = inputs.materials.secrets.get(stored);
        text(given.map_or(STAND_IN_SECRET, |secret| secret.reveal()))
    };
    let plain = folder.secrets(inputs.model);
    let plain = plain.map(|(name, _)| name).chain(offered);
    let plain = plain.map(|name| (name, value(name)));
    let others = folder.definition.secrets.iter();
    let others = others.filter(|entry| !entry.is_plain());
    let others = others.map(|entry| (entry.as_str(), value(&entry.stored_name(node))));
    Named::new(named(plain.chain(others)), Vec::new())
}
