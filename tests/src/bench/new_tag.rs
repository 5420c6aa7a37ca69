//! How long a new image tag takes on three nodes: from `git push` to the worker's report, beside a
//! bare `docker service update` of the same image with a health check. Neither soaks.
//! Also how soon the owner learns why a tag is broken.

use std::fs::{self, File};
use std::path::Path;
use std::process::Stdio;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde::Serialize;

use super::numbers::{Spread, millis, shown};
use super::tool::print_roll_steps;
use crate::applications::{Platform, VPSS};
use crate::lab::wait_until;

const CREATE: &str = "docker service create --quiet --name bare --with-registry-auth --mode global \
    --network bare --endpoint-mode dnsrr --publish mode=host,published=9100,target=8000 \
    --health-cmd 'wget -q -O- http://127.0.0.1:8000/health' --health-interval 1s \
    --update-monitor 1ms --env WINDLASS_NODE=bare";

#[derive(Debug, Serialize)]
pub struct NewTag {
    pub windlass: Spread,
    pub docker: Spread,
    pub ratio: f64,
}

pub fn new_tag(platform: &Platform, rounds: usize) -> Result<NewTag> {
    let (manager, registry) = (platform.lab.node("vps1"), platform.registry());
    let password = platform
        .home()
        .sh("sed -n 's/^ci://p' /etc/windlass/registry/server/accounts")?;
    fs::write(manager.root().join("root/password"), password)?;
    manager.sh(&format!(
        "set -e; docker login --username ci --password-stdin {registry} </root/password
         docker network create --driver overlay bare; {CREATE} {registry}/shop:1"
    ))?;
    let (mut ours, mut bare) = (Vec::new(), Vec::new());
    for round in 1..=rounds {
        // A tag for each, so that both must pull.
        let (our_tag, bare_tag) = (format!("w{round}"), format!("d{round}"));
        platform.push_shop(&[&our_tag, &bare_tag])?;
        let commit = platform.retag(&our_tag)?;
        let began = Instant::now();
        let report = platform.outcome(&commit)?;
        let our_time = millis(began.elapsed());
        ensure!(report.outcome == "rolled-out", "{}", report.text);
        platform.serves(&our_tag)?;

        let began = Instant::now();
        manager.sh(&format!(
            "docker service update --quiet --with-registry-auth --image {registry}/shop:{bare_tag} bare"
        ))?;
        // It exits with 0 after a failed update too, and can return before the last node has begun.
        let serves = |node: &&str| {
            let served = platform.lab.node(node).sh("curl -s http://127.0.0.1:9100/");
            served.is_ok_and(|served| served.starts_with(&bare_tag))
        };
        platform.until("each node serves the bare tag", || VPSS.iter().all(serves))?;
        let bare_time = millis(began.elapsed());
        eprintln!(
            "bench: new tag {round}: {} beside {}",
            shown(our_time),
            shown(bare_time)
        );
        ours.push(our_time);
        bare.push(bare_time);
    }
    print_roll_steps(&platform.cluster.dir().join("state/windlass.db"));
    manager.sh("docker service rm bare")?;
    let (windlass, docker) = Spread::of(&ours)
        .zip(Spread::of(&bare))
        .context("no rounds")?;
    Ok(NewTag {
        ratio: windlass.median / docker.median,
        windlass,
        docker,
    })
}

/// The seconds from the push of a release that answers 500 until `status --wait`, which the Git hook
/// runs, shows that error. The roll may still be running afterwards.
pub fn failing_tag(platform: &Platform, log: &Path) -> Result<f64> {
    platform.push_shop(&["error"])?;
    let commit = platform.retag("error")?;
    let cluster = &platform.cluster;
    let output = File::create(log)?;
    let printed = || fs::read_to_string(log).unwrap_or_default();
    let is_shown = || printed().contains("answers /health with 500");
    let began = Instant::now();
    cluster.push()?;
    let mut follower = cluster
        .windlass(&["status", "--wait", &commit])
        .env("WINDLASS_CONFIG", cluster.dir().join("worker.yaml"))
        .stdin(Stdio::null())
        .stdout(output.try_clone()?)
        .stderr(output)
        .spawn()?;
    let waited = wait_until(platform.patience, || {
        is_shown() || !matches!(follower.try_wait(), Ok(None))
    });
    let seconds = began.elapsed().as_secs_f64();
    _ = follower.kill();
    follower.wait()?;
    ensure!(
        waited.is_ok() && is_shown(),
        "the error was not shown:\n{}",
        printed()
    );
    Ok(seconds)
}
