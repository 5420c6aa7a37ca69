//! Splits a roll into turns that pass from worker to worker. A turn ends where every node is at
//! rest: in rotation with its old release or its new one, and with no step in doubt. The next
//! message contains all that is known of the roll, so the worker that receives it needs nothing but
//! the nodes.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::fence::TurnId;
use windlass_model::ids::NodeName;

use super::event::JournalEntry;
use super::next::must_go_back;
use super::state::{IllegalEvent, RollState, TurnPhase};
use super::step::RollStep;
use crate::plan::Plan;

/// The next turn of a roll: its plan, and everything that has happened in it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TurnMessage {
    /// Names the roll; the event's id is this and the turn's number.
    pub roll: String,
    /// 1 once all nodes are staged and checked.
    pub turn: u32,
    /// What woke the worker that planned it.
    pub trigger: String,
    #[schemars(with = "String")]
    pub started: Timestamp,
    pub plan: Plan,
    pub entries: Vec<JournalEntry>,
}

/// More turns than a roll has.
const GIVING_WAY: u32 = 1_000_000;

/// The progress of a roll, as far as it is worth another message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reached {
    phases: Vec<TurnPhase>,
    gives_way: bool,
}

impl TurnMessage {
    /// The roll as it was when the message was published, whatever the clocks of other workers say.
    pub fn state(&self) -> Result<RollState, IllegalEvent> {
        let at = self.entries.first().map_or(self.started, |entry| entry.at);
        RollState::replay(&self.plan, at, &self.entries)
    }

    /// The next message; `entries` are all that the journal has by now.
    pub fn followed_by(&self, entries: Vec<JournalEntry>) -> Result<Self, IllegalEvent> {
        let mut next = Self {
            entries,
            ..self.clone()
        };
        next.turn = next.state()?.turn_after(&next.plan, self.turn);
        Ok(next)
    }

    pub fn id(&self, state: &RollState) -> TurnId {
        TurnId {
            roll: self.roll.clone(),
            number: self.turn,
            after: state.fence,
        }
    }
}

impl RollState {
    /// Whether another worker can continue from here without asking the nodes.
    pub(crate) fn is_at_rest(&self, plan: &Plan) -> bool {
        let goes_on = !self.is_going_back() && !self.gives_way(plan);
        if goes_on && self.precheck(plan).is_some() {
            return false;
        }
        self.nodes.iter().all(|(name, node)| {
            let at_rest = if self.is_going_back() {
                node.phase == TurnPhase::Confirmed || !must_go_back(plan, self, name)
            } else if self.gives_way(plan) {
                !node.is_under_way() && node.phase >= TurnPhase::Ready
            } else {
                matches!(node.phase, TurnPhase::Ready | TurnPhase::Confirmed)
            };
            at_rest && node.begun.is_none() && !node.is_in_doubt()
        })
    }

    /// Whether every node has its release and has accepted it, so that the worker needs no release
    /// to continue.
    pub fn is_staged(&self) -> bool {
        self.nodes
            .values()
            .all(|node| node.phase >= TurnPhase::Ready)
    }

    /// The roll's progress. A turn that does not change it needs no message.
    pub fn reached(&self, plan: &Plan) -> Reached {
        Reached {
            phases: self.nodes.values().map(|node| node.phase).collect(),
            gives_way: self.gives_way(plan),
        }
    }

    /// Whether this turn ends before `steps`, and the next message carries the rest. The decision
    /// to stop for a newer commit must be in a message before the roll ends: another worker to
    /// which this turn is redelivered, and which does not know the commit, would come to another
    /// outcome.
    pub fn ends_turn(&self, plan: &Plan, before: &Reached, steps: &[RollStep]) -> bool {
        let finishes = matches!(steps, [RollStep::Finish(_)]);
        let now = self.reached(plan);
        let decides = now.gives_way && !before.gives_way;
        self.is_at_rest(plan) && now != *before && (!finishes || decides)
    }

    /// The number of the next message. A worker that died between publishing and acknowledging
    /// leaves two branches of the roll. If one of them stops for a newer commit, its messages have
    /// higher numbers: those of the other are dropped once it has the nodes, and lead to no other
    /// outcome.
    pub(crate) fn turn_after(&self, plan: &Plan, turn: u32) -> u32 {
        let next = turn.saturating_add(1);
        if self.gives_way(plan) && next < GIVING_WAY {
            next.saturating_add(GIVING_WAY)
        } else {
            next
        }
    }

    /// The nodes that change next, if the roll goes forward. A rollback can be repeated, so it
    /// needs none. If the roll stops for a newer commit, a worker that does not know the commit may
    /// have continued with any node.
    fn on_turn<'a>(&'a self, plan: &'a Plan) -> impl Iterator<Item = &'a NodeName> {
        let wave = self.wave(plan).filter(|_| !self.is_going_back());
        let waves = match wave {
            Some(_) if self.gives_way(plan) => plan.waves.as_slice(),
            Some(wave) => plan.waves.get(wave..=wave).unwrap_or_default(),
            None => &[],
        };
        let nodes = waves.iter().flatten();
        nodes.filter(|node| self.place(node) != TurnPhase::Confirmed)
    }

    /// The nodes on which another worker may have begun this turn: those that were claimed last by
    /// another worker than the one that published it, or that report no claim.
    pub fn unsure(
        &self,
        plan: &Plan,
        before: &BTreeMap<NodeName, (u64, String)>,
    ) -> BTreeSet<NodeName> {
        let sure = |node: &NodeName| {
            let before = before.get(node);
            before.is_some_and(|(fence, holder)| *fence == self.fence && *holder == self.holder)
        };
        let unsure = self.on_turn(plan).filter(|node| !sure(node));
        unsure.cloned().collect()
    }

    /// Why a node refused this worker, where another one has claimed the nodes.
    pub fn fenced(&self) -> Option<&str> {
        self.fenced.as_deref()
    }
}
