//! Why an event failed without an outcome. That is no verdict on the commit, so the event is
//! retried instead of reported.

use std::fmt;
use std::time::Duration;

use windlass_adapters::check::Cancelled;
use windlass_adapters::git::GitError;
use windlass_model::codes::git as codes;
use windlass_model::finding::{Finding, Findings};
use windlass_model::release::NewerFormat;

/// Does not implement `Error`, so that `?` converts every error into one.
#[derive(Debug)]
pub enum EventError {
    /// A remote is unreachable, or another process is at work. It passes by itself.
    Retry(String),
    /// The same, with the delay that the other side asked for.
    RetryAfter(Duration, String),
    /// An unexpected error. It counts as a failed attempt.
    Failed(anyhow::Error),
}

impl fmt::Display for EventError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Retry(why) | Self::RetryAfter(_, why) => f.write_str(why),
            Self::Failed(error) => write!(f, "{error:#}"),
        }
    }
}

impl<E: Into<anyhow::Error>> From<E> for EventError {
    fn from(error: E) -> Self {
        let error: anyhow::Error = error.into();
        if error.is::<Cancelled>() {
            return Self::Retry("the worker is stopping".to_owned());
        }
        if error.is::<NewerFormat>() {
            // The event must outlast this worker's upgrade, and not become a dead letter.
            tracing::warn!(%error, "cannot continue the roll");
            return Self::Retry(format!("cannot continue the roll: {error}"));
        }
        match error.downcast_ref() {
            Some(GitError::Away { .. }) => Self::Retry(format!("{error:#}")),
            _ => Self::Failed(error),
        }
    }
}

/// Turns what an operator must correct at the remote into findings, and returns every other error.
pub(crate) fn of_git(error: GitError) -> Result<Findings, EventError> {
    let message = error.to_string();
    let finding = match error {
        GitError::NoBranch { .. } => Finding::error(codes::BRANCH_MISSING, message)
            .hint("create the branch, or correct `repository.branch` in worker.yaml"),
        GitError::Denied { .. } => Finding::error(codes::REMOTE_DENIED, message)
            .hint("correct the token, key or host keys that worker.yaml names; the worker reads these files each time"),
        GitError::Format { .. } => Finding::error(codes::OBJECT_FORMAT, message)
            .hint("create a new repository with SHA-1, Git's default format, and copy the files into it"),
        GitError::Untrusted { .. } => Finding::error(codes::UNTRUSTED, message)
            .hint("sign it (`git commit --amend -S`), or add the signer to the file that `repository.signed_by` names"),
        GitError::Away { .. } => return Err(EventError::Retry(message)),
        GitError::TooMuch { .. } | GitError::Damaged { .. } | GitError::NoCommit { .. } | GitError::Unreadable { .. } => {
            return Err(EventError::Failed(error.into()));
        }
    };
    Ok(Findings::from_iter([finding]))
}
