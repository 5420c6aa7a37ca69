//! What runs, and which changes of applications are left out.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use windlass_model::ids::Digest;
use windlass_model::release::RolledFiles;

use super::files::{application_of, stack_of};
use crate::follower::ReleaseOutcome;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReleaseState {
    /// What was rolled out last. `None` before the first roll.
    pub live: Option<RolledFiles>,
    pub left_out: Vec<AppChange>,
    /// Whether a roll is under way, or has ended with only some nodes on its release.
    pub is_mixed: bool,
    /// Whether the last roll was a catch-up, so that a release comes next.
    pub has_caught_up: bool,
}

/// Changes that stand or fall together.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppChange {
    pub areas: BTreeSet<String>,
    /// The commits that made it, the oldest first.
    pub commits: Vec<String>,
    /// The branch's newest commit when it was first tried. Only a later one can correct it.
    pub head: String,
    pub reason: LeftOutReason,
    /// The bundle of the roll that it failed in.
    pub bundle: Option<Digest>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LeftOutReason {
    /// It has had no roll of its own yet.
    #[default]
    Untried,
    /// As for an image that is not pushed yet.
    Waiting,
    Failed,
}

/// What became of the version of an application that a commit has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VersionStatus<'a> {
    Live,
    LeftOut(&'a AppChange),
    /// A later commit has another version.
    Replaced,
    /// No roll has decided on it.
    Open,
}

impl VersionStatus<'_> {
    /// Without the id of a report.
    pub fn outcome(self) -> ReleaseOutcome {
        match self {
            Self::Live => ReleaseOutcome::Live(None),
            Self::LeftOut(change) if !change.is_untried() => ReleaseOutcome::Failed(None),
            Self::LeftOut(_) | Self::Open => ReleaseOutcome::Pending,
            Self::Replaced => ReleaseOutcome::Replaced,
        }
    }
}

impl AppChange {
    /// The commit by which people know it.
    pub fn commit(&self) -> &str {
        self.commits.last().unwrap_or(&self.head)
    }

    pub fn stacks(&self) -> BTreeSet<String> {
        let stacks = self.areas.iter().filter_map(|area| stack_of(area));
        stacks.map(str::to_owned).collect()
    }

    /// Its stacks, and its files that belong to none of them.
    pub fn subjects(&self) -> Vec<String> {
        let stacks = self.stacks();
        let areas = self.areas.iter();
        let others = areas.filter(|area| application_of(area, &stacks).is_none());
        stacks.iter().chain(others).cloned().collect()
    }

    pub fn is_untried(&self) -> bool {
        self.reason == LeftOutReason::Untried
    }
}

impl ReleaseState {
    pub fn left_out_with(&self, commit: &str) -> Option<&AppChange> {
        let mut changes = self.left_out.iter();
        changes.find(|change| change.commits.iter().any(|own| own == commit))
    }

    /// `has_version` tells whether another commit's `file` has the version of this commit.
    pub fn version_status(
        &self,
        (commit, head): (&str, &str),
        file: &str,
        has_version: impl Fn(&str) -> bool,
    ) -> VersionStatus<'_> {
        let origin = self.live.as_ref().map(|live| live.origin(file));
        match self.left_out_with(commit) {
            _ if origin.is_some_and(&has_version) => VersionStatus::Live,
            Some(change) => VersionStatus::LeftOut(change),
            None if !has_version(head) => VersionStatus::Replaced,
            None => VersionStatus::Open,
        }
    }
}
