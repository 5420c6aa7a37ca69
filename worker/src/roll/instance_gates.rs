//! Probes all instances that one node asks in a single command, because each command over SSH
//! costs far more than a request.

use std::collections::{BTreeMap, BTreeSet};

use windlass_core::gate::{Gate, ProbeResult};
use windlass_core::ids::NodeName;
use windlass_core::plan::InstanceProbe;

use super::jumped_gates::Probes;
use crate::ports::{NodeWriter, Prober};

/// A node's instance probes, or one gate of another kind. Each gate keeps its index in the list
/// that it came from.
pub(super) struct GateGroup {
    pub(super) node: NodeName,
    gates: Vec<(usize, Gate)>,
}

impl GateGroup {
    pub(super) fn all<'a>(gates: impl Iterator<Item = (&'a NodeName, &'a Gate)>) -> Vec<Self> {
        let mut groups: BTreeMap<_, Vec<(usize, Gate)>> = BTreeMap::new();
        for (index, (node, gate)) in gates.enumerate() {
            let alone = InstanceProbe::of(&gate.probe).is_none().then_some(index);
            groups
                .entry((alone, node))
                .or_default()
                .push((index, gate.clone()));
        }
        let group = |((_, node), gates): ((_, &NodeName), _)| Self {
            node: node.clone(),
            gates,
        };
        groups.into_iter().map(group).collect()
    }

    /// The gate, if it is no instance probe.
    pub(super) fn single(&self) -> Option<(usize, &Gate)> {
        let (index, gate) = self.gates.first()?;
        InstanceProbe::of(&gate.probe)
            .is_none()
            .then_some((*index, gate))
    }

    pub(super) fn only(&self, indexes: BTreeSet<usize>) -> Self {
        let gates = self
            .gates
            .iter()
            .filter(|(index, _)| indexes.contains(index));
        Self {
            node: self.node.clone(),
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
