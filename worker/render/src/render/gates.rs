//! Resolves the gates of a node's components to probes. A probe decides nothing, so a release can be
//! judged long after the repository has changed.

use std::collections::{BTreeMap, BTreeSet};

use tera::value::Key;
use tera::{Context, Value};
use windlass_model::codes::components::BAD_APPLICATION;
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::gate::{Gate, Probe, WatchOptions};
use windlass_model::ids::NodeName;
use windlass_model::model::Site;
use windlass_model::model::clauses::clauses;
use windlass_model::model::names::HostName;
use windlass_model::secrets::CertificateFacts;
use windlass_model::yaml::At;

use super::context::Scope;
use super::each::EachLoop;
use super::engine::Engine;
use super::inputs::Inputs;
use super::scripts;
use crate::component::Folder;
use crate::gates::{FilledGate, GateEntry, GateNode, Rendering, ResolvedProbe};

const LONGEST_LABEL: usize = 120;

pub(super) struct Gates<'a> {
    folder: &'a Folder,
    engine: &'a Engine,
    scope: &'a Scope,
    context: &'a Context,
    inputs: Inputs<'a>,
}

impl<'a> Gates<'a> {
    pub(super) fn new(
        folder: &'a Folder,
        engine: &'a Engine,
        (scope, context): (&'a Scope, &'a Context),
        inputs: Inputs<'a>,
    ) -> Self {
        Self {
            folder,
            engine,
            scope,
            context,
            inputs,
        }
    }

    /// The gates, each with its place in the component's file.
    pub(super) fn of_node(&self, node: &NodeName) -> Result<Vec<(Gate, Location)>, Findings> {
        let [before, gates, _] = self.folder.gate_templates.lists();
        self.of_lists(node, &[before, gates])
    }

    pub(super) fn watched(&self, node: &NodeName) -> Result<Vec<Gate>, Findings> {
        let [.., watch] = self.folder.gate_templates.lists();
        let gates = self.of_lists(node, &[watch])?;
        Ok(gates.into_iter().map(|(gate, _)| gate).collect())
    }

    fn of_lists(
        &self,
        node: &NodeName,
        lists: &[(&str, &[GateEntry])],
    ) -> Result<Vec<(Gate, Location)>, Findings> {
        let own = &self.folder.definition;
        let mut gates: Vec<(Gate, Location)> = Vec::new();
        let mut findings = Findings::default();
        for (list, entries) in lists {
            let mut labels = Labels::default();
            for (index, entry) in entries.iter().enumerate() {
                let found = self.of_entry(node, &format!("{list}[{index}]"), entry);
                let found = found.map_err(|wrong| findings.push(wrong.in_component(&own.name)));
                let place = entry.place(&self.folder.file);
                for mut gate in found.into_iter().flatten() {
                    let Some(label) = labels.of(entry, &gate) else {
                        continue;
                    };
                    gate.label = format!("{}: {label} on {node}", own.name);
                    gate.before = *list == "before";
                    gates.push((gate, place.clone()));
                }
            }
        }
        match findings.is_empty() {
            true => Ok(gates),
            false => Err(findings),
        }
    }

    /// Their labels lack the component and the node.
    fn of_entry(
        &self,
        node: &NodeName,
        prefix: &str,
        entry: &GateEntry,
    ) -> Result<Vec<Gate>, Finding> {
        let Some(each) = &entry.each else {
            return self.resolve(node, prefix, self.context);
        };
        let each_loop = EachLoop {
            scope: self.scope,
            folder: self.folder,
            engine: self.engine,
            snapshot: self.inputs.snapshot,
        };
        let mut all = Vec::new();
        for item in each_loop.items(prefix, each)? {
            let others: Vec<NodeName> = clauses(each)
                .zip(&item.values)
                .filter(|(clause, _)| matches!(clause.start(), "members" | "nodes"))
                .filter_map(|(_, (_, value))| node_name(value))
                .filter(|other| other != node)
                .collect();
            let mut context = self.context.clone();
            item.add_to(&mut context);
            let probes = self.resolve(node, prefix, &context);
            for mut found in probes.map_err(|wrong| item.blame(self.inputs.snapshot, wrong))? {
                found.needs.extend(others.iter().cloned());
                all.push(found);
            }
        }
        Ok(all)
    }

    fn resolve(
        &self,
        node: &NodeName,
        prefix: &str,
        context: &Context,
    ) -> Result<Vec<Gate>, Finding> {
        let is_wanted = self.engine.holds(&format!("{prefix}.when"), context)?;
        let written = self.folder.gate_templates.written.get(prefix);
        let Some(written) = written.filter(|_| is_wanted) else {
            return Ok(Vec::new());
        };
        let rendering = GateRendering {
            gates: self,
            prefix,
            context,
        };
        let mut render = |key: &str, _: &At<String>| rendering.text(key).map(Some);
        let FilledGate { entry, from } = written.fill(&self.folder.file, &mut render)?;
        let mut target = GateNode {
            name: node,
            from: None,
            model: self.inputs.model,
            file: &self.folder.file,
            rendering: &rendering,
        };
        if let Some(from) = &from {
            target = target.asked_from(from)?;
        }
        let mut found = entry.resolve(&target)?;
        let watch = self.watch_keys(&rendering, &entry)?;
        for resolved in &mut found {
            if let Probe::Command { run, .. } = &mut resolved.probe {
                *run = watch.wrap(&scripts::brought(self.folder, run.clone()));
                if let Some(name) = &watch.value {
                    resolved.label.clone_from(name);
                } else if let Some(name) = &watch.application {
                    resolved.label = format!("application {name}");
                }
            } else if let Some(from) = target.from {
                ask_from(resolved, from, node);
            }
        }
        if entry.label.is_some() {
            let label = one_line(&rendering.text("label")?);
            match found.as_mut_slice() {
                _ if label.is_empty() => {}
                [only] => only.label = label,
                several => {
                    for own in several {
                        own.label = format!("{label}: {}", own.label);
                    }
                }
            }
        }
        let gates = found.into_iter().map(|it| self.gate(&entry, it, &watch));
        Ok(gates.collect())
    }

    fn watch_keys(
        &self,
        rendering: &GateRendering<'_>,
        entry: &GateEntry,
    ) -> Result<WatchOptions, Finding> {
        let mut watched = self.folder.definition.watch_entries();
        let Some((_, keys)) = watched.find(|(name, _)| name == rendering.prefix) else {
            return Ok(WatchOptions::default());
        };
        let mut texts = BTreeMap::new();
        for (key, _) in keys.templates() {
            let text = rendering.text(key)?;
            if one_line(&text).is_empty() {
                let finding = Finding::error(BAD_APPLICATION, format!("`{key}` is empty"));
                return Err(finding
                    .hint("fill it in, or remove the key")
                    .at(entry.place(&self.folder.file)));
            }
            texts.insert(key, text.trim().replace('\n', " "));
        }
        Ok(WatchOptions {
            application: texts.remove("application").map(|name| one_line(&name)),
            value: texts.remove("value").map(|name| one_line(&name)),
            unit: keys.unit.unwrap_or_default(),
            impact: texts.remove("impact"),
            advice: texts.remove("advice"),
            quiet: keys.alert == Some(false),
            link: keys.link == Some(true),
            summary: keys.summary == Some(true),
        })
    }

    fn gate(&self, entry: &GateEntry, found: ResolvedProbe, watch: &WatchOptions) -> Gate {
        let watch = match found.probe {
            Probe::Command { .. } => watch.clone(),
            _ => WatchOptions::default(),
        };
        Gate {
            label: found.label,
            component: self.folder.name().clone(),
            probe: found.probe,
            hold: entry.hold.map_or(0, |hold| hold.get()).max(found.hold),
            deadline: entry.deadline.map(|deadline| deadline.get()),
            scope: entry.scope,
            needs: found.needs,
            before: false,
            watch,
        }
    }
}

fn ask_from(found: &mut ResolvedProbe, from: &NodeName, node: &NodeName) {
    found.probe = Probe::From {
        node: from.clone(),
        probe: Box::new(found.probe.clone()),
    };
    found.label = format!("{} from {from}", found.label);
    if from != node {
        found.needs.push(from.clone());
    }
}

fn node_name(node: &Value) -> Option<NodeName> {
    node.as_map()?
        .get(&Key::Str("name"))?
        .as_str()?
        .parse()
        .ok()
}

fn one_line(label: &str) -> String {
    let words = label.split(|c: char| c.is_whitespace() || c.is_control());
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    words.join(" ").chars().take(LONGEST_LABEL).collect()
}

/// Keeps the labels of one list unique, because a roll knows a gate by its label.
#[derive(Default)]
struct Labels {
    taken: BTreeSet<String>,
    /// Labels that do not say all that is asked, with what is.
    asked: BTreeSet<(String, String)>,
    numbers: BTreeMap<String, usize>,
}

impl Labels {
    /// `None` where an earlier gate asks the same.
    fn of(&mut self, entry: &GateEntry, found: &Gate) -> Option<String> {
        let mut label = found.label.clone();
        if entry.command.is_none() && entry.label.is_none() && entry.each.is_none() {
            return self.taken.insert(label.clone()).then_some(label);
        }
        let asked = found.stored_probe().text();
        if !self.asked.insert((label.clone(), asked)) {
            return None;
        }
        let number = self.numbers.entry(label.clone()).or_insert(1);
        while !self.taken.insert(label.clone()) {
            *number += 1;
            label = format!("{} ({number})", found.label);
        }
        Some(label)
    }
}

struct GateRendering<'a> {
    gates: &'a Gates<'a>,
    /// Of the names of the gate's templates.
    prefix: &'a str,
    context: &'a Context,
}

impl Rendering for GateRendering<'_> {
    fn text(&self, key: &str) -> Result<String, Finding> {
        let name = format!("{}.{key}", self.prefix);
        self.gates.engine.render(&name, self.context)
    }

    fn expectation(&self, key: &str, written: &str) -> Result<String, Finding> {
        if self.gates.engine.has(&format!("{}.{key}", self.prefix)) {
            return self.text(key);
        }
        Ok(written.to_owned())
    }

    fn certificate<'a>(&'a self, site: &'a Site, host: &HostName) -> Option<&'a str> {
        self.gates.inputs.certificate(site, host)
    }

    fn facts(&self, certificate: &str) -> Option<&CertificateFacts> {
        self.gates.inputs.materials.facts.get(certificate)
    }
}
