//! Chooses the files of the next roll.

use serde::{Deserialize, Serialize};
use windlass_model::release::RolledFiles;

use super::backlog::{BranchHistory, ReleaseBacklog};
use super::state::{AppChange, LeftOutReason, ReleaseState};
use super::trust::is_credible;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RollCause {
    Push,
    Renewal,
    DriftCheck,
    /// The owner asks for it.
    Retry,
    /// The last roll has left work.
    FollowUp,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RollPurpose {
    Deploy,
    /// Tries one change that was left out. An earlier roll's quarantine does not count against it.
    Alone,
    /// Brings nodes and certificates up to date before a release is tried. It gives way to the next
    /// choice unless a node gets a turn.
    CatchUp,
    /// The same where no release is due. It needs no report unless a node gets a turn.
    Upkeep,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RollChoice {
    pub files: RolledFiles,
    pub purpose: RollPurpose,
    /// The changes that a failure speaks against.
    pub(super) tried: Vec<AppChange>,
    pub(super) left_out: Vec<AppChange>,
    /// The roll for the work that is left after its success.
    pub(super) next: Option<RollCause>,
}

impl RollChoice {
    /// The changes of applications that it rolls, and those that it leaves out.
    pub fn changes(&self) -> (&[AppChange], &[AppChange]) {
        (&self.tried, &self.left_out)
    }

    fn whole(head: &str, tried: Vec<AppChange>) -> Self {
        Self {
            files: RolledFiles::whole(head),
            purpose: RollPurpose::Deploy,
            tried,
            left_out: Vec::new(),
            next: None,
        }
    }
}

/// Returns at least one choice. The first whose definitions are valid is rolled, because a change
/// may need what another has brought, such as a role.
pub fn choices(
    state: &ReleaseState,
    running: &[RolledFiles],
    history: &dyn BranchHistory,
    head: &str,
    cause: RollCause,
) -> Vec<RollChoice> {
    // A roll that was overtaken after half of the nodes is completed, and not undone.
    let mut bases = state.live.iter().chain(running);
    let live = bases.find(|files| is_credible(files, running, history));
    // Neither a rewound branch nor a manual roll of another one has releases to return to.
    let live = live.filter(|live| history.contains(head, &live.commit));
    let backlog = live.and_then(|live| ReleaseBacklog::of(live, &state.left_out, history, head));
    let Some(backlog) = backlog else {
        return vec![RollChoice::whole(head, Vec::new())];
    };
    let chooser = Chooser {
        state,
        history,
        head,
        backlog,
    };
    match cause {
        _ if !chooser.backlog.fresh.is_empty() => chooser.for_new_commits(cause),
        RollCause::Retry => chooser.for_retry(),
        _ => chooser.for_left_out(cause),
    }
}

struct Chooser<'a> {
    state: &'a ReleaseState,
    history: &'a dyn BranchHistory,
    head: &'a str,
    backlog: ReleaseBacklog<'a>,
}

impl Chooser<'_> {
    /// All new changes roll together, so that a burst of pushes costs one roll, and so that each
    /// passes the holds and reviews before its commit counts as rolled out.
    fn for_new_commits(&self, cause: RollCause) -> Vec<RollChoice> {
        let tried = self.backlog.fresh_changes(self.history);
        let mut choices = Vec::new();
        if cause != RollCause::Retry && !tried.is_empty() && self.backlog.has_only_applications() {
            choices.extend(self.catch_up(cause));
        }
        choices.push(self.newest(tried.clone()));
        if !self.backlog.kept.is_empty() {
            choices.push(self.everything(tried));
        }
        choices
    }

    /// The newest commit's own release goes alone, so that no older failure fails it again.
    fn for_retry(&self) -> Vec<RollChoice> {
        let own = self.failed_head().and_then(|change| self.alone(change));
        let all = RollChoice::whole(self.head, self.backlog.kept.clone());
        let first = self.catch_up(RollCause::Retry);
        let first = first.filter(|_| !self.backlog.kept.is_empty());
        first.into_iter().chain(own).chain([all]).collect()
    }

    fn for_left_out(&self, cause: RollCause) -> Vec<RollChoice> {
        let kept = || self.backlog.kept.iter();
        let is_decided = self.failed_head().is_some() || self.backlog.live.commit == self.head;
        let is_due = |change: &&AppChange| match (change.reason, cause) {
            (LeftOutReason::Untried, _) => true,
            (LeftOutReason::Waiting, RollCause::DriftCheck) => is_decided,
            (LeftOutReason::Waiting, RollCause::Push) => change.commit() == self.head,
            _ => false,
        };
        let mut choices = Vec::from_iter(kept().filter(is_due).filter_map(|it| self.alone(it)));
        if !choices.is_empty() {
            choices.splice(..0, self.catch_up(cause));
        }
        choices.push(match self.failed_head() {
            _ if kept().any(AppChange::is_untried) => self.everything(Vec::new()),
            // The order of a certificate waits for its roll's report.
            Some(_) if cause == RollCause::Renewal => self.live(RollPurpose::Deploy),
            Some(_) => self.live(RollPurpose::Upkeep),
            // A report would hide the failure that it follows.
            None if cause == RollCause::FollowUp && is_decided => self.live(RollPurpose::Upkeep),
            None => self.newest(Vec::new()),
        });
        choices
    }

    fn failed_head(&self) -> Option<&AppChange> {
        let mut kept = self.backlog.kept.iter();
        kept.find(|change| change.commit() == self.head)
    }

    /// None on mixed releases, where it would take the newer one from the nodes that have it.
    fn catch_up(&self, cause: RollCause) -> Option<RollChoice> {
        let is_due = match cause {
            RollCause::Push => false,
            RollCause::Renewal | RollCause::DriftCheck => true,
            RollCause::Retry | RollCause::FollowUp => !self.state.has_caught_up,
        };
        let next = match cause {
            RollCause::Retry => cause,
            _ => RollCause::FollowUp,
        };
        (is_due && !self.state.is_mixed).then(|| RollChoice {
            next: Some(next),
            ..self.live(RollPurpose::CatchUp)
        })
    }

    fn live(&self, purpose: RollPurpose) -> RollChoice {
        RollChoice {
            files: self.backlog.live.clone(),
            purpose,
            tried: Vec::new(),
            left_out: self.state.left_out.clone(),
            next: None,
        }
    }

    fn newest(&self, tried: Vec<AppChange>) -> RollChoice {
        RollChoice {
            files: self.backlog.without_kept(),
            purpose: RollPurpose::Deploy,
            tried,
            left_out: self.backlog.kept.clone(),
            next: follow_up(false, &self.backlog.kept),
        }
    }

    fn alone(&self, change: &AppChange) -> Option<RollChoice> {
        let files = self.backlog.with_only(change, self.history)?;
        let mut left_out = self.backlog.kept.clone();
        left_out.retain(|other| other != change);
        Some(RollChoice {
            next: follow_up(files.commit != self.head, &left_out),
            files,
            purpose: RollPurpose::Alone,
            tried: vec![change.clone()],
            left_out,
        })
    }

    /// The changes have proved to need each other, so they become one.
    fn everything(&self, fresh: Vec<AppChange>) -> RollChoice {
        let all = [self.backlog.kept.clone(), fresh].concat();
        let purpose = match self.backlog.fresh.is_empty() {
            true => RollPurpose::Alone,
            false => RollPurpose::Deploy,
        };
        RollChoice {
            purpose,
            ..RollChoice::whole(self.head, vec![self.backlog.as_one(all)])
        }
    }
}

fn follow_up(is_behind_head: bool, left_out: &[AppChange]) -> Option<RollCause> {
    let has_work = is_behind_head || left_out.iter().any(AppChange::is_untried);
    has_work.then_some(RollCause::FollowUp)
}
