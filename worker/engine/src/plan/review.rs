//! Judges the pull requests that a commit merges: whether each was reviewed as it would be rolled,
//! is held, or was released.

use windlass_model::codes::plan as codes;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::Digest;
use windlass_model::model::OnDivergence;
use windlass_model::reason::ReviewBlock;
use windlass_model::release::Reviewable;

/// A pull request whose merge the nodes do not hold yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Merge {
    pub pull_request: u64,
    /// What its comment showed last; `None` where its preview did not finish.
    pub reviewed: Option<Reviewable>,
    /// What the branch contained after its merge, if more commits followed.
    pub merged: Option<Reviewable>,
    /// A person who may merge released what the branch contained after its merge, or later.
    pub released: bool,
    /// Who holds it.
    pub held: Option<String>,
}

impl Merge {
    /// Whether its own review showed what is to be rolled, or what the branch contained after its
    /// merge. The review of another pull request does not count: its reviewers did not answer for
    /// this one.
    pub fn is_reviewed(&self, now: &Reviewable) -> bool {
        self.reviewed.is_some_and(|reviewed| {
            reviewed.is(now) || self.merged.is_some_and(|merged| reviewed.is(&merged))
        })
    }
}

/// What was reviewed, held and released for one commit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ReviewState {
    /// Commits that were pushed without a pull request are not among them, and need no review.
    pub merges: Vec<Merge>,
    /// What a person who may merge released, whatever was reviewed.
    pub released: Option<Digest>,
}

impl ReviewState {
    /// The pull requests without a review of what would be rolled.
    pub fn unreviewed(&self, now: &Reviewable) -> Vec<&Merge> {
        let merges = self.merges.iter();
        merges.filter(|merge| !merge.is_reviewed(now)).collect()
    }

    /// Whether these findings say that this very pull request waits to be released.
    pub fn waits(findings: &Findings, pull_request: u64) -> bool {
        findings
            .iter()
            .filter(|found| found.code == codes::DIVERGED)
            .any(|found| match ReviewBlock::parse(&found.message) {
                Some(ReviewBlock::Diverged { pull_requests }) => {
                    pull_requests.contains(&pull_request)
                }
                _ => false,
            })
    }

    /// What forbids rolling it.
    pub fn findings(&self, now: &Reviewable, policy: OnDivergence) -> Findings {
        let mut findings = Findings::default();
        for merge in &self.merges {
            if let Some(by) = &merge.held {
                let pull_request = merge.pull_request;
                let message = ReviewBlock::Held { pull_request, by }.to_string();
                let hint = "comment `windlass release` in the pull request when it may be rolled";
                findings.push(Finding::error(codes::HELD, message).hint(hint));
            }
        }
        if self
            .released
            .is_some_and(|released| now.is_released_by(released))
        {
            return findings;
        }
        let waiting = self.unreviewed(now).into_iter();
        let waiting = waiting.filter(|merge| !merge.released);
        let pull_requests: Vec<u64> = waiting.map(|merge| merge.pull_request).collect();
        if pull_requests.is_empty() {
            return findings;
        }
        let message = ReviewBlock::Diverged { pull_requests }.to_string();
        findings.push(match policy {
            OnDivergence::Roll => Finding::warning(codes::DIVERGED, message),
            OnDivergence::Wait => Finding::error(codes::DIVERGED, message).hint(
                "read the new plan in the pull request, and comment `windlass release` there",
            ),
        });
        findings
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What a review showed, named by its files and commands.
    fn shown(files: &str, commands: &str) -> Reviewable {
        Reviewable {
            files: Digest::of(files.as_bytes()),
            whole: Some(Digest::of(format!("{files}, {commands}").as_bytes())),
        }
    }

    fn merge(pull_request: u64, reviewed: Option<&str>) -> Merge {
        Merge {
            pull_request,
            reviewed: reviewed.map(|files| shown(files, "reload")),
            merged: None,
            released: false,
            held: None,
        }
    }

    fn codes(state: &ReviewState, policy: OnDivergence) -> Vec<(&'static str, bool)> {
        let findings = state.findings(&shown("new", "reload"), policy);
        let errors =
            |finding: &Finding| finding.severity == windlass_model::finding::Severity::Error;
        let each = findings.iter();
        each.map(|finding| (finding.code.as_str(), errors(finding)))
            .collect()
    }

    fn waits(merges: Vec<Merge>) -> Vec<String> {
        let state = ReviewState {
            merges,
            released: None,
        };
        let findings = state.findings(&shown("new", "reload"), OnDivergence::Wait);
        findings.iter().map(|found| found.message.clone()).collect()
    }

    #[test]
    fn a_push_past_all_pull_requests_is_not_asked_about() {
        assert!(codes(&ReviewState::default(), OnDivergence::Wait).is_empty());
    }

    #[test]
    fn the_review_of_one_pull_request_does_not_stand_for_another() {
        let message = "merging request 1 rolls something else than was reviewed";
        let both = vec![merge(1, Some("old")), merge(2, Some("new"))];
        assert_eq!(waits(both), [message]);
        // Each was reviewed as it was merged, and the second on top of the first.
        let as_merged = Merge {
            merged: Some(shown("old", "reload")),
            ..merge(1, Some("old"))
        };
        assert!(waits(vec![as_merged.clone(), merge(2, Some("new"))]).is_empty());
        let otherwise = Merge {
            merged: Some(shown("old", "rm")),
            ..as_merged
        };
        assert_eq!(
            waits(vec![otherwise.clone(), merge(2, Some("new"))]),
            [message]
        );
        let released = Merge {
            released: true,
            ..otherwise
        };
        assert!(waits(vec![released, merge(2, Some("new"))]).is_empty());
    }

    #[test]
    fn who_waits_is_told_from_who_waits_for_it() {
        let merges = [1, 12, 3].map(|number| merge(number, None));
        let state = ReviewState {
            merges: merges.to_vec(),
            released: None,
        };
        let findings = state.findings(&shown("new", "reload"), OnDivergence::Wait);
        for (pull_request, waits) in [(1, true), (12, true), (3, true), (2, false), (13, false)] {
            assert_eq!(
                ReviewState::waits(&findings, pull_request),
                waits,
                "{pull_request}"
            );
        }
    }

    #[test]
    fn another_command_is_something_else_and_an_older_version_knew_files_alone() {
        let merge_of = |reviewed| Merge {
            reviewed: Some(reviewed),
            ..merge(1, None)
        };
        assert_eq!(waits(vec![merge_of(shown("new", "rm"))]).len(), 1);
        let old = Reviewable {
            whole: None,
            ..shown("new", "rm")
        };
        assert!(waits(vec![merge_of(old)]).is_empty());
        let state = |released| ReviewState {
            merges: vec![merge(1, None)],
            released: Some(released),
        };
        for released in [old.files, shown("new", "reload").digest()] {
            assert!(codes(&state(released), OnDivergence::Wait).is_empty());
        }
        let other = state(shown("new", "rm").digest());
        assert_eq!(codes(&other, OnDivergence::Wait), [("WL420", true)]);
    }

    #[test]
    fn what_was_not_reviewed_waits_or_is_told_as_the_policy_says() {
        for reviewed in [Some("old"), None] {
            let mut state = ReviewState {
                merges: vec![merge(1, reviewed)],
                released: Some(shown("old", "reload").digest()),
            };
            assert_eq!(codes(&state, OnDivergence::Wait), [("WL420", true)]);
            assert_eq!(codes(&state, OnDivergence::Roll), [("WL420", false)]);
            state.released = Some(shown("new", "reload").digest());
            assert!(codes(&state, OnDivergence::Wait).is_empty());
        }
    }

    #[test]
    fn a_merge_is_held_although_it_was_reviewed_and_although_it_was_released() {
        let held = Merge {
            held: Some("alice".to_owned()),
            ..merge(1, Some("new"))
        };
        let state = ReviewState {
            merges: vec![held],
            released: Some(shown("new", "reload").digest()),
        };
        assert_eq!(codes(&state, OnDivergence::Roll), [("WL419", true)]);
    }
}
