//! What the commands on a checkout share: the snapshot, the keys, the checks with their progress,
//! and the connections to the nodes.

use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context as _;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use windlass_adapters::check::{Checker, Sandbox, SandboxLimits};
use windlass_adapters::git::checkout;
use windlass_adapters::git::merge::Merged;
use windlass_adapters::node::{Nodes, SshLogin, SshTarget};
use windlass_adapters::probe::NetProber;
use windlass_adapters::secrets::{Directories, keys};
use windlass_engine::observed::{NodeObservation, Observed};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::base_commit;
use windlass_model::finding::Findings;
use windlass_model::ids::NodeName;
use windlass_model::model::{self, Model};
use windlass_model::release::Bundle;
use windlass_model::snapshot::Snapshot;
use windlass_render::check::by_hand;
use windlass_report::report::check;
use windlass_report::report::findings::{self, Style};
use windlass_report::report::message::{Message, Text};
use windlass_service::pipeline::prepare::{self, PipelineCache, PreparedCommit};
use windlass_service::pipeline::render_guard::{self, RenderGuard};
use windlass_service::roll::observe;

use super::options::Global;
use super::output::Output;
use super::owner_line::led_to_owner;
use super::worker_checkout::WorkerCheckout;
use super::{Exit, examples};

/// How many commits to search for one without errors.
const COMMITS_BACK: u32 = 20;

pub(super) struct Checkout<'a> {
    global: &'a Global,
    /// Set where the worker's mirror stands in for a checkout.
    worker: Option<&'a WorkerCheckout>,
    /// Where a command in a checkout finds ordered certificates.
    ordered: Option<&'a Path>,
    pub(super) output: &'a Output,
    cache: PipelineCache,
    pub(super) cancel: CancellationToken,
}

impl<'a> Checkout<'a> {
    pub(super) fn new(global: &'a Global, output: &'a Output) -> Self {
        Self {
            global,
            worker: None,
            ordered: None,
            output,
            cache: PipelineCache::default(),
            cancel: CancellationToken::new(),
        }
    }

    pub(super) fn of_worker(worker: &'a WorkerCheckout, output: &'a Output) -> Self {
        Self {
            worker: Some(worker),
            ..Self::new(&worker.global, output)
        }
    }

    /// Renders as a worker does: certificates that the folder lacks are pending, not missing.
    pub(super) fn with_ordered(&self, folder: &'a Path) -> Self {
        Self {
            ordered: Some(folder),
            ..Self::new(self.global, self.output)
        }
    }

    /// The working tree, or a revision.
    pub(super) fn snapshot(&self, rev: Option<&str>) -> anyhow::Result<Arc<Snapshot>> {
        let dir = &self.global.repo;
        let snapshot = match rev {
            None if self.worker.is_some() => checkout::snapshot_rev(dir, "HEAD")?,
            None => checkout::snapshot_worktree(dir)?,
            Some(rev) => checkout::snapshot_rev(dir, rev)?,
        };
        Ok(Arc::new(snapshot))
    }

    /// What merging a revision, or the working tree, into another would give.
    pub(super) fn merged(&self, base: &str, head: Option<&str>) -> anyhow::Result<Merged> {
        Ok(checkout::merged(&self.global.repo, base, head)?)
    }

    /// Loads, cross-checks and renders.
    pub(super) fn render(&self, rev: Option<&str>) -> anyhow::Result<PreparedCommit> {
        self.render_snapshot(self.snapshot(rev)?)
    }

    pub(super) fn render_snapshot(
        &self,
        snapshot: Arc<Snapshot>,
    ) -> anyhow::Result<PreparedCommit> {
        let directories = self.directories();
        let guard = RenderGuard::of_this_program();
        render_guard::render_tried(snapshot, &directories, &self.cache, Some(&guard))
    }

    /// The model alone, for commands that only need the nodes. `None` if it has errors, which are
    /// printed.
    pub(super) fn model(&self) -> anyhow::Result<Option<Arc<Model>>> {
        let snapshot = self.snapshot(None)?;
        let loaded = model::load(&snapshot);
        if loaded.model.is_none() {
            let text = findings::text(&loaded.findings, &snapshot, self.style());
            self.output.error(text.trim_end());
            self.refuse(&loaded.findings)?;
        }
        Ok(loaded.model)
    }

    /// The nodes, and the best exit code of a command that queries them. If the working tree has
    /// errors, which are printed, people get the nodes of the last commit without errors; programs
    /// get the errors alone.
    pub(super) fn known_nodes(&self) -> anyhow::Result<Option<(Arc<Model>, Exit)>> {
        if let Some(model) = self.model()? {
            return Ok(Some((model, Exit::Done)));
        }
        let sound = self.last_sound().filter(|_| !self.output.is_json());
        Ok(sound.map(|(model, snapshot)| {
            let commit = Text::commit(&snapshot.commit, &snapshot.subject).plain();
            self.output.error(&format!(
                "These are the nodes of {commit}, the last commit without errors.\n"
            ));
            (model, Exit::Findings)
        }))
    }

    /// The newest commit whose definitions have no errors, so that its nodes are known.
    pub(super) fn last_sound(&self) -> Option<(Arc<Model>, Arc<Snapshot>)> {
        self.last_sound_from("HEAD")
    }

    pub(super) fn last_sound_from(&self, rev: &str) -> Option<(Arc<Model>, Arc<Snapshot>)> {
        (0..COMMITS_BACK).find_map(|back| {
            let snapshot = self.snapshot(Some(&format!("{rev}~{back}"))).ok()?;
            Some((model::load(&snapshot).model?, snapshot))
        })
    }

    /// Ends a command that a commit's errors refuse: first the sentence, then the errors. Programs
    /// get them as an outcome.
    pub(super) fn refused(
        &self,
        prepared: &PreparedCommit,
        message: &Message,
    ) -> anyhow::Result<Exit> {
        let findings = prepared.findings.clone();
        self.output.result(&Outcome::Refused { findings }, || {
            let layout = self.output.layout();
            layout.with_details(message, &self.listed(prepared))
        })?;
        Ok(Exit::Findings)
    }

    /// The same where the commit itself is what is wrong.
    pub(super) fn broken(&self, prepared: &PreparedCommit) -> anyhow::Result<Exit> {
        let message = check::message(bundle_of(prepared), &prepared.findings);
        self.refused(prepared, &message)
    }

    /// Ends a command whose findings are printed already. Programs get them as an outcome.
    pub(super) fn refuse(&self, findings: &Findings) -> anyhow::Result<Exit> {
        let findings = findings.clone();
        self.output
            .result(&Outcome::Refused { findings }, String::new)?;
        Ok(Exit::Findings)
    }

    /// Renders, and runs the checks.
    pub(super) async fn check(&self, rev: Option<&str>) -> anyhow::Result<PreparedCommit> {
        let mut prepared = self.render(rev)?;
        self.examine(&mut prepared, None).await?;
        Ok(prepared)
    }

    /// Runs the checks, which ask the real programs. `base`: the revision that the commit is compared
    /// with to find the owner's line behind a refused one; `None`: the one before it.
    pub(super) async fn examine(
        &self,
        prepared: &mut PreparedCommit,
        base: Option<&str>,
    ) -> anyhow::Result<()> {
        let checker = Checker::new(Sandbox::new(SandboxLimits::default()));
        let bar = self.output.progress("checks");
        let progress = |step: windlass_adapters::check::Progress| {
            bar.set_length(step.total as u64);
            bar.set_position(step.done as u64);
        };
        let checked =
            prepare::check(prepared, &checker, &self.cache, &progress, &self.cancel).await;
        let led = led_to_owner(prepared, self.directories(), self.repo(), base).await;
        bar.finish_and_clear();
        prepared.findings = by_hand(led);
        checked.context("stopped")
    }

    /// Prints the findings on standard error.
    pub(super) fn show(&self, prepared: &PreparedCommit) {
        let (findings, snapshot) = (&prepared.findings, &prepared.snapshot);
        let text = findings::text(findings, snapshot, self.style());
        if !text.is_empty() {
            self.output.error(text.trim_end());
        }
    }

    /// The findings, each with its nodes, as a part of a result.
    pub(super) fn listed(&self, prepared: &PreparedCommit) -> String {
        let (findings, snapshot) = (&prepared.findings, &prepared.snapshot);
        findings::listed(findings, snapshot, bundle_of(prepared), self.style())
    }

    pub(super) fn repo(&self) -> &Path {
        &self.global.repo
    }

    pub(super) fn directories(&self) -> Directories {
        match self.worker {
            Some(worker) => worker.directories.clone(),
            None => Directories {
                ordered: self.ordered.map(Path::to_owned),
                ..self.global.access.directories()
            },
        }
    }

    pub(super) fn age_identities(&self) -> &[PathBuf] {
        &self.global.access.age_identities
    }

    pub(super) fn style(&self) -> Style {
        if self.output.colours() {
            Style::Colour
        } else {
            Style::Plain
        }
    }

    /// Whether the SSH key of the command line is usable.
    pub(super) fn ssh_key(&self) -> Result<(), String> {
        let key = self.global.access.identity.as_deref();
        let usable = key.map_or(Ok(()), |key| keys::ssh_key(key, keys::has_agent()));
        usable.map_err(|why| format!("the SSH key for the nodes cannot be used: {why}"))
    }

    pub(super) fn ssh_identity(&self) -> Option<&Path> {
        self.global.access.identity.as_deref()
    }

    pub(super) fn ca_file(&self) -> Option<&Path> {
        self.global.access.ca_file.as_deref()
    }

    pub(super) fn names_key(&self) -> bool {
        self.global.access.identity.is_some()
    }

    /// The connections to the nodes. Nodes with an example's address get none, so that no command
    /// sends anything there.
    pub(super) fn nodes(&self, model: &Model) -> anyhow::Result<Arc<Nodes>> {
        let login = SshLogin {
            key: self.global.access.identity.clone(),
            ..SshLogin::default()
        };
        let mut targets = SshTarget::all(model);
        let examples = examples::example_nodes(model, &targets);
        targets.retain(|name, _| !examples.contains_key(name));
        let nodes = Nodes::from_model(model, login, targets)
            .context("cannot prepare the SSH connections")?;
        Ok(Arc::new(nodes))
    }

    /// Reads the state of all nodes at once. Nodes with an example's address count as unreachable
    /// without a query, and so do all others if the SSH key is unusable.
    pub(super) async fn observe(&self, nodes: &Arc<Nodes>, model: &Model) -> Observed {
        let examples = examples::example_nodes(model, &SshTarget::all(model));
        let real = model.nodes.keys();
        let real: Vec<NodeName> = real
            .filter(|name| !examples.contains_key(*name))
            .cloned()
            .collect();
        let mut observed = match self.ssh_key() {
            Ok(()) => observe::all(nodes, real).await,
            Err(why) => {
                let locked_out = |name| (name, NodeObservation::Unreachable(why.clone()));
                Observed {
                    nodes: real.into_iter().map(locked_out).collect(),
                    ..Observed::default()
                }
            }
        };
        let examples = examples.into_iter();
        observed
            .nodes
            .extend(examples.map(|(name, why)| (name, NodeObservation::Unreachable(why))));
        observed
    }

    /// The model without the nodes that have an example's address.
    pub(super) fn without_examples(&self, model: &Model) -> Model {
        let examples = examples::example_nodes(model, &SshTarget::all(model));
        let mut real = model.clone();
        real.nodes.retain(|name, _| !examples.contains_key(name));
        real
    }

    /// Asks the operator to confirm; Ctrl-C counts as no.
    pub(super) async fn agrees(&self, question: impl Into<String>) -> bool {
        let question = question.into();
        self.asked(move |output| output.confirm(&question)).await
    }

    /// What the operator types; `None` without a terminal, and after Ctrl-C.
    pub(super) async fn typed(&self, question: String) -> Option<String> {
        self.asked(move |output| output.ask(&question)).await
    }

    async fn asked<T: Default + Send + 'static>(
        &self,
        ask: impl FnOnce(&Output) -> T + Send + 'static,
    ) -> T {
        let (sender, answer) = oneshot::channel();
        let output = self.output.clone();
        // Not a thread of the runtime: the runtime would wait for it at the end, and only a key
        // ends this read.
        std::thread::spawn(move || {
            let _ = sender.send(ask(&output));
        });
        tokio::select! {
            answer = answer => answer.unwrap_or_default(),
            () = self.cancel.cancelled() => {
                self.output.error("");
                T::default()
            }
        }
    }

    /// The directory with the certificates that are given as files.
    pub(super) fn given(&self) -> Option<&Path> {
        self.global.access.certificates.as_deref()
    }

    pub(super) fn prober(&self) -> anyhow::Result<NetProber> {
        let ca_file = self.global.access.ca_file.as_deref();
        match self.worker {
            Some(worker) => NetProber::of_worker(ca_file, &worker.state),
            None => NetProber::new(ca_file),
        }
    }

    /// The model of another commit of this checkout; `None` if it cannot be read.
    pub(super) fn defined(&self, commit: &str) -> Option<Arc<Model>> {
        let snapshot = checkout::snapshot_rev(&self.global.repo, commit).ok()?;
        model::load(&snapshot).model
    }

    /// What a plan is compared with: the newest commit on the nodes, since a node whose files it did
    /// not change names an older one.
    pub(super) fn rolled_before<'o>(&self, observed: &'o Observed) -> Option<&'o str> {
        let held = observed
            .states()
            .filter_map(|state| Some(state.current.as_ref()?.commit.as_str()))
            .collect();
        checkout::newest(self.repo(), &held).or_else(|| base_commit(observed))
    }

    /// Where this cluster's rolls are journalled.
    pub(super) fn state_dir(&self) -> anyhow::Result<PathBuf> {
        let dir = self.state_path()?;
        private_dir(&dir).with_context(|| format!("cannot create {}", dir.display()))?;
        Ok(dir)
    }

    /// The same directory, if it exists.
    pub(super) fn existing_state(&self) -> Option<PathBuf> {
        self.state_path().ok().filter(|dir| dir.is_dir())
    }

    fn state_path(&self) -> anyhow::Result<PathBuf> {
        match &self.global.access.state {
            Some(dir) => Ok(dir.clone()),
            None => Ok(state_home()?.join("windlass")),
        }
    }
}

/// What the commit rendered to, perhaps with errors.
pub(super) fn bundle_of(prepared: &PreparedCommit) -> Option<&Bundle> {
    let rendered = prepared.rendered.as_ref();
    rendered.map(|rendered| &*rendered.bundle)
}

fn state_home() -> anyhow::Result<PathBuf> {
    if let Some(home) = std::env::var_os("XDG_STATE_HOME") {
        return Ok(home.into());
    }
    let home =
        std::env::var_os("HOME").context("neither XDG_STATE_HOME nor HOME is set: give --state")?;
    Ok(PathBuf::from(home).join(".local/state"))
}

fn private_dir(dir: &Path) -> std::io::Result<()> {
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(dir)
}
