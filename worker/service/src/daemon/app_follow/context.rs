//! What the followers of one cluster share, and how they run programs.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use tokio::process::Command;
use tokio::sync::Mutex;

use super::obstacles::FollowObstacles;
use super::peers::FollowPeers;
use super::servers::FollowedServers;
use crate::config::{ClusterConfig, Config};
use crate::daemon::deploy_handler::DeployHandler;
use crate::deploy::fleet::SshFleet;

pub(in crate::daemon) struct FollowContext {
    pub(super) config: Config,
    pub(super) cluster: ClusterConfig,
    pub(in crate::daemon) deployer: Arc<DeployHandler<SshFleet>>,
    /// Held for a release, because two would compete for the branch.
    pub(super) releasing: Mutex<()>,
    pub(super) peers: FollowPeers,
    pub(super) servers: FollowedServers,
}

impl FollowContext {
    pub(in crate::daemon) fn new(
        config: &Config,
        cluster: &ClusterConfig,
        deployer: &Arc<DeployHandler<SshFleet>>,
    ) -> Arc<Self> {
        Arc::new(Self {
            config: config.clone(),
            cluster: cluster.clone(),
            deployer: Arc::clone(deployer),
            releasing: Mutex::new(()),
            peers: FollowPeers::new(&deployer.reconciler.roller.holder),
            servers: FollowedServers::default(),
        })
    }

    pub(super) fn poll(&self) -> Duration {
        Duration::from_secs(self.cluster.poll.get().max(1).into())
    }

    pub(super) fn scratch(&self) -> PathBuf {
        absolute(&self.config.state).join(format!("{}.releases", self.cluster.name))
    }

    pub(super) fn public_url(&self, path: &str) -> Option<String> {
        Some(format!(
            "{}{path}",
            self.config.public_url.as_ref()?.trim_end_matches('/')
        ))
    }

    /// Updates `status` and the alerts. `name` tells the rules of one stack apart.
    pub(super) fn show(&self, stack: &str, name: &str, obstacles: &FollowObstacles) {
        let (alert, wait) = (obstacles.alert(stack, name), obstacles.wait(stack));
        let observations = self.deployer.reconciler.roller.live.observations();
        let shown = observations.get(&self.cluster.name);
        if shown.follow_alerts.get(name) == alert.as_ref()
            && shown.follow_waits.get(name) == wait.as_ref()
        {
            return;
        }
        observations.change(&self.cluster.name, |observation| {
            let alerts = Arc::make_mut(&mut observation.follow_alerts);
            alerts.remove(name);
            alerts.extend(alert.map(|alert| (name.to_owned(), alert)));
            let waits = Arc::make_mut(&mut observation.follow_waits);
            waits.remove(name);
            waits.extend(wait.map(|wait| (name.to_owned(), wait)));
        });
    }
}

/// For programs that run in another folder.
pub(super) fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

/// A command without the machine's Git settings, filters and credentials. The time limit also ends its children.
pub(super) fn isolated(program: &str, seconds: u32) -> Command {
    let mut command = Command::new("timeout");
    command.args(["--verbose", "--kill-after=5", &seconds.to_string(), program]);
    command
        .env_clear()
        .envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    command.envs([
        ("HOME", "/nonexistent"),
        ("SHELL", "/bin/sh"),
        ("GIT_CONFIG_NOSYSTEM", "1"),
        ("GIT_TERMINAL_PROMPT", "0"),
    ]);
    command
        .current_dir("/")
        .stdin(Stdio::null())
        .kill_on_drop(true);
    command
}

/// The standard output of a command that succeeds.
pub(super) async fn printed(command: &mut Command) -> Result<String> {
    let ended = command.output().await.context("cannot run `timeout`")?;
    let errors = String::from_utf8_lossy(&ended.stderr);
    ensure!(
        ended.status.success(),
        "{} ({})",
        errors.trim(),
        ended.status
    );
    Ok(String::from_utf8_lossy(&ended.stdout).trim().to_owned())
}
