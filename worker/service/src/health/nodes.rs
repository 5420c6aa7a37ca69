//! Queries each node for its disks, memory and units, and probes its entries of `watch`.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use windlass_adapters::node::Nodes;
use windlass_adapters::ports::NodeWriter as _;
use windlass_adapters::probe::NetProber;
use windlass_engine::members::Machines;
use windlass_engine::observed::{NodeState, Observed};
use windlass_model::gate::{Gate, Probe, ProbeResult};
use windlass_model::ids::NodeName;
use windlass_model::reason::CommandEnd;
use windlass_report::health::{NodeVitals, WatchReading};

use super::batch::Batch;
use crate::roll::Probes;

/// On one node; leaves sessions free for other calls.
const AT_ONCE: usize = 3;
const VITALS_SECONDS: u32 = 20;

type Vitals = Result<NodeVitals, String>;

pub async fn query(
    probes: &Probes<'_, Nodes, NetProber>,
    machines: &Machines,
    observed: &Observed,
) -> (BTreeMap<NodeName, Vitals>, Vec<WatchReading>) {
    let mut queries = Vec::new();
    for node in &machines.order {
        if let Some(state) = observed.state(node) {
            let query = NodeQuery {
                probes,
                machines,
                observed,
                node,
                state,
            };
            queries.push(query.run());
        }
    }
    let (mut vitals, mut readings) = (BTreeMap::new(), Vec::new());
    for (found, more) in join_all(queries).await {
        vitals.extend(found);
        readings.extend(more);
    }
    (vitals, readings)
}

struct NodeQuery<'a> {
    probes: &'a Probes<'a, Nodes, NetProber>,
    machines: &'a Machines,
    observed: &'a Observed,
    node: &'a NodeName,
    state: &'a NodeState,
}

impl NodeQuery<'_> {
    async fn run(self) -> (Option<(NodeName, Vitals)>, Vec<WatchReading>) {
        let Some(release) = &self.state.current else {
            return (None, Vec::new());
        };
        let gates: Vec<&Gate> = release.components.iter().flat_map(|it| &it.watch).collect();
        // In a turn the files are newer than the confirmed release's commands.
        let vitals = if self.state.is_changing() {
            None
        } else {
            Some(self.vitals().await)
        };
        let readings = if matches!(vitals, Some(Ok(_))) {
            self.watch_all(&gates).await
        } else {
            let unknown = |gate| WatchReading::unknown(self.node, gate);
            gates.into_iter().map(unknown).collect()
        };
        (vitals.map(|vitals| (self.node.clone(), vitals)), readings)
    }

    async fn vitals(&self) -> Vitals {
        let script = NodeVitals::script(self.state);
        match self
            .probes
            .nodes
            .run(self.node, &script, VITALS_SECONDS)
            .await
        {
            Ok((Some(0), output)) => Ok(NodeVitals::parse(self.state, &output)),
            Ok((exit, _)) => Err(exit
                .map_or(CommandEnd::GateTimeout(VITALS_SECONDS), CommandEnd::Exit)
                .to_string()),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Neighbours get different lanes, because the probes of one component tend to hang together.
    async fn watch_all(&self, gates: &[&Gate]) -> Vec<WatchReading> {
        let mut lanes = Vec::new();
        for first in 0..AT_ONCE {
            let lane = gates.iter().copied().skip(first).step_by(AT_ONCE);
            lanes.push(self.watch_lane(lane.collect()));
        }
        let mut lanes = join_all(lanes).await;
        (0..gates.len())
            .filter_map(|index| lanes[index % AT_ONCE][index / AT_ONCE].take())
            .collect()
    }

    /// Runs the commands among these entries in one call.
    async fn watch_lane(&self, gates: Vec<&Gate>) -> Vec<Option<WatchReading>> {
        let commands = Vec::from_iter(gates.iter().filter_map(|gate| self.command(gate)));
        let mut outcomes = Vec::new().into_iter();
        if commands.len() > 1 {
            let (batch, nodes) = (Batch::new(commands.into_iter()), self.probes.nodes);
            let Ok((_, output)) = nodes.run(self.node, &batch.script, batch.seconds).await else {
                let unknown = |gate| Some(WatchReading::unknown(self.node, gate));
                return gates.into_iter().map(unknown).collect();
            };
            outcomes = batch.outcomes(&output).into_iter();
        }
        let mut readings = Vec::new();
        for gate in gates {
            let outcome = self.command(gate).and_then(|_| outcomes.next());
            readings.push(match outcome {
                Some((exit, output)) => WatchReading::of_command(self.node, gate, exit, &output),
                None => self.watch(gate).await,
            });
        }
        readings
    }

    /// The script and its timeout, if the entry is a command that may run now.
    fn command<'g>(&self, gate: &'g Gate) -> Option<(&'g str, u32)> {
        let Probe::Command { run, timeout } = &gate.probe else {
            return None;
        };
        let may_run = WatchReading::is_meaningful(self.node, gate, self.observed)
            && self.machines.may_probe(self.node, gate);
        may_run.then_some((run.as_str(), *timeout))
    }

    async fn watch(&self, gate: &Gate) -> Option<WatchReading> {
        let node = self.node;
        if !WatchReading::is_meaningful(node, gate, self.observed) {
            return Some(WatchReading::unknown(node, gate));
        }
        let result = match &gate.probe {
            _ if !self.machines.may_probe(node, gate) => ProbeResult {
                ok: false,
                seen: format!(
                    "not asked: the definitions do not give {node} the address that its release names"
                ),
            },
            Probe::Command { run, timeout } => {
                return match self.probes.nodes.run(node, run, *timeout).await {
                    Ok((exit, output)) => WatchReading::of_command(node, gate, exit, &output),
                    Err(_) => Some(WatchReading::unknown(node, gate)),
                };
            }
            _ => self.probes.probe(node, gate).await,
        };
        Some(WatchReading::of_probe(node, gate, result))
    }
}
