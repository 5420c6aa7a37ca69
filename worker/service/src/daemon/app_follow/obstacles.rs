//! What `status` and the alerts show about a followed source. Workers send it to each other.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use windlass_engine::follower::{CiHold, CiVerdict, FollowAlert, FollowFaultKind};
use windlass_report::report::alert::{Alert, AlertKind};
use windlass_report::report::message::{Message, Text};

use super::problem::FollowProblem;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FollowObstacles {
    problem: Option<FollowProblem>,
    /// The problem is too recent for a notification.
    is_suspected: bool,
    ci_wait: Option<CiHold<String>>,
    /// The source's version when the last pass found the problem; `None` if that pass only kept it.
    #[serde(default)]
    found_at: Option<String>,
    /// The start of the last pass that found the problem, if that is an outage.
    #[serde(default)]
    unanswered: Option<Timestamp>,
}

/// Why a version is not released yet.
pub(in crate::daemon) enum ReleaseDelay {
    RunningCi(Message),
    NoCi(Message),
    Outage(Message),
    /// It needs a person.
    Lasting(Message),
}

impl ReleaseDelay {
    pub(in crate::daemon) fn into_message(self) -> Message {
        let (Self::RunningCi(it) | Self::NoCi(it) | Self::Outage(it) | Self::Lasting(it)) = self;
        it
    }
}

impl FollowObstacles {
    pub(super) fn certain(problem: FollowProblem) -> Self {
        Self {
            problem: Some(problem),
            ..Self::default()
        }
    }

    pub(super) fn update(
        &mut self,
        alert: FollowAlert<String, FollowProblem>,
        ci_wait: Option<CiHold<String>>,
        newest: Option<String>,
        began: Timestamp,
    ) {
        self.ci_wait = ci_wait;
        self.found_at = newest.filter(|_| alert != FollowAlert::Keep);
        (self.problem, self.is_suspected) = match alert {
            FollowAlert::Keep if !self.is_suspected => return,
            FollowAlert::Keep | FollowAlert::Clear => (None, false),
            FollowAlert::Ci(hold) => (Some(FollowProblem::Ci(hold)), false),
            FollowAlert::ComposeChanged => (Some(FollowProblem::ComposeChanged), false),
            FollowAlert::Suspected(problem) => (Some(problem), true),
            FollowAlert::Certain(problem) => (Some(problem), false),
        };
        let kind = self.problem.as_ref().map(FollowProblem::kind);
        self.unanswered = matches!(kind, Some(FollowFaultKind::Outage)).then_some(began);
    }

    /// Whether other workers must poll themselves, also while a release only keeps the problem.
    pub(super) fn may_be_local(&self) -> bool {
        self.problem
            .as_ref()
            .is_some_and(FollowProblem::may_be_local)
    }

    /// `name` tells the rules of one stack apart.
    pub(super) fn alert(&self, stack: &str, name: &str) -> Option<Alert> {
        let message = self.problem.as_ref()?.message(stack);
        Some(Alert {
            silenced: self.is_suspected,
            unanswered: self.unanswered,
            ..Alert::new(AlertKind::Follow.about(format!("follow/{name}")), message)
        })
    }

    /// Leaves out a problem of another version, which a push may have corrected.
    pub(super) fn delay(&self, stack: &str, version: &str) -> Option<ReleaseDelay> {
        if let Some(hold) = &self.ci_wait {
            let message = FollowProblem::Ci(hold.clone()).message(stack);
            return Some(match hold.status.verdict {
                CiVerdict::Absent => ReleaseDelay::NoCi(message),
                _ => ReleaseDelay::RunningCi(message),
            });
        }
        let is_current = self.found_at.as_deref() == Some(version);
        match self.problem.as_ref().filter(|_| is_current)? {
            FollowProblem::ComposeChanged => None,
            problem if self.is_suspected => Some(ReleaseDelay::Outage(problem.message(stack))),
            problem => Some(ReleaseDelay::Lasting(problem.message(stack))),
        }
    }

    /// An obstacle that needs nobody yet.
    pub(super) fn wait(&self, stack: &str) -> Option<Text> {
        let suspected = self.problem.clone().filter(|_| self.is_suspected);
        let problem = self.ci_wait.clone().map(FollowProblem::Ci).or(suspected)?;
        Some(problem.message(stack).headline)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_problem_stops_only_the_version_for_which_the_last_pass_found_it() {
        let mut shown = FollowObstacles::default();
        let (problem, newest) = (FollowProblem::Rebuilding, Some("a".to_owned()));
        shown.update(
            FollowAlert::Certain(problem),
            None,
            newest.clone(),
            Timestamp::MIN,
        );
        assert!(matches!(
            shown.delay("shop", "a"),
            Some(ReleaseDelay::Lasting(_))
        ));
        assert!(shown.delay("shop", "b").is_none());
        shown.update(FollowAlert::Keep, None, newest, Timestamp::MIN);
        assert!(shown.alert("shop", "shop").is_some() && shown.delay("shop", "a").is_none());
    }

    #[test]
    fn an_outage_that_a_release_keeps_is_neither_fresh_nor_that_of_other_workers() {
        let mut shown = FollowObstacles::default();
        let outage = FollowAlert::Certain(FollowProblem::Repository(String::new()));
        shown.update(outage, None, None, Timestamp::MIN);
        shown.update(FollowAlert::Keep, None, None, Timestamp::MAX);
        let alert = shown.alert("shop", "shop").unwrap();
        assert_eq!(alert.unanswered, Some(Timestamp::MIN));
        assert!(shown.may_be_local());
    }
}
