//! `windlass failover enable`: spreads the worker, backups, uploads and DNS over three nodes. It
//! keeps no state: each run derives what is left from the definitions and the nodes.

mod dns;
mod roles;
mod uploads;

use std::collections::BTreeMap;
use std::process::ExitCode;

use anyhow::{Context as _, Result, anyhow, ensure};
use windlass_engine::failover::{
    FailoverEffect, FailoverFacts, FailoverFailure, FailoverProgress, FailoverStep, UploadBatch,
};
use windlass_model::model::Model;
use windlass_report::report::escape::clean_lines;
use windlass_report::report::message::Text;

use crate::checkout::Checkout;
use crate::component_need::refuse_outdated;
use crate::remote_worker::{
    self, InstallOptions, StepsLeft, WorkerRolls, is_head_pushed, push_head,
};
use crate::setup::change::RepoChange;
use crate::setup::placement::{choose_network, keep_pinned};
use crate::setup::{git, interruption, risks, yaml_edit};
use crate::task::{self, TaskOptions};
use crate::{Exit, backup, drill, pins};
use roles::RolePlan;
use uploads::{SharedVolume, UploadPlan};

pub struct FailoverOptions {
    /// Docker's names of volumes that may be shared although nothing shows that they hold uploads.
    pub share: Vec<String>,
    pub no_share: bool,
    pub no_dns: bool,
    pub yes: bool,
    pub install: InstallOptions,
}

struct FailoverSetup<'a> {
    session: &'a Checkout,
    args: FailoverOptions,
    rolls: &'a dyn WorkerRolls,
    roles: RolePlan,
    uploads: UploadPlan,
}

pub fn enable(
    session: &Checkout,
    mut args: FailoverOptions,
    rolls: &dyn WorkerRolls,
) -> Result<Exit> {
    let mut change = RepoChange::open(session)?;
    let (before, console) = (change.model()?, session.console());
    git::require_clean(session.repo())?;
    let mut roles = RolePlan::new(&before)?;
    ensure!(
        remote_worker::has_worker(session),
        "this cluster has no worker: run `windlass worker install` and `git push` first"
    );
    let added = pins::add::add(session, &mut change, Vec::new())?;
    refuse_outdated(&added.outdated)?;
    let uploads = match args.no_share {
        true => UploadPlan::default(),
        false => UploadPlan::read(session, &change, &args.share)?,
    };
    // Also without uploads, so that `app add` can share those of later applications.
    roles.add_storage(
        &before,
        !args.no_share,
        backup::has_data(&before, change.snapshot()),
    );
    args.install.machines = roles.new_workers.iter().map(ToString::to_string).collect();
    let setup = FailoverSetup {
        session,
        args,
        rolls,
        roles,
        uploads,
    };
    setup.add_services(&mut change, &before)?;
    let risk = risks::accept_keys_in_swarm(&mut change)?;
    console.error(&setup.plan(&before, &change, risk)?);
    if !setup.args.yes && !console.confirm("Enable failover?") {
        console.error("Nothing was changed.");
        return Ok(Exit::Findings);
    }
    if let Err(error) = setup.run(&change) {
        console.error(&clean_lines(&format!(
            "error: {error:#}\nFailover is not complete. Correct that, and run the same command again."
        )));
        return Ok(Exit::Findings);
    }
    let after = RepoChange::open(session)?.model()?;
    let (records, left) = (dns::advice(session, &after), drill::single_points(session)?);
    console.text(&format!("\nFailover is enabled.\n{records}\n{left}"));
    Ok(Exit::Done)
}

impl FailoverSetup<'_> {
    fn add_services(&self, change: &mut RepoChange, before: &Model) -> Result<()> {
        for (role, nodes) in &self.roles.added {
            if !before.nodes.values().any(|node| node.has_role(role)) {
                pins::add::add(self.session, change, vec![(*role).to_owned()])?;
                if *role == roles::STORE {
                    backup::store::begin(change)?;
                } else {
                    choose_network(change, before, role)?
                        .context("failover needs a private network: see `windlass help mesh`")?;
                }
            }
            for node in nodes.iter().filter_map(|name| before.nodes.get(name)) {
                change.edit(&node.file, |text| yaml_edit::append(text, &["roles"], role))?;
            }
        }
        keep_pinned(change, before)?;
        if !self.args.no_dns {
            dns::enable(self.session, change)?;
        }
        change.make_secrets(self.session)?;
        change.verify(self.session)?;
        // A Compose file that cannot be edited must stop the command before its first commit.
        let mut trial = change.clone();
        uploads::share(&mut trial, &self.uploads.shared)?;
        trial.verify(self.session)
    }

    fn plan(&self, before: &Model, change: &RepoChange, risk: Option<Text>) -> Result<String> {
        let layout = self.session.console().layout_of_errors();
        let (table, mut notes) =
            self.roles
                .costs(self.session, &layout, before, &*change.model()?)?;
        if !self.roles.new_workers.is_empty() {
            notes.push(
                "Each worker gets the Git repository, root on all nodes, and all secrets. So does root on any node that shares a swarm with a worker.".into(),
            );
        }
        notes.extend(risk);
        notes.extend(self.uploads.notes());
        notes.push(Text::from(
            "The command commits, pushes and waits for each step.",
        ));
        Ok(table + &String::from_iter(notes.iter().map(|note| layout.paragraph(note))))
    }

    fn run(&self, services: &RepoChange) -> Result<()> {
        let facts = FailoverFacts {
            has_unmoved_uploads: !self.uploads.unmoved.is_empty(),
            has_new_uploads: !self.uploads.shared.is_empty(),
            publishes_dns: !self.args.no_dns,
            has_new_workers: !self.roles.new_workers.is_empty(),
        };
        let mut progress = facts.begin();
        while let FailoverProgress::Next(step) = progress {
            let answer = self.carry_out(step.effect(), services);
            progress = step.next(answer.map_err(|error| at_step(step, error))?);
            if let FailoverProgress::Failed(failure) = progress {
                return Err(at_step(step, error_of(failure)));
            }
        }
        Ok(())
    }

    /// Returns the effect's answer.
    fn carry_out(&self, effect: FailoverEffect, services: &RepoChange) -> Result<bool> {
        let session = self.session;
        match effect {
            FailoverEffect::IsPushed => return is_head_pushed(session),
            FailoverEffect::IsLocal(batch) => return Ok(!self.still_local(batch)?.is_empty()),
            FailoverEffect::Push => {
                push_head(session)?;
                return Ok(self.rolls.follow()? == ExitCode::SUCCESS);
            }
            FailoverEffect::Retry => return Ok(self.rolls.retry()? == ExitCode::SUCCESS),
            FailoverEffect::Settle => {
                return Ok(self.rolls.settle(StepsLeft::NeedServices)? == Exit::Done);
            }
            FailoverEffect::CommitServices => {
                services
                    .clone()
                    .apply(Some("Add the services for failover"))?;
            }
            FailoverEffect::CommitSharing => {
                let mut change = RepoChange::open(session)?;
                uploads::share(&mut change, &self.uploads.shared)?;
                change.apply(Some("Share the uploads between the nodes"))?;
            }
            FailoverEffect::CommitDns => {
                let mut change = RepoChange::open(session)?;
                dns::publish(&mut change)?;
                change.apply(Some("Let the hosts fail over"))?;
            }
            FailoverEffect::InstallWorkers => {
                remote_worker::install::run_as_step(session, &self.args.install, &[])?;
            }
            FailoverEffect::CopyUploads(batch) => self.copy(batch)?,
            FailoverEffect::BackUp => self.back_up()?,
        }
        Ok(true)
    }

    /// A new store has nothing yet.
    fn back_up(&self) -> Result<()> {
        let model = RepoChange::open(self.session)?.model()?;
        if !model.nodes.values().any(|node| node.has_role(roles::STORE)) {
            return Ok(());
        }
        let status = interruption::after(|| backup::commands::now(self.session))?;
        ensure!(status == ExitCode::SUCCESS, "the first backup has failed");
        Ok(())
    }

    fn still_local(&self, batch: UploadBatch) -> Result<Vec<&SharedVolume>> {
        let volumes = match batch {
            UploadBatch::Unmoved => &self.uploads.unmoved,
            UploadBatch::New => &self.uploads.shared,
        };
        uploads::still_local(self.session, volumes)
    }

    fn copy(&self, batch: UploadBatch) -> Result<()> {
        let mut keys: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for volume in self.still_local(batch)? {
            keys.entry(&volume.stack).or_default().push(&volume.key);
        }
        for (stack, keys) in keys {
            let options = TaskOptions {
                component: Some("stacks".parse()?),
                task: Some("move".to_owned()),
                arguments: vec![
                    format!("stack={stack}"),
                    format!("share={}", keys.join(",")),
                ],
                yes: true,
                ..TaskOptions::default()
            };
            let status = interruption::after(|| task::run(self.session, &options))?;
            ensure!(
                status == ExitCode::SUCCESS,
                "the uploads of {stack} were not moved"
            );
        }
        Ok(())
    }
}

fn error_of(failure: FailoverFailure) -> anyhow::Error {
    match failure {
        FailoverFailure::NotLive => anyhow!("the commit is not live"),
        FailoverFailure::ServicesDown => anyhow!("not all services are up"),
        FailoverFailure::StillLocal => anyhow!("the nodes' release does not share the volumes"),
    }
}

/// Adds the state in which a failure of this step leaves the applications.
fn at_step(step: FailoverStep, error: anyhow::Error) -> anyhow::Error {
    match step.runs_on_copy() {
        true => error.context("the applications run on the shared uploads, but still on one node"),
        false => error,
    }
}
