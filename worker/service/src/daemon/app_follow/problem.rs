//! Why a stack does not follow its source, and the message for each reason.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use windlass_adapters::ports::forge::ForgeError;
use windlass_engine::follower::{CiHold, CiVerdict, FollowFaultKind};
use windlass_model::model::follow_rule::InvalidFollowRule;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::order::ReleaseFailure;

const MOST_LINES: usize = 8;
/// After a refusal that states no wait, as GitHub advises.
const UNSTATED_WAIT: Duration = Duration::from_mins(1);
const LONGEST_WAIT: Duration = Duration::from_hours(24);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum FollowProblem {
    /// Each worker finds this itself.
    #[serde(skip)]
    Invalid(InvalidFollowRule),
    SignaturesRequired,
    NoSecret(String),
    Repository(String),
    /// Git does not show how long to wait.
    Throttled(String),
    NoBranch(String),
    NoTag(String),
    Registry(String),
    RegistryThrottled(Option<Duration>),
    NoForge,
    Forge(String),
    /// With the wait that the forge states.
    ForgeThrottled(String, Duration),
    Moved,
    Ci(CiHold<String>),
    Rebuilding,
    Release(ReleaseFailure),
    /// Releases continue.
    ComposeChanged,
}

impl From<anyhow::Error> for FollowProblem {
    fn from(error: anyhow::Error) -> Self {
        Self::Release(ReleaseFailure::Interrupted(format!("{error:#}")))
    }
}

impl From<ForgeError> for FollowProblem {
    fn from(error: ForgeError) -> Self {
        match error {
            // Its own words are about the cluster's repository.
            ForgeError::Moved(_) => Self::Moved,
            ForgeError::Away {
                why,
                again: Some(wait),
            } => Self::ForgeThrottled(why, wait),
            other => Self::Forge(other.to_string()),
        }
    }
}

impl FollowProblem {
    pub(super) fn kind(&self) -> FollowFaultKind {
        match self {
            Self::Throttled(_) => FollowFaultKind::Throttled(UNSTATED_WAIT),
            Self::RegistryThrottled(wait) => {
                FollowFaultKind::Throttled(wait.unwrap_or(UNSTATED_WAIT).min(LONGEST_WAIT))
            }
            Self::ForgeThrottled(_, wait) => FollowFaultKind::Throttled(*wait),
            Self::Repository(_)
            | Self::Registry(_)
            | Self::Forge(_)
            | Self::Release(ReleaseFailure::Interrupted(_) | ReleaseFailure::NotPushed(_)) => {
                FollowFaultKind::Outage
            }
            _ => FollowFaultKind::Lasting,
        }
    }

    /// Whether another worker, with its own network and files, might not have it.
    pub(super) fn may_be_local(&self) -> bool {
        matches!(
            self,
            Self::NoSecret(_)
                | Self::Repository(_)
                | Self::Registry(_)
                | Self::NoForge
                | Self::Forge(_)
                | Self::Rebuilding
                | Self::Release(
                    ReleaseFailure::Interrupted(_)
                        | ReleaseFailure::NotPushed(_)
                        | ReleaseFailure::Unusable(_)
                )
        )
    }

    pub(super) fn message(&self, stack: &str) -> Message {
        let (headline, step) = self.words(stack);
        let mut names = vec![stack.to_owned()];
        if let Self::Ci(hold) = self {
            names.extend([format!("{:.7}", hold.commit), hold.status.job.clone()]);
        }
        Message::new(Level::Attention, Text::fill(headline, names)).step(step)
    }

    #[expect(
        clippy::too_many_lines,
        reason = "a table with one row for each problem"
    )]
    fn words(&self, stack: &str) -> (&'static str, Step) {
        match self {
            Self::Invalid(mistake) => (
                "{} is not released automatically: its x-follow is invalid.",
                quoting("Correct it:", &mistake.to_string()),
            ),
            Self::SignaturesRequired => (
                "{} is not released automatically: commits need a signature, and the worker has no signing key.",
                Step::new(
                    "Remove `x-follow` and use `windlass app release`, or remove `signed_by` from worker.yaml.",
                ),
            ),
            Self::NoSecret(name) => (
                "{} is not released automatically: the worker lacks a secret.",
                Step::new("Set it, commit and push:")
                    .command(format!("windlass secret set {name}")),
            ),
            Self::Repository(why) => (
                "The worker cannot read the repository of {}.",
                quoting(
                    "Check `x-source.repository`. If it is private, name a secret with an access token in `x-follow.token`; `windlass help follow-keys` lists the tokens that also need `x-follow.user`.",
                    why,
                ),
            ),
            Self::Throttled(why) => (
                "The Git server of {} limits the worker's requests.",
                quoting(
                    "The worker retries automatically. A token in `x-follow.token` raises the limit, also for a public repository.",
                    why,
                ),
            ),
            Self::RegistryThrottled(_) => (
                "The registry of {} limits the worker's requests.",
                Step::new(
                    "The worker retries automatically. A login in registries/ may raise the limit.",
                ),
            ),
            Self::NoTag(pattern) => (
                "No tag matches the pattern that {} follows.",
                Step::new(Text::fill(
                    "Push a tag that matches {}, or correct `x-follow`.",
                    [pattern],
                )),
            ),
            Self::NoBranch(branch) => (
                "The branch that {} follows does not exist.",
                Step::new(Text::fill("Push {}, or correct `x-follow`.", [branch])),
            ),
            Self::Registry(why) => (
                "The worker cannot read the image tag that {} follows.",
                quoting("Check the image's name, and its login in registries/.", why),
            ),
            Self::NoForge => (
                "{} waits for CI, but the worker has no access to its forge.",
                Step::new("Set `forge` and `token` in `x-follow`."),
            ),
            Self::Forge(error) => (
                "The worker cannot use the commit statuses of {}.",
                quoting(
                    "Its token must read and write them, and at GitHub also read Actions.",
                    error,
                ),
            ),
            Self::ForgeThrottled(why, _) => (
                "{} waits, because its forge accepts no requests at the moment.",
                quoting("The worker retries when the forge allows it.", why),
            ),
            Self::Moved => (
                "The repository of {} was renamed or has a new owner.",
                Step::new(
                    "Write its new URL in the stack's Compose file: in `x-source.repository`, and in `x-follow.url` if that is set.",
                ),
            ),
            Self::Ci(hold) => of_ci(hold.status.verdict),
            Self::Rebuilding => (
                "{} is not released automatically until the rebuild ends.",
                Step::new(
                    "If it was interrupted, repeat `windlass rebuild` or `windlass node replace`.",
                ),
            ),
            Self::Release(failure) => of_failure(failure),
            Self::ComposeChanged => (
                "The Procfile, fly.toml, app.json or Compose file in the repository of {} has changed, and waits for `windlass app sync`.",
                Step::new("Only the image was released. Review the difference and take it over:")
                    .command(format!("windlass app sync {stack}")),
            ),
        }
    }
}

/// The names are the stack, the commit and the job.
fn of_ci(verdict: CiVerdict) -> (&'static str, Step) {
    let (headline, advice) = match verdict {
        CiVerdict::Absent => (
            "{} does not get the commit {}, which has no CI job.",
            "Run its CI, or remove `wait_for_ci`.",
        ),
        CiVerdict::Passed | CiVerdict::Running => (
            "{} gets the commit {} once the CI job {} has passed.",
            "Check at the forge why the job does not end.",
        ),
        CiVerdict::Blocked => (
            "{} does not get the commit {}: the CI job {} waits for a person.",
            "Approve or start the job at the forge.",
        ),
        CiVerdict::Failed => (
            "{} does not get the commit {}: the CI job {} has failed.",
            "Push a correction, or run the job again.",
        ),
    };
    (headline, Step::new(advice))
}

fn of_failure(failure: &ReleaseFailure) -> (&'static str, Step) {
    match failure {
        ReleaseFailure::Interrupted(why) => (
            "The worker failed to release {}.",
            quoting("It retries automatically.", why),
        ),
        ReleaseFailure::Unusable(why) => (
            "The newest version of {} cannot be released.",
            quoting(
                "Push a correction, or use `windlass app release`. The worker fetches no LFS files, and only the URLs in `x-follow.submodules`.",
                why,
            ),
        ),
        ReleaseFailure::Credentials(files) => (
            "The newest commit of {} may contain credentials, so it is neither stored nor released.",
            quoting(
                "The running release has these files. Set their values with `windlass app env`, and release this commit once with `windlass app release`, which leaves the files out.",
                &files.join("\n"),
            ),
        ),
        ReleaseFailure::NotPushed(why) => (
            "The worker cannot push the release of {} to the cluster's repository.",
            quoting(
                "Give its token or deploy key write access, and let it push unsigned commits to the watched branch and to windlass-sources.",
                why,
            ),
        ),
    }
}

fn quoting(advice: &str, output: &str) -> Step {
    Step::new(advice).evidence(
        output
            .lines()
            .take(MOST_LINES)
            .map(|line| format!("{:.300}", line.trim_end())),
    )
}
