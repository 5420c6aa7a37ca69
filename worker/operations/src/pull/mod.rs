//! Keeps the checkout up with its remote branch, to which the worker commits followed releases.

mod replay;

use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use windlass_adapters::git::checkout;
use windlass_model::pin::CLUSTER;
use windlass_report::report::escape::clean_lines;

use crate::checkout::Checkout;
use crate::remote_worker;
use crate::setup::{git, interruption, source_branch};
pub use replay::mark_rolled;

const MOST_PUSHES: usize = 5;

/// How much a command depends on the remote's newest commits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum PullNeed {
    /// The command only reads, or is urgent, so every obstacle is a warning.
    Optional,
    /// An unreachable remote is a warning, because the commit can be replayed later.
    UnlessOffline,
    Required,
}

/// The branch that `remote_worker::push` updates.
struct RemoteBranch {
    remote: &'static str,
    name: String,
}

/// `windlass pull`.
pub fn run(session: &Checkout) -> Result<()> {
    let repo = session.repo();
    ensure!(
        has_remote(repo),
        "this is no cluster repository with a Git remote: go there, or give -C"
    );
    let branch = RemoteBranch::of(repo).context("check out a branch first")?;
    fetch(repo)?;
    ensure!(branch.head(repo).is_some(), "there is no {branch}");
    if !branch.catch_up(session)? {
        let text = format!("This checkout has all commits of {branch}.");
        session.console().note(&text);
    }
    // An earlier release's hook knows of no purge.
    source_branch::install_hook(repo, branch.remote).map(drop)
}

/// Must run before the command reads any definition. Without a remote it does nothing.
pub fn before_command(session: &Checkout, need: PullNeed) -> Result<()> {
    let (repo, console) = (session.repo(), session.console());
    if !has_remote(repo) {
        return Ok(());
    }
    let Some(branch) = RemoteBranch::of(repo) else {
        console.note("No branch is checked out, so nothing was pulled.");
        return Ok(());
    };
    match fetch(repo) {
        Err(error) if need == PullNeed::Required => {
            return Err(error.context("this needs the newest commits, so nothing was changed"));
        }
        // The cause is left out, because it fills the screen when a machine is being replaced.
        Err(_) => console.error(&format!(
            "warning: cannot fetch from {0}, so this checkout may be outdated; `git fetch {0}` shows why.",
            branch.remote
        )),
        Ok(()) if branch.head(repo).is_none() => {
            console.note(&format!("There is no {branch} yet, so nothing was pulled."));
        }
        Ok(()) => {}
    }
    match branch.catch_up(session) {
        Err(error) if need == PullNeed::Optional => {
            console.error(&clean_lines(&format!("warning: {error:#}")));
            Ok(())
        }
        result => result.map(drop).context("nothing was changed"),
    }
}

/// Takes the commits that were fetched as those of `remote`. Returns whether the checkout has changed.
pub(crate) fn catch_up_with(session: &Checkout, remote: &'static str) -> Result<bool> {
    let branch = RemoteBranch::of(session.repo()).context("check out a branch first")?;
    RemoteBranch { remote, ..branch }.catch_up(session)
}

/// Pushes HEAD, and repeats its commits on the newer head whenever another push was quicker.
pub(crate) fn push(session: &Checkout) -> Result<()> {
    let repo = session.repo();
    for _ in 1..MOST_PUSHES {
        let Err(refusal) = remote_worker::push(repo) else {
            return Ok(());
        };
        let fetched = RemoteBranch::of(repo).filter(|_| fetch(repo).is_ok());
        let has_moved = fetched.map_or(Ok(false), |branch| branch.catch_up(session))?;
        if !has_moved {
            return Err(refusal);
        }
    }
    remote_worker::push(repo)
}

/// Also fetches the stored sources. It never prunes, because a rebuilt remote is empty, and gets
/// them from this clone.
pub(crate) fn fetch(repo: &Path) -> Result<()> {
    let remote = remote_worker::remote(repo);
    git::run(repo, &["fetch", "--quiet", "--no-prune", remote])
        .map(drop)
        .with_context(|| format!("cannot fetch from {remote}"))
}

/// False in any repository but a cluster's, such as an application's.
fn has_remote(repo: &Path) -> bool {
    repo.join(CLUSTER).exists()
        && checkout::is_in_repository(repo)
        && git::run(repo, &["remote", "get-url", remote_worker::remote(repo)]).is_ok()
}

impl RemoteBranch {
    fn of(repo: &Path) -> Option<Self> {
        let name = git::run(repo, &["branch", "--show-current"]).ok()?;
        let remote = remote_worker::remote(repo);
        (!name.is_empty()).then_some(Self { remote, name })
    }

    fn reference(&self) -> String {
        format!("refs/remotes/{self}")
    }

    /// The commit that was fetched last.
    fn head(&self, repo: &Path) -> Option<String> {
        git::run(repo, &["rev-parse", "--verify", &self.reference()]).ok()
    }

    /// Returns whether the checkout has changed. After an error it has not.
    fn catch_up(&self, session: &Checkout) -> Result<bool> {
        let repo = session.repo();
        let Some((own, newest)) = checkout::head(repo).zip(self.head(repo)) else {
            return Ok(false);
        };
        if git::is_ancestor(repo, &newest, &own) {
            // A replica that is behind looks the same, so this is no refusal.
            if !self.has_kept_history(repo, &own, &newest) {
                session.console().error(&format!(
                    "warning: a push would bring back commits that {self} no longer has; `git log {self}..` lists them."
                ));
            }
            return Ok(false);
        }
        self.advance(session, &own, &newest)
            .inspect_err(|_| interruption::give_way())
            .with_context(|| format!("this checkout lacks commits of {self}"))?;
        Ok(true)
    }

    /// Whether the remote branch still has all of the checkout's commits that it once had.
    fn has_kept_history(&self, repo: &Path, own: &str, newest: &str) -> bool {
        git::run(
            repo,
            &["merge-base", "--fork-point", &self.reference(), own],
        )
        .or_else(|_| git::run(repo, &["merge-base", newest, own]))
        .is_ok_and(|fork| git::is_ancestor(repo, &fork, newest))
    }

    fn advance(&self, session: &Checkout, own: &str, newest: &str) -> Result<()> {
        let (repo, console) = (session.repo(), session.console());
        if git::is_ancestor(repo, own, newest) {
            self.switch(repo, own, newest)?;
            console.note(&format!("Pulled the new commits of {self}."));
            return Ok(());
        }
        // A replay would bring back the commits that a force push has removed.
        ensure!(
            self.has_kept_history(repo, own, newest),
            "that branch has another history, as after a force push: compare them with `git log --left-right HEAD...{self}`"
        );
        interruption::watch(session.shared_console());
        let replayed = interruption::after(|| replay::onto(repo, own, newest, &self.to_string()))?;
        self.switch(repo, own, &replayed.head)?;
        console.note(&format!(
            "Pulled the new commits of {self}, and put your unpushed commits after them."
        ));
        for warning in replayed.warnings {
            console.error(&clean_lines(&format!("warning: {warning}")));
        }
        Ok(())
    }

    /// Git keeps staged and unstaged edits, and refuses if they or an unfinished merge are in the way.
    fn switch(&self, repo: &Path, from: &str, to: &str) -> Result<()> {
        ensure!(
            checkout::head(repo).as_deref() == Some(from),
            "another program has committed meanwhile: run the command again"
        );
        let name = self.name.as_str();
        let words = ["switch", "--quiet", "--no-overwrite-ignore", "-C", name, to];
        git::uninterrupted(repo, &words)
            .map(drop)
            .context("commit your changes first")
    }
}

impl std::fmt::Display for RemoteBranch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.remote, self.name)
    }
}
