//! Resolves the gates of a node's components to probes. A probe decides nothing, so a release can be
//! judged long after the repository has changed.

use std::collections::{BTreeMap, BTreeSet};

use tera::value::Key;
use tera::{Context, Value};

use super::context::Scope;
use super::each::EachLoop;
use super::engine::Engine;
use super::inputs::Inputs;
use super::scripts;
use crate::codes::components::BAD_APPLICATION;
use crate::component::Folder;
use crate::finding::{Finding, Findings, Location};
use crate::gate::{Gate, Probe};
use crate::gates::{GateEntry, GateNode, Rendering, ResolvedProbe};
use crate::ids::NodeName;
use crate::model::Site;
use crate::model::clauses::clauses;
use crate::model::names::HostName;
use crate::release::ApplicationProbe;
use crate::secrets::CertificateFacts;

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
        let [before, gates, _] = self.folder.definition.gate_lists();
        self.of_lists(node, &[before, gates])
    }

    pub(super) fn watched(&self, node: &NodeName) -> Result<Vec<Gate>, Findings> {
        let [.., watch] = self.folder.definition.gate_lists();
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
                for found in found.into_iter().flatten() {
                    let Some(label) = labels.of(entry, &found) else {
                        continue;
                    };
                    let gate = Gate {
                        label: format!("{}: {label} on {node}", own.name),
                        component: own.name.value.clone(),
                        probe: found.probe,
                        hold: entry.hold.map_or(0, |hold| hold.get()).max(found.hold),
                        deadline: entry.deadline.map(|deadline| deadline.get()),
                        scope: entry.scope,
                        needs: found.needs,
                        before: *list == "before",
                    };
                    gates.push((gate, place.clone()));
                }
            }
        }
        match findings.is_empty() {
            true => Ok(gates),
            false => Err(findings),
        }
    }

    fn of_entry(
        &self,
        node: &NodeName,
        prefix: &str,
        entry: &GateEntry,
    ) -> Result<Vec<ResolvedProbe>, Finding> {
        let Some(each) = &entry.each else {
            return self.resolve(node, prefix, entry, self.context);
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
            let probes = self.resolve(node, prefix, entry, &context);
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
        entry: &GateEntry,
        context: &Context,
    ) -> Result<Vec<ResolvedProbe>, Finding> {
        if !self.engine.holds(&format!("{prefix}.when"), context)? {
            return Ok(Vec::new());
        }
        let rendering = GateRendering {
            gates: self,
            prefix,
            context,
        };
        let mut found = entry.resolve(&GateNode {
            name: node,
            model: self.inputs.model,
            file: &self.folder.file,
            rendering: &rendering,
        })?;
        for own in &mut found {
            if let Probe::Command { run, .. } = &mut own.probe {
                *run = scripts::brought(self.folder, std::mem::take(run));
            }
        }
        if self.engine.has(&format!("{prefix}.application")) {
            let name = one_line(&rendering.text("application")?);
            name_application(&name, &mut found)
                .map_err(|it| it.at(entry.place(&self.folder.file)))?;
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
        Ok(found)
    }
}

fn name_application(name: &str, probes: &mut [ResolvedProbe]) -> Result<(), Finding> {
    if name.is_empty() {
        let finding = Finding::error(BAD_APPLICATION, "`application` is empty");
        return Err(finding.hint("name the application, or remove the key"));
    }
    for found in probes {
        if let Probe::Command { run, .. } = &mut found.probe {
            *run = ApplicationProbe::script(name, run);
            found.label = format!("application {name}");
        }
    }
    Ok(())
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
    fn of(&mut self, entry: &GateEntry, found: &ResolvedProbe) -> Option<String> {
        let mut label = found.label.clone();
        if entry.command.is_none() && entry.label.is_none() && entry.each.is_none() {
            return self.taken.insert(label.clone()).then_some(label);
        }
        if !self.asked.insert((label.clone(), found.probe.text())) {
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
