//! `windlass rebuild`: takes empty machines to serving sites. It knows nothing of backups: components
//! bring their data back in a task named `restore-lost`.

mod machines;
mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context as _, Result, ensure};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::release::{ReleaseMeta, ReleaseTask, TaskStage};
use windlass_report::report::escape::clean_lines;
use windlass_service::pipeline::prepare::RenderedCommit;
use windlass_service::roll::observe;

use super::checkout::Checkout;
use super::remote_worker::InstallOptions;
use super::setup::change::RepoChange;
use super::setup::host_key::HostKeyTrust;
use super::setup::{git, interruption};
use super::task::TaskOptions;
use super::{BuiltInFiles, Exit, remote_worker, task};
use machines::LostMachine;
pub use steps::RollHead;

const TASK: &str = "restore-lost";

pub struct RebuildOptions {
    /// The time that the data is restored to. `None`: the last backups.
    pub until: Option<String>,
    pub trust: HostKeyTrust,
    pub yes: bool,
    pub install: InstallOptions,
}

struct Rebuild<'a> {
    session: &'a Checkout,
    args: &'a RebuildOptions,
    rendered: RenderedCommit,
    lost: BTreeMap<NodeName, LostMachine>,
    /// `None` unless `windlass worker install` manages the worker.
    install: Option<&'a InstallOptions>,
    roll_head: RollHead<'a>,
}

/// `session` must take ordered certificates that it lacks for pending.
pub fn run<'a>(
    session: &'a Checkout,
    files: &BuiltInFiles,
    args: &'a RebuildOptions,
    roll_head: RollHead<'a>,
) -> Result<Exit> {
    let mut change = RepoChange::open(session)?;
    let edited = git::run(session.repo(), &["status", "--short", "."])?;
    ensure!(edited.is_empty(), "commit your changes first:\n{edited}");
    let lost = machines::find_lost(session, &mut change, &args.trust)?;
    ensure!(
        !lost.is_empty(),
        "no machine is empty, so there is nothing to rebuild: see `windlass help restore`"
    );
    let prepared = session.render_snapshot(Arc::new(change.snapshot().clone()))?;
    let is_sound = !prepared.findings.has_errors();
    let rendered = prepared.rendered.clone();
    let Some(rendered) = rendered.filter(|commit| is_sound && commit.bundle.incomplete.is_empty())
    else {
        session.show(&prepared);
        session
            .console()
            .error("This commit cannot be rolled. Nothing was changed.");
        return Ok(Exit::Findings);
    };
    let rebuild = Rebuild {
        session,
        args,
        rendered,
        lost,
        install: remote_worker::has_worker(session).then_some(&args.install),
        roll_head,
    };
    rebuild.show_plan()?;
    if !args.yes && !session.console().confirm("Rebuild the cluster?") {
        session.console().error("Nothing was changed.");
        return Ok(Exit::Findings);
    }
    change.apply(Some("Enter the host keys of the rebuilt machines"))?;
    if let Err(error) = rebuild.carry_out(files) {
        session.console().error(&clean_lines(&format!(
            "error: {error:#}\nThe rebuild is unfinished. Correct that, and run the same command again."
        )));
        return Ok(Exit::Findings);
    }
    Ok(Exit::Done)
}

fn listed<T: ToString>(names: impl IntoIterator<Item = T>) -> String {
    Vec::from_iter(names.into_iter().map(|name| name.to_string())).join(", ")
}

/// The components whose task can run, given these releases.
fn restorers<'r>(releases: impl Iterator<Item = &'r ReleaseMeta>) -> BTreeSet<ComponentName> {
    let tasks = releases.flat_map(ReleaseTask::all);
    tasks
        .filter(|task| {
            task.name == TASK && (!task.has_input || task.stage == Some(TaskStage::Input))
        })
        .map(|task| task.component)
        .collect()
}

impl Rebuild<'_> {
    fn is_restored(&self) -> bool {
        self.lost.values().all(|machine| machine.is_restored)
    }

    fn restorers(&self) -> BTreeSet<ComponentName> {
        let releases = self.rendered.bundle.releases.values();
        restorers(releases.map(|release| &release.meta))
    }

    /// Refuses a clustered service that may still have its data on another member.
    fn lost_services(&self) -> Result<Vec<&ComponentName>> {
        let mut services = Vec::new();
        let components = self.rendered.components.iter();
        for service in components.filter(|folder| folder.definition.members.is_some()) {
            let members = service.nodes(&self.rendered.model).into_iter();
            let (lost, others): (Vec<_>, Vec<_>) =
                members.partition(|node| self.lost.contains_key(node));
            ensure!(
                lost.is_empty() || others.is_empty(),
                "{} may still have its data on {}, so nothing was changed. To replace only {}, see `windlass help restore`",
                service.name(),
                listed(others),
                listed(lost)
            );
            services.extend((!lost.is_empty()).then(|| service.name()));
        }
        Ok(services)
    }

    fn show_plan(&self) -> Result<()> {
        let mut plan = Vec::new();
        if !self.is_restored() {
            let (services, restorers) = (self.lost_services()?, self.restorers());
            plan.push("Commit the new host keys, and roll out to all nodes.".to_owned());
            if !services.is_empty() {
                plan.push(format!("Bootstrap {}.", listed(services)));
            }
            plan.push(match restorers.is_empty() {
                true => format!("Restore NO DATA, because no component has the task {TASK}. If you have backups, run `windlass component update` first."),
                false => format!("Restore the data from {}.", listed(restorers)),
            });
        }
        if self.install.is_some() {
            plan.push("Install the worker, and push. It orders missing certificates.".to_owned());
        }
        plan.push("Verify the sites.".to_owned());
        let output = self.session.console();
        output.error(&format!("To rebuild {}:", listed(self.lost.keys())));
        for (index, step) in plan.iter().enumerate() {
            output.error(&format!("{}. {step}", index + 1));
        }
        if self.is_restored() {
            return Ok(());
        }
        let mut unasked = self.restorers();
        for (node, components) in self.surviving_restorers()? {
            for component in components.into_iter().filter(|name| unasked.remove(name)) {
                self.run_task(component, "plan", Some(node.clone()))?;
            }
        }
        Ok(())
    }

    /// Before the roll, only the nodes that are left can show what would be restored.
    #[tokio::main]
    async fn surviving_restorers(&self) -> Result<Vec<(NodeName, BTreeSet<ComponentName>)>> {
        let model = &self.rendered.model;
        let mut names = Vec::from_iter(model.in_order().map(|(name, _)| name.clone()));
        names.retain(|name| !self.lost.contains_key(name));
        let observed = observe::releases(&*self.session.nodes(model)?, &names).await;
        let found = names.into_iter().filter_map(|name| {
            let components = restorers(observed.state(&name)?.current.iter());
            Some((name, components))
        });
        Ok(found.collect())
    }

    fn carry_out(&self, files: &BuiltInFiles) -> Result<()> {
        let (session, model) = (self.session, &self.rendered.model);
        let lost = Vec::from_iter(self.lost.keys().cloned());
        if !self.is_restored() {
            self.lost.values().try_for_each(|node| node.mark(false))?;
            self.restore(&lost)?;
            self.lost.values().try_for_each(|node| node.mark(true))?;
        }
        let (mut ordered, mut remark) = (BTreeSet::new(), "");
        if let Some(install) = self.install {
            let status = remote_worker::install::run(session, files, install)?;
            ensure!(status == Exit::Done, "the worker cannot reach every node");
            remote_worker::push(session.repo())?;
            ordered.clone_from(&self.rendered.bundle.pending);
        } else if self.rendered.bundle.pending.is_empty() {
            remark =
                " Push the commit, and authorise the SSH key of any worker on the new machines.";
        } else {
            remark =
                " HTTPS needs your worker: authorise its SSH key on the new machines, and push.";
        }
        let sites = steps::await_sites(session, model, &lost, &ordered)?;
        self.phase("finish")?;
        self.lost.values().try_for_each(LostMachine::unmark)?;
        let text = clean_lines(&format!("Rebuilt {}. {sites}{remark}", listed(lost)));
        session.console().text(&format!("{text}\n"));
        Ok(())
    }

    fn restore(&self, lost: &[NodeName]) -> Result<()> {
        let (session, model) = (self.session, &self.rendered.model);
        let roll = || self.step(|| steps::roll(session, self.roll_head, model, lost));
        roll()?;
        session
            .console()
            .note("\nThe machines are set up. The rebuild now starts their services.");
        self.phase("early")?;
        self.step(|| steps::allow_bootstraps(session, model, lost))?;
        let started = roll()?;
        self.phase("late")?;
        // An application may not start without its data.
        ensure!(
            started == Exit::Done || roll()? == Exit::Done,
            "not all services are up"
        );
        Ok(())
    }

    fn step<T>(&self, step: impl FnOnce() -> Result<T>) -> Result<T> {
        let result = interruption::after(step)?;
        let is_wanted = !self.session.cancel.is_cancelled();
        is_wanted.then_some(result).context("it was interrupted")
    }

    fn phase(&self, phase: &str) -> Result<()> {
        let mut components = self.restorers().into_iter();
        components.try_for_each(|component| self.run_task(component, phase, None))
    }

    fn run_task(
        &self,
        component: ComponentName,
        phase: &str,
        node: Option<NodeName>,
    ) -> Result<()> {
        let until = self.args.until.iter().map(|time| format!("until={time}"));
        let lost = self.lost.iter();
        let args = TaskOptions {
            component: Some(component.clone()),
            task: Some(TASK.to_owned()),
            arguments: until.chain([format!("phase={phase}")]).collect(),
            node,
            yes: true,
            words: lost
                .map(|(name, machine)| format!("{name}={}", machine.since))
                .collect(),
        };
        let status = self.step(|| task::run(self.session, &args, None))?;
        ensure!(
            status == ExitCode::SUCCESS,
            "the task {TASK} of {component} has failed"
        );
        Ok(())
    }
}
