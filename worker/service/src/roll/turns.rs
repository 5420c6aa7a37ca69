//! Carries out one turn at a time: a message brings the roll's state, and the next message takes it
//! on. A worker first claims the roll's nodes with a higher fence, so that every node refuses a
//! worker that was cut off, or stopped for a while, and then continues.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use windlass_adapters::ports::{Fence, NodeError, NodeWriter, Prober};
use windlass_engine::observed::NodeState;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::Plan;
use windlass_engine::roll::{JournalEntry, RollEvent, RollState, TurnMessage};
use windlass_model::fence::{Claim, TurnId, TurnStatus, generation};
use windlass_model::ids::{ClusterName, NodeName};
use windlass_model::release::Bundle;

use super::clock::Clock;
use super::driver::{Driver, fits, tokens};
use super::error::RollError;
use super::journal::{Journal, JournalError, OpenRoll, RollId};
use super::observe;
use super::permit::RollPermit;
use super::run::{Run, StopReason};

/// How a turn ended.
#[derive(Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "one value for each turn, and none is kept"
)]
pub enum TurnResult {
    /// The roll has ended. If there is a fence, release the nodes with it after the outcome is
    /// reported.
    Over(Outcome, Option<Fence>),
    /// The roll continues: all its entries so far, for the next message.
    Next(Vec<JournalEntry>),
    /// Drop the message: the roll has continued without it, or another roll has the nodes.
    Stale(TurnStatus),
    /// Another worker has claimed the nodes, so the message must be redelivered.
    Contested(String),
}

/// Keeps a roll's entries for the next message. It writes nothing to disk: a worker that dies
/// leaves its message unacknowledged, and the nodes report what it did.
#[derive(Debug)]
pub(crate) struct MessageJournal {
    entries: Mutex<Vec<JournalEntry>>,
    room: usize,
}

impl MessageJournal {
    /// `room` is how many bytes of entries fit into a message.
    pub(crate) fn new(room: usize) -> Self {
        let entries = Mutex::default();
        Self { entries, room }
    }

    fn after(&self, entries: Vec<JournalEntry>) -> Self {
        Self {
            entries: Mutex::new(entries),
            room: self.room,
        }
    }

    fn take_entries(&self) -> Vec<JournalEntry> {
        std::mem::take(&mut *self.entries.lock())
    }
}

impl Journal for MessageJournal {
    fn is_full(&self) -> bool {
        let size = serde_json::to_vec(&*self.entries.lock()).map_or(usize::MAX, |text| text.len());
        size > self.room
    }

    async fn begin(&self, _: &Plan) -> Result<RollId, JournalError> {
        Ok(RollId(0))
    }

    /// The plan travels in the message, beside the entries.
    async fn update_plan(&self, _: RollId, _: &Plan) -> Result<(), JournalError> {
        Ok(())
    }

    async fn append(&self, _: RollId, entry: &JournalEntry) -> Result<(), JournalError> {
        self.entries.lock().push(entry.clone());
        Ok(())
    }

    async fn close(&self, _: RollId, _: &Outcome) -> Result<(), JournalError> {
        Ok(())
    }

    async fn unfinished(&self, _: &ClusterName) -> Result<Option<OpenRoll>, JournalError> {
        Ok(None)
    }

    async fn forget(&self, _: RollId) -> Result<(), JournalError> {
        Ok(())
    }
}

/// The nodes that this worker has claimed.
struct ClaimedNodes {
    fence: Fence,
    /// Nodes on which another worker may have begun this turn.
    unsure: BTreeSet<NodeName>,
}

impl<N, P> Driver<N, P, MessageJournal>
where
    N: NodeWriter + 'static,
    P: Prober + 'static,
{
    /// Begins a roll: stages and checks all nodes, and touches none. From then on the roll is
    /// active for all workers.
    pub async fn open(
        &self,
        permit: &RollPermit,
        plan: Plan,
        bundle: Arc<Bundle>,
        worker: &str,
        roll: &str,
    ) -> Result<TurnResult, RollError> {
        if plan.findings.has_errors() || plan.turns.is_empty() {
            let outcome = self.drive(permit, plan, bundle, worker).await?;
            return Ok(TurnResult::Over(outcome, None));
        }
        fits(permit, &plan)?;
        let turn = TurnId {
            roll: roll.to_owned(),
            number: 0,
            after: plan.fence,
        };
        let fence = fence(&plan, plan.fence, worker, turn.clone(), false);
        let tokens = tokens(&plan);
        let clock = Clock::start(Timestamp::now());
        let state = RollState::new(&plan, clock.now());
        let opened = RollEvent::Opened {
            holder: fence.holder.clone(),
            tokens: tokens.clone(),
        };
        let executor = self.executor(plan.clone(), bundle, fence, tokens, clock);
        let mut run = Run::new((&self.journal, &self.signals), RollId(0), state, executor);
        run.note(opened).await?;
        match run.until_rest().await? {
            StopReason::Finished(outcome) => {
                // Nothing was touched, and a redelivered event begins from the start, so the nodes
                // can be released before the outcome is reported.
                let number = plan.fence.saturating_add(1);
                let over = self::fence(&plan, number, worker, turn, true);
                Ok(match self.release_nodes(&plan, &over).await {
                    Ok(()) => TurnResult::Over(outcome, None),
                    Err(why) => TurnResult::Contested(why),
                })
            }
            StopReason::Rest => Ok(TurnResult::Next(self.journal.take_entries())),
            StopReason::Fenced(why) => Ok(TurnResult::Contested(why)),
        }
    }

    /// Carries out the message's turn, unless the roll has continued without it.
    pub async fn turn(
        &self,
        permit: &RollPermit,
        message: &TurnMessage,
        worker: &str,
    ) -> Result<TurnResult, RollError> {
        fits(permit, &message.plan)?;
        let state = message.state()?;
        let (plan, turn) = (message.plan.clone(), message.id(&state));
        let claimed = match self.take_over(&plan, &state, &turn, worker).await {
            Ok(claimed) => claimed,
            Err(result) => return Ok(result),
        };
        let journal = self.journal.after(message.entries.clone());
        let clock = Clock::start(Timestamp::now());
        // All nodes were staged before the first message, so the releases are not needed.
        let bundle = Arc::new(Bundle::new(plan.commit.clone(), BTreeMap::new()));
        let tokens = state.tokens.clone();
        let number = claimed.fence.number;
        let taken_over = RollEvent::TakenOver {
            holder: claimed.fence.holder.clone(),
            fence: number,
            unsure: claimed.unsure,
        };
        let executor = self.executor(plan.clone(), bundle, claimed.fence, tokens, clock);
        let mut run = Run::new((&journal, &self.signals), RollId(0), state, executor);
        run.note(taken_over).await?;
        match run.until_rest().await? {
            StopReason::Finished(outcome) => {
                // If a node refuses this claim, another worker has overtaken this one and reports
                // the outcome.
                let number = number.saturating_add(1);
                let last_claim = fence(&plan, number, worker, turn.clone(), false);
                Ok(match self.claim(&plan, &last_claim).await {
                    Ok(_) => {
                        let number = number.saturating_add(1);
                        TurnResult::Over(outcome, Some(fence(&plan, number, worker, turn, true)))
                    }
                    Err(why) => TurnResult::Contested(why),
                })
            }
            StopReason::Rest => Ok(TurnResult::Next(journal.take_entries())),
            StopReason::Fenced(why) => Ok(TurnResult::Contested(why)),
        }
    }

    /// Checks that the turn is still due, and claims the nodes for it.
    #[expect(clippy::result_large_err, reason = "it is what the turn came to")]
    async fn take_over(
        &self,
        plan: &Plan,
        state: &RollState,
        turn: &TurnId,
        worker: &str,
    ) -> Result<ClaimedNodes, TurnResult> {
        let names = Vec::from_iter(plan.turns.keys().cloned());
        let seen = observe::releases(&*self.nodes, &names).await;
        let held = |state: &NodeState| (state.fence, state.holder.clone());
        judge(turn, seen.states().map(held))?;
        let number = seen.highest_fence().max(turn.after).saturating_add(1);
        let fence = fence(plan, number, worker, turn.clone(), false);
        let before = self
            .claim(plan, &fence)
            .await
            .map_err(TurnResult::Contested)?;
        // Another worker may have claimed them since they were asked.
        judge(turn, before.values().cloned())?;
        let unsure = state.unsure(plan, &before);
        Ok(ClaimedNodes { fence, unsure })
    }

    /// Claims all nodes of the plan that answer. Returns who held each until then.
    async fn claim(
        &self,
        plan: &Plan,
        fence: &Fence,
    ) -> Result<BTreeMap<NodeName, (u64, String)>, String> {
        let mut claims = JoinSet::new();
        for node in plan.turns.keys().cloned() {
            let (nodes, fence) = (Arc::clone(&self.nodes), fence.clone());
            claims.spawn(async move {
                let claimed = nodes.claim(&fence, &node).await;
                (node, claimed)
            });
        }
        let mut all = BTreeMap::new();
        for (node, claimed) in claims.join_all().await {
            match claimed {
                Ok(claimed) => {
                    all.insert(node, claimed.before);
                }
                Err(error @ NodeError::Fenced { .. }) => return Err(error.to_string()),
                Err(error) => {
                    tracing::warn!(%node, %error, "cannot claim the node; retrying in its turn")
                }
            }
        }
        Ok(all)
    }

    /// Releases the nodes of a worker that died after it reported the outcome. If another roll has
    /// claimed any of them, all are left to that roll.
    pub async fn release(&self, message: &TurnMessage, worker: &str) -> Result<(), RollError> {
        let (plan, turn) = (&message.plan, message.id(&message.state()?));
        let seen = observe::all(&self.nodes, plan.turns.keys().cloned()).await;
        let latest = seen.states().max_by_key(|state| state.fence);
        let latest = latest.and_then(|state| Claim::parse(&state.holder));
        if latest.is_some_and(|claim| claim.is_under_way() && claim.turn == turn) {
            let number = seen.highest_fence().saturating_add(1);
            let fence = fence(plan, number, worker, turn, true);
            if let Err(why) = self.release_nodes(plan, &fence).await {
                tracing::info!(
                    roll = generation(message.plan.fence),
                    why,
                    "another roll has claimed the nodes; not releasing them"
                );
            }
        }
        Ok(())
    }

    /// Marks on the nodes that the roll has ended.
    pub(crate) async fn release_nodes(&self, plan: &Plan, fence: &Fence) -> Result<(), String> {
        self.claim(plan, fence).await.map(drop)
    }
}

#[expect(clippy::result_large_err, reason = "it is what the turn came to")]
fn judge(turn: &TurnId, held: impl Iterator<Item = (u64, String)>) -> Result<(), TurnResult> {
    let held: Vec<(u64, String)> = held.collect();
    let nodes = held.iter().map(|(fence, holder)| (*fence, holder.as_str()));
    match turn.standing(nodes) {
        TurnStatus::Current => Ok(()),
        status => Err(TurnResult::Stale(status)),
    }
}

fn fence(plan: &Plan, number: u64, worker: &str, turn: TurnId, over: bool) -> Fence {
    let worker = worker.to_owned();
    Fence {
        cluster: plan.cluster.clone(),
        number,
        holder: Claim { worker, turn, over }.to_string(),
    }
}
