//! One simulated node: the agent's rules, and the faults of a call.

use tokio::time::Instant;
use windlass_adapters::ports::{Fence, NodeError};
use windlass_engine::observed::{NodeState, TurnRecordPhase};
use windlass_model::ids::NodeName;
use windlass_model::release::ReleaseMeta;

/// A fault that happens once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fault {
    /// The call never arrives.
    LostBefore,
    /// The call is carried out, but its answer is lost.
    LostAfter,
    Fails,
    Refuses,
    /// The call is carried out twice.
    Twice,
    /// The node is unreachable for the next five minutes.
    Cut,
    /// The worker is suspended before the call arrives, until the test wakes it. One that is never
    /// woken has died.
    HangBefore,
    /// The same, after the call was carried out.
    HangAfter,
}

pub(super) struct Node {
    pub(super) state: NodeState,
    pub(super) drained: bool,
    /// How often the node really changed to a new release.
    pub(super) activations: usize,
    pub(super) target: Option<ReleaseMeta>,
    pub(super) base: Option<ReleaseMeta>,
    pub(super) rollback_timer: Option<Instant>,
    pub(super) cut_until: Option<Instant>,
}

impl Node {
    pub(super) fn phase(&self) -> Option<TurnRecordPhase> {
        self.state.latest_turn.as_ref().map(|turn| turn.phase)
    }

    pub(super) fn enter(&mut self, phase: TurnRecordPhase) {
        if let Some(turn) = &mut self.state.latest_turn {
            turn.phase = phase;
        }
        if phase != TurnRecordPhase::Activated {
            self.rollback_timer = None;
        }
    }

    pub(super) fn go_back(&mut self, reason: &str) {
        if self.phase() == Some(TurnRecordPhase::Confirmed) {
            self.state.current = self.base.clone();
        }
        self.enter(TurnRecordPhase::RolledBack);
        self.drained = false;
        if let Some(turn) = &mut self.state.latest_turn {
            turn.reason = reason.to_owned();
        }
    }

    pub(super) fn tick(&mut self) {
        if self.rollback_timer.is_some_and(|at| at <= Instant::now()) {
            self.go_back("the release was not confirmed in time");
        }
    }

    pub(super) fn is_between(&self) -> bool {
        self.drained || self.phase() == Some(TurnRecordPhase::Activated)
    }
}

pub(super) fn fenced(node: &mut Node, fence: &Fence, name: &NodeName) -> Result<(), NodeError> {
    let mine = (fence.number, fence.holder.as_str());
    let theirs = (node.state.fence, node.state.holder.as_str());
    if mine.0 < theirs.0 || (mine.0 == theirs.0 && mine.1 != theirs.1) {
        return Err(NodeError::Fenced {
            node: name.clone(),
            why: format!("fence {} of {}", theirs.0, theirs.1),
        });
    }
    node.state.fence = fence.number;
    node.state.holder.clone_from(&fence.holder);
    Ok(())
}

pub(super) fn unreachable(node: &NodeName) -> NodeError {
    NodeError::Unreachable {
        node: node.clone(),
        why: "timed out".into(),
    }
}

pub(super) fn refused(node: &NodeName, why: &str) -> NodeError {
    NodeError::Refused {
        node: node.clone(),
        why: why.to_owned(),
        drift: Vec::new(),
    }
}

pub(super) fn failed(node: &NodeName, step: &str) -> NodeError {
    NodeError::Failed {
        node: node.clone(),
        step: step.to_owned(),
        why: "exit status 1".into(),
        log: vec!["it broke".into()],
    }
}

pub(super) fn mine(node: &Node, token: &str) -> Result<TurnRecordPhase, String> {
    let turn = node
        .state
        .latest_turn
        .as_ref()
        .filter(|it| it.token == token);
    turn.map(|it| it.phase)
        .ok_or_else(|| "there is no such attempt".to_owned())
}
