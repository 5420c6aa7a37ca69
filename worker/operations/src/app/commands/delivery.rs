//! Commits a change to an application, and pushes it or names the next step.

use anyhow::{Context as _, Result};
use windlass_report::report::message::Message;

use super::advice::git_in;
use super::release::ReleasedStack;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::source_branch;
use crate::{pull, remote_worker};

pub struct AppEdit<'a> {
    pub session: &'a Checkout,
    pub name: &'a str,
    pub push: bool,
}

impl AppEdit<'_> {
    pub(crate) fn open(&self) -> Result<(RepoChange, ReleasedStack)> {
        let change = RepoChange::open(self.session)?;
        change.text("cluster.yaml")?;
        let stack = ReleasedStack::open(&change, self.name)?;
        change.refuse_uncommitted_in(&[&stack.folder])?;
        Ok((change, stack))
    }

    /// The change must be verified.
    pub(crate) fn deliver(
        &self,
        change: RepoChange,
        subject: &str,
        mut message: Message,
    ) -> Result<()> {
        let (repo, console) = (self.session.repo(), self.session.console());
        change.refuse_uncommitted()?;
        let is_changed = !change.apply(Some(subject))?.is_empty();
        if !is_changed {
            message.headline = "Nothing has changed.".into();
        }
        let push_sources = source_branch::install_hook(repo, remote_worker::remote(repo))?;
        if self.push {
            // Repeating a rollback would go back further.
            pull::push(self.session).context(
                "the change is committed, but not pushed. Correct this, and run `git push` in the cluster's checkout",
            )?;
            message = message.about("The commit is pushed.");
        } else if is_changed {
            message.steps.extend(push_sources);
            message.steps.push(
                remote_worker::deploy_step(self.session, false).command(git_in(repo, "push")),
            );
        }
        console.text(&console.layout().message(&message));
        Ok(())
    }
}
