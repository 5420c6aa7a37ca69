//! Opens an application for a change, commits that, and pushes it or names the next step.

use anyhow::{Context as _, Result};
use windlass_adapters::git::checkout;
use windlass_model::model::Model;
use windlass_model::model::stack::Stack;
use windlass_report::report::message::{Message, Step};

use super::own_checkout::git_in;
use crate::app::compose::secrets::StackSecrets;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::derive::StackDraft;
use crate::app::history::revert::ReleaseRevert;
use crate::app::history::setback::Setback;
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
        self.open_after(None)
    }

    /// The application as it is once `revert` is committed.
    pub(crate) fn open_after(
        &self,
        revert: Option<&ReleaseRevert>,
    ) -> Result<(RepoChange, ReleasedStack)> {
        let change = match revert {
            Some(revert) => revert.change.continued(),
            None => RepoChange::open(self.session)?,
        };
        change.text("cluster.yaml")?;
        let stack = ReleasedStack::open(&change, self.name)?;
        change.refuse_uncommitted_in(&[&stack.folder])?;
        Ok((change, stack))
    }

    /// For a command that must work on the running version. `None` unless a release has failed.
    pub(crate) fn revert(&self) -> Result<Option<ReleaseRevert>> {
        let setback = Setback::find(self.session, self.name);
        let revert = setback.map(|setback| ReleaseRevert::of(self.session, &setback));
        revert.transpose()
    }

    /// For a command whose change may correct a failed release: says which version gets it.
    pub(crate) fn name_recipient(&self, message: &mut Message) {
        if let Some(setback) = Setback::find(self.session, self.name) {
            message.about.extend(setback.recipient());
            let words = "To change only what runs, revert all of this, and repeat your command:";
            message.options.push(setback.discard_step(words));
        }
    }

    pub(crate) fn draft(&self) -> Result<StackDraft<'a>> {
        self.draft_after(None)
    }

    pub(crate) fn draft_after(&self, revert: Option<&ReleaseRevert>) -> Result<StackDraft<'a>> {
        let (change, ReleasedStack { compose, .. }) = self.open_after(revert)?;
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
        message: Message,
    ) -> Result<()> {
        self.deliver_after(None, change, subject, message)
    }

    pub(crate) fn deliver_after(
        &self,
        revert: Option<ReleaseRevert>,
        change: RepoChange,
        subject: &str,
        mut message: Message,
    ) -> Result<()> {
        let (repo, console) = (self.session.repo(), self.session.console());
        change.refuse_uncommitted()?;
        let mut is_changed = false;
        if let Some(revert) = revert {
            revert.change.refuse_uncommitted()?;
            is_changed = !revert.change.apply(Some(&revert.subject))?.is_empty();
            if let Some(commit) = checkout::head(repo).filter(|_| is_changed) {
                message.about.extend(revert.sentences);
                let again = git_in(repo, &format!("revert {commit:.12}"));
                message = message.option(Step::new("To try that release again:").command(again));
            }
        }
        is_changed |= !change.apply(Some(subject))?.is_empty();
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
