//! How long it takes from `git push` until the first node has the new file in place, through either
//! queue: the repository's hook, the event, fetch, render, checks, plan, all nodes staged and
//! checked, and one activated. Only the queue differs.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde::Serialize;

use super::numbers::{Spread, millis, shown};
use super::workspace::succeed;
use crate::broker::Broker;
use crate::cluster::{Cluster, Worker};
use crate::lab::{Lab, Node, wait_until};

/// Longer than any roll takes.
const PATIENCE: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// Between two pushes, for the health check that follows a roll.
const PAUSE: Duration = Duration::from_secs(2);

#[derive(Debug, Serialize)]
pub struct Pushes {
    pub embedded: Spread,
    pub amqp: Spread,
}

pub fn pushes(lab: &Lab, cluster: &Cluster, rounds: usize) -> Result<Pushes> {
    let embedded = measure(lab, cluster, &cluster.worker()?, "embedded", rounds)?;
    let broker = Broker::start()?;
    let worker = cluster.worker_at(&broker, "v0")?;
    let amqp = measure(lab, cluster, &worker, "RabbitMQ", rounds)?;
    Ok(Pushes { embedded, amqp })
}

fn measure(
    lab: &Lab,
    cluster: &Cluster,
    worker: &Worker,
    queue: &str,
    rounds: usize,
) -> Result<Spread> {
    install_hook(cluster, worker)?;
    // The first one is not counted: the worker fills its caches and connects.
    let first = commit_change(cluster, &format!("{queue}, first"))?;
    cluster.push()?;
    wait_rolled_out(worker, &first)?;
    let mut times = Vec::new();
    for round in 1..=rounds {
        sleep(PAUSE);
        let time = push(lab, cluster, worker, &format!("{queue}, {round}"))?;
        eprintln!("bench: push {round} through {queue}: {}", shown(time));
        times.push(time);
    }
    Spread::of(&times).context("no rounds")
}

fn install_hook(cluster: &Cluster, worker: &Worker) -> Result<()> {
    let hook = cluster.bare().join("hooks/post-receive");
    fs::create_dir_all(cluster.bare().join("hooks"))?;
    fs::copy(cluster.checkout().join("hooks/post-receive"), &hook)?;
    fs::set_permissions(&hook, fs::Permissions::from_mode(0o755))?;
    let set = |name: &str, value: &str| {
        let mut git = std::process::Command::new("git");
        git.arg("-C").arg(cluster.bare());
        succeed(git.args(["config", name, value]))
    };
    set("windlass.url", &format!("{}/hooks/git", worker.url()))?;
    set(
        "windlass.secretFile",
        &worker.hook_secret().display().to_string(),
    )
}

/// Commits a comment in the `haproxy.cfg` of every edge node.
pub(super) fn commit_change(cluster: &Cluster, comment: &str) -> Result<String> {
    let template = "components/haproxy/haproxy.cfg.tera";
    cluster.append(template, &format!("# {comment}\n"))?;
    cluster.commit(comment)
}

/// Returns the milliseconds until the first node is changed. It reads the nodes' disks, because
/// polling the worker would slow it down.
fn push(lab: &Lab, cluster: &Cluster, worker: &Worker, comment: &str) -> Result<f64> {
    let commit = commit_change(cluster, comment)?;
    let is_changed = |node: &Node| {
        fs::read_to_string(node.root().join("etc/haproxy/haproxy.cfg"))
            .is_ok_and(|text| text.contains(comment))
    };
    let began = Instant::now();
    cluster.push()?;
    while !lab.nodes().iter().any(is_changed) {
        ensure!(
            began.elapsed() < PATIENCE,
            "no node was changed:\n{}",
            worker.log_tail(20)
        );
        sleep(POLL_INTERVAL);
    }
    let changed = began.elapsed();
    wait_rolled_out(worker, &commit)?;
    Ok(millis(changed))
}

fn wait_rolled_out(worker: &Worker, commit: &str) -> Result<()> {
    let mut outcome = None;
    wait_until(PATIENCE, || {
        outcome = worker.reports(commit).ok().and_then(|mut all| all.pop());
        outcome.is_some()
    })
    .context("the roll does not end")?;
    let outcome = outcome.context("no outcome")?;
    ensure!(outcome.outcome == "rolled-out", "{}", outcome.text);
    Ok(())
}
