//! What the last roll has to say, as far as this machine knows. The nodes show whether a worker or
//! another machine has rolled since.

use std::collections::BTreeSet;

use jiff::ZonedDateTime;
use windlass_adapters::store::reports::Report;
use windlass_engine::observed::{NodeState, Observed, TurnRecord, TurnRecordPhase};
use windlass_engine::outcome::Outcome;
use windlass_model::fence::generation;
use windlass_model::finding::Severity;
use windlass_model::ids::NodeName;
use windlass_report::preview::repeats;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::roll::{self, RollSubject};
use windlass_report::report::rollback::TakenCommit;
use windlass_report::report::status::{LastRoll, RolledBy, is_stuck, shows_rollback};
use windlass_report::report::times::when;

/// How the holder of a fence is named that a command took.
const BY_HAND: &str = "cli-";
/// Further errors are left to `windlass plan`.
const MOST_ERRORS: usize = 5;

/// The outcome in the words of `roll`, while the nodes are as it left them and not as they should
/// be.
pub fn last_roll(report: &Report, observed: &Observed) -> Option<LastRoll> {
    let waits = report.outcome.waits_for_action();
    let nodes: BTreeSet<NodeName> = match &report.outcome {
        // The worker's retries leave no further reports.
        _ if waits && roller(observed) == RolledBy::Worker && !is_by_hand(report) => {
            BTreeSet::new()
        }
        Outcome::RolledBack { .. } if !is_outdated(report, observed) => BTreeSet::new(),
        Outcome::Stuck { nodes, .. } if !is_outdated(report, observed) => {
            let mut stuck = nodes.iter().map(|stuck| &stuck.node);
            if stuck.all(|node| observed.state(node).is_some_and(is_over)) {
                return None;
            }
            nodes.iter().map(|stuck| stuck.node.clone()).collect()
        }
        _ => return None,
    };
    let mut message = match report.trigger.as_str() {
        "rollback" => TakenCommit::default().message(&report.outcome),
        "roll" | "adopt" | "resumed" => outcome(report, observed, RolledBy::Person),
        _ => outcome(report, observed, RolledBy::Worker),
    };
    if waits {
        message.level = Level::Trouble;
    }
    Some(LastRoll { message, nodes })
}

/// A refused push is newer than any rollback that the nodes remember.
pub fn refused_push(report: &Report, observed: &Observed) -> Option<LastRoll> {
    let is_news = refusal(report).is_some()
        && !(is_by_hand(report) || report.commit.is_empty() || repeats(&report.outcome))
        && !observed.states().any(is_stuck);
    is_news.then(|| {
        let mut message = outcome(report, observed, RolledBy::Worker);
        if shows_rollback(observed) {
            message.level = Level::Trouble;
        }
        LastRoll {
            message,
            nodes: BTreeSet::new(),
        }
    })
}

fn is_by_hand(report: &Report) -> bool {
    matches!(report.trigger.as_str(), "roll" | "adopt")
}

fn outcome(report: &Report, observed: &Observed, by: RolledBy) -> Message {
    let of = RollSubject {
        commit: &report.commit,
        subject: &report.subject,
        nodes: observed.nodes.len(),
        roll: (by == RolledBy::Person).then_some("windlass roll"),
        retry: &by.retry(report.cluster.as_str()),
        sites: None,
    };
    roll::message(&report.outcome, &of)
}

/// What to do about a commit that was refused last. No node shows whether it still would be.
pub fn refusal(report: &Report) -> Option<Step> {
    let Outcome::Refused { findings } = &report.outcome else {
        return None;
    };
    if report.trigger == "rollback" || report.outcome.was_called_off() {
        return None;
    }
    let when = when(report.ended, &ZonedDateTime::now());
    let text = Text::commit(&report.commit, &report.subject);
    let text = text.words(format!(
        " was not rolled out {when}. See whether it can be:"
    ));
    let errors = findings.iter().filter(|it| it.severity == Severity::Error);
    let errors = errors.take(MOST_ERRORS).map(|finding| {
        let hint = finding.hint.iter().map(|hint| format!("; {hint}"));
        format!(
            "{}{} [{}]",
            finding.message,
            hint.collect::<String>(),
            finding.code
        )
    });
    Some(Step::new(text).command("windlass plan").evidence(errors))
}

/// Who rolled the nodes last.
pub fn roller(observed: &Observed) -> RolledBy {
    let last = observed.states().max_by_key(|state| state.fence);
    let by_hand = |state: &NodeState| state.holder.is_empty() || state.holder.starts_with(BY_HAND);
    match last {
        Some(state) if !by_hand(state) => RolledBy::Worker,
        _ => RolledBy::Person,
    }
}

/// Whether the node's latest turn has ended well.
pub(super) fn is_over(state: &NodeState) -> bool {
    turn(state).is_none_or(|turn| {
        matches!(
            turn.phase,
            TurnRecordPhase::Staged | TurnRecordPhase::Confirmed | TurnRecordPhase::RolledBack
        )
    })
}

pub(crate) fn went_back(state: &NodeState) -> bool {
    turn(state).is_some_and(|turn| turn.phase == TurnRecordPhase::RolledBack)
}

/// The release that a roll left on a node.
#[derive(Clone, Copy)]
pub(crate) enum Left {
    New,
    Old,
    /// An operator had to act, with an unknown result.
    Unknown,
}

/// Whether the nodes show a later roll than this one. A roll that touched no node left nothing to
/// compare.
fn is_outdated(report: &Report, observed: &Observed) -> bool {
    let touched: Vec<(&NodeState, Left)> = touched(&report.outcome)
        .into_iter()
        .filter_map(|(node, left)| Some((observed.state(node)?, left)))
        .collect();
    let own = touched.iter().filter_map(|(state, _)| turn(state));
    let Some(own) = own.map(|turn| generation(turn.fence)).min() else {
        return false;
    };
    // A worker may have rendered a node's files for an earlier commit, which the node then names.
    let commit = is_by_hand(report).then_some(report.commit.as_str());
    let changed = |(state, left): &(&NodeState, Left)| !is_left(state, *left, commit);
    let later = |state: &NodeState| turn(state).is_some_and(|turn| generation(turn.fence) > own);
    touched.iter().any(changed) || observed.states().any(later)
}

fn all(nodes: &[NodeName], left: Left) -> impl Iterator<Item = (&NodeName, Left)> {
    nodes.iter().map(move |node| (node, left))
}

pub(crate) fn touched(outcome: &Outcome) -> Vec<(&NodeName, Left)> {
    match outcome {
        Outcome::RolledOut { nodes, .. } | Outcome::Overtaken { nodes, .. } => {
            all(nodes, Left::New).collect()
        }
        Outcome::RolledBack { nodes, kept, .. } => {
            all(nodes, Left::Old).chain(all(kept, Left::New)).collect()
        }
        Outcome::TakenBack { nodes, .. } => all(nodes, Left::Old).collect(),
        Outcome::Stuck { nodes, .. } => {
            let nodes = nodes.iter().map(|stuck| &stuck.node);
            nodes.map(|node| (node, Left::Unknown)).collect()
        }
        Outcome::Unchanged { .. } | Outcome::Refused { .. } => Vec::new(),
    }
}

/// The latest turn that changed something.
fn turn(state: &NodeState) -> Option<&TurnRecord> {
    let latest = state.latest_turn.as_ref();
    match latest.map(|it| it.phase) {
        Some(TurnRecordPhase::Staged) => state.standing.as_ref(),
        _ => latest,
    }
}

fn is_left(state: &NodeState, left: Left, commit: Option<&str>) -> bool {
    let went_back = went_back(state);
    let holds = state
        .current
        .as_ref()
        .map(|current| current.commit.as_str());
    match left {
        Left::New => !went_back && (commit.is_none() || holds == commit),
        Left::Old => went_back,
        Left::Unknown => true,
    }
}

#[cfg(test)]
#[path = "latest_tests.rs"]
mod tests;
