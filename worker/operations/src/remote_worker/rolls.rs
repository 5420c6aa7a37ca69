//! Deploys through the worker, for commands that chain several commits.

use std::process::ExitCode;

use anyhow::{Context as _, Result};

use super::git_remote::{current_branch, remote};
use crate::checkout::Checkout;
use crate::setup::git;
use crate::{Exit, pull};

/// What a command does after one of its rolls. Health checks fail until it has done all of that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StepsLeft {
    /// They bootstrap services or restore their data, so one that is down is no fault yet.
    BringServicesUp,
    NeedServices,
}

/// The command line implements it, because each method shows progress.
pub trait WorkerRolls {
    /// Does what `windlass status --wait` does.
    fn follow(&self) -> Result<ExitCode>;

    /// The same after `windlass retry`.
    fn retry(&self) -> Result<ExitCode>;

    /// Runs the due membership steps and deferred actions, without the worker's pause after a failure.
    fn settle(&self, left: StepsLeft) -> Result<Exit>;
}

pub(crate) fn is_head_pushed(session: &Checkout) -> Result<bool> {
    let repo = session.repo();
    let pushed = format!("refs/remotes/{}/{}", remote(repo), current_branch(repo)?);
    Ok(git::is_ancestor(repo, "HEAD", &pushed))
}

/// Returns whether an earlier command had pushed the commit, so that the cause of its failure may be gone.
/// HEAD changes if the worker has committed meanwhile.
pub(crate) fn push_head(session: &Checkout) -> Result<bool> {
    let is_repeated = is_head_pushed(session)?;
    pull::push(session).context("cannot push")?;
    Ok(is_repeated)
}
