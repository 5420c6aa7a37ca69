//! Carries the renewals out. Each has its own commit and roll, and one that reaches no node is taken
//! back, so that it holds up no other.

use std::collections::BTreeMap;
use std::process::ExitCode;

use anyhow::{Context as _, Result};
use windlass_adapters::secrets::generate;
use windlass_model::encrypted_secrets::{path_of, public_path_of};
use windlass_model::secrets::SecretText;
use windlass_model::yaml::At;

use super::facts::{self, SecretFacts, SecretReader};
use super::history::{self, RevocationHistory};
use super::machines::ClusterMachines;
use super::outcome::RenewalFailure;
use super::plan::{Renewal, RenewalPlan};
use super::text::listed;
use crate::checkout::Checkout;
use crate::remote_worker::{self, WorkerRolls, push_head};
use crate::setup::change::RepoChange;
use crate::setup::interruption;
use crate::setup::wanted_secrets::wanted;
use crate::task::{self, TaskOptions};

pub(super) struct SecretRenewer<'a> {
    pub(super) session: &'a Checkout,
    pub(super) rolls: &'a dyn WorkerRolls,
    pub(super) machines: &'a ClusterMachines,
    pub(super) reader: &'a SecretReader,
    pub(super) facts: &'a SecretFacts,
    /// The names after `--keep`.
    pub(super) keep: &'a [String],
}

impl From<anyhow::Error> for RenewalFailure {
    fn from(error: anyhow::Error) -> Self {
        Self::Error(format!("{error:#}"))
    }
}

impl SecretRenewer<'_> {
    /// Asks the nodes anew.
    pub(super) fn plan(&self) -> Result<RenewalPlan> {
        self.plan_since(&RevocationHistory::read(self.session.repo())?)
    }

    pub(super) fn plan_since(&self, history: &RevocationHistory) -> Result<RenewalPlan> {
        let decrypt = |armored: &[u8]| self.reader.decrypt(self.machines, armored);
        let count = |name: &str, commit: &str| {
            history.renewals(self.session.repo(), name, commit, &decrypt)
        };
        self.facts.plan(&self.running()?, self.keep, count)
    }

    fn running(&self) -> Result<facts::RunningFiles> {
        let model = RepoChange::open(self.session)?.model()?;
        facts::running_files(self.session, &model, self.machines)
    }

    /// Returns whether the revocation is on the nodes afterwards.
    pub(super) fn deploy_revocation(&self) -> Result<bool> {
        let has_worker = remote_worker::has_worker(self.session);
        anyhow::ensure!(
            !has_worker || self.machines.has_worker(),
            "no worker responds, so nothing was pushed"
        );
        let is_live =
            |was_deployed| facts::is_revocation_live(self.session, &self.running()?, was_deployed);
        let is_repeated = has_worker && push_head(self.session)?;
        // A retry also repeats failed releases, so it comes last.
        Ok(is_live(self.await_roll()?)?
            || is_repeated && is_live(self.rolls.retry()? == ExitCode::SUCCESS)?)
    }

    fn await_roll(&self) -> Result<bool> {
        let status = match remote_worker::has_worker(self.session) {
            true => self.rolls.follow()?,
            false => interruption::after(|| self.rolls.retry())?,
        };
        Ok(status == ExitCode::SUCCESS)
    }

    /// Only the nodes tell the result, so a failed roll is no error here.
    fn deploy(&self) -> Result<()> {
        if remote_worker::has_worker(self.session) {
            push_head(self.session)?;
        }
        self.await_roll().map(drop)
    }

    /// Returns the failures by each renewal's first secret.
    pub(super) fn renew_all(&self) -> Result<BTreeMap<String, RenewalFailure>> {
        let mut plan = self.plan()?;
        // An interrupted command may have left a failed renewal behind.
        let mut has_changed = false;
        for renewal in &plan.renewals {
            has_changed |= self.take_back(renewal)?;
        }
        if has_changed {
            self.deploy()?;
            plan = self.plan()?;
        }
        let due = plan.renewals.iter().filter(|it| !it.is_postponed);
        let failures =
            due.filter_map(|it| Some((it.secrets.first()?.clone(), self.renew(it).err()?)));
        Ok(failures.collect())
    }

    fn renew(&self, renewal: &Renewal) -> Result<(), RenewalFailure> {
        let rolled = (renewal.rolls.iter().enumerate())
            .try_for_each(|(index, names)| self.roll(renewal, names, index));
        // Also after a failure, because `before` may have left the nodes waiting for it.
        let finished = self.run_task(renewal, renewal.how.after.as_ref(), "");
        rolled.and(finished)
    }

    fn roll(
        &self,
        renewal: &Renewal,
        names: &[String],
        index: usize,
    ) -> Result<(), RenewalFailure> {
        let console = self.session.console();
        console.note(&format!("\nRenewing {}.", listed(names)));
        let (change, values) = self.with_new_values(renewal, names)?;
        if index == 0 {
            let input = match &values[..] {
                [value] if !names.iter().any(|name| name.contains('.')) => value.reveal(),
                _ => "",
            };
            self.run_task(renewal, renewal.how.before.as_ref(), input)?;
        }
        let subject = format!("Renew secrets of {}", renewal.component);
        change.apply(Some(&history::renewal_message(&subject, names)))?;
        let deployed = self.deploy();
        let first = names.first().context("a roll has no secret")?;
        let after = self
            .plan()?
            .renewal_of(first)
            .context("the secret is gone")?;
        if self.take_back(&after)? {
            let restored = self.deploy();
            deployed.and(restored)?;
            return Err(RenewalFailure::TakenBack);
        }
        deployed?;
        match after.rolls.len() + index < renewal.rolls.len() {
            true => Ok(()),
            false => RenewalFailure::seen_in(&after).map_or(Ok(()), Err),
        }
    }

    fn with_new_values(
        &self,
        renewal: &Renewal,
        names: &[String],
    ) -> Result<(RepoChange, Vec<SecretText>)> {
        let (mut change, mut values) = (RepoChange::open(self.session)?, Vec::new());
        let (model, recipes) = (change.model()?, wanted(change.snapshot())?);
        for (name, recipe) in recipes.iter().filter(|(name, _)| names.contains(name)) {
            let secret = recipe.generate(name)?;
            change.put_secret(&model, name, &secret)?;
            if let Some(half) = generate::public_half(recipe.kind, &secret)? {
                change.put(&public_path_of(name), half + "\n");
            }
            values.push(secret);
        }
        if let Some(path) = &renewal.how.deletes {
            change.delete(path);
        }
        Ok((change, values))
    }

    /// Commits the earlier value of each secret whose renewal has reached no node. Returns whether
    /// there was one.
    fn take_back(&self, renewal: &Renewal) -> Result<bool> {
        let (mut change, mut names) = (RepoChange::open(self.session)?, Vec::new());
        for name in &renewal.undeployed {
            let Some(commit) = history::last_renewal(self.session.repo(), name)? else {
                continue;
            };
            let earlier = self.session.snapshot(Some(&format!("{commit}^")))?;
            let own = [path_of(name), public_path_of(name)];
            for path in own.iter().chain(&renewal.how.deletes) {
                if let Some(bytes) = earlier.file(path) {
                    change.put(path, bytes);
                }
            }
            names.push(name.clone());
        }
        let subject = format!("Take back secrets of {}", renewal.component);
        let message = history::renewal_message(&subject, &names);
        Ok(!change.apply(Some(&message))?.is_empty())
    }

    fn run_task(
        &self,
        renewal: &Renewal,
        task: Option<&At<String>>,
        input: &str,
    ) -> Result<(), RenewalFailure> {
        let Some(task) = task else {
            return Ok(());
        };
        let options = TaskOptions {
            component: Some(renewal.component.clone()),
            task: Some(task.value.clone()),
            yes: true,
            ..TaskOptions::default()
        };
        match succeeds(|| task::run_as_step(self.session, &options, input.as_bytes()))? {
            true => Ok(()),
            false => Err(RenewalFailure::Task(format!(
                "windlass run {} {task}",
                renewal.component
            ))),
        }
    }
}

/// For a step that handles Ctrl-C itself.
pub(super) fn succeeds(step: impl FnOnce() -> Result<ExitCode>) -> Result<bool> {
    let is_success = interruption::after(step)? == ExitCode::SUCCESS;
    if !is_success {
        interruption::give_way();
    }
    Ok(is_success)
}
