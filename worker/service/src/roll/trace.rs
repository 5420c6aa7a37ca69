//! A roll as people follow it: each node's steps with their times. A step is only ever added.

use jiff::Timestamp;
use windlass_engine::plan::Plan;
use windlass_engine::roll::{JournalEntry, RollEvent, TurnAction, TurnRecordStatus};
use windlass_model::ids::NodeName;
use windlass_report::report::message::Text;
use windlass_report::report::progress;
use windlass_report::report::public::{Public, public_reason};

/// Further actions of a turn are counted.
const MOST_ACTIONS: usize = 4;
/// Of a node; an outage adds a line for each different answer.
const MOST_STEPS: usize = 100;

#[derive(Debug, Clone)]
pub struct RollTrace {
    pub commit: String,
    pub subject: String,
    /// The time of the first entry, which is the same at every worker.
    pub began: Timestamp,
    /// In the order of their turns.
    pub nodes: Vec<NodeTrace>,
    /// Those that hold their release already.
    pub unchanged: usize,
    pub skipped: usize,
    /// The gate that a turn waits for.
    pub awaited: Option<(NodeName, String)>,
}

#[derive(Debug, Clone)]
pub struct NodeTrace {
    pub node: NodeName,
    /// "3 files, then reload haproxy".
    pub work: Text,
    pub stand: TraceStand,
    /// What happens there now.
    pub doing: String,
    pub steps: Vec<TraceStep>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TraceStand {
    Waits,
    InTurn,
    Done,
    GoesBack,
    Back,
    Stuck,
}

#[derive(Debug, Clone)]
pub struct TraceStep {
    pub at: Timestamp,
    pub words: String,
    pub failed: bool,
}

impl RollTrace {
    pub fn new(plan: &Plan, began: Timestamp) -> Self {
        let turns = plan.waves.iter().flatten();
        let nodes = turns.filter_map(|node| plan.turns.get(node)).map(|turn| {
            let mut work = Text::from(match turn.changes.len() {
                1 => "1 file".to_owned(),
                files => format!("{files} files"),
            });
            if !turn.forward.is_empty() {
                let actions = turn.forward.iter().map(|command| &command.label);
                work = work
                    .words(", then ")
                    .join(Text::list(actions, MOST_ACTIONS));
            }
            NodeTrace {
                node: turn.node.clone(),
                work,
                stand: TraceStand::Waits,
                doing: "waits for its turn".to_owned(),
                steps: Vec::new(),
            }
        });
        Self {
            commit: plan.commit.clone(),
            subject: plan.subject.clone(),
            began,
            nodes: nodes.collect(),
            unchanged: plan.unchanged.len(),
            skipped: plan.skipped.len(),
            awaited: None,
        }
    }

    pub(crate) fn of_journal(plan: &Plan, entries: &[JournalEntry]) -> Option<Self> {
        let mut trace = Self::new(plan, entries.first()?.at);
        entries.iter().for_each(|entry| trace.add(entry));
        Some(trace)
    }

    pub fn add(&mut self, JournalEntry { at, event }: &JournalEntry) {
        let Some((node, words)) = progress::describe(event) else {
            return;
        };
        self.awaited.take_if(|(waiting, _)| waiting == node);
        let Some(own) = self.nodes.iter_mut().find(|own| own.node == *node) else {
            return;
        };
        own.stand = stand(event).unwrap_or(own.stand);
        if own.stand != TraceStand::Waits {
            words.trim_end_matches(" …").clone_into(&mut own.doing);
        }
        let is_repeated = own.steps.last().is_some_and(|last| last.words == words);
        let is_over = matches!(own.stand, TraceStand::Back | TraceStand::Stuck);
        if is_step(event) && !is_repeated && (own.steps.len() < MOST_STEPS || is_over) {
            let (at, failed) = (*at, is_failure(event));
            own.steps.push(TraceStep { at, words, failed });
        }
    }

    pub fn with(&self, stand: TraceStand) -> Vec<&NodeName> {
        let nodes = self.nodes.iter().filter(|own| own.stand == stand);
        nodes.map(|own| &own.node).collect()
    }

    /// All nodes of the cluster.
    pub fn all(&self) -> usize {
        self.nodes.len() + self.unchanged + self.skipped
    }

    pub fn has_failed(&self) -> bool {
        use TraceStand::{Back, GoesBack, Stuck};
        let mut stands = self.nodes.iter().map(|own| own.stand);
        stands.any(|stand| matches!(stand, GoesBack | Back | Stuck))
    }
}

impl Public for RollTrace {
    fn public(&self) -> Self {
        let mut trace = self.clone();
        for node in &mut trace.nodes {
            let steps = node.steps.iter_mut().map(|step| &mut step.words);
            for words in steps.chain([&mut node.doing]) {
                *words = public_reason(words);
            }
        }
        if let Some((_, words)) = &mut trace.awaited {
            *words = public_reason(words);
        }
        trace
    }
}

fn stand(event: &RollEvent) -> Option<TraceStand> {
    use TurnAction::{Check, Confirm, Rollback, Stage};
    Some(match event {
        RollEvent::Begun {
            act: Stage | Check, ..
        } => return None,
        RollEvent::Begun { act: Rollback, .. } => TraceStand::GoesBack,
        RollEvent::Begun { .. } => TraceStand::InTurn,
        RollEvent::Done { act: Confirm, .. }
        | RollEvent::Learned {
            fate: TurnRecordStatus::Confirmed,
            ..
        } => TraceStand::Done,
        RollEvent::Done { act: Rollback, .. }
        | RollEvent::Learned {
            fate: TurnRecordStatus::WentBack { .. },
            ..
        } => TraceStand::Back,
        RollEvent::Stuck { .. }
        | RollEvent::GivenUp { .. }
        | RollEvent::Failed { act: Rollback, .. }
        | RollEvent::Learned {
            fate: TurnRecordStatus::Stuck { .. },
            ..
        } => TraceStand::Stuck,
        _ => return None,
    })
}

fn is_step(event: &RollEvent) -> bool {
    !matches!(
        event,
        RollEvent::Begun { .. }
            | RollEvent::Done {
                act: TurnAction::Before,
                ..
            }
    )
}

fn is_failure(event: &RollEvent) -> bool {
    match event {
        RollEvent::Learned { .. } => stand(event) == Some(TraceStand::Stuck),
        RollEvent::Done { .. } | RollEvent::Prechecked { .. } => false,
        _ => true,
    }
}
