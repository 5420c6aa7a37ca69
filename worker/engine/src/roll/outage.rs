//! Tells the failures that an outage explains from those of the commit. Only an outage that the roll
//! cannot have caused counts, because a commit that cuts a node off must not be tried again.

use std::collections::BTreeSet;
use std::fmt;

use windlass_model::gate::{Gate, Probe};
use windlass_model::ids::NodeName;
use windlass_model::reason::{NotYet, RollbackReason};
use windlass_model::release::ApplicationRoll;

use super::event::{RollEvent, TurnAction, TurnRecordStatus};
use super::state::RollState;
use crate::plan::Plan;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RollOutage {
    /// These nodes were unreachable for a while, or have restarted.
    LostContact(BTreeSet<NodeName>),
    /// This node's gate for a peer in the mesh has begun to fail.
    Partition(NodeName),
}

impl fmt::Display for RollOutage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LostContact(nodes) => {
                let names = Vec::from_iter(nodes.iter().map(NodeName::as_str)).join(" and ");
                write!(f, "the worker lost contact with {names} during the roll")
            }
            Self::Partition(node) => {
                write!(f, "{node} lost contact with another node during the roll")
            }
        }
    }
}

impl RollOutage {
    /// Turns a failure into a wait, which is retried without a quarantine.
    pub fn excuse(&self, failure: RollEvent) -> RollEvent {
        let message = self.to_string();
        match failure {
            RollEvent::Failed { node, act, .. } => RollEvent::Failed {
                node,
                act,
                what: NotYet::STEP.to_owned(),
                message,
                log: Vec::new(),
                culprit: None,
            },
            RollEvent::Learned { node, .. } => {
                let reason = RollbackReason::Cancelled(&NotYet(&message).to_string()).to_string();
                let fate = TurnRecordStatus::WentBack { reason };
                RollEvent::Learned { node, fate }
            }
            other => other,
        }
    }
}

/// The rules for one step of a roll.
#[derive(Debug)]
pub struct OutageJudge<'a> {
    plan: &'a Plan,
    /// The state when the step began.
    state: &'a RollState,
    application: Option<&'a ApplicationRoll>,
}

impl<'a> OutageJudge<'a> {
    pub fn new(plan: &'a Plan, state: &'a RollState) -> Self {
        Self {
            plan,
            state,
            application: plan.application_roll.as_ref(),
        }
    }

    /// The nodes that were reachable when the roll was planned.
    pub fn nodes(&self) -> Vec<&'a NodeName> {
        let plan = self.plan;
        plan.turns.keys().chain(plan.unchanged.keys()).collect()
    }

    /// The nodes to query during the step, because their gates still fail for a while after they return.
    pub fn watched_nodes(&self) -> Vec<&'a NodeName> {
        let mut nodes = self.nodes();
        nodes.retain(|node| self.application.is_some() || !self.plan.turns.contains_key(*node));
        nodes
    }

    /// The node that shows the failure, if the event is one that an outage may excuse.
    pub fn failing_node<'e>(&self, event: &'e RollEvent) -> Option<&'e NodeName> {
        let (node, has_rolled_back) = match event {
            _ if self.state.is_going_back() => return None,
            RollEvent::Failed {
                node,
                act,
                what,
                culprit,
                ..
            } if *act != TurnAction::Rollback && what != NotYet::STEP => (
                culprit.as_ref().unwrap_or(node),
                *act == TurnAction::Activate,
            ),
            RollEvent::Learned {
                node,
                fate: TurnRecordStatus::WentBack { reason },
            } if !RollbackReason::is_cancelled(reason) => (node, true),
            _ => return None,
        };
        // Such a node has stored the quarantine, which only the retry of an application's release ignores.
        (!has_rolled_back || self.application.is_some()).then_some(node)
    }

    /// The outage, unless the roll may have cut off one of the `lost` nodes, or the worker itself.
    pub fn lost_contact(
        &self,
        failure: &RollEvent,
        lost: BTreeSet<NodeName>,
    ) -> Option<RollOutage> {
        // A worker that reaches only one node may run there.
        let reaches_others = self.nodes().len() > lost.len() + 1;
        let is_foreign = self.application.is_some()
            || reaches_others && !lost.iter().any(|node| self.may_cut_off(node, failure));
        (is_foreign && !lost.is_empty()).then_some(RollOutage::LostContact(lost))
    }

    /// Whether the roll has changed the node, or a jump node on the way to it.
    fn may_cut_off(&self, node: &NodeName, failure: &RollEvent) -> bool {
        let (plan, state) = (self.plan, self.state);
        // The wave's other turns may have begun during the step.
        let wave = state.wave(plan).and_then(|wave| plan.waves.get(wave));
        let is_changed = |name: &NodeName| {
            state.nodes.get(name).is_some_and(|it| it.touched)
                || failure.node() != Some(name) && wave.is_some_and(|it| it.contains(name))
        };
        let login = Probe::Login { node: node.clone() };
        let mut changed = plan.turns.values().filter(|turn| is_changed(&turn.node));
        changed.any(|turn| turn.node == *node || turn.gates.iter().any(|it| it.probe == login))
    }

    /// The node's gates for its peers in a mesh that passed before the roll. Only an application
    /// roll has any, because every other change may break the mesh.
    pub fn mesh_gates(&self, node: &NodeName) -> Vec<&'a Gate> {
        let (plan, state) = (self.plan, self.state);
        let (Some(application), Some(turn)) = (self.application, plan.turns.get(node)) else {
            return Vec::new();
        };
        let gates = turn.gates.iter().filter(|gate| {
            application.tunnels.contains(&gate.component)
                && !gate.needs.is_empty()
                && !gate.needs.iter().any(|peer| plan.skips(peer))
                && plan.known.has(node, gate)
                && !state.is_excused(node, gate)
        });
        gates.collect()
    }
}
