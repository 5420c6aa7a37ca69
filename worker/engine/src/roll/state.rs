//! The state of a roll: a fold over its events, nothing more.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Findings;
use windlass_model::ids::NodeName;
use windlass_model::model::OnNewerCommit;

use super::event::{JournalEntry, TurnAction};
use crate::outcome::{ConnectAttempts, RollFailure};
use crate::plan::Plan;

/// An event that cannot have happened in this state: the journal is damaged, or the driver is
/// wrong.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{event} cannot happen here: {why}")]
pub struct IllegalEvent {
    pub(super) event: String,
    pub(super) why: &'static str,
}

/// How far a node's turn has come.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum TurnPhase {
    #[default]
    Fresh,
    Staged,
    /// Staged, and the candidate passed the node's checks.
    Ready,
    Admitted,
    Drained,
    Active,
    /// Reached over a new connection.
    Reached,
    Healthy,
    InRotation,
    Soaked,
    Confirmed,
    /// It holds what it held before.
    Back,
    /// An operator must act.
    Stuck,
}

/// What the node did is not known. The worker asks until the node answers or the deadline passes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Doubt {
    pub(super) since: Timestamp,
    pub(super) queried: Option<Timestamp>,
    /// When the node last reported that its actions still run.
    pub(super) busy_at: Option<Timestamp>,
    /// The node has not answered yet.
    pub(super) open: bool,
    pub(super) message: String,
    pub(super) attempts: Vec<ConnectAttempts>,
    /// The node was given up, and the nodes on the way to it have rolled back since.
    pub(super) is_last_try: bool,
}

/// How many different errors are kept of a node that cannot be reached.
const MOST_ATTEMPTS: usize = 5;

impl Doubt {
    pub(super) fn new(since: Timestamp, message: &str) -> Self {
        Self {
            since,
            queried: None,
            busy_at: None,
            open: true,
            message: message.to_owned(),
            attempts: Vec::new(),
            is_last_try: false,
        }
    }

    /// Whether the node's actions were still running at the latest query.
    pub(super) fn is_busy(&self) -> bool {
        self.busy_at.is_some() && self.busy_at == self.queried
    }

    /// The node could not be reached.
    pub(super) fn tried(&mut self, node: &NodeName, message: &str) {
        let prefix = format!("{node} cannot be reached: ");
        let message = message.strip_prefix(&prefix).unwrap_or(message);
        for own in &mut self.attempts {
            if own.message == message {
                own.times += 1;
                return;
            }
        }
        if self.attempts.len() < MOST_ATTEMPTS {
            self.attempts.push(ConnectAttempts {
                times: 1,
                message: message.to_owned(),
            });
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NodeRoll {
    pub phase: TurnPhase,
    /// In the journal as begun, without a result yet.
    pub begun: Option<TurnAction>,
    /// May have been drained or changed in this roll.
    pub touched: bool,
    pub(super) doubt: Option<Doubt>,
    pub(super) stuck: Option<String>,
    /// Where its turn was when it was given up as unreachable.
    pub(super) lost_in: Option<TurnPhase>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollState {
    pub holder: String,
    /// The fence of commands to the nodes.
    pub fence: u64,
    pub tokens: BTreeMap<NodeName, String>,
    pub nodes: BTreeMap<NodeName, NodeRoll>,
    /// The first failure; from then on everything goes back.
    pub failure: Option<RollFailure>,
    pub cancelled: bool,
    /// The newer commit, once the worker has noticed one.
    pub newer: Option<String>,
    pub(super) opened: bool,
    /// How many nodes were confirmed when their old gates were probed last.
    pub(super) confirmed_at_precheck: Option<usize>,
    /// Labels of gates that failed before the roll, and have not held since.
    pub(super) excused: BTreeMap<NodeName, BTreeSet<String>>,
    /// The edges whose requests a soak could not count in full, with the reason.
    pub(super) uncounted: BTreeMap<NodeName, String>,
    pub(super) refused: Findings,
    pub(super) fenced: Option<String>,
    /// Nodes in the order in which they were confirmed.
    pub(super) confirmed: Vec<NodeName>,
    /// Nodes that go back whatever the policy says: their own gates failed after their turn.
    pub(super) condemned: BTreeSet<NodeName>,
    pub(super) began: Timestamp,
    pub(super) progress_at: Timestamp,
}

impl RollState {
    /// Before anything happened.
    pub fn new(plan: &Plan, at: Timestamp) -> Self {
        let fresh = |node: &NodeName| (node.clone(), NodeRoll::default());
        Self {
            holder: String::new(),
            fence: plan.fence,
            tokens: BTreeMap::new(),
            nodes: plan.turns.keys().map(fresh).collect_map(),
            failure: None,
            cancelled: false,
            newer: None,
            opened: false,
            confirmed_at_precheck: None,
            excused: BTreeMap::new(),
            uncounted: BTreeMap::new(),
            refused: Findings::default(),
            fenced: None,
            confirmed: Vec::new(),
            condemned: BTreeSet::new(),
            began: at,
            progress_at: at,
        }
    }

    /// The state that a journal leads to.
    pub fn replay(
        plan: &Plan,
        at: Timestamp,
        entries: &[JournalEntry],
    ) -> Result<Self, IllegalEvent> {
        let mut state = Self::new(plan, at);
        for entry in entries {
            state.apply(plan, entry)?;
        }
        Ok(state)
    }

    /// Whether every node is as it was before the roll.
    pub fn is_untouched(&self) -> bool {
        self.nodes.values().all(|node| !node.touched)
    }

    pub fn is_going_back(&self) -> bool {
        self.failure.is_some()
    }

    /// Whether the policy stops this roll for a newer commit: then no further node is begun.
    pub fn gives_way(&self, plan: &Plan) -> bool {
        plan.on_newer_commit == OnNewerCommit::Stop && self.newer.is_some() && !self.is_going_back()
    }

    pub fn token(&self, node: &NodeName) -> &str {
        self.tokens.get(node).map_or("", String::as_str)
    }

    /// The first wave with a node that is not confirmed.
    pub fn wave(&self, plan: &Plan) -> Option<usize> {
        let done = |node: &NodeName| self.place(node) == TurnPhase::Confirmed;
        plan.waves.iter().position(|wave| !wave.iter().all(done))
    }

    pub fn place(&self, node: &NodeName) -> TurnPhase {
        self.nodes
            .get(node)
            .map_or(TurnPhase::Fresh, |node| node.phase)
    }
}

impl NodeRoll {
    pub(super) fn is_in_doubt(&self) -> bool {
        self.doubt.as_ref().is_some_and(|doubt| doubt.open)
    }

    /// In the middle of its turn: it may be drained or changed, and is not done.
    pub(super) fn is_under_way(&self) -> bool {
        self.touched && self.phase != TurnPhase::Confirmed && !self.is_over()
    }

    /// Not changed as far as is known, but perhaps drained by a worker that had this turn before.
    pub(super) fn is_perhaps_drained(&self) -> bool {
        let idle = matches!(self.begun, None | Some(TurnAction::Rollback));
        self.touched && self.phase <= TurnPhase::Admitted && idle && !self.is_in_doubt()
    }

    /// Its turn is over, one way or another.
    pub(super) fn is_over(&self) -> bool {
        matches!(self.phase, TurnPhase::Back | TurnPhase::Stuck)
    }
}
