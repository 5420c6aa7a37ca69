//! The starter repository at a local path, pull requests against it, and nodes that hold what its
//! first commit renders to. The nodes can be read, but not written to.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tempfile::TempDir;
use tokio_util::sync::CancellationToken;
use windlass_adapters::check::{Checker, Sandbox, SandboxLimits};
use windlass_adapters::git::built_in::BuiltInComponents as _;
use windlass_adapters::git::checkout;
use windlass_adapters::git::mirror::Mirror;
use windlass_adapters::git::remote::{GitCredentials, Remote};
use windlass_adapters::git::source::GitSource;
use windlass_adapters::ports::{NodeError, NodeReader};
use windlass_adapters::secrets::Directories;
use windlass_engine::observed::NodeState;
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::model::Model;
use windlass_model::release::{Bundle, Release};
use windlass_operations::checkout_files::FILES;
use windlass_report::preview::{CommentLimits, ForgeKind, Preview, describe_merge};
use windlass_service::pipeline::prepare::{self, PipelineCache};
use windlass_service::preview::read_only_fleet::ReadOnlyFleet;
use windlass_service::preview::runner::PullRequestToPreview;
use windlass_service::preview::sandbox_parent::SandboxedRenderer;
use windlass_service::preview::setup::PreviewRunner;
use windlass_service::preview::slots::Superseded;

pub(crate) const SECRET: &str = "c2VjcmV0LW9mLXRoZS13b3JrZXItbm9ib2R5LXNlZXM=";

#[derive(Clone, Default)]
pub(crate) struct Nodes {
    held: Arc<Mutex<BTreeMap<NodeName, Release>>>,
    pub(crate) away: Arc<Mutex<BTreeSet<String>>>,
    /// The files that previews read from the nodes.
    pub(crate) read: Arc<Mutex<BTreeSet<String>>>,
    /// The ports on which something listens, on every node.
    pub(crate) ports: Arc<Mutex<BTreeSet<u16>>>,
    /// Nodes that do not say what listens on them, and those that were asked.
    pub(crate) silent: Arc<Mutex<BTreeSet<String>>>,
    pub(crate) asked: Arc<Mutex<BTreeSet<String>>>,
}

impl ReadOnlyFleet for Nodes {
    type Nodes = Self;
    fn readers(&self, _: &Model) -> io::Result<Arc<Self>> {
        Ok(Arc::new(self.clone()))
    }
}

impl Nodes {
    fn release(&self, node: &NodeName) -> Result<Release, NodeError> {
        let unreachable = || NodeError::Unreachable {
            node: node.clone(),
            why: "it was switched off".to_owned(),
        };
        if self.away.lock().unwrap().contains(node.as_str()) {
            return Err(unreachable());
        }
        let held = self.held.lock().unwrap();
        held.get(node).cloned().ok_or_else(unreachable)
    }
}

impl NodeReader for Nodes {
    async fn status(&self, node: &NodeName) -> Result<NodeState, NodeError> {
        let release = self.release(node)?;
        Ok(NodeState {
            boot_id: "boot".to_owned(),
            clock: jiff::Timestamp::now().as_second(),
            cluster: Some(release.meta.cluster.clone()),
            fence: 1,
            holder: "worker".to_owned(),
            current: Some(release.meta),
            ..NodeState::default()
        })
    }

    async fn read_files(
        &self,
        node: &NodeName,
        paths: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        let release = self.release(node)?;
        let read = paths.iter().filter_map(|path| {
            let secret = release.meta.files.get(path)?.secret;
            assert!(!secret, "a preview wants to read {path}");
            self.read.lock().unwrap().insert(path.to_string());
            Some((path.clone(), release.contents.get(path)?.to_vec()))
        });
        Ok(read.collect())
    }

    async fn logs(&self, _: &NodeName, _: &str, _: u32) -> Result<Vec<String>, NodeError> {
        Ok(Vec::new())
    }

    async fn listening(&self, node: &NodeName) -> Result<BTreeSet<u16>, NodeError> {
        self.asked.lock().unwrap().insert(node.to_string());
        if self.silent.lock().unwrap().contains(node.as_str()) {
            std::future::pending::<()>().await;
        }
        Ok(self.ports.lock().unwrap().clone())
    }

    async fn glance(&self, name: &NodeName) -> Result<NodeState, NodeError> {
        self.status(name).await
    }
}

pub(crate) struct SandboxFixture {
    pub(crate) dir: TempDir,
    pub(crate) nodes: Nodes,
    pub(crate) previews: PreviewRunner<Nodes>,
}

impl SandboxFixture {
    pub(crate) fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let origin = dir.path().join("origin");
        let init = Command::new(env!("CARGO_BIN_EXE_windlass"))
            .arg("init")
            .arg(&origin)
            .output()
            .unwrap();
        assert!(init.status.success());
        fs::create_dir(dir.path().join("secrets")).unwrap();
        let secret = dir.path().join("secrets/xfer_key");
        fs::write(&secret, SECRET).unwrap();
        fs::set_permissions(&secret, Permissions::from_mode(0o600)).unwrap();
        let nodes = Nodes::default();
        let previews = previews(dir.path(), nodes.clone());
        let world = Self {
            dir,
            nodes,
            previews,
        };
        world.git(&["init", "--quiet", "--initial-branch=main"]);
        world.commit("Begin");
        world.roll();
        world
    }

    /// Makes the nodes hold what `main` renders to.
    pub(crate) fn roll(&self) {
        *self.nodes.held.lock().unwrap() = self.bundle("main").releases;
    }

    pub(crate) fn origin(&self) -> PathBuf {
        self.dir.path().join("origin")
    }

    /// What a worker with the secrets would roll.
    pub(crate) fn bundle(&self, rev: &str) -> Bundle {
        let snapshot = FILES.expanded(checkout::snapshot_rev(&self.origin(), rev).unwrap());
        let directories = directories(self.dir.path());
        let prepared =
            prepare::render(Arc::new(snapshot), &directories, &PipelineCache::default()).unwrap();
        let rendered = prepared.rendered;
        let rendered = rendered.unwrap_or_else(|| panic!("{:#?}", prepared.findings));
        (*rendered.bundle).clone()
    }

    pub(crate) fn git(&self, args: &[&str]) -> String {
        let output = Command::new("git")
            .args(["-c", "user.name=t", "-c", "user.email=t@example.org"])
            .args(["-c", "commit.gpgsign=false"])
            .args(args)
            .current_dir(self.origin())
            .output()
            .unwrap();
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "git {args:?}: {error}");
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    pub(crate) fn commit(&self, subject: &str) -> String {
        self.git(&["add", "--all"]);
        self.git(&["commit", "--quiet", "--message", subject]);
        self.git(&["rev-parse", "HEAD"])
    }

    pub(crate) fn write(&self, path: &str, text: &str) {
        let path = self.origin().join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    pub(crate) fn edit(&self, path: &str, from: &str, to: &str) {
        let old = fs::read_to_string(self.origin().join(path)).unwrap();
        assert!(old.contains(from), "{path} lacks {from:?}");
        self.write(path, &old.replacen(from, to, 1));
    }

    /// A pull request with these changes, based on `main`.
    pub(crate) fn pull_request(
        &self,
        number: u64,
        change: impl FnOnce(&Self),
    ) -> PullRequestToPreview {
        self.git(&["checkout", "--quiet", "-B", "request", "main"]);
        change(self);
        let head = self.commit("Change");
        let reference = format!("refs/pull/{number}/head");
        self.git(&["update-ref", &reference, &head]);
        self.git(&["checkout", "--quiet", "main"]);
        PullRequestToPreview {
            number,
            reference,
            head,
            branch: "main".to_owned(),
            is_trusted: true,
        }
    }

    pub(crate) async fn look(&self, asked: &PullRequestToPreview) -> Preview {
        self.try_look(asked).await.unwrap()
    }

    /// The same with the runtime's clock fifty times slower, so that a budget of seconds is enough
    /// for a debug build on a busy machine. A clock that stood still would end no polling loop.
    pub(crate) async fn look_unhurried(&self, asked: &PullRequestToPreview) -> Preview {
        let (tick, mut ticks) = tokio::sync::mpsc::channel(1);
        tokio::time::pause();
        // While a blocking task runs, the paused clock does not jump to the next timer.
        tokio::task::spawn_blocking(move || {
            while tick.blocking_send(()).is_ok() {
                std::thread::sleep(Duration::from_millis(50));
            }
        });
        let clock = tokio::spawn(async move {
            while ticks.recv().await.is_some() {
                tokio::time::advance(Duration::from_millis(1)).await;
            }
        });
        let preview = self.look(asked).await;
        clock.abort();
        let _ = clock.await;
        tokio::time::resume();
        preview
    }

    pub(crate) async fn try_look(
        &self,
        asked: &PullRequestToPreview,
    ) -> Result<Preview, Superseded> {
        self.previews
            .preview(asked, &CancellationToken::new())
            .await
    }
}

/// As it begins the comment.
pub(crate) fn first_sentence(preview: &Preview) -> String {
    let limits = CommentLimits::for_forge(ForgeKind::GitHub);
    describe_merge(preview, &limits).headline.plain()
}

fn directories(dir: &Path) -> Directories {
    Directories {
        secrets: Some(dir.join("secrets")),
        ..Directories::default()
    }
}

pub(crate) fn previews(dir: &Path, nodes: Nodes) -> PreviewRunner<Nodes> {
    let program = PathBuf::from(env!("CARGO_BIN_EXE_windlass"));
    let stranger = SandboxedRenderer::with(program, Sandbox::default());
    with(dir, nodes, stranger)
}

pub(crate) fn with(dir: &Path, nodes: Nodes, stranger: SandboxedRenderer) -> PreviewRunner<Nodes> {
    let remote = Remote {
        url: dir.join("origin").display().to_string(),
        branch: "main".to_owned(),
        access: GitCredentials::Open,
        authorities: None,
        extra_authorities: None,
        signers: None,
    };
    let mirror = Mirror::new(dir.join("previews.git"), remote, String::new());
    PreviewRunner::new(
        "example".parse().unwrap(),
        GitSource::new(mirror.with_built_in(Arc::new(FILES.clone()))),
        directories(dir),
        (
            stranger,
            Checker::new(Sandbox::new(SandboxLimits::default())),
        ),
        nodes,
    )
}
