//! Machines that come back when they reboot, and small clusters for them.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
pub use windlass_tests::cluster::bare;
use windlass_tests::cluster::{Cluster, Said};
use windlass_tests::lab::{Lab, wait_until};

pub const THREE: [&str; 3] = ["vps1", "vps2", "vps3"];

/// Repeats some work until it is dropped.
pub struct Background(Sender<()>, Option<JoinHandle<()>>);

impl Background {
    pub fn every(pause: Duration, mut work: impl FnMut() + Send + 'static) -> Self {
        let (stop, stopped) = mpsc::channel();
        let thread = thread::spawn(move || {
            while stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
                work();
            }
        });
        Self(stop, Some(thread))
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        let _ = self.0.send(());
        drop(self.1.take().map(JoinHandle::join));
    }
}

/// systemd-nspawn exits when its machine reboots. This starts it again, as firmware would.
pub fn firmware(lab: &Lab) -> Background {
    let nodes = lab.nodes().to_vec();
    Background::every(Duration::from_secs(1), move || {
        for node in nodes.iter().filter(|node| !node.is_running()) {
            if let Err(error) = node.kill().and_then(|()| node.start()) {
                println!("{} does not boot: {error:#}", node.name());
            }
        }
    })
}

/// Without its schedules, which would depend on when the test runs.
pub fn add_upgrades(cluster: &Cluster) -> Result<()> {
    says(cluster, "component add upgrades", 0, &[])?;
    let file = "components/upgrades/component.yaml";
    cluster.replace(file, "at: Sun 04:00", "at: ''")?;
    cluster.replace(file, "*-*-* 00/6:37", "2199-01-01")
}

pub fn roll(cluster: &Cluster) -> Result<()> {
    cluster.commit("Change the cluster")?;
    says(cluster, "roll --yes", 0, &[])
}

pub fn says(cluster: &Cluster, command: &str, code: i32, words: &[&str]) -> Result<()> {
    let said = cluster.says(&Vec::from_iter(command.split(' ')))?;
    println!("$ windlass {command}\n{}{}", said.err, said.out);
    ended(&said, code, words).with_context(|| format!("windlass {command}"))
}

/// Line breaks do not matter.
pub fn ended(said: &Said, code: i32, words: &[&str]) -> Result<()> {
    let text = format!("{} {}", said.out, said.err);
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    let has_words = words.iter().all(|word| text.contains(word));
    ensure!(
        said.code == Some(code) && has_words,
        "expected {code} and {words:?}: {said}"
    );
    Ok(())
}

pub fn on_all(lab: &Lab, script: &str) -> Result<Vec<String>> {
    let nodes = lab.nodes().iter();
    nodes
        .map(|node| Ok(node.sh(script)?.trim().to_owned()))
        .collect()
}

pub fn boot_ids(lab: &Lab) -> Result<Vec<String>> {
    on_all(lab, "cat /proc/sys/kernel/random/boot_id")
}

pub fn rebooted_since(lab: &Lab, before: &[String]) -> Result<Vec<bool>> {
    Ok(boot_ids(lab)?
        .iter()
        .zip(before)
        .map(|(now, then)| now != then)
        .collect())
}

pub fn until(what: &str, condition: impl FnMut() -> bool) -> Result<()> {
    wait_until(Duration::from_mins(5), condition).with_context(|| format!("never: {what}"))
}

/// Adds the nodes' logs to a failure.
pub fn explained(lab: &Lab, result: Result<()>) -> Result<()> {
    if result.is_err() {
        let script = "hostname; cd /var/lib/windlass/rolling/run; tail -n 50 phase log; systemctl list-jobs; \
                      journalctl -n 100 -u 'windlass*' -u haproxy; journalctl -n 60 -u mariadb; true";
        for node in lab.nodes() {
            println!("{}", node.sh(script).unwrap_or_default());
        }
    }
    result
}
