//! What a worker costs while it waits after a roll of the starter: its memory, and processor time
//! here and on the nodes.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde::Serialize;

use super::many_sites::{PATIENCE, get};
use super::pushes::commit_change;
use super::scale::status_mib;
use crate::cluster::Cluster;
use crate::lab::{CpuMeter, Lab, wait_until};
use crate::port;

/// For what follows a roll: HAProxy's old processes, and its checks until they rest.
const SETTLING: Duration = Duration::from_secs(40);
const DEFAULT_SWEEP: Duration = Duration::from_secs(600);

#[derive(Debug, Serialize)]
pub struct Idle {
    pub seconds: u64,
    /// At the end, without its `ssh` processes.
    pub resident_mib: f64,
    /// Its own memory; the rest is the program's file, which the system may drop.
    pub own_mib: f64,
    pub peak_mib: f64,
    pub binary_mib: f64,
    /// Of one core, with every process that it started.
    pub worker_cpu_percent: f64,
    /// What the worker adds on the node where it adds the most.
    pub node_cpu_percent: f64,
}

struct Worker(Child);

impl Drop for Worker {
    fn drop(&mut self) {
        _ = self.0.kill();
        _ = self.0.wait();
    }
}

/// The worker has its default intervals, but a shorter window gets a drift check too. That
/// overstates the processor time, where leaving the check out would understate it.
pub fn idle(
    lab: &Lab,
    cluster: &Cluster,
    windlass: &Path,
    window: Duration,
    logs: &Path,
) -> Result<Idle> {
    let mut meters = vec![CpuMeter::new(lab, "worker")?];
    for node in lab.nodes() {
        meters.push(CpuMeter::new(lab, node.name())?);
    }
    commit_change(cluster, "before the idle time")?;
    cluster.push()?;
    let (port, config) = (port::free()?, cluster.dir().join("idle.yaml"));
    fs::write(&config, config_text(cluster, port, window))?;
    let log = File::create(logs.join("idle.log"))?;
    let mut command = meters[0].command(windlass);
    command
        .args(["worker", "--config"])
        .arg(config)
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log);
    let worker = Worker(command.spawn().context("cannot start the worker")?);
    let rolls = || get(port, "/api/v1/rolls");
    wait_until(PATIENCE, || rolls().contains("\"outcome\"")).context("nothing was rolled")?;
    ensure!(rolls().contains("\"rolled-out\""), "{}", rolls());
    sleep(SETTLING);

    let loads = cpu_percents(&meters, window)?;
    let process = worker.0.id().to_string();
    let memory = |key| status_mib(&process, key).context("the worker has ended");
    let (resident_mib, own_mib, peak_mib) =
        (memory("VmRSS")?, memory("RssAnon")?, memory("VmHWM")?);
    fs::write(
        logs.join("idle.smaps"),
        fs::read(format!("/proc/{process}/smaps"))?,
    )?;
    drop(worker);
    let baseline = cpu_percents(&meters, window / 6)?;
    eprintln!(
        "bench: % of a core, worker and nodes: {loads:.2?}; without the worker: {baseline:.2?}"
    );
    let added = loads
        .iter()
        .zip(baseline)
        .skip(1)
        .map(|(with, without)| with - without);
    Ok(Idle {
        seconds: window.as_secs(),
        resident_mib,
        own_mib,
        peak_mib,
        binary_mib: fs::metadata(windlass)?.len() as f64 / 1024.0 / 1024.0,
        worker_cpu_percent: loads[0],
        node_cpu_percent: added.fold(f64::MIN, f64::max),
    })
}

fn config_text(cluster: &Cluster, port: u16, window: Duration) -> String {
    format!(
        "state: idle-state\nlisten: 127.0.0.1:{port}\nsweep: {sweep}s\nssh: {{ identity_file: {key} }}\n\
         certificates: {certificates}\nsecrets: {secrets}\nca_file: {ca}\n\
         clusters:\n  - name: demo\n    repository: {{ url: {bare} }}\n",
        sweep = window.min(DEFAULT_SWEEP).as_secs(),
        key = cluster.ssh_key().display(),
        certificates = cluster.certificates().display(),
        secrets = cluster.secrets().display(),
        ca = cluster.ca().display(),
        bare = cluster.bare().display(),
    )
}

/// Waits, and returns the percent of a core that each meter counted meanwhile.
fn cpu_percents(meters: &[CpuMeter], time: Duration) -> Result<Vec<f64>> {
    let began = Instant::now();
    let before: Vec<Duration> = meters.iter().map(CpuMeter::used).collect::<Result<_>>()?;
    sleep(time);
    meters
        .iter()
        .zip(before)
        .map(|(meter, before)| {
            Ok(100.0 * (meter.used()? - before).div_duration_f64(began.elapsed()))
        })
        .collect()
}
