//! How long a pull request waits for its comment: from the webhook of a one-line change among many
//! sites until the forge has the verdict. The comparison, in the same minutes, is what the real
//! programs alone take for that tree: `haproxy -c` and `named-checkconf -z`, once for each node and
//! all at once.

use std::path::Path;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde::Serialize;
use windlass_model::release::SERIAL_TOKEN;

use super::many_sites::{FIRST_PORT, ManySites, NODES, Worker, site};
use super::numbers::{Spread, millis, shown};
use super::workspace::succeed;
use crate::cluster::Cluster;
use crate::forge::{Fake, Word};

/// Far longer than any preview takes.
const PATIENCE: Duration = Duration::from_secs(90);
const LOOK_EVERY: Duration = Duration::from_millis(2);

#[derive(Debug, Serialize)]
pub struct Previews {
    pub sites: u16,
    pub nodes: usize,
    pub posted: Spread,
    pub programs: Spread,
    /// Webhook to comment, to the programs alone.
    pub ratio: f64,
}

pub fn previews(windlass: &Path, sites: u16, rounds: usize, logs: &Path) -> Result<Previews> {
    let rolled = ManySites::roll(windlass, sites, &logs.join("previews.log"))?;
    let (forge, worker) = (&rolled.forge, &rolled.worker);
    let tree = Tree::render(&rolled.cluster)?;

    // The first one is not counted: the worker fills its caches.
    post(forge, worker, sites, 1)?;
    let (mut posted, mut programs) = (Vec::new(), Vec::new());
    for number in 2.. {
        if posted.len() == rounds {
            break;
        }
        posted.push(post(forge, worker, sites, number)?);
        programs.push(tree.check()?);
        let last = |times: &[f64]| shown(times.last().copied().unwrap_or_default());
        let (comment, alone) = (last(&posted), last(&programs));
        eprintln!(
            "bench: preview {}: {comment}; the programs alone: {alone}",
            posted.len()
        );
    }
    let posted = Spread::of(&posted).context("no rounds")?;
    let programs = Spread::of(&programs).context("no rounds")?;
    Ok(Previews {
        sites,
        nodes: NODES.len(),
        ratio: posted.median / programs.median,
        posted,
        programs,
    })
}

/// Opens a pull request with one changed line; returns the milliseconds from its webhook to the
/// verdict at the forge.
pub(super) fn post(forge: &Fake, worker: &Worker, sites: u16, number: u16) -> Result<f64> {
    let (path, text) = site(number, FIRST_PORT + sites + number);
    let request = u64::from(number);
    let head = forge.open(request, "alice", &[(&path, &text)]);
    let began = Instant::now();
    let answer = forge.deliver(
        worker.port,
        &format!("bench-{number}"),
        Word::Opened(request),
    );
    ensure!(answer == 202, "the webhook was answered with {answer}");
    loop {
        let has_verdict = {
            let state = forge.state();
            let own = state.own(request);
            let comment = own.iter().any(|it| it.body.starts_with("**Merging "));
            let status = state.status(&head);
            comment && status.is_some_and(|status| status.state == "success")
        };
        if has_verdict {
            return Ok(millis(began.elapsed()));
        }
        if began.elapsed() > PATIENCE {
            let said: Vec<String> = forge
                .state()
                .own(request)
                .iter()
                .map(|it| it.body.clone())
                .collect();
            anyhow::bail!("no verdict on request {number}: {said:?}\n{}", worker.log());
        }
        sleep(LOOK_EVERY);
    }
}

/// What the nodes would hold, for the real programs alone.
struct Tree {
    dir: tempfile::TempDir,
}

impl Tree {
    fn render(cluster: &Cluster) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let out = dir.path().join("nodes");
        let out = out.to_str().context("a path in UTF-8")?;
        succeed(&mut cluster.windlass(&["render", "--with-secrets", "--out", out]))?;
        let bind =
            format!("find {out} -name '*.db' -exec sed -i s/{SERIAL_TOKEN}/2026010100/ {{}} +");
        succeed(Command::new("bash").args(["-ec", &bind]))?;
        Ok(Self { dir })
    }

    /// Milliseconds until the last of the programs has succeeded.
    fn check(&self) -> Result<f64> {
        let began = Instant::now();
        let mut running = Vec::new();
        for node in NODES {
            for (etc, check) in [
                ("haproxy", "haproxy -dW -c -f /etc/haproxy/haproxy.cfg"),
                ("bind", "named-checkconf -z /etc/bind/named.conf"),
            ] {
                let from = self
                    .dir
                    .path()
                    .join("nodes")
                    .join(node)
                    .join("etc")
                    .join(etc);
                let inside = format!("mount --bind {} /etc/{etc} && exec {check}", from.display());
                let mut command = Command::new("unshare");
                command
                    .args(["--mount", "sh", "-c", &inside])
                    .current_dir("/");
                running.push(
                    command
                        .stdout(Stdio::piped())
                        .stderr(Stdio::piped())
                        .spawn()?,
                );
            }
        }
        for process in running {
            let output = process.wait_with_output()?;
            let said =
                String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
            ensure!(output.status.success(), "{said}");
        }
        Ok(millis(began.elapsed()))
    }
}
