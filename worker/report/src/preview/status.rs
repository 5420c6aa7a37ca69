//! The commit status: one line per cluster, of which people see the first words.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_engine::outcome::Outcome;
use windlass_engine::roll::history::ChangeFate;
use windlass_model::ids::ClusterName;

use super::merged::describe_roll;
use super::merging::unheld;
use super::outcome::{PostMerge, Sequel, WaitsFor, waits};
use super::refusal::{first_error, reason};
use super::{CommentLimits, ForgeKind, Preview, Verdict, counted};
use crate::report::escape::clean;
use crate::report::message::Text;

/// GitHub accepts no more; the other forges do.
const LONGEST: usize = 140;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[serde(rename = "State")]
pub enum CommitState {
    Pending,
    Success,
    /// The pull request is not good.
    Failure,
    /// Windlass could not tell, or a person must act.
    Error,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Status")]
pub struct CommitStatus {
    pub state: CommitState,
    /// One line, at most 140 characters.
    pub description: String,
    /// "windlass/CLUSTER".
    pub context: String,
}

impl CommitStatus {
    pub(super) fn new(cluster: &ClusterName, state: CommitState, description: &str) -> Self {
        let mut text: String = description.chars().take(LONGEST).map(accepted).collect();
        if description.chars().count() > LONGEST {
            text = text.chars().take(LONGEST - 1).collect();
            text.push('…');
        }
        Self {
            state,
            description: text,
            context: Self::context_of(cluster),
        }
    }

    pub fn context_of(cluster: &ClusterName) -> String {
        format!("windlass/{cluster}")
    }
}

/// GitHub refuses a status with a character above U+FFFF, such as most emoji.
fn accepted(character: char) -> char {
    if character > '\u{ffff}' {
        char::REPLACEMENT_CHARACTER
    } else {
        character
    }
}

pub fn status(preview: &Preview) -> CommitStatus {
    let state = match &preview.verdict {
        Verdict::Checking | Verdict::Withheld { .. } => CommitState::Pending,
        Verdict::NoChange | Verdict::WouldChange { .. } => CommitState::Success,
        Verdict::Refused | Verdict::Conflicted { .. } => CommitState::Failure,
        Verdict::NotRun { .. } | Verdict::Failed { .. } => CommitState::Error,
    };
    let words = verdict(preview);
    match &preview.held {
        None => CommitStatus::new(&preview.cluster, state, &words),
        Some(who) => {
            let words = format!("on hold by {}; {words}", clean(who));
            // A hold stops the roll, not the merge, which a required status would forbid while pending.
            CommitStatus::new(&preview.cluster, state, &words)
        }
    }
}

fn verdict(preview: &Preview) -> String {
    match &preview.verdict {
        Verdict::Checking => "checking what merging would do".to_owned(),
        Verdict::NoChange | Verdict::WouldChange { .. } => {
            let words = short(&unheld(preview));
            match &preview.silent[..] {
                [] => words,
                [only] => format!("{words}; nothing answers on port {} yet", only.port),
                many => format!(
                    "{words}; nothing answers on {} yet",
                    counted(many.len(), "port")
                ),
            }
        }
        Verdict::Refused => {
            let error = first_error(preview.findings.iter().map(|shown| &shown.finding));
            error.map_or_else(
                || "cannot be rolled out".to_owned(),
                |error| reason(error).plain(),
            )
        }
        Verdict::Conflicted { files } => {
            let branch = clean(&preview.pull_request.branch);
            let files = Text::list(files, files.len()).plain();
            format!("in conflict with {branch}: {files}")
        }
        Verdict::NotRun { .. } => "not checked: this worker has no working sandbox".to_owned(),
        Verdict::Withheld { .. } => {
            "not checked: comment \"windlass preview\" if you may merge".to_owned()
        }
        Verdict::Failed { why } => format!("could not be checked, will be retried: {}", clean(why)),
    }
}

/// A first sentence as one of several words: a status has its own subject.
fn short(sentence: &Text) -> String {
    let text = sentence.plain();
    let text = text.strip_suffix('.').unwrap_or(&text);
    if let Some(rest) = text.strip_prefix("Merging ") {
        return rest.to_owned();
    }
    let mut letters = text.chars();
    let first = letters.next().map(|first| first.to_ascii_lowercase());
    first.into_iter().chain(letters).collect()
}

/// Open, and without a preview while another commit is being rolled.
pub fn status_waiting(cluster: &ClusterName, held: Option<&str>) -> CommitStatus {
    let words = "a roll is in progress; checked again when it has ended";
    match held {
        None => CommitStatus::new(cluster, CommitState::Pending, words),
        Some(who) => CommitStatus::new(
            cluster,
            CommitState::Pending,
            &format!("on hold by {}; {words}", clean(who)),
        ),
    }
}

/// A command that a person typed, and after which the branch is rolled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TypedCommand {
    Retry,
    Release,
}

/// The status until that roll has ended.
pub fn status_typed(cluster: &ClusterName, typed: TypedCommand, by: &str) -> CommitStatus {
    let by = clean(by);
    let words = match typed {
        TypedCommand::Retry => format!("retry requested by {by}"),
        TypedCommand::Release => format!("released by {by}; the result will appear here"),
    };
    CommitStatus::new(cluster, CommitState::Pending, &words)
}

/// Merged, and not rolled yet.
pub fn status_merged(cluster: &ClusterName, held: Option<&str>) -> CommitStatus {
    let words = match held {
        None => "merged; the result will appear here".to_owned(),
        Some(who) => held_by(who),
    };
    CommitStatus::new(cluster, CommitState::Pending, &words)
}

fn held_by(who: &str) -> String {
    let who = clean(who);
    format!("merged, on hold by {who} until someone comments \"windlass release\"")
}

pub fn result_status(after: &PostMerge<'_>) -> CommitStatus {
    let outcome = after.outcome;
    let is_reverted =
        matches!(after.sequel, Some(Sequel::Later { fate, .. }) if *fate == ChangeFate::Reverted);
    let state = match outcome {
        _ if after.sequel == Some(&Sequel::Deploying) => CommitState::Pending,
        _ if is_reverted => CommitState::Failure,
        _ if waits(outcome) || outcome.waits_for_action() => CommitState::Pending,
        // The newer commit's roll contains it, and reports the outcome.
        Outcome::Overtaken { .. } => CommitState::Pending,
        Outcome::Unchanged { .. } | Outcome::RolledOut { .. } => CommitState::Success,
        Outcome::RolledBack { .. } | Outcome::TakenBack { .. } | Outcome::Refused { .. } => {
            CommitState::Failure
        }
        Outcome::Stuck { .. } => CommitState::Error,
    };
    // The commands in its sentences are not for a status.
    let message = describe_roll(after, &CommentLimits::for_forge(ForgeKind::GitHub));
    let headline = short(&message.headline);
    let words = match WaitsFor::of(after) {
        Some(WaitsFor::Holder(who)) => held_by(who),
        _ => headline,
    };
    CommitStatus::new(&after.reviewed.cluster, state, &words)
}
