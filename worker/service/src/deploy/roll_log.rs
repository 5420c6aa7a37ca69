//! Logs what an owner looks for in a roll, and passes its progress on to the live status and the
//! check for newer commits.

use std::sync::{Arc, OnceLock};

use jiff::Timestamp;
use windlass_engine::plan::Plan;
use windlass_engine::regression::ComparisonWarning;
use windlass_engine::roll::{JournalEntry, RollEvent, RollState, TurnAction, TurnRecordStatus};
use windlass_model::fence::{Claim, generation};
use windlass_model::ids::{ClusterName, NodeName, short_commit};
use windlass_report::report::message::Text;
use windlass_report::report::{failure, progress};

use super::newer_commit::NewerCommitWatch;
use super::report::short;
use crate::roll::live_status::LiveStatus;
use crate::roll::progress::{DeployProgress, TurnActivity};
use crate::roll::{AwaitedGate, Observer};

pub(super) struct DeployObserver {
    pub(super) newer_commit: Arc<NewerCommitWatch>,
    pub(super) live: LiveStatus,
    /// Known from the first entry on.
    pub(super) cluster: OnceLock<ClusterName>,
}

impl Observer for DeployObserver {
    fn happened(&self, plan: &Plan, state: &RollState, entry: &JournalEntry) {
        self.newer_commit.stalls(false);
        self.cluster.get_or_init(|| plan.cluster.clone());
        self.live.note(plan, entry);
        self.live
            .observations()
            .change_progress(&plan.cluster, |shown| {
                show(shown, plan, state, &entry.event)
            });
        log(plan, &entry.event);
    }

    fn waiting(&self, node: &NodeName, gate: Option<&AwaitedGate<'_>>) {
        if let Some(AwaitedGate { label, seen, .. }) = gate {
            tracing::debug!(%node, gate = label, seen, "waiting for a gate");
        }
        if let Some(cluster) = self.cluster.get() {
            let words = gate.map(|own| progress::waits_for(node, own.node, own.label, own.seen));
            let observations = self.live.observations();
            let activity = Some(format!(
                "{node}  {}",
                words.as_deref().unwrap_or("must stay healthy")
            ));
            if observations.progress(cluster).activity != activity {
                observations.change_progress(cluster, |shown| shown.activity = activity);
            }
            self.live.awaits(cluster, node, words);
        }
    }

    fn compared(&self, node: &NodeName, warning: &ComparisonWarning) {
        let (cluster, seen) = (
            self.cluster.get().map(ClusterName::as_str),
            warning.to_string(),
        );
        tracing::warn!(cluster, %node, seen, "comparison with the baseline");
    }

    fn stalls(&self, stalls: bool) {
        self.newer_commit.stalls(stalls);
    }
}

/// The lines of `windlass roll`, for those who follow the roll.
fn show(shown: &mut DeployProgress, plan: &Plan, state: &RollState, event: &RollEvent) {
    use TurnAction::{Activate, Drain, Rollback, Stage, Undrain};
    let now = Timestamp::now();
    let line = |node: Option<&NodeName>, words: String| match node {
        Some(node) => format!("{node}  {words}"),
        None => words,
    };
    if matches!(event, RollEvent::Opened { .. } | RollEvent::Resumed) && !plan.turns.is_empty() {
        let commit = Text::commit(&plan.commit, &plan.subject).plain();
        shown.add_line(format!("rolling out {commit}"), now);
        shown.turns.clear();
    }
    if let Some((node, text)) = progress::finished(plan, state, event) {
        shown.add_line(line(node, text.plain()), now);
    }
    if let Some((node, words)) = progress::running(plan, event) {
        shown.add_line(line(node, words), now);
    } else if let Some((node, words)) = progress::awaited(state, event) {
        shown.set_activity(line(node, words), now);
    }
    if let Some(node) = event.node() {
        let is_working = matches!(
            event,
            RollEvent::Begun {
                act: Stage | Drain | Activate | Undrain | Rollback,
                ..
            }
        );
        shown.turns.insert(
            node.clone(),
            TurnActivity {
                since: now,
                is_working,
            },
        );
    }
}

/// A line for the beginning, for each node that has come through, and for what goes wrong. Every
/// other step is for `debug`.
fn log(plan: &Plan, event: &RollEvent) {
    let (cluster, roll) = (&plan.cluster, generation(plan.fence));
    match event {
        RollEvent::Opened { .. } => {
            let (commit, subject) = (short_commit(&plan.commit), plan.subject.as_str());
            let nodes = plan.turns.len();
            tracing::info!(%cluster, roll, commit, subject, nodes, "roll started");
        }
        RollEvent::Done {
            node,
            act: TurnAction::Confirm,
            ..
        }
        | RollEvent::Learned {
            node,
            fate: TurnRecordStatus::Confirmed,
        } => tracing::info!(%cluster, roll, %node, "node runs the new release"),
        RollEvent::Done {
            node,
            act: TurnAction::Rollback,
            ..
        } => tracing::info!(%cluster, roll, %node, "node has its previous files again"),
        RollEvent::Learned {
            node,
            fate: TurnRecordStatus::WentBack { reason },
        } => {
            tracing::warn!(%cluster, roll, %node, why = short(reason), "node rolled back automatically");
        }
        RollEvent::Failed { .. } => log_failure(plan, event),
        RollEvent::Lost { node, message, .. } => {
            tracing::warn!(%cluster, roll, %node, why = short(message), "node does not answer");
        }
        RollEvent::Newer { commit } => {
            let commit = short_commit(commit);
            tracing::info!(%cluster, roll, commit, "noticed a newer commit");
        }
        event => log_step(plan, event),
    }
}

fn log_failure(plan: &Plan, event: &RollEvent) {
    let RollEvent::Failed {
        node,
        act,
        what,
        message,
        culprit,
        ..
    } = event
    else {
        return;
    };
    let (cluster, roll) = (&plan.cluster, generation(plan.fence));
    let (of, seen) = (culprit.as_ref().unwrap_or(node), short(message));
    if act.is_read_only() {
        let gate = short(failure::gate_name(what, of));
        tracing::warn!(%cluster, roll, node = %of, gate, seen, "gate failed");
    } else {
        tracing::warn!(%cluster, roll, %node, step = act.word(), seen, "step failed");
    }
}

fn log_step(plan: &Plan, event: &RollEvent) {
    let (cluster, roll) = (&plan.cluster, generation(plan.fence));
    if let Some((node, step)) = progress::describe(event) {
        tracing::debug!(%cluster, roll, %node, step = short(&step), "step");
        return;
    }
    match event {
        // The nodes are claimed for this turn: they refuse another worker that received the same
        // message.
        RollEvent::TakenOver { holder, .. } => {
            let turn = Claim::parse(holder).map(|claim| claim.turn);
            let (id, turn) = turn.map(|turn| (turn.roll, turn.number)).unzip();
            tracing::debug!(%cluster, roll, id, turn, "a turn begins");
        }
        event => tracing::debug!(%cluster, roll, ?event, "step"),
    }
}
