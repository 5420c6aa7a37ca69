//! How the workers of a cluster share its rolls, and which roll is active according to the nodes. A
//! worker must not begin one beside it.

use std::collections::BTreeSet;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;
use windlass_engine::observed::{NodeObservation, Observed, TurnRecordPhase};
use windlass_model::fence::{Claim, generation};
use windlass_model::ids::NodeName;

use super::roll_connections::RollConnections;
use crate::pipeline::error::EventError;

/// For a roll's first message, which is mostly its plan. RabbitMQ takes 16 MiB. What each turn adds
/// is small beside the plan, and may take half as much again.
const MAX_MESSAGE_BYTES: usize = 8 * 1024 * 1024;
/// How long to wait for an active roll's next turn. An event that arrives before it must not begin
/// another roll.
const TURN_PATIENCE: Duration = Duration::from_secs(60);

/// Who continues a roll after each node's turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RollMode {
    /// The worker that began it, also after a crash, from its own journal. For the embedded queue,
    /// which no other worker reads.
    Never,
    /// The worker that receives the next message.
    EachTurn,
}

#[derive(Debug)]
pub(crate) struct SharedRolls {
    pub mode: RollMode,
    pub active_roll: ActiveRollDetector,
    /// In bytes: the limit of a roll's first message.
    pub largest_message: usize,
}

impl SharedRolls {
    pub(crate) fn new(mode: RollMode) -> Self {
        Self {
            mode,
            active_roll: ActiveRollDetector::default(),
            largest_message: MAX_MESSAGE_BYTES,
        }
    }

    /// Whether other workers roll this cluster too.
    pub(crate) fn is_shared(&self) -> bool {
        self.mode == RollMode::EachTurn
    }

    /// The roll that must be ended before another begins. With the embedded queue no other worker
    /// has turns.
    pub(super) fn forsaken(
        &self,
        observed: &Observed,
    ) -> Result<Option<AbandonedRoll>, EventError> {
        if !self.is_shared() {
            return Ok(None);
        }
        self.active_roll
            .find_abandoned(observed)
            .map_err(EventError::Retry)
    }
}

/// A roll that no worker continues, as the nodes describe it.
#[derive(Debug, Clone)]
pub(super) struct AbandonedRoll {
    pub(super) claim: Claim,
    pub(super) fence: u64,
    /// Its nodes that answer.
    pub(super) nodes: BTreeSet<NodeName>,
    /// Its nodes that had their turn.
    pub(super) done: BTreeSet<NodeName>,
    /// Its commit; empty unless a node was confirmed with it.
    pub(super) commit: String,
}

/// The active roll according to the nodes, and since when it has not moved.
#[derive(Debug)]
pub(crate) struct ActiveRollDetector {
    seen: Mutex<Option<(u64, String, Instant)>>,
    patience: Duration,
    pub(super) connections: RollConnections,
}

impl Default for ActiveRollDetector {
    fn default() -> Self {
        Self::within(TURN_PATIENCE)
    }
}

impl ActiveRollDetector {
    pub(super) fn within(patience: Duration) -> Self {
        Self {
            seen: Mutex::default(),
            patience,
            connections: RollConnections::default(),
        }
    }

    /// The roll that was abandoned, if any. `Err` says why no roll may begin yet: another is
    /// active. An operator's request waits as well, because the active roll's next turn may merely
    /// be later in the queue. A roll that does not move for a while blocks no other: if a worker
    /// still continues it, the fence refuses that worker.
    fn find_abandoned(&self, observed: &Observed) -> Result<Option<AbandonedRoll>, String> {
        let mut seen = self.seen.lock();
        let Some(highest) = observed.states().max_by_key(|state| state.fence) else {
            return Ok(None);
        };
        let Some(claim) = Claim::parse(&highest.holder).filter(Claim::is_under_way) else {
            *seen = None;
            return Ok(None);
        };
        let now = Instant::now();
        let same = |(fence, holder, _): &&(u64, String, Instant)| {
            *fence == highest.fence && *holder == highest.holder
        };
        let since = seen.as_ref().filter(same).map_or(now, |(.., since)| *since);
        *seen = Some((highest.fence, highest.holder.clone(), since));
        if now.duration_since(since) < self.patience {
            let (worker, number) = (claim.worker, claim.turn.number);
            let at = match number {
                0 => "stages its nodes".to_owned(),
                _ => format!("has turn {number}"),
            };
            return Err(format!("a roll is in progress: {worker} {at}"));
        }
        Ok(Some(AbandonedRoll::from_claim(
            claim,
            highest.fence,
            observed,
        )))
    }
}

impl AbandonedRoll {
    fn from_claim(claim: Claim, fence: u64, observed: &Observed) -> Self {
        let mut abandoned = Self {
            fence,
            nodes: BTreeSet::new(),
            done: BTreeSet::new(),
            commit: String::new(),
            claim,
        };
        for (node, seen) in &observed.nodes {
            let NodeObservation::State(state) = seen else {
                continue;
            };
            let held = Claim::parse(&state.holder);
            if held.is_none_or(|held| held.turn.roll != abandoned.claim.turn.roll) {
                continue;
            }
            abandoned.nodes.insert(node.clone());
            let turn = state.latest_turn.as_ref().filter(|turn| {
                turn.phase == TurnRecordPhase::Confirmed
                    && generation(turn.fence) == generation(abandoned.claim.turn.after)
            });
            if let (Some(_), Some(current)) = (turn, &state.current) {
                abandoned.done.insert(node.clone());
                abandoned.commit.clone_from(&current.commit);
            }
        }
        abandoned
    }
}
