//! What a waiting worker costs: its memory, and processor time here and on the nodes.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use serde::Serialize;

use super::scale::status_mib;
use super::tool::{Scenario, Tool};
use super::workspace::{Workspace, succeed};
use crate::lab::Lab;

/// For its first check of the nodes, and ten seconds more.
const WAIT: Duration = Duration::from_secs(20);
/// Long enough for one drift check.
const WINDOW: Duration = Duration::from_secs(600);
/// For what the nodes use without a worker.
const BASELINE: Duration = Duration::from_secs(60);

#[derive(Debug, Serialize)]
pub struct Idle {
    pub resident_mib: f64,
    /// Its own memory; the rest is the program's file, which the system may drop.
    pub own_mib: f64,
    pub peak_mib: f64,
    pub binary_mib: f64,
    /// Of one core, with the programs that it ran, but without SSH's lasting connections.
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

/// Starts `windlass worker` on the benchmark's repository, whose newest commit the nodes hold, and
/// reads its memory.
pub fn idle(lab: &Lab, work: &Workspace, logs: &Path) -> Result<Idle> {
    // The benchmark has only diffed the last commit, not rolled it.
    succeed(&mut Tool::Windlass.command(Scenario::Change, work))?;
    let baseline = node_loads(lab, BASELINE)?;
    let config = work.dir().join("worker.yaml");
    let text = format!(
        "state: {}\nssh: {{ identity_file: {} }}\nclusters:\n  - name: bench\n    repository: {{ url: {} }}\n",
        work.dir().join("worker").display(),
        work.identity.display(),
        work.cluster().display()
    );
    fs::write(&config, text)?;
    let log = File::create(logs.join("worker.log"))?;
    let mut command = Command::new(&work.windlass);
    command.arg("worker").arg("--config").arg(&config);
    command
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log);
    let mut worker = Worker(command.spawn().context("cannot start the worker")?);
    sleep(WAIT);
    let before = ticks(worker.0.id());
    let loads = node_loads(lab, WINDOW)?;
    let added = loads
        .iter()
        .zip(baseline)
        .map(|(with, without)| with - without);
    if let Some(status) = worker.0.try_wait()? {
        bail!(
            "the worker ended ({status}), see {}",
            logs.join("worker.log").display()
        );
    }
    let process = worker.0.id().to_string();
    let of = |key| status_mib(&process, key).context("the worker's memory cannot be read");
    let size = fs::metadata(&work.windlass)?.len();
    Ok(Idle {
        worker_cpu_percent: (ticks(worker.0.id()) - before) / WINDOW.as_secs_f64(),
        node_cpu_percent: added.fold(0.0, f64::max),
        resident_mib: of("VmRSS")?,
        own_mib: of("RssAnon")?,
        peak_mib: of("VmHWM")?,
        binary_mib: f64::from(u32::try_from(size / 1024)?) / 1024.0,
    })
}

/// Waits, and returns the percent of a core that each node used meanwhile.
fn node_loads(lab: &Lab, time: Duration) -> Result<Vec<f64>> {
    let sample = || -> Result<Vec<f64>> {
        lab.nodes()
            .iter()
            .map(|node| Ok(node.processes()?.into_iter().map(ticks).sum::<f64>()))
            .collect()
    };
    let before = sample()?;
    sleep(time);
    Ok(sample()?
        .iter()
        .zip(before)
        .map(|(after, before)| (after - before) / time.as_secs_f64())
        .collect())
}

/// Hundredths of a second that a process and its ended children have used: fields 14 to 17.
fn ticks(process: u32) -> f64 {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    let (_, fields) = stat.rsplit_once(')').unwrap_or_default();
    fields
        .split_whitespace()
        .skip(11)
        .take(4)
        .filter_map(|field| field.parse::<f64>().ok())
        .sum()
}
