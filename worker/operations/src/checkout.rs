//! What the operations on a checkout share: the snapshot, the keys, and the connections to the nodes.

use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context as _;
use jiff::Timestamp;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use windlass_adapters::git::built_in::BuiltInComponents as _;
use windlass_adapters::git::checkout;
use windlass_adapters::git::merge::Merged;
use windlass_adapters::node::{Nodes, SshLogin, SshTarget};
use windlass_adapters::probe::NetProber;
use windlass_adapters::secrets::{Directories, keys};
use windlass_engine::observed::{NodeObservation, Observed};
use windlass_engine::plan::base_commit;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;
use windlass_model::model::{self, Loaded, Model};
use windlass_model::release::Bundle;
use windlass_model::snapshot::Snapshot;
use windlass_render::component;
use windlass_report::report::findings::{self, Style};
use windlass_report::report::message::Text;
use windlass_service::members::Wanted;
use windlass_service::pipeline::prepare::{PipelineCache, PreparedCommit, model_despite_pin};
use windlass_service::pipeline::render_guard::{self, RenderGuard};
use windlass_service::roll::observe;

use super::console::Console;
use super::{BuiltInFiles, Exit, examples};

/// How many commits to search for one without errors.
const COMMITS_BACK: u32 = 20;

/// Where the repository, the keys and the state are.
#[derive(Clone)]
pub struct CheckoutPaths {
    pub repo: PathBuf,
    /// The SSH key for the nodes. `None`: the SSH agent and the default files.
    pub identity: Option<PathBuf>,
    /// The owner's keys for reading and changing single secrets.
    pub age_identities: Vec<PathBuf>,
    /// The certificates, secrets and keys for rendering.
    pub directories: Directories,
    pub ca_file: Option<PathBuf>,
    /// Where rolls are journalled. `None`: in the user's state directory.
    pub state: Option<PathBuf>,
    /// Set where a worker's mirror stands in for a checkout.
    pub worker_state: Option<PathBuf>,
}

pub struct Checkout {
    paths: CheckoutPaths,
    built_in: BuiltInFiles,
    console: Arc<dyn Console>,
    pub cache: PipelineCache,
    pub cancel: CancellationToken,
}

impl Checkout {
    pub fn new(paths: CheckoutPaths, built_in: BuiltInFiles, console: Arc<dyn Console>) -> Self {
        Self {
            paths,
            built_in,
            console,
            cache: PipelineCache::default(),
            cancel: CancellationToken::new(),
        }
    }

    /// For the steps that clean up after this session was cancelled.
    pub(crate) fn uncancelled(&self) -> Self {
        Self::new(
            self.paths.clone(),
            self.built_in.clone(),
            self.shared_console(),
        )
    }

    pub fn built_in(&self) -> &BuiltInFiles {
        &self.built_in
    }

    pub fn console(&self) -> &dyn Console {
        &*self.console
    }

    /// For another thread.
    pub(crate) fn shared_console(&self) -> Arc<dyn Console> {
        Arc::clone(&self.console)
    }

    /// The working tree, or a revision, with the pinned components.
    pub fn snapshot(&self, rev: Option<&str>) -> anyhow::Result<Arc<Snapshot>> {
        let dir = &self.paths.repo;
        let snapshot = match rev {
            None if self.paths.worker_state.is_some() => checkout::snapshot_rev(dir, "HEAD")?,
            None => checkout::snapshot_worktree(dir)?,
            Some(rev) => checkout::snapshot_rev(dir, rev)?,
        };
        Ok(Arc::new(self.built_in.expanded(snapshot)))
    }

    /// What merging a revision, or the working tree, into another would give.
    pub fn merged(&self, base: &str, head: Option<&str>) -> anyhow::Result<Merged> {
        let merged = checkout::merged(&self.paths.repo, base, head)?;
        Ok(merged.map_snapshot(|snapshot| self.built_in.expanded(snapshot)))
    }

    /// Loads, cross-checks and renders.
    pub fn render(&self, rev: Option<&str>) -> anyhow::Result<PreparedCommit> {
        self.render_snapshot(self.snapshot(rev)?)
    }

    pub fn render_snapshot(&self, snapshot: Arc<Snapshot>) -> anyhow::Result<PreparedCommit> {
        let directories = self.directories();
        let guard = RenderGuard::of_this_program();
        render_guard::render_tried(snapshot, &directories, &self.cache, Some(&guard))
    }

    /// The definitions of the working tree. Errors that leave no model are printed.
    pub fn load(&self) -> anyhow::Result<Loaded> {
        let snapshot = self.snapshot(None)?;
        let loaded = model::load(&snapshot);
        if loaded.model.is_none() {
            let text = findings::text(&loaded.findings, &snapshot, self.style());
            self.console.error(text.trim_end());
        }
        Ok(loaded)
    }

    /// The nodes, and the best exit code of a command that queries them. If the working tree has
    /// errors, which are printed, these are the nodes of the last commit without errors.
    pub fn nodes_despite_errors(&self) -> anyhow::Result<Option<(Arc<Model>, Exit)>> {
        if let Some(model) = self.load()?.model {
            return Ok(Some((model, Exit::Done)));
        }
        self.console.settle();
        Ok(self.last_sound().map(|(model, snapshot)| {
            let commit = Text::commit(&snapshot.commit, &snapshot.subject).plain();
            self.console.error(&format!(
                "These are the nodes of {commit}, the last commit without errors.\n"
            ));
            (model, Exit::Findings)
        }))
    }

    /// Who has which component in the working tree, which need not be rolled out.
    pub fn defined_members(&self, model: &Model) -> anyhow::Result<Option<Wanted>> {
        let (components, _) = component::load(&*self.snapshot(None)?);
        Ok(Wanted::new(model, &components, Timestamp::UNIX_EPOCH))
    }

    /// The newest commit whose definitions have no errors, so that its nodes are known.
    pub fn last_sound(&self) -> Option<(Arc<Model>, Arc<Snapshot>)> {
        self.last_sound_from("HEAD")
    }

    pub fn last_sound_from(&self, rev: &str) -> Option<(Arc<Model>, Arc<Snapshot>)> {
        (0..COMMITS_BACK).find_map(|back| {
            let snapshot = self.snapshot(Some(&format!("{rev}~{back}"))).ok()?;
            Some((model::load(&snapshot).model?, snapshot))
        })
    }

    /// Prints the findings on standard error.
    pub fn show(&self, prepared: &PreparedCommit) {
        let (findings, snapshot) = (&prepared.findings, &prepared.snapshot);
        let text = findings::text(findings, snapshot, self.style());
        if !text.is_empty() {
            self.console.error(text.trim_end());
        }
    }

    /// The findings, each with its nodes, as a part of a result.
    pub fn listed(&self, prepared: &PreparedCommit) -> String {
        let (findings, snapshot) = (&prepared.findings, &prepared.snapshot);
        findings::listed(findings, snapshot, bundle_of(prepared), self.style())
    }

    pub fn repo(&self) -> &Path {
        &self.paths.repo
    }

    pub(crate) fn is_worker_mirror(&self) -> bool {
        self.paths.worker_state.is_some()
    }

    pub fn directories(&self) -> Directories {
        self.paths.directories.clone()
    }

    pub fn age_identities(&self) -> &[PathBuf] {
        &self.paths.age_identities
    }

    pub fn style(&self) -> Style {
        if self.console.layout().colour {
            Style::Colour
        } else {
            Style::Plain
        }
    }

    /// Whether the SSH key of the command line is usable.
    pub fn ssh_key(&self) -> Result<(), String> {
        let key = self.paths.identity.as_deref();
        let usable = key.map_or(Ok(()), |key| keys::ssh_key(key, keys::has_agent()));
        usable.map_err(|why| format!("the SSH key for the nodes cannot be used: {why}"))
    }

    pub(crate) fn ssh_identity(&self) -> Option<&Path> {
        self.paths.identity.as_deref()
    }

    pub fn ca_file(&self) -> Option<&Path> {
        self.paths.ca_file.as_deref()
    }

    pub fn names_key(&self) -> bool {
        self.paths.identity.is_some()
    }

    /// The connections to the nodes. Nodes with an example's address get none, so that no command
    /// sends anything there.
    pub fn nodes(&self, model: &Model) -> anyhow::Result<Arc<Nodes>> {
        let login = SshLogin {
            key: self.paths.identity.clone(),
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
    pub async fn observe(&self, nodes: &Arc<Nodes>, model: &Model) -> Observed {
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
                    nodes: real.into_iter().map(locked_out).collect_map(),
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
    pub fn without_examples(&self, model: &Model) -> Model {
        let examples = examples::example_nodes(model, &SshTarget::all(model));
        let mut real = model.clone();
        real.nodes.retain(|name, _| !examples.contains_key(name));
        real
    }

    /// Asks the operator to confirm; Ctrl-C counts as no.
    pub async fn agrees(&self, question: impl Into<String>) -> bool {
        let question = question.into();
        self.asked(move |output| output.confirm(&question)).await
    }

    /// What the operator types; `None` without a terminal, and after Ctrl-C.
    pub async fn typed(&self, question: String) -> Option<String> {
        self.asked(move |output| output.ask(&question)).await
    }

    async fn asked<T: Default + Send + 'static>(
        &self,
        ask: impl FnOnce(&dyn Console) -> T + Send + 'static,
    ) -> T {
        let (sender, answer) = oneshot::channel();
        let output = self.shared_console();
        // Not a thread of the runtime: the runtime would wait for it at the end, and only a key
        // ends this read.
        std::thread::spawn(move || {
            let _ = sender.send(ask(&*output));
        });
        tokio::select! {
            answer = answer => answer.unwrap_or_default(),
            () = self.cancel.cancelled() => {
                self.console.error("");
                T::default()
            }
        }
    }

    pub fn prober(&self) -> anyhow::Result<NetProber> {
        let ca_file = self.paths.ca_file.as_deref();
        match &self.paths.worker_state {
            Some(state) => NetProber::of_worker(ca_file, state),
            None => NetProber::new(ca_file),
        }
    }

    /// The model of another commit of this checkout; `None` if it cannot be read.
    pub fn defined(&self, commit: &str) -> Option<Arc<Model>> {
        let snapshot = self.snapshot(Some(commit)).ok()?;
        model_despite_pin(&snapshot)
    }

    /// What a plan is compared with: the newest commit on the nodes, since a node whose files it did
    /// not change names an older one.
    pub fn rolled_before<'o>(&self, observed: &'o Observed) -> Option<&'o str> {
        let held = observed
            .states()
            .filter_map(|state| Some(state.current.as_ref()?.commit.as_str()))
            .collect();
        checkout::newest(self.repo(), &held).or_else(|| base_commit(observed))
    }

    /// Where this cluster's rolls are journalled.
    pub fn state_dir(&self) -> anyhow::Result<PathBuf> {
        let dir = self.state_path()?;
        private_dir(&dir).with_context(|| format!("cannot create {}", dir.display()))?;
        Ok(dir)
    }

    /// The same directory, if it exists.
    pub fn existing_state(&self) -> Option<PathBuf> {
        self.state_path().ok().filter(|dir| dir.is_dir())
    }

    fn state_path(&self) -> anyhow::Result<PathBuf> {
        match &self.paths.state {
            Some(dir) => Ok(dir.clone()),
            None => Ok(state_home()?.join("windlass")),
        }
    }
}

/// What the commit rendered to, perhaps with errors.
pub fn bundle_of(prepared: &PreparedCommit) -> Option<&Bundle> {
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
