//! Probes all instances, or all ports, that one node asks in a single command, because each command
//! over SSH costs far more than a request.

use std::collections::{BTreeMap, BTreeSet};

use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::plan::{InstanceBatch, PortProbe};
use windlass_model::gate::{Gate, InstanceProbe, Probe, ProbeResult};
use windlass_model::ids::NodeName;
use windlass_model::reason::CommandEnd;

use super::jumped_gates::Probes;

/// What one command probes on a node, or one gate of another kind. Each gate keeps its index in the
/// list that it came from.
pub(super) struct GateGroup {
    /// For ports, the node that connects; else the gates' own.
    pub(super) node: NodeName,
    probes: GroupedProbes,
}

#[derive(Clone)]
enum GroupedProbes {
    Instances(Vec<(usize, InstanceProbe)>),
    Ports(Vec<(usize, PortProbe)>),
    Single(usize, Box<Gate>),
}

impl GateGroup {
    pub(super) fn all<'a>(gates: impl Iterator<Item = (&'a NodeName, &'a Gate)>) -> Vec<Self> {
        let mut instances: BTreeMap<NodeName, Vec<_>> = BTreeMap::new();
        let mut ports: BTreeMap<NodeName, Vec<_>> = BTreeMap::new();
        let mut singles = Vec::new();
        for (index, (node, gate)) in gates.enumerate() {
            let single = || {
                (
                    node.clone(),
                    GroupedProbes::Single(index, Box::new(gate.clone())),
                )
            };
            match &gate.probe {
                Probe::Instance(probe) => {
                    let of_node = instances.entry(node.clone()).or_default();
                    of_node.push((index, probe.clone()));
                }
                Probe::From { node: from, probe } => match PortProbe::of(probe) {
                    Some(port) => ports.entry(from.clone()).or_default().push((index, port)),
                    None => singles.push(single()),
                },
                _ => singles.push(single()),
            }
        }
        let instances = instances
            .into_iter()
            .map(|(node, probes)| (node, GroupedProbes::Instances(probes)));
        let ports = ports
            .into_iter()
            .map(|(node, probes)| (node, GroupedProbes::Ports(probes)));
        let groups = instances.chain(ports).chain(singles);
        groups.map(|(node, probes)| Self { node, probes }).collect()
    }

    /// The gate, if it shares no command with others.
    pub(super) fn single(&self) -> Option<(usize, &Gate)> {
        match &self.probes {
            GroupedProbes::Single(index, gate) => Some((*index, gate)),
            GroupedProbes::Instances(_) | GroupedProbes::Ports(_) => None,
        }
    }

    pub(super) fn indexes(&self) -> Vec<usize> {
        match &self.probes {
            GroupedProbes::Instances(all) => all.iter().map(|(index, _)| *index).collect(),
            GroupedProbes::Ports(all) => all.iter().map(|(index, _)| *index).collect(),
            GroupedProbes::Single(index, _) => vec![*index],
        }
    }

    /// Whether the worker itself probes a port that must be closed.
    pub(super) fn expects_silence(&self) -> bool {
        self.single()
            .is_some_and(|(_, gate)| matches!(gate.probe, Probe::Closed { .. }))
    }

    /// `indexes` names at least one of its gates.
    pub(super) fn only(&self, indexes: BTreeSet<usize>) -> Self {
        let (node, mut probes) = (self.node.clone(), self.probes.clone());
        match &mut probes {
            GroupedProbes::Instances(all) => all.retain(|(index, _)| indexes.contains(index)),
            GroupedProbes::Ports(all) => all.retain(|(index, _)| indexes.contains(index)),
            GroupedProbes::Single(..) => {}
        }
        Self { node, probes }
    }
}

impl<N: NodeWriter, P: Prober> Probes<'_, N, P> {
    /// Probes each gate of the group once.
    pub(super) async fn probe_group(&self, group: &GateGroup) -> Vec<(usize, ProbeResult)> {
        let node = &group.node;
        let (indexes, results) = match &group.probes {
            GroupedProbes::Single(index, gate) => {
                (vec![*index], vec![self.probe(node, gate).await])
            }
            GroupedProbes::Ports(ports) => {
                let (indexes, probes): (Vec<_>, Vec<_>) = ports.iter().copied().unzip();
                (indexes, self.probe_ports(node, &probes).await)
            }
            GroupedProbes::Instances(instances) => {
                let (indexes, probes): (Vec<_>, Vec<_>) = instances.iter().cloned().unzip();
                (indexes, self.probe_instances(node, &probes).await)
            }
        };
        indexes.into_iter().zip(results).collect()
    }

    /// A result for each probe.
    pub(super) async fn probe_instances(
        &self,
        from: &NodeName,
        probes: &[InstanceProbe],
    ) -> Vec<ProbeResult> {
        let mut results = Vec::new();
        for batch in InstanceBatch::all(probes) {
            let script = batch.script();
            match self.nodes.run(from, &script, InstanceBatch::SECONDS).await {
                Ok((Some(_), output)) => results.extend(batch.results(&output)),
                Ok((None, _)) => {
                    let seen = CommandEnd::GateTimeout(InstanceBatch::SECONDS).to_string();
                    results.extend(vec![ProbeResult { ok: false, seen }; batch.probes.len()]);
                }
                Err(error) => {
                    let seen = error.to_string();
                    results.extend(vec![ProbeResult { ok: false, seen }; batch.probes.len()]);
                }
            }
        }
        results
    }
}
