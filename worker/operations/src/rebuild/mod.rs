//! `windlass rebuild` and `node replace` take empty machines to serving sites. They restore only
//! the Git repository themselves: components bring their data back in a task named `restore-lost`.

mod address;
mod machines;
mod options;
mod repository;
mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context as _, Result, bail, ensure};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::release::{ReleaseMeta, TaskStage};
use windlass_report::report::escape::clean_lines;
use windlass_service::pipeline::prepare::RenderedCommit;
use windlass_service::roll::observe;

use super::checkout::Checkout;
use super::component_need::ComponentNeed;
use super::remote_worker::{
    InstallOptions, StepsLeft, WorkerLink, WorkerRolls, install, push_head,
};
use super::setup::change::RepoChange;
use super::setup::{dns_records, git, interruption};
use super::task::TaskOptions;
use super::{Exit, pull, remote_worker, task};
use crate::app::release::followed::newest;
pub use crate::backup::offsite_copy::OffsiteCopy;
use machines::LostMachine;
pub use options::RebuildOptions;
pub use repository::clone;
pub(crate) use steps::RollHead;

const TASK: &str = "restore-lost";

struct Rebuild<'a> {
    session: &'a Checkout,
    args: &'a RebuildOptions,
    rendered: RenderedCommit,
    lost: BTreeMap<NodeName, LostMachine>,
    /// The followed versions that the first commit releases.
    released: Vec<String>,
    /// `None` unless `windlass worker install` manages the worker.
    install: Option<&'a InstallOptions>,
    roll_head: RollHead<'a>,
    rolls: &'a dyn WorkerRolls,
}

/// `session` must take ordered certificates that it lacks for pending.
pub fn run<'a>(
    session: &'a Checkout,
    args: &'a RebuildOptions,
    roll_head: RollHead<'a>,
    rolls: &'a dyn WorkerRolls,
) -> Result<Exit> {
    git::require_clean(session.repo())?;
    let is_current = repository::catch_up(session, args)?;
    let (mut change, console) = (RepoChange::open(session)?, session.console());
    ComponentNeed::Key(&["tasks", TASK]).require(change.snapshot(), "backups")?;
    let records = dns_records::needed(&*change.model()?);
    let lost = find_lost(session, &mut change, args)?;
    let released = match is_current || lost.values().all(|machine| machine.is_restored) {
        true => Vec::new(),
        false => newest::release_all(session, &mut change),
    };
    let install = remote_worker::has_worker(session).then_some(&args.install);
    let prepared = session.render_snapshot(Arc::new(change.snapshot().clone()))?;
    let rendered = prepared
        .rendered
        .clone()
        .filter(|_| !prepared.findings.has_errors());
    let rebuild = rendered.map(|rendered| Rebuild {
        session,
        args,
        rendered,
        lost,
        released,
        install,
        roll_head,
        rolls,
    });
    let is_complete =
        |it: &Rebuild<'_>| it.uses_worker() || it.rendered.bundle.incomplete.is_empty();
    let Some(rebuild) = rebuild.filter(is_complete) else {
        session.show(&prepared);
        console.error("This commit cannot be rolled. Nothing was changed.");
        return Ok(Exit::Findings);
    };
    ensure!(
        rebuild.uses_worker()
            || !rebuild.has_survivors()
            || rebuild.rendered.bundle.pending.is_empty(),
        "only your worker has the certificates: export them with `windlass cert export`, and give --certificates"
    );
    rebuild.show_plan()?;
    let question = if args.only.is_some() {
        "Replace the node?"
    } else {
        "Rebuild the cluster?"
    };
    if !args.yes && !console.confirm(question) {
        console.error("Nothing was changed.");
        return Ok(Exit::Findings);
    }
    commit_and_carry_out(&rebuild, change, &records)
}

/// `records` are those that the owner has set so far.
fn commit_and_carry_out(
    rebuild: &Rebuild<'_>,
    change: RepoChange,
    records: &dns_records::OwnerRecords,
) -> Result<Exit> {
    let console = rebuild.session.console();
    let mut message = format!("Enter the new host keys of {}", listed(rebuild.lost.keys()));
    for release in &rebuild.released {
        message += &format!("\n\nRelease {release}");
    }
    change.apply(Some(&message))?;
    let needed = dns_records::needed(&rebuild.rendered.model);
    let mut changes = dns_records::changes(&console.layout(), records, &needed);
    let mut heading = "Change these records now, for the certificates:";
    // A repeated command finds the new addresses committed, and the owner may have lost its output.
    if changes.is_empty() && !rebuild.has_survivors() && !rebuild.args.addresses.is_empty() {
        let none = dns_records::OwnerRecords::new();
        changes = dns_records::changes(&console.layout(), &none, &needed);
        heading = "The certificates need these records, and none with an old address:";
    }
    if !rebuild.has_survivors() && !changes.is_empty() {
        console.error(&format!("{heading}\n{changes}"));
    }
    let ended = rebuild.carry_out();
    console.text(&changes);
    if let Err(error) = ended {
        console.error(&clean_lines(&format!(
            "error: {error:#}\nThe rebuild is unfinished. Correct that, and run the same command again."
        )));
        return Ok(Exit::Findings);
    }
    Ok(Exit::Done)
}

fn find_lost(
    session: &Checkout,
    change: &mut RepoChange,
    args: &RebuildOptions,
) -> Result<BTreeMap<NodeName, LostMachine>> {
    let (model, only) = (change.model()?, args.only.as_ref());
    if let Some(name) = only {
        ensure!(model.nodes.contains_key(name), "there is no node {name}");
    }
    let moved = address::replace(session, change, &args.addresses)?;
    let lost = machines::find_lost(session, change, &args.trust, only)?;
    if let Some(name) = moved.iter().find(|name| !lost.contains_key(*name)) {
        bail!("there is no empty machine at the new address of {name}, so nothing was changed");
    }
    match only {
        _ if !lost.is_empty() => Ok(lost),
        Some(name) => bail!(
            "{name} is in use: turn it off and give the new machine's --public-address, or reinstall it"
        ),
        None => bail!(
            "no machine is empty, so there is nothing to rebuild. For new machines, give --public-address NODE=ADDRESS; the nodes are {}",
            listed(model.nodes.keys())
        ),
    }
}

fn listed<T: ToString>(names: impl IntoIterator<Item = T>) -> String {
    Vec::from_iter(names.into_iter().map(|name| name.to_string())).join(", ")
}

/// The components whose task can run, given these releases.
fn restorers<'r>(releases: impl Iterator<Item = &'r ReleaseMeta>) -> BTreeSet<ComponentName> {
    let tasks = releases.flat_map(|release| &release.tasks);
    tasks
        .filter(|task| {
            task.name == TASK && (!task.has_input || task.stage == Some(TaskStage::Input))
        })
        .map(|task| task.component.clone())
        .collect()
}

impl Rebuild<'_> {
    fn is_restored(&self) -> bool {
        self.lost.values().all(|machine| machine.is_restored)
    }

    fn has_survivors(&self) -> bool {
        self.args.only.is_some() && self.rendered.model.nodes.len() > 1
    }

    fn is_handed_over(&self) -> bool {
        self.lost.values().any(|machine| machine.is_handed_over)
    }

    /// A roll from the checkout would take the ordered certificates from nodes that have them.
    fn uses_worker(&self) -> bool {
        self.install.is_some() && (self.has_survivors() || self.is_handed_over())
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
                lost.is_empty() || others.is_empty() || self.args.only.is_some(),
                "{} may still have its data on {}, so nothing was changed. To replace only {}, use `windlass node replace`",
                service.name(),
                listed(others),
                listed(lost)
            );
            services.extend((!lost.is_empty() && others.is_empty()).then(|| service.name()));
        }
        Ok(services)
    }

    fn show_plan(&self) -> Result<()> {
        let mut plan = Vec::new();
        if !self.is_restored() {
            let (services, restorers) = (self.lost_services()?, self.restorers());
            if !self.released.is_empty() {
                let versions = clean_lines(&listed(&self.released));
                plan.push(format!("Release the newest followed versions: {versions}."));
            }
            plan.push("Commit the new host keys, and roll out to all nodes.".to_owned());
            if self.has_survivors() {
                plan.push(
                    "Join the clustered services, which copy their data from the other members."
                        .to_owned(),
                );
            }
            if !services.is_empty() {
                plan.push(format!("Bootstrap {}.", listed(services)));
            }
            plan.push(match restorers.is_empty() {
                true => format!("Restore NO DATA, because no component has the task {TASK}."),
                false => format!(
                    "Restore the data that no other node has from {}.",
                    listed(restorers)
                ),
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

    fn carry_out(&self) -> Result<()> {
        let (session, model) = (self.session, &self.rendered.model);
        let lost = Vec::from_iter(self.lost.keys().cloned());
        if !self.is_restored() {
            self.lost.values().try_for_each(|node| node.mark(false))?;
            self.restore(&lost)?;
            self.lost.values().try_for_each(|node| node.mark(true))?;
        }
        let (mut ordered, mut remark) = (BTreeSet::new(), "");
        if self.install.is_some() {
            self.hand_over()?;
            ordered.clone_from(&self.rendered.bundle.pending);
            if self.has_survivors() {
                ensure!(
                    self.rolls.follow()? == ExitCode::SUCCESS,
                    "the commit is not live"
                );
                remark = " Before you stop another node, wait until `windlass status` says that all is healthy.";
            }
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
        let start = |left| match self.uses_worker() {
            true => self.rolls.settle(left),
            false => self.step(|| steps::roll(self.roll_head, left)),
        };
        if self.uses_worker() {
            self.deploy(lost)?;
        } else {
            start(StepsLeft::BringServicesUp)?;
        }
        steps::require_set_up(session, model, lost)?;
        session
            .console()
            .note("\nThe machines are set up. The rebuild now starts their services.");
        self.phase("early")?;
        self.step(|| steps::allow_bootstraps(session, model, lost))?;
        let started = start(StepsLeft::BringServicesUp)?;
        let restored = self.phase("late");
        // An application may not start without its data.
        if started == Exit::Done
            || session.cancel.is_cancelled()
            || start(StepsLeft::NeedServices)? == Exit::Done
        {
            return restored;
        }
        // The other applications need their certificates meanwhile.
        self.hand_over().context("not all services are up")?;
        let advice = "not all services are up. Commit any fix without pushing it, or an application may start without its data";
        restored.context(advice)?;
        bail!(advice)
    }

    /// The lost nodes that are one of several workers, and so need their broker first.
    fn postponed_workers(&self) -> Vec<NodeName> {
        let nodes = self.rendered.model.nodes.iter();
        let workers = nodes.filter(|(_, node)| node.has_role(remote_worker::ROLE));
        let mut workers = Vec::from_iter(workers.map(|(name, _)| name.clone()));
        let are_several = workers.len() > 1;
        workers.retain(|name| are_several && self.lost.contains_key(name));
        workers
    }

    fn deploy(&self, lost: &[NodeName]) -> Result<()> {
        if !self.is_handed_over() {
            install::run_as_step(self.session, &self.args.install, &self.postponed_workers())?;
            self.lost
                .values()
                .try_for_each(LostMachine::mark_handed_over)?;
        }
        let is_repeated = push_head(self.session)?;
        let head = self.session.snapshot(Some("HEAD"))?.commit.clone();
        // An application that waits for its data will not serve before the next steps.
        // After a new commit, its failure may be an old one.
        let is_held_up = || {
            (is_repeated || !self.is_handed_over())
                && self.lost.values().any(LostMachine::has_failed_action)
        };
        let words = ["status".to_owned(), "--wait".to_owned(), head];
        WorkerLink::open(self.session)?.windlass_until(&words, is_held_up)?;
        if is_repeated && steps::require_set_up(self.session, &self.rendered.model, lost).is_err() {
            // The caller asks the nodes what came of it.
            let _ = self.rolls.retry()?;
        }
        Ok(())
    }

    /// Installs the workers that are still missing, and pushes.
    fn hand_over(&self) -> Result<()> {
        let Some(options) = self.install else {
            return Ok(());
        };
        if !self.uses_worker() || !self.postponed_workers().is_empty() {
            install::run_as_step(self.session, options, &[])?;
            self.lost
                .values()
                .try_for_each(LostMachine::mark_handed_over)?;
        }
        pull::push(self.session)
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
        let status = self.step(|| task::run(self.session, &args))?;
        ensure!(
            status == ExitCode::SUCCESS,
            "the task {TASK} of {component} has failed"
        );
        Ok(())
    }
}
