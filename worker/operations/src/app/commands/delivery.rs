//! Opens an application for a change, commits that, and pushes it or names the next step.

use anyhow::{Context as _, Result};
use windlass_model::model::Model;
use windlass_model::model::stack::Stack;
use windlass_report::report::message::Message;

use super::own_checkout::git_in;
use crate::app::compose::secrets::StackSecrets;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::derive::StackDraft;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::source_branch;
use crate::{pull, remote_worker};

pub struct AppEdit<'a> {
    pub session: &'a Checkout,
    pub name: &'a str,
    pub push: bool,
}

pub(super) fn existing<'m>(model: &'m Model, name: &str) -> Result<&'m Stack> {
    let stack = model.stack(name);
    stack.with_context(|| format!("there is no application {name} in stacks/"))
}

impl<'a> AppEdit<'a> {
    pub(crate) fn open(&self) -> Result<(RepoChange, ReleasedStack)> {
        let change = RepoChange::open(self.session)?;
        change.text("cluster.yaml")?;
        let stack = ReleasedStack::open(&change, self.name)?;
        change.refuse_uncommitted_in(&[&stack.folder])?;
        Ok((change, stack))
    }

    pub(crate) fn draft(&self) -> Result<StackDraft<'a>> {
        let (change, ReleasedStack { compose, .. }) = self.open()?;
        Ok(StackDraft {
            session: self.session,
            before: change.model()?,
            secrets: StackSecrets::of(self.name, change.snapshot()),
            change,
            file: compose.path.clone(),
            compose,
            notes: Vec::new(),
            warnings: Vec::new(),
        })
    }

    /// Commits a change that has been verified.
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
