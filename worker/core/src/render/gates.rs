//! Resolves the gates of a node's components to probes. A probe decides nothing, so a release can be
//! judged long after the repository has changed.

use std::collections::BTreeSet;

use tera::Context;

use super::engine::Engine;
use super::inputs::Inputs;
use crate::component::Folder;
use crate::finding::{Finding, Findings, Location};
use crate::gate::Gate;
use crate::gates::{GateEntry, GateNode, Rendering, ResolvedProbe};
use crate::ids::NodeName;
use crate::model::Site;
use crate::model::names::HostName;
use crate::secrets::CertificateFacts;

pub(super) struct Gates<'a> {
    folder: &'a Folder,
    engine: &'a Engine,
    context: &'a Context,
    inputs: Inputs<'a>,
}

impl<'a> Gates<'a> {
    pub(super) fn new(
        folder: &'a Folder,
        engine: &'a Engine,
        context: &'a Context,
        inputs: Inputs<'a>,
    ) -> Self {
        Self {
            folder,
            engine,
            context,
            inputs,
        }
    }

    /// The gates, each with its place in the component's file.
    pub(super) fn of_node(&self, node: &NodeName) -> Result<Vec<(Gate, Location)>, Findings> {
        let own = &self.folder.definition;
        let mut gates: Vec<(Gate, Location)> = Vec::new();
        let mut findings = Findings::default();
        for (list, before, entries) in [("before", true, &own.before), ("gates", false, &own.gates)]
        {
            for (index, entry) in entries.iter().enumerate() {
                match self.resolve(node, format!("{list}[{index}]"), entry) {
                    Ok(found) => {
                        let place = entry.place(&self.folder.file);
                        let gate = |found: ResolvedProbe| Gate {
                            label: format!("{}: {} on {node}", own.name, found.label),
                            component: own.name.value.clone(),
                            probe: found.probe,
                            hold: entry.hold.map_or(0, |hold| hold.get()).max(found.hold),
                            deadline: entry.deadline.map(|deadline| deadline.get()),
                            scope: entry.scope,
                            needs: found.needs,
                            before,
                        };
                        let found = found.into_iter().map(gate);
                        gates.extend(found.map(|gate| (gate, place.clone())));
                    }
                    Err(finding) => findings.push(finding.in_component(&own.name)),
                }
            }
        }
        if findings.is_empty() {
            let mut seen = BTreeSet::new();
            gates.retain(|(gate, _)| seen.insert((gate.before, gate.label.clone())));
            return Ok(gates);
        }
        Err(findings)
    }

    fn resolve(
        &self,
        node: &NodeName,
        prefix: String,
        entry: &GateEntry,
    ) -> Result<Vec<ResolvedProbe>, Finding> {
        let when = format!("{prefix}.when");
        if !self.engine.holds(&when, self.context)? {
            return Ok(Vec::new());
        }
        entry.resolve(&GateNode {
            name: node,
            model: self.inputs.model,
            file: &self.folder.file,
            rendering: &GateRendering {
                gates: self,
                prefix,
            },
        })
    }
}

struct GateRendering<'a> {
    gates: &'a Gates<'a>,
    /// Of the names of the gate's templates.
    prefix: String,
}

impl Rendering for GateRendering<'_> {
    fn text(&self, key: &str) -> Result<String, Finding> {
        let name = format!("{}.{key}", self.prefix);
        self.gates.engine.render(&name, self.gates.context)
    }

    fn certificate<'a>(&'a self, site: &'a Site, host: &HostName) -> Option<&'a str> {
        self.gates.inputs.certificate(site, host)
    }

    fn facts(&self, certificate: &str) -> Option<&CertificateFacts> {
        self.gates.inputs.materials.facts.get(certificate)
    }
}
