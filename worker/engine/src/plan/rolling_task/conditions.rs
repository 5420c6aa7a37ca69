//! What must be true before and after a node's turn in a rolling task.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use jiff::Timestamp;
use windlass_model::gate::{Gate, Probe};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::{Model, Policy};
use windlass_model::release::STATE_SECONDS;
use windlass_render::component::Components;

use crate::members::{AnswerWord, Machines, StoredRecord};
use crate::observed::{NodeObservation, NodeState, Observed, UnusableRelease};
use crate::plan::guards::is_amid_a_turn;
use crate::plan::outline::Outline;
use crate::plan::site_gates::{gate, host_and_path};

/// For the gates that a turn adds. No folder has to have this name.
const GATE_COMPONENT: &str = "rolling-task";
const UNITS_RUN: &str = r#"while read -r unit; do
    systemctl -q is-active -- "$unit" || { echo "$unit is not running"; exit 1; }
done <"${WINDLASS_ROOT:-/var/lib/windlass}/rolling/run/active""#;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    #[error("the cluster is frozen: {0}")]
    Frozen(String),
    #[error("the cluster is locked: {0}")]
    Locked(String),
    #[error("it was cancelled")]
    Cancelled,
    #[error("{0} is unreachable: {1}")]
    Unreachable(NodeName, String),
    #[error("{0} belongs to another cluster")]
    Foreign(NodeName),
    #[error(transparent)]
    Release(UnusableRelease),
    #[error("{0} is in a roll, or stuck")]
    InRoll(NodeName),
    #[error("{1} is not healthy on {0}")]
    MemberDown(NodeName, ComponentName),
    #[error("{1} would lose its quorum without {0}")]
    NoQuorum(NodeName, ComponentName),
    #[error("fewer nodes of the role {0} are up than `policy.quorum` requires")]
    TooFew(String),
    #[error("the gate `{label}` fails: {seen}")]
    Gate { label: String, seen: String },
    #[error("{0} has not rebooted")]
    NoReboot(NodeName),
    /// In the node's words.
    #[error("{0}")]
    Step(String),
}

/// What forbids the next turn at this time.
pub fn policy_obstacle(policy: &Policy, now: Timestamp) -> Option<Obstacle> {
    let freeze = policy.freeze.iter().find(|freeze| freeze.covers(now));
    let lock = policy.lock.as_ref();
    freeze
        .map(|freeze| Obstacle::Frozen(freeze.reason.clone()))
        .or_else(|| lock.map(|lock| Obstacle::Locked(lock.reason.clone())))
}

pub struct TurnConditions {
    /// In the cluster's order, without retired nodes.
    pub nodes: Vec<NodeName>,
    machines: Machines,
    outline: Outline,
}

impl TurnConditions {
    pub fn new(model: &Model, components: &Components) -> Self {
        let machines = Machines::from_model(model);
        let outline = Outline::new(model, Some(components));
        let nodes = machines
            .order
            .iter()
            .filter(|node| !outline.retired.contains(*node));
        Self {
            nodes: nodes.cloned().collect(),
            machines,
            outline,
        }
    }

    pub fn policy(&self) -> &Policy {
        &self.outline.policy
    }

    pub fn state<'o>(
        &self,
        observed: &'o Observed,
        node: &NodeName,
    ) -> Result<&'o NodeState, Obstacle> {
        let state = match observed.nodes.get(node) {
            Some(NodeObservation::State(state)) => state,
            Some(NodeObservation::Unreachable(why) | NodeObservation::Refused(why)) => {
                return Err(Obstacle::Unreachable(node.clone(), why.clone()));
            }
            None => return Err(Obstacle::Foreign(node.clone())),
        };
        match &state.cluster {
            Some(name) if !self.machines.cluster.contains(name) => {
                Err(Obstacle::Foreign(node.clone()))
            }
            _ => Ok(state),
        }
    }

    /// The node answers, and takes part in all its clustered services.
    pub fn node_is_up(&self, observed: &Observed, node: &NodeName) -> Result<(), Obstacle> {
        let state = self.state(observed, node)?;
        if is_amid_a_turn(state) {
            return Err(Obstacle::InRoll(node.clone()));
        }
        match clustered(state).find(|name| !is_in(state, name)) {
            Some(name) => Err(Obstacle::MemberDown(node.clone(), name.clone())),
            None => Ok(()),
        }
    }

    pub fn all_are_up(&self, observed: &Observed) -> Result<(), Obstacle> {
        self.nodes
            .iter()
            .try_for_each(|node| self.node_is_up(observed, node))
    }

    /// The weaker condition of `--node`. As in a roll, a member may stop if all others are in, or
    /// if a majority stays.
    pub fn can_spare(&self, observed: &Observed, node: &NodeName) -> Result<(), Obstacle> {
        let state = self.state(observed, node)?;
        for name in clustered(state).filter(|name| is_in(state, name)) {
            let record = state
                .components
                .get(name)
                .and_then(|it| it.record.as_deref());
            let record = record.and_then(|record| StoredRecord::read(Some(record)).ok());
            let is_member = |other: &&NodeName| match observed.state(other) {
                Some(state) => state.component(name).is_some(),
                None => record
                    .as_ref()
                    .is_none_or(|record| record.wanted().contains(other)),
            };
            let members = Vec::from_iter(self.nodes.iter().filter(is_member));
            let states = members.iter().filter_map(|member| observed.state(member));
            let healthy = states.filter(|state| is_in(state, name)).count();
            if healthy < members.len() && 2 * healthy.saturating_sub(1) <= members.len() {
                return Err(Obstacle::NoQuorum(node.clone(), name.clone()));
            }
        }
        for (role, least) in &self.policy().quorum {
            let up = self.outline.roles.iter().filter(|(node, roles)| {
                roles.contains(role.as_str()) && observed.state(node).is_some()
            });
            if up.count() < least.value as usize {
                return Err(Obstacle::TooFew(role.to_string()));
            }
        }
        Ok(())
    }

    /// Those of the node's release, except gates about unreachable nodes, and one for each instance
    /// of a site: an edge's gate passes as long as any instance answers.
    pub fn gates(&self, observed: &Observed, node: &NodeName) -> Vec<Gate> {
        let Some(release) = observed.state(node).and_then(|it| it.current.as_ref()) else {
            return Vec::new();
        };
        let mut gates = release.gates.clone();
        gates.retain(|gate| {
            self.machines.may_probe(node, gate)
                && gate
                    .needs
                    .iter()
                    .all(|other| observed.state(other).is_some())
        });
        let mut packages = release.components.iter().flat_map(|it| &it.packages);
        if packages.any(|name| name == "curl") {
            gates.extend(self.instance_gates(observed, node));
        }
        gates
    }

    /// With one more for services that have no gate of their own.
    pub fn gates_after_turn(&self, observed: &Observed, node: &NodeName) -> Vec<Gate> {
        let probe = Probe::Command {
            run: UNITS_RUN.to_owned(),
            timeout: STATE_SECONDS,
        };
        let mut gates = self.gates(observed, node);
        gates.extend(own_gate("the units run again", node, probe));
        gates
    }

    fn instance_gates(&self, observed: &Observed, node: &NodeName) -> Vec<Gate> {
        // A checkout may define sites that are not rolled out.
        let probed: BTreeSet<(&str, &str)> = observed
            .states()
            .filter_map(|state| state.current.as_ref())
            .flat_map(|release| release.gates.iter().filter_map(host_and_path))
            .collect();
        let checks = &self.outline.instances;
        let instance = |site: &String, port: u16| {
            let request = &checks.health.get(site).filter(|it| !it.is_custom)?.request;
            let address = SocketAddr::new(*checks.local.get(node)?, port);
            own_gate(
                &format!("site {site} at {address}"),
                node,
                Probe::Instance(request.to(address)),
            )
            .filter(|_| probed.contains(&(request.host.as_str(), request.path.as_str())))
        };
        let mut gates = Vec::new();
        for ((server, port), sites) in &self.outline.inventory.applications {
            if server == node {
                gates.extend(sites.keys().filter_map(|site| instance(site, *port)));
            }
        }
        gates
    }
}

fn own_gate(name: &str, node: &NodeName, probe: Probe) -> Option<Gate> {
    Some(Gate {
        label: format!("{name} on {node}"),
        ..gate(&GATE_COMPONENT.parse().ok()?, name, node, probe)
    })
}

fn clustered(state: &NodeState) -> impl Iterator<Item = &ComponentName> {
    let components = state.current.iter().flat_map(|it| &it.components);
    components
        .filter(|it| it.members.is_some())
        .map(|it| &it.name)
}

fn is_in(state: &NodeState, name: &ComponentName) -> bool {
    let reply = state.components.get(name).and_then(|it| it.reply.as_ref());
    reply.is_some_and(|reply| reply.said.as_deref().is_ok_and(AnswerWord::is_in))
}
