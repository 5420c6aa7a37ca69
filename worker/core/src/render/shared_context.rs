//! Builds the template values that do not differ between nodes, and those of a single node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use tera::Value;

use super::inputs::Inputs;
use super::values::{Files, Named, from_json, named, object, text, texts};
use crate::model::names::Label;
use crate::model::{Backend, Defined, Maintenance, Model, Site};
use crate::secrets::STAND_IN_SECRET;

pub(super) fn definitions(model: &Model) -> Arc<Named> {
    let kinds = model.definitions.iter().map(|(kind, values)| {
        let values = values.iter();
        (
            kind,
            named(values.map(|(name, value)| (name, from_json(value)))),
        )
    });
    let all = model
        .definitions
        .values()
        .flat_map(|values| values.values());
    Named::new(
        named(kinds),
        all.map(|value| Arc::clone(&value.file)).collect(),
    )
}

/// Without the values that depend on the node that is rendered.
pub(super) fn site_value(inputs: &Inputs<'_>, name: &str, site: &Site) -> tera::Map {
    let model = inputs.model;
    let status = site
        .health
        .status
        .iter()
        .map(|status| Value::from(status.value));
    let health = object([
        ("path", text(&site.health.path)),
        ("status", Value::from(status.collect::<Vec<Value>>())),
    ]);
    let backend = match site.backend {
        Backend::LocalFirst => "local-first",
        Backend::Balance => "balance",
    };
    let secure: Vec<_> = inputs.secure(site).collect();
    let hosts = secure.iter().map(|(host, certificate)| {
        Value::from(object([
            ("host", text(host)),
            ("certificate", text(certificate)),
        ]))
    });
    let mut value = object([
        ("name", text(name)),
        ("hosts", texts(&site.hosts)),
        ("on_nodes", texts(model.nodes_of(&site.on))),
        ("port", Value::from(site.port.get())),
        ("health", Value::from(health)),
        ("tls", Value::from(!secure.is_empty())),
        ("secure", Value::from(hosts.collect::<Vec<Value>>())),
        ("redirect", Value::from(site.redirect && !secure.is_empty())),
        ("backend", Value::from(backend)),
    ]);
    if let Some((_, certificate)) = secure.first() {
        value.insert("certificate".into(), text(certificate));
    }
    let maintenance = site.maintenance.as_ref().and_then(|own| match own {
        Maintenance::Text(words) => Some(object([("text", text(words))])),
        Maintenance::Page(path) => {
            let page = inputs.snapshot.file(path)?;
            let page = String::from_utf8_lossy(page);
            Some(object([("page", text(page)), ("file", text(path))]))
        }
    });
    if let Some(maintenance) = maintenance {
        value.insert("maintenance".into(), Value::from(maintenance));
    }
    value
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

/// The secrets that a component declares.
pub(super) fn secrets<'a>(inputs: &Inputs<'_>, names: impl Iterator<Item = &'a str>) -> Arc<Named> {
    let given = &inputs.materials.secrets;
    let values = names.map(|name| {
        let value = given
            .get(name)
            .map_or(STAND_IN_SECRET, |secret| secret.reveal());
        (name, text(value))
    });
    Named::new(named(values), Vec::new())
}
