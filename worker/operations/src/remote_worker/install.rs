//! `windlass worker install`. The checkout changes last, so a failure leaves it as it was, and the
//! same command continues.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use windlass_adapters::git::checkout;
use windlass_adapters::node::SshTarget;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_report::report::escape::clean_lines;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::machine::{StepReply, WorkerKeys, WorkerMachine, in_parallel, program_for, run_step};
use super::options::InstallOptions;
use super::payload::{self, WorkerPayload};
use super::workers::{self, BARE_REPOSITORY, ROLE, WorkerHost};
use super::{definitions, git_remote, public_keys};
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::login::{Destination, Login};
use crate::setup::risks;
use crate::{Exit, backup, examples};

struct Installation<'a> {
    session: &'a Checkout,
    args: &'a InstallOptions,
    model: &'a Model,
    branch: String,
    /// The nodes that answer.
    nodes: BTreeMap<NodeName, Login>,
    /// Installed workers come first, and further ones get their shared keys from the first.
    machines: Vec<WorkerMachine>,
}

pub fn run(session: &Checkout, args: &InstallOptions) -> Result<Exit> {
    let console = session.console();
    let Some((message, exit)) = install(session, args, &[])? else {
        console.error("Nothing was changed.");
        return Ok(Exit::Findings);
    };
    console.text(&console.layout().message(&message));
    Ok(exit)
}

/// For a command that pushes next. The nodes in `postponed` lack their broker, and get no worker yet.
pub(crate) fn run_as_step(
    session: &Checkout,
    args: &InstallOptions,
    postponed: &[NodeName],
) -> Result<()> {
    let (mut message, _) = install(session, args, postponed)?.context("it was declined")?;
    message.options.clear();
    session
        .console()
        .text(&session.console().layout().message(&message));
    Ok(())
}

/// `None` if the owner declines.
fn install(
    session: &Checkout,
    args: &InstallOptions,
    postponed: &[NodeName],
) -> Result<Option<(Message, Exit)>> {
    let mut change = RepoChange::open(session)?;
    let model = change.model()?;
    let branch = git_remote::current_branch(session.repo())?;
    if let Some((_, why)) = examples::example_nodes(&model, &SshTarget::all(&model)).pop_first() {
        bail!("{why}");
    }
    let mut payload = WorkerPayload::gather(session, args, &model, &branch)?;
    let mut hosts = workers::defined(&model)?;
    let new = new_hosts(session, args, &model, &hosts)?;
    hosts.extend(new.iter().cloned());
    ensure!(
        hosts.len() == 1 || hosts.iter().all(|host| host.node.is_some()),
        "several workers must all be nodes; to move the worker, see `windlass help install`"
    );
    definitions::add_component(&mut change, session)?;
    for host in &new {
        definitions::add_worker(&mut change, &model, host)?;
    }
    let former = public_keys::former_workers(&change, &hosts);
    let has_moved = !new.is_empty() || !former.is_empty();
    let authority = definitions::set_up_acme(&mut change, &model, args, &hosts, has_moved)?;
    if !new.is_empty() && backup::store::include_workers(&mut change)? {
        change.make_secrets(session)?;
    }
    let risk = risks::accept_keys_in_swarm(&mut change)?;
    change.verify(session)?;
    change.refuse_uncommitted()?;

    let mut installation = Installation {
        session,
        args,
        model: &model,
        branch,
        nodes: reachable_nodes(session, &model, if hosts.len() > 1 { &new } else { &hosts })?,
        machines: Vec::new(),
    };
    if !installation.inspect(&hosts, postponed)? {
        installation.inherit(&former, &mut payload)?;
    }
    if !installation.is_confirmed(authority, risk.as_ref()) {
        return Ok(None);
    }
    let (keys, recipient) = installation.prepare(payload)?;
    let down = Vec::from_iter(hosts.iter().filter(|host| installation.is_down(host)));
    let keys = public_keys::with_absent(&change, &keys, &down);
    let revoked = public_keys::record(&mut change, &keys);
    definitions::add_recipient(&mut change, session, &recipient)?;
    change.refuse_uncommitted()?;
    installation.authorize(&keys)?;
    installation.revoke(&revoked)?;
    let bare_branch = installation.start()?;
    let subject = format!("Install the worker on {}", installation.names());
    let committed = change.apply(Some(&subject))?;
    let ending = installation.finish(bare_branch.as_deref(), !committed.is_empty())?;
    Ok(Some(ending))
}

/// The machines of the command line that the definitions do not have as workers yet.
fn new_hosts(
    session: &Checkout,
    args: &InstallOptions,
    model: &Model,
    defined: &[WorkerHost],
) -> Result<Vec<WorkerHost>> {
    let targets = SshTarget::all(model);
    let nodes: Vec<WorkerHost> = model
        .in_order()
        .filter(|(_, node)| !node.is_retired())
        .filter_map(|(name, _)| {
            Some(WorkerHost {
                node: Some(name.clone()),
                target: targets.get(name)?.clone(),
            })
        })
        .collect();
    if args.machines.is_empty() && defined.is_empty() {
        return Ok(vec![
            nodes.first().context("the cluster has no node")?.clone(),
        ]);
    }
    let mut new: Vec<WorkerHost> = Vec::new();
    for name in &args.machines {
        let mut known = defined.iter().chain(&nodes);
        let host = if name.contains('@') {
            let to: Destination = name.parse().map_err(|why| anyhow!("{name}: {why}"))?;
            let target = Login::first_contact(session, &to, &args.trust)?
                .target
                .clone();
            let same = known
                .find(|host| host.target.host == target.host && host.target.port == target.port);
            same.cloned().unwrap_or(WorkerHost { node: None, target })
        } else {
            let node = known.find(|host| host.name() == name).cloned();
            node.with_context(|| {
                format!("no node is named {name}; write another machine as USER@HOST")
            })?
        };
        if !defined
            .iter()
            .chain(&new)
            .any(|other| other.name() == host.name())
        {
            new.push(host);
        }
    }
    Ok(new)
}

/// A node that is down prevents nothing, unless it is among the `hosts`.
fn reachable_nodes(
    session: &Checkout,
    model: &Model,
    hosts: &[WorkerHost],
) -> Result<BTreeMap<NodeName, Login>> {
    let mut nodes = BTreeMap::new();
    for (name, target) in SshTarget::all(model) {
        let login = Login::of_node(session, &target)
            .and_then(|login| login.as_root("true", &[]).map(|_| login))
            .with_context(|| format!("cannot log in to {name}"));
        match login {
            Err(error) if !hosts.iter().any(|host| host.node.as_ref() == Some(&name)) => {
                session
                    .console()
                    .error(&clean_lines(&format!("warning: {error:#}")));
            }
            login => {
                nodes.insert(name, login?);
            }
        }
    }
    Ok(nodes)
}

fn joined<'a>(words: impl Iterator<Item = &'a str>, separator: &str) -> String {
    Vec::from_iter(words).join(separator)
}

impl Installation<'_> {
    fn names(&self) -> String {
        joined(
            self.machines.iter().map(|machine| machine.host.name()),
            ", ",
        )
    }

    fn is_down(&self, host: &WorkerHost) -> bool {
        host.node
            .as_ref()
            .is_some_and(|node| !self.nodes.contains_key(node))
    }

    /// Returns whether one of the machines has a worker. Changes nothing there.
    fn inspect(&mut self, hosts: &[WorkerHost], postponed: &[NodeName]) -> Result<bool> {
        let (args, mut empty) = (self.args, Vec::new());
        for host in hosts {
            if self.is_down(host) || postponed.iter().any(|node| node.as_str() == host.name()) {
                continue;
            }
            let peers = hosts
                .iter()
                .map(WorkerHost::name)
                .filter(|name| *name != host.name());
            let login = match host.node.as_ref().and_then(|node| self.nodes.get(node)) {
                Some(login) => login.clone(),
                None => Login::of_node(self.session, &host.target)?,
            };
            let machine = WorkerMachine {
                host: host.clone(),
                program: program_for(&login, args.program.as_deref())
                    .with_context(|| format!("cannot install the worker on {}", host.name()))?,
                login,
                variables: vec![
                    ("cluster", self.model.cluster.name.to_string()),
                    ("branch", self.branch.clone()),
                    ("forge", args.repository.clone().unwrap_or_default()),
                    ("settings", self.settings()),
                    ("peers", joined(peers, " ")),
                    ("own_host", payload::own_host(self.model, host)),
                    (
                        "nodes",
                        joined(self.nodes.keys().map(NodeName::as_str), " "),
                    ),
                ],
            };
            let found = machine.run("inspect", &[])?;
            self.require_commits(host.name(), &found)?;
            if found.get("installed").is_some() {
                self.machines.push(machine);
            } else {
                empty.push(machine);
            }
        }
        let has_worker = !self.machines.is_empty();
        self.machines.append(&mut empty);
        // New workers would get other shared keys than those that return.
        ensure!(
            has_worker || self.machines.len() == hosts.len(),
            "no installed worker is reachable: to move the worker, see `windlass help install`"
        );
        Ok(has_worker)
    }

    /// What an existing worker.yaml must contain, or an option would have no effect.
    fn settings(&self) -> String {
        let args = self.args;
        let values = args
            .repository
            .iter()
            .chain(&args.acme_resolver)
            .chain(&args.repository_host_key);
        let token = args
            .token_file
            .is_some()
            .then_some("token_file: worker/git-token");
        joined(values.map(String::as_str).chain(token), "\n")
    }

    fn require_commits(&self, name: &str, found: &StepReply) -> Result<()> {
        let repo = self.session.repo();
        // The follower may have committed since the command began.
        let is_known = |id: &str| {
            checkout::has(repo, id) || (crate::pull::fetch(repo).is_ok() && checkout::has(repo, id))
        };
        ensure!(
            found.get("head").is_none_or(is_known),
            "{name} has commits that this checkout lacks: run `windlass pull` first. If that brings nothing, run `windlass worker repair`"
        );
        Ok(())
    }

    /// A worker that moves takes its configuration and shared keys along.
    fn inherit(&self, former: &[String], payload: &mut WorkerPayload) -> Result<()> {
        let variables = [
            ("cluster", self.model.cluster.name.to_string()),
            ("settings", self.settings()),
        ];
        for name in former {
            let Some(login) = self.nodes.get(name.as_str()) else {
                continue;
            };
            let found = run_step(login, "inspect_worker", &variables, &[])?;
            self.require_commits(name, &found)?;
            if found.get("installed").is_some() {
                payload.add("inherited", run_step(login, "export_shared", &[], &[])?.0);
                return Ok(());
            }
        }
        if !former.is_empty() {
            self.session.console().error(&clean_lines(&format!(
                "warning: nothing can be copied from the former worker on {}. The new one lacks its worker.yaml with any notification targets, \
                 its files in /etc/windlass/worker, and commits that you have not pulled.",
                former.join(", ")
            )));
        }
        Ok(())
    }

    fn is_confirmed(&self, authority: Option<&str>, risk: Option<&Text>) -> bool {
        let output = self.session.console();
        output.error(&format!(
            "{} will have root on all nodes and can read all secrets. So can anyone who may push to the watched branch.",
            self.names()
        ));
        if let Some(risk) = risk {
            output.error(output.layout_of_errors().paragraph(risk).trim_end());
        }
        if let Some(directory) = authority {
            output.error(&format!(
                "Certificates will be ordered from {directory}; you accept that authority's terms."
            ));
        }
        self.args.yes || output.confirm("Install the worker?")
    }

    /// Returns the workers' public SSH keys, and their age recipient.
    fn prepare(&self, mut payload: WorkerPayload) -> Result<(String, String)> {
        let console = self.session.console();
        let (first, further) = self.machines.split_first().context("there is no worker")?;
        let mut made = vec![first.prepare(console, &payload.archive()?)?];
        let recipient = made[0].age.clone();
        if !further.is_empty() {
            payload.add("inherited", first.run("export_shared", &[])?.0);
            let archive = payload.archive()?;
            made.extend(in_parallel(further, |it| it.prepare(console, &archive))?);
        }
        let mut keys = BTreeMap::new();
        for (machine, WorkerKeys { ssh, age }) in self.machines.iter().zip(made) {
            let name = machine.host.name();
            ensure!(
                age == recipient,
                "/etc/windlass/worker/age.key on {name} differs from the first worker's: copy that file there"
            );
            keys.insert(name, format!("{ssh} {ROLE}@{name}\n"));
        }
        Ok((keys.into_values().collect(), recipient))
    }

    fn authorize(&self, keys: &str) -> Result<()> {
        for login in self.nodes.values() {
            login.authorize_workers(keys)?;
        }
        in_parallel(&self.machines, |machine| machine.run("verify", &[])).map(drop)
    }

    /// One at a time, so that the others keep working, and a program that does not start stops
    /// only one. Returns the watched branch, if the workers have a bare repository.
    fn start(&self) -> Result<Option<String>> {
        let mut branch = None;
        for machine in &self.machines {
            let started = machine.run("start", &[])?;
            let state = started.get("restarted").map_or("up to date", |_| "started");
            self.session
                .console()
                .note(&format!("{}: {state}", machine.host.name()));
            branch = started.get("branch").map(str::to_owned);
        }
        Ok(branch)
    }

    /// Stops former workers, and removes their keys and those of replaced machines.
    fn revoke(&self, revoked: &str) -> Result<()> {
        let gone = joined(public_keys::entries(revoked).map(|(key, _)| key), "\n");
        if gone.is_empty() {
            return Ok(());
        }
        let cluster = [("cluster", self.model.cluster.name.to_string())];
        for (_, name) in public_keys::entries(revoked) {
            let is_worker = self
                .machines
                .iter()
                .any(|machine| machine.host.name() == name);
            if let Some(login) = self.nodes.get(name).filter(|_| !is_worker) {
                run_step(login, "retire", &cluster, &[])?;
            }
        }
        for login in self.nodes.values() {
            login.revoke_workers(&gone)?;
        }
        Ok(())
    }

    fn finish(&self, bare_branch: Option<&str>, has_committed: bool) -> Result<(Message, Exit)> {
        let repo = self.session.repo();
        let push = match (bare_branch, &self.args.repository) {
            (Some(branch), _) => {
                git_remote::connect(repo, &git_remote::transport(self.session)?, branch)?
            }
            (None, Some(url)) => git_remote::connect(repo, url, &self.branch)?,
            (None, None) => "git push".to_owned(),
        };
        let mut message =
            Message::new(Level::Fine, format!("The worker runs on {}.", self.names()));
        if let Some(step) =
            crate::setup::source_branch::install_hook(repo, git_remote::remote(repo))?
        {
            message = message.step(step);
        }
        if has_committed {
            message = message.about("Its settings and public keys are committed.");
        }
        let missed = self
            .model
            .nodes
            .keys()
            .filter(|name| !self.nodes.contains_key(*name));
        let missed = joined(missed.map(NodeName::as_str), ", ");
        if !missed.is_empty() {
            message = message.about(format!(
                "Its keys were not updated on {missed}: run `windlass worker install` again when you can log in there."
            ));
        }
        message = message
            .option(Step::new("Deploy:").command(push))
            .option(Step::new("See the result:").command("windlass status"))
            .option(Step::new("Open the web UI:").command("windlass worker ui"));
        let local = self
            .machines
            .iter()
            .find(|machine| machine.login.is_local());
        if let Some(machine) = local.filter(|_| bare_branch.is_some()) {
            let step = Step::new("After the push, clone it on your own computer:");
            message = message.option(step.command(git_remote::clone_command(
                &machine.host.target,
                BARE_REPOSITORY,
            )));
        }
        Ok(match missed.is_empty() {
            true => (message, Exit::Done),
            false => (message, Exit::Findings),
        })
    }
}
