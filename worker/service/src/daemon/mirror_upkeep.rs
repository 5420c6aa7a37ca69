//! Keeps a cluster's mirrors small, without losing the commits and sources that the nodes run.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use jiff::Timestamp;
use tokio::process::Command;
use tokio::time::Instant;
use windlass_adapters::git::stored_sources;
use windlass_engine::releases::stack_of;
use windlass_model::ids::is_full_commit;
use windlass_model::model::compose_syntax::STORED_TREE;
use windlass_model::release::RolledFiles;
use windlass_model::snapshot::Snapshot;

use super::certificates;
use super::deploy_handler::DeployHandler;
use crate::config::{ClusterConfig, Config};
use crate::deploy::fleet::SshFleet;
use crate::periodic::PeriodicTask;

/// `worker install` also runs it on the worker's own repository.
pub const REPACK: &str = include_str!("repack.sh");
const INTERVAL: Duration = Duration::from_secs(2);
/// For changes that move neither the branch nor the nodes, such as a purge or a pull request.
const IDLE_INTERVAL: Duration = Duration::from_secs(600);

pub(super) struct MirrorUpkeep {
    deployer: Arc<DeployHandler<SshFleet>>,
    pull_request_mirror: PathBuf,
    /// At the last upkeep.
    seen: MirrorUse,
    due: Instant,
}

/// What the worker still reads from its mirror.
#[derive(Default, PartialEq, Eq)]
struct MirrorUse {
    head: Option<String>,
    rolled: Option<String>,
    live: Option<RolledFiles>,
}

impl MirrorUse {
    fn commits(&self) -> BTreeSet<String> {
        let mut commits = BTreeSet::from_iter(self.head.iter().chain(&self.rolled).cloned());
        if let Some(live) = &self.live {
            commits.insert(live.commit.clone());
            commits.extend(live.earlier.values().cloned());
        }
        commits
    }
}

impl MirrorUpkeep {
    pub(super) fn new(
        config: &Config,
        cluster: &ClusterConfig,
        deployer: &Arc<DeployHandler<SshFleet>>,
    ) -> Self {
        Self {
            deployer: Arc::clone(deployer),
            pull_request_mirror: certificates::mirror_dir(config, cluster, "-requests"),
            seen: MirrorUse::default(),
            due: Instant::now() + IDLE_INTERVAL,
        }
    }
}

impl PeriodicTask for MirrorUpkeep {
    const NAME: &'static str = "mirror";

    async fn run_once(&mut self, _: Timestamp) -> Result<Duration> {
        let reconciler = &self.deployer.reconciler;
        let source = &reconciler.pipeline.source;
        let rolled = reconciler.store.cluster(&reconciler.cluster).await?.rolled;
        let live = match rolled {
            Some(_) => Box::pin(reconciler.releases().current()).await?.live,
            None => None,
        };
        let now = MirrorUse {
            head: source.last_fetched().await,
            rolled,
            live,
        };
        if now.head.is_none() || now == self.seen && Instant::now() < self.due {
            return Ok(INTERVAL);
        }
        // The previous head may still be rolling out.
        let mut commits = now.commits();
        commits.extend(self.seen.head.clone());
        let mirror = source.mirror_dir();
        tokio::task::spawn_blocking(move || stored_sources::keep_commits(&mirror, &commits))
            .await??;
        self.seen = now;
        self.due = Instant::now() + IDLE_INTERVAL;
        // After a manual roll of another branch, the mirror lacks what the nodes run.
        if let Some(live) = &self.seen.live
            && let Ok(snapshot) = source.snapshot_of(live).await
        {
            let (mirror, trees) = (source.mirror_dir(), named_trees(&snapshot));
            tokio::task::spawn_blocking(move || stored_sources::mark_running(&mirror, &trees))
                .await??;
        }
        for mirror in [source.mirror_dir(), self.pull_request_mirror.clone()] {
            if mirror.join("HEAD").exists() {
                repack(&mirror).await?;
            }
        }
        Ok(INTERVAL)
    }

    async fn woken(&mut self) {
        std::future::pending::<()>().await;
    }
}

fn named_trees(snapshot: &Snapshot) -> BTreeSet<String> {
    let mut trees = BTreeSet::new();
    for path in snapshot.entries.keys().filter(|it| stack_of(it).is_some()) {
        let text = str::from_utf8(snapshot.file(path).unwrap_or_default()).unwrap_or_default();
        let ids = text
            .split(STORED_TREE)
            .skip(1)
            .filter_map(|it| it.get(..40));
        trees.extend(ids.filter(|id| is_full_commit(id)).map(str::to_owned));
    }
    trees
}

/// It takes no lock on the mirror, because a large repack would delay rolls.
async fn repack(mirror: &Path) -> Result<()> {
    let mut shell = Command::new("nice");
    shell.args(["sh", "-c", REPACK]).current_dir(mirror);
    let path = std::env::var_os("PATH").map(|path| ("PATH", path));
    let ended = shell.env_clear().envs(path).output().await?;
    ensure!(
        ended.status.success(),
        "cannot repack {}: {}",
        mirror.display(),
        String::from_utf8_lossy(&ended.stderr).trim()
    );
    Ok(())
}
