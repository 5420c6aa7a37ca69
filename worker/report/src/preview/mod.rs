//! What merging a pull request would do, as one value: the verdict, the findings, the roll in words
//! and the differences. The worker's `preview/runner` makes it, and publishes it as a comment, a
//! commit status and a page. Text that comes from the request is hostile: it is escaped where it is
//! written, not here.

pub mod built_in;
mod by_hand;
mod changed_commands;
mod commands;
mod comment;
mod describe;
mod differences;
mod divergence;
mod effect;
mod limits;
mod markdown;
mod marks;
mod merged;
mod merging;
mod outcome;
mod part;
mod post_merge;
mod reach;
mod refusal;
mod reply;
mod source_link;
mod status;
mod stored_effects;
pub mod unresolved;
mod verdict;
mod words;

#[cfg(test)]
mod tests;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_engine::effects::{PublicChange, SitePort};
use windlass_engine::plan::{RETRIED, Skipped};
use windlass_model::codes::plan::{QUARANTINED, UNFINISHED};
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::{ClusterName, Digest, NodeName, NodePath};
use windlass_model::release::Reviewable;
use windlass_model::snapshot::Snapshot;

use crate::report::commands::CommandDiff;
use crate::report::conflict::ConflictDiff;
use crate::report::diff::SharedDiff;
use crate::report::findings::{Style, one};
use crate::report::public::{Public, public_reason};

pub use comment::{ClosedReason, closed_comment, comment, comment_waiting};
pub use limits::{CommentLimits, ForgeKind};
pub use marks::{CommentMetadata, is_preview_comment};
pub use merging::describe_merge;
pub use outcome::{Culprit, PostMerge, Sequel, repeats, waits};
pub use post_merge::{comment_merged, noticed, result_comment, result_notice};
pub use reply::{answered_comment, reply};
pub use status::{
    CommitState, CommitStatus, TypedCommand, result_status, status, status_merged, status_typed,
    status_waiting,
};
pub use verdict::counted;

/// A pull request (at GitLab, a merge request), as it was previewed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Request")]
pub struct PullRequest {
    pub number: u64,
    /// The commit that is asked to be merged.
    pub head: String,
    /// The commit of the watched branch that it would be merged into.
    pub base: String,
    pub branch: String,
}

/// What merging a pull request would do to one cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Preview {
    pub cluster: ClusterName,
    #[serde(rename = "request")]
    pub pull_request: PullRequest,
    /// The tree that merging gives; what is previewed is this, not the head alone.
    pub tree: Option<String>,
    /// Identifies what every node would hold: merging rolls this, or says why not.
    pub bundle: Option<Digest>,
    /// The same with what the nodes would run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub whole: Option<Digest>,
    pub verdict: Verdict,
    pub findings: Vec<RenderedFinding>,
    /// Absent where nothing could be planned.
    pub roll: Option<Roll>,
    /// What the differences below are against.
    pub against: Against,
    pub diffs: Vec<SharedDiff>,
    /// What the nodes would run, and be asked, otherwise than the base has it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub commands: Vec<CommandDiff>,
    // What changes for the outside, and in what components show.
    #[serde(flatten, serialize_with = "stored_effects::serialize")]
    #[serde(deserialize_with = "stored_effects::deserialize")]
    #[schemars(with = "stored_effects::StoredEffects")]
    pub effects: Vec<PublicChange>,
    /// Sites that merging adds or moves, and whose port nothing answers on yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<SitePort>,
    /// Differences that are the same but for their nodes' names and addresses, as indexes into `diffs`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub alike: Vec<Vec<usize>>,
    /// Files whose difference was not kept.
    #[serde(default)]
    pub left_out: usize,
    /// Address of the full preview; the worker's own, never of the pull request.
    pub page: Option<String>,
    /// Who holds it: merging rolls nothing until someone releases it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held: Option<String>,
    /// What is wrong with the base itself, where it gives the nodes nothing to compare with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broken: Option<String>,
    /// Why the base itself cannot be rolled now, whatever is merged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked: Option<Blocked>,
    /// Why it cannot be merged, for the first files whose lines may be shown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conflicts: Vec<ConflictDiff>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Blocked {
    pub why: String,
    /// The pull request whose merge could not be rolled first, where that is known.
    pub since: Option<u64>,
    /// The error, where it is the only one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub finding: Option<Box<Finding>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "verdict", rename_all = "kebab-case")]
pub enum Verdict {
    /// Under way.
    Checking,
    NoChange,
    WouldChange {
        nodes: usize,
        of: usize,
        files: usize,
    },
    /// Merging would be refused: findings say why.
    Refused,
    /// It cannot be merged into its base.
    Conflicted {
        files: Vec<String>,
    },
    /// Nothing of the pull request was run, because this worker has no working sandbox.
    NotRun {
        why: String,
    },
    /// Its author gets no previews without being asked for.
    Withheld {
        why: String,
    },
    /// It could not be looked at; it is tried again.
    Failed {
        why: String,
    },
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Against {
    /// What the nodes hold now.
    #[default]
    Nodes,
    /// What the base renders to, because not every node could be asked.
    Base,
}

/// A finding with the text that compilers would print: the line, a caret, what would mend it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Shown")]
pub struct RenderedFinding {
    pub finding: Finding,
    pub text: String,
}

/// The roll in words.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Roll {
    /// In the order in which they are taken; those of one wave side by side.
    pub turns: Vec<TurnWords>,
    pub unchanged: Vec<NodeName>,
    /// Left out, each with why.
    pub skipped: Vec<Skipped>,
    pub radius: Radius,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TurnWords {
    pub node: NodeName,
    /// From 1.
    pub wave: usize,
    pub files: usize,
    pub drain: Vec<String>,
    /// "reload haproxy", "restart tinc".
    pub actions: Vec<String>,
    pub gates: Vec<String>,
    pub undrain: Vec<String>,
    /// Files changed by hand that would be replaced.
    pub replaced: Vec<NodePath>,
    /// Repository files that are the reason.
    pub because: Vec<String>,
}

/// How much of the cluster it touches, and how much it takes away.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Radius {
    pub nodes: usize,
    pub of_nodes: usize,
    pub files_created: usize,
    pub files_changed: usize,
    pub files_removed: usize,
    /// Removed, and of how many; absent where the base could not be read.
    pub dns_records: Option<(usize, usize)>,
    pub backends: Option<(usize, usize)>,
}

impl Preview {
    /// With nothing known yet.
    pub fn new(cluster: ClusterName, pull_request: PullRequest, verdict: Verdict) -> Self {
        Self {
            cluster,
            pull_request,
            tree: None,
            bundle: None,
            whole: None,
            verdict,
            findings: Vec::new(),
            roll: None,
            against: Against::default(),
            diffs: Vec::new(),
            commands: Vec::new(),
            effects: Vec::new(),
            silent: Vec::new(),
            alike: Vec::new(),
            left_out: 0,
            page: None,
            held: None,
            broken: None,
            blocked: None,
            conflicts: Vec::new(),
        }
    }

    /// Whether the files that were reviewed are the ones that this bundle would roll.
    pub fn reviewed(&self, bundle: &Digest) -> bool {
        self.bundle.as_ref() == Some(bundle)
    }

    /// What it shows; `None` if the preview did not finish.
    pub fn reviewable(&self) -> Option<Reviewable> {
        let (files, whole) = (self.bundle?, self.whole);
        Some(Reviewable { files, whole })
    }

    pub fn shows(&mut self, bundle: Reviewable) {
        (self.bundle, self.whole) = (Some(bundle.files), bundle.whole);
    }

    /// Whether nodes were in the middle of a roll, so that what they held was temporary.
    pub fn is_amid_a_roll(&self) -> bool {
        let mut findings = self.findings.iter();
        findings.any(|shown| shown.finding.code == UNFINISHED)
    }

    pub fn has_errors(&self) -> bool {
        let mut findings = self.findings.iter();
        findings.any(|shown| shown.finding.severity == windlass_model::finding::Severity::Error)
    }
}

/// A finding about the nodes can quote why they rolled back. Earlier releases stored that.
impl Public for Preview {
    fn public(&self) -> Self {
        Self {
            findings: self.findings.public(),
            blocked: self.blocked.public(),
            ..self.clone()
        }
    }
}

impl Public for Blocked {
    fn public(&self) -> Self {
        Self {
            why: public_reason(&self.why),
            since: self.since,
            finding: self.finding.as_ref().map(|it| Box::new(it.public())),
        }
    }
}

impl Public for RenderedFinding {
    fn public(&self) -> Self {
        match self.finding.public() == self.finding {
            true => self.clone(),
            false => Self::from_finding(&self.finding, &Snapshot::default()),
        }
    }
}

impl RenderedFinding {
    pub fn from_finding(finding: &Finding, snapshot: &Snapshot) -> Self {
        let mut finding = finding.public();
        // People who read a pull request comment there, and have no shell on the worker.
        let hint = finding.hint.as_mut();
        if let Some(hint) = hint.filter(|_| finding.code == QUARANTINED) {
            *hint = hint.replace(RETRIED, "comment `windlass retry`");
        }
        Self {
            text: one(&finding, snapshot, Style::Plain),
            finding,
        }
    }

    pub fn all(findings: &Findings, snapshot: &Snapshot) -> Vec<Self> {
        let findings = findings.iter();
        findings
            .map(|finding| Self::from_finding(finding, snapshot))
            .collect()
    }
}
