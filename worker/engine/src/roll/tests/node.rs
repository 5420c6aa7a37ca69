//! A node as the search sees it: the agent's rules, without a machine.

use jiff::{SignedDuration, Timestamp};
use windlass_model::codes::nodes::UNREACHABLE;
use windlass_model::finding::Finding;
use windlass_model::ids::{Digest, NodeName};

use crate::observed::{NodeState, TurnRecord, TurnRecordPhase};
use crate::roll::{RollEvent, RollStep, TurnAction};

/// A node, as far as a roll can see it.
#[derive(Debug, Clone)]
pub(super) struct Sim {
    pub(super) state: NodeState,
    drained: bool,
    rollback_timer: Option<Timestamp>,
    pub(super) cut_until: Timestamp,
}

impl Sim {
    pub(super) fn new(state: NodeState) -> Self {
        Self {
            state,
            drained: false,
            rollback_timer: None,
            cut_until: Timestamp::MIN,
        }
    }

    pub(super) fn phase(&self) -> TurnRecordPhase {
        let turn = self.state.latest_turn.as_ref();
        turn.map_or(TurnRecordPhase::RolledBack, |turn| turn.phase)
    }

    fn set(&mut self, phase: TurnRecordPhase) {
        if let Some(turn) = &mut self.state.latest_turn {
            turn.phase = phase;
        }
        if phase != TurnRecordPhase::Activated {
            self.rollback_timer = None;
        }
    }

    fn go_back(&mut self) {
        self.set(TurnRecordPhase::RolledBack);
        self.drained = false;
    }

    pub(super) fn tick(&mut self, now: Timestamp) {
        if self.rollback_timer.is_some_and(|at| at <= now) {
            self.go_back();
        }
    }

    /// In the middle: neither in rotation with the old release nor confirmed with the new one.
    pub(super) fn is_between(&self) -> bool {
        self.drained || self.phase() == TurnRecordPhase::Activated
    }
}

pub(super) fn seconds(count: u32) -> SignedDuration {
    SignedDuration::from_secs(i64::from(count))
}

pub(super) fn failed(node: &NodeName, act: TurnAction, culprit: Option<NodeName>) -> RollEvent {
    RollEvent::Failed {
        node: node.clone(),
        act,
        what: "gate".into(),
        message: "no".into(),
        log: Vec::new(),
        culprit,
    }
}

pub(super) fn refused(node: NodeName) -> RollEvent {
    let finding = Finding::error(UNREACHABLE, "lost");
    RollEvent::Refused {
        findings: [finding.on(&node)].into_iter().collect(),
        node,
    }
}

/// For how many seconds a step arms the rollback timer.
fn armed_for(step: &RollStep) -> u32 {
    match step {
        RollStep::Activate { seconds, .. } | RollStep::Extend { seconds, .. } => *seconds,
        other => panic!("{other:?}"),
    }
}

/// One verb of the agent, with its guards.
pub(super) fn do_it(
    sim: &mut Sim,
    step: &RollStep,
    act: TurnAction,
    choice: u8,
    token: &str,
    now: Timestamp,
) -> RollEvent {
    use TurnRecordPhase::{Activated, Confirmed, RolledBack, Staged, Stuck};
    let node = step.node().unwrap().clone();
    let fails = (180..=200).contains(&choice);
    let declined = |node| RollEvent::Declined {
        node,
        act,
        message: "not now".into(),
    };
    match (act, sim.phase()) {
        (TurnAction::Stage, RolledBack) if fails => return refused(node),
        (TurnAction::Stage, RolledBack) => {
            sim.state.latest_turn = Some(TurnRecord {
                token: token.to_owned(),
                fence: 7,
                base: None,
                target: Digest::of(b"t"),
                phase: Staged,
                reason: String::new(),
            });
        }
        (TurnAction::Check, _) if fails => return refused(node),
        (TurnAction::Drain, _) if fails => {
            sim.drained = true;
            return failed(&node, act, None);
        }
        (TurnAction::Drain, _) => sim.drained = true,
        (TurnAction::Activate, Staged) if fails && choice.is_multiple_of(2) => {
            return declined(node);
        }
        (TurnAction::Activate, Staged) if fails => {
            sim.go_back();
            return failed(&node, act, None);
        }
        (TurnAction::Activate | TurnAction::Extend, Staged | Activated) => {
            sim.set(Activated);
            sim.rollback_timer = Some(now.saturating_add(seconds(armed_for(step))).unwrap());
        }
        (TurnAction::Undrain, _) if fails => return failed(&node, act, None),
        (TurnAction::Undrain, _) => sim.drained = false,
        (TurnAction::Confirm, Activated) if fails => return failed(&node, act, None),
        (TurnAction::Confirm, Activated) => sim.set(Confirmed),
        (TurnAction::Rollback, _) if choice == 180 => {
            sim.set(Stuck);
            let message = "reload failed".into();
            return RollEvent::Stuck { node, message };
        }
        (TurnAction::Rollback, _) => {
            sim.go_back();
            if let (RollStep::Rollback { reason, .. }, Some(turn)) =
                (step, &mut sim.state.latest_turn)
            {
                turn.reason.clone_from(reason);
            }
        }
        (TurnAction::Activate | TurnAction::Extend | TurnAction::Confirm, RolledBack | Stuck) => {
            return declined(node);
        }
        _ => {}
    }
    RollEvent::done(node, act)
}
