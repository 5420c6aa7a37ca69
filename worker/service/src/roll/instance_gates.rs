//! Probes all instances, or all ports, that one node asks in a single command, because each command
//! over SSH costs far more than a request.

use std::collections::{BTreeMap, BTreeSet};

use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::plan::{InstanceProbe, PortProbe};
use windlass_model::gate::{Gate, ProbeResult};
use windlass_model::ids::NodeName;
use windlass_model::release::RemoteProbe;

use super::jumped_gates::Probes;

/// What one command probes on a node, or one gate of another kind. Each gate keeps its index in the
/// list that it came from.
pub(super) struct GateGroup {
    /// For ports, the node that connects; else the gates' own.
    pub(super) node: NodeName,
    kind: GroupKind,
    gates: Vec<(usize, Gate)>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum GroupKind {
    Instances,
    Ports,
    Single(usize),
}

impl GateGroup {
    pub(super) fn all<'a>(gates: impl Iterator<Item = (&'a NodeName, &'a Gate)>) -> Vec<Self> {
        let mut groups: BTreeMap<_, Vec<(usize, Gate)>> = BTreeMap::new();
        for (index, (node, gate)) in gates.enumerate() {
            let key = match (port_probe(gate), InstanceProbe::of(&gate.probe)) {
                (Some((from, _)), _) => (GroupKind::Ports, from),
                (_, Some(_)) => (GroupKind::Instances, node.clone()),
                _ => (GroupKind::Single(index), node.clone()),
            };
            groups.entry(key).or_default().push((index, gate.clone()));
        }
        let group = |((kind, node), gates)| Self { node, kind, gates };
        groups.into_iter().map(group).collect()
    }

    /// The gate, if it shares no command with others.
    pub(super) fn single(&self) -> Option<(usize, &Gate)> {
        let (index, gate) = self.gates.first()?;
        matches!(self.kind, GroupKind::Single(_)).then_some((*index, gate))
    }

    pub(super) fn only(&self, indexes: BTreeSet<usize>) -> Self {
        let gates = self
            .gates
            .iter()
            .filter(|(index, _)| indexes.contains(index));
        Self {
            node: self.node.clone(),
            kind: self.kind,
            gates: gates.cloned().collect(),
        }
    }
}

impl<N: NodeWriter, P: Prober> Probes<'_, N, P> {
    /// Probes each gate of the group once.
    pub(super) async fn probe_group(&self, group: &GateGroup) -> Vec<(usize, ProbeResult)> {
        if let Some((index, gate)) = group.single() {
            return vec![(index, self.probe(&group.node, gate).await)];
        }
        if group.kind == GroupKind::Ports {
            let ports = group.gates.iter();
            let (indexes, probes): (Vec<usize>, Vec<PortProbe>) = ports
                .filter_map(|(index, gate)| Some((*index, port_probe(gate)?.1)))
                .unzip();
            let seen = self.probe_ports(&group.node, &probes).await;
            return indexes.into_iter().zip(seen).collect();
        }
        let mut results = Vec::new();
        for batch in group.gates.chunks(InstanceProbe::BATCH) {
            let probes: Vec<InstanceProbe<'_>> = batch
                .iter()
                .filter_map(|(_, gate)| InstanceProbe::of(&gate.probe))
                .collect();
            let script = InstanceProbe::script(&probes);
            let seen = match self
                .nodes
                .run(&group.node, &script, InstanceProbe::BATCH_SECONDS)
                .await
            {
                Ok((_, output)) => InstanceProbe::results(&probes, &output),
                Err(error) => {
                    let seen = error.to_string();
                    vec![ProbeResult { ok: false, seen }; probes.len()]
                }
            };
            results.extend(batch.iter().map(|(index, _)| *index).zip(seen));
        }
        results
    }
}

fn port_probe(gate: &Gate) -> Option<(NodeName, PortProbe)> {
    let RemoteProbe::From { node, probe } = RemoteProbe::of(&gate.probe)? else {
        return None;
    };
    Some((node, PortProbe::of(&probe)?))
}
