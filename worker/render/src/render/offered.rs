//! What all components offer on all nodes: the bundle's ports, and the value `offers` of templates.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rayon::prelude::*;
use tera::Value;
use tera::value::Key;
use windlass_model::codes::components as codes;
use windlass_model::collect::CollectMap as _;
use windlass_model::encrypted_secrets::is_name;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::ids::ComponentName;
use windlass_model::model::clauses::clauses;
use windlass_model::release::{OfferedPort, Remarks};
use windlass_model::yaml::nearest;

use super::audience::audience;
use super::cache::Engines;
use super::context::NodeScope;
use super::inline_templates::{self, OfferTexts, clause_name};
use super::inputs::Inputs;
use super::lame_delegations::{LIVE_ZONES, without_zone};
use super::mesh_devices;
use super::offer_rules::{
    MESHES, UNAUTHENTICATED, field, members_outside_mesh, published_without_authentication,
};
use super::offers::{Offer, OfferMaker, Offering};
use super::owner_lines::ReadOnce;
use super::port_collisions::collisions;
use super::remarks::remarks;
use super::values::{Named, named};
use super::{application_files, node_programs};
use crate::component::offers::{CAUTIONS, PORTS, SHOWS};
use crate::component::{Folder, secret_sources};

pub(super) struct Offered {
    /// In the order of the nodes, and on each in that of its components.
    pub(super) ports: Vec<OfferedPort>,
    pub(super) application_files: Vec<Value>,
    pub(super) request_counters: Vec<Value>,
    pub(super) trials: Vec<Value>,
    pub(super) remarks: Remarks,
    /// What each component's templates see.
    values: BTreeMap<ComponentName, Arc<Named>>,
    secrets: OfferedSecrets,
}

type OfferedSecrets = BTreeMap<ComponentName, BTreeMap<String, Location>>;

/// One list of all components, with the definition files that it follows from.
#[derive(Default)]
struct List {
    values: Vec<Value>,
    files: BTreeSet<Arc<str>>,
}

type Lists<'a> = BTreeMap<&'a str, List>;

impl Offered {
    pub(super) fn new(
        inputs: &Inputs<'_>,
        engines: &Engines<'_>,
        nodes: &[NodeScope<'_>],
    ) -> (Self, Findings) {
        let mut findings = Findings::default();
        let offering = offering(inputs, engines, nodes, &mut findings);
        let declared = inputs.components.offered.iter().map(String::as_str);
        // The firewall reads meshes, also in a repository that has no component for one.
        let names = declared.chain([PORTS, MESHES]);
        let mut lists: Lists<'_> = names.map(|name| (name, List::default())).collect_map();
        for own in &offering {
            for entry in inline_templates::offers(&own.folder.definition.offers) {
                let list = lists.entry(entry.list).or_default();
                list.files.extend(files(inputs, own, &entry, nodes));
            }
        }
        let found: Vec<(Vec<Offer<'_>>, Vec<Finding>)> = nodes
            .par_iter()
            .map(|node| on_node(inputs, &offering, node))
            .collect();
        let mut ports = Vec::new();
        for (offers, wrong) in found {
            findings.extend(wrong);
            for offer in offers {
                lists
                    .entry(offer.list)
                    .or_default()
                    .values
                    .push(offer.value);
                ports.extend(offer.port.map(|claim| claim.port));
            }
        }
        let entries = |name| lists.get(name).map_or(&[][..], |list| &list.values);
        findings.extend(members_outside_mesh(inputs, &ports, entries(MESHES)));
        let devices = entries(mesh_devices::LIST);
        findings.extend(mesh_devices::check(inputs, entries(MESHES), devices));
        let open = entries(UNAUTHENTICATED);
        findings.extend(published_without_authentication(inputs, open));
        let live = entries(LIVE_ZONES).iter();
        findings.extend(without_zone(
            inputs.model,
            live.filter_map(|it| field(it, "name")),
        ));
        let application_files = entries(application_files::LIST).to_vec();
        let request_counters = entries(node_programs::REQUEST_COUNTERS).to_vec();
        let trials = entries(node_programs::TRIALS).to_vec();
        let remarks = remarks(entries(SHOWS), entries(CAUTIONS));
        let secrets = offered_secrets(inputs, &lists);
        let values = values(inputs, engines, lists, &mut findings);
        let offered = Self {
            ports,
            application_files,
            request_counters,
            trials,
            remarks,
            values,
            secrets,
        };
        (offered, findings)
    }

    /// The secrets that a component sees because an offer names them, with the entry that asks.
    pub(super) fn secrets(&self, folder: &Folder) -> impl Iterator<Item = (&str, &Location)> {
        let named = self.secrets.get(folder.name()).into_iter().flatten();
        named.map(|(name, at)| (name.as_str(), at))
    }

    /// `offers` for the templates of a component.
    pub(super) fn to(&self, folder: &Folder) -> Arc<Named> {
        let own = self.values.get(folder.name());
        own.map_or_else(|| Named::new(Value::none(), Vec::new()), Arc::clone)
    }
}

/// The components that offer something on some node.
fn offering<'a>(
    inputs: &Inputs<'a>,
    engines: &'a Engines<'a>,
    nodes: &[NodeScope<'_>],
    findings: &mut Findings,
) -> Vec<Offering<'a>> {
    let mut all = Vec::new();
    for folder in inputs.components.iter() {
        let own = &folder.definition.offers;
        let is_used = || {
            nodes
                .iter()
                .any(|node| folder.is_on(inputs.model, node.name, node.node))
        };
        if own.is_empty() || !is_used() {
            continue;
        }
        let Some(compiled) = engines.get(folder.name().as_str()) else {
            continue;
        };
        let mut audiences = Vec::new();
        for entry in &own.ports {
            match audience(inputs.model, folder, entry, nodes) {
                Ok(audience) => audiences.push(audience),
                Err(finding) => findings.push(finding.in_component(folder.name())),
            }
        }
        // With fewer, the entries would have those of others.
        if audiences.len() == own.ports.len() {
            all.push(Offering {
                folder,
                engine: &compiled.engine,
                audiences,
                cluster: ReadOnce::new(),
            });
        }
    }
    all
}

fn on_node<'a>(
    inputs: &'a Inputs<'a>,
    offering: &'a [Offering<'a>],
    node: &'a NodeScope<'a>,
) -> (Vec<Offer<'a>>, Vec<Finding>) {
    let (mut offers, mut findings) = (Vec::new(), Vec::new());
    for own in offering {
        if !own.folder.is_on(inputs.model, node.name, node.node) {
            continue;
        }
        for offer in OfferMaker::new(inputs, own, node).offers() {
            match offer {
                Ok(offer) => offers.push(offer),
                Err(finding) => {
                    findings.push(finding.in_component(own.folder.name()).on(node.name))
                }
            }
        }
    }
    let ports = offers.iter().filter_map(|offer| offer.port.as_ref());
    let listening: Vec<_> = ports.filter(|claim| claim.port.listens).collect();
    findings.extend(collisions(&listening));
    (offers, findings)
}

/// The files that an entry follows from. Which nodes have the component, and who may connect,
/// follows from the nodes' files.
fn files(
    inputs: &Inputs<'_>,
    own: &Offering<'_>,
    entry: &OfferTexts<'_>,
    nodes: &[NodeScope<'_>],
) -> Vec<Arc<str>> {
    let model = inputs.model;
    // Values are made from the same files on every node.
    let shared = |name: &str| nodes.first()?.scope.get(name).filter(|_| name != "node");
    let mut files: Vec<Arc<str>> = vec![Arc::from(own.folder.file.as_str())];
    files.extend(model.nodes.values().map(|node| Arc::clone(&node.file)));
    let mut templates: Vec<String> = entry.texts.iter().map(|(name, ..)| name.clone()).collect();
    let mut reads_vars = false;
    for (depth, clause) in entry.each.iter().flat_map(|it| clauses(it)).enumerate() {
        templates.push(clause_name(&entry.name, depth));
        reads_vars |= clause.root() == "vars";
        if let Some(value) = shared(clause.root()).filter(|_| clause.is_path()) {
            let kind = clause.list.split('.').nth(1);
            match kind.and_then(|kind| value.kinds.get(kind)) {
                Some(definitions) => {
                    files.extend(definitions.values().flat_map(|files| files.iter()).cloned())
                }
                None => files.extend(value.files.iter().cloned()),
            }
        }
    }
    for template in &templates {
        for name in own.engine.uses(template) {
            reads_vars |= name == "vars";
            let sources = shared(name).map(|value| own.engine.sources(template, value));
            files.extend(sources.into_iter().flatten().cloned());
        }
    }
    if reads_vars && model.cluster.components.contains_key(own.folder.name()) {
        files.push(Arc::clone(&model.cluster.file));
    }
    files
}

/// By component: the secrets that its entries such as `offers.registries.secret` stand for.
fn offered_secrets(inputs: &Inputs<'_>, lists: &Lists<'_>) -> OfferedSecrets {
    let mut secrets = OfferedSecrets::new();
    for folder in inputs.components.iter() {
        for entry in &folder.definition.secrets {
            let Some((list, key)) = secret_sources::offered(entry) else {
                continue;
            };
            let offers = lists.get(list).into_iter().flat_map(|list| &list.values);
            let names = offers.filter_map(|offer| offer.as_map()?.get(&Key::Str(key))?.as_str());
            for name in names.filter(|name| is_name(name)) {
                let seen = secrets.entry(folder.name().clone()).or_default();
                seen.insert(name.to_owned(), folder.place(entry));
            }
        }
    }
    secrets
}

/// Each component sees the lists that its templates name, so that its files change with no other.
fn values(
    inputs: &Inputs<'_>,
    engines: &Engines<'_>,
    lists: Lists<'_>,
    findings: &mut Findings,
) -> BTreeMap<ComponentName, Arc<Named>> {
    let lists = lists.into_iter();
    let lists: BTreeMap<&str, (Value, BTreeSet<Arc<str>>)> = lists
        .map(|(name, list)| (name, (Value::from(list.values), list.files)))
        .collect_map();
    let mut all = BTreeMap::new();
    for folder in inputs.components.iter() {
        let engine = engines.get(folder.name().as_str());
        let names: BTreeSet<&str> = match engine.and_then(|compiled| compiled.engine.offers()) {
            Some(names) => names.iter().map(String::as_str).collect(),
            None => lists.keys().copied().collect(),
        };
        let (mut own, mut files) = (Vec::new(), BTreeSet::new());
        for name in names {
            let Some((value, sources)) = lists.get(name) else {
                findings.extend(misspelt(folder, name, lists.keys().copied()));
                own.push((name, Value::from(Vec::<Value>::new())));
                continue;
            };
            own.push((name, value.clone()));
            files.extend(sources.iter().cloned());
        }
        let value = Named::new(named(own), files.into_iter().collect());
        all.insert(folder.name().clone(), value);
    }
    all
}

/// A list that no component offers is empty, unless its name is almost that of another.
fn misspelt<'a>(
    folder: &Folder,
    name: &str,
    known: impl Iterator<Item = &'a str>,
) -> Option<Finding> {
    let near = nearest(name, known)?;
    let written = format!("offers.{name}");
    let place = folder.files.iter().find_map(|(file, bytes)| {
        let text = std::str::from_utf8(bytes).ok()?;
        let mut lines = (1..).zip(text.lines());
        let (line, _) = lines.find(|(_, text)| text.contains(&written))?;
        Some(Location::new(folder.path_of(file), line, 1))
    });
    let message = format!("no component offers a list `{name}`");
    Some(
        Finding::error(codes::UNKNOWN_NAME, message)
            .at(place.unwrap_or_else(|| Location::file(&folder.file)))
            .in_component(folder.name())
            .hint(format!("did you mean `offers.{near}`?")),
    )
}
