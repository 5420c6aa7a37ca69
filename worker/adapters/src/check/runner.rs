//! Runs the checks of a whole bundle, each distinct one once: nodes with the same files share a
//! run, and earlier results come from the cache. The core evaluates the results.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use windlass_model::codes::checks;
use windlass_model::finding::{Finding, Findings, Location, Severity};
use windlass_model::ids::{ComponentName, Digest, NodePath};
use windlass_model::release::{Bundle, Check, CheckOn, Release};
use windlass_render::check::{ProgramExit, judge, merged, missing_program};

use super::cache::CheckCache;
use super::rootfs::CheckInput;
use super::sandbox::Sandbox;

/// The caller cancelled the checks, so they say nothing about the candidate.
#[derive(Debug, thiserror::Error)]
#[error("the checks were cancelled")]
pub struct Cancelled;

/// One more check has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    pub done: usize,
    pub total: usize,
    pub label: String,
    /// The result comes from the cache.
    pub remembered: bool,
}

#[derive(Debug)]
pub struct Checker {
    sandbox: Sandbox,
    /// How many sandboxes run at once.
    parallel: usize,
}

/// One distinct check, and the releases for which it is evaluated.
struct Job<'a> {
    check: &'a Check,
    candidate: CheckInput,
    /// The check sees the same files in all of them.
    releases: Vec<&'a Release>,
}

impl Checker {
    pub fn new(sandbox: Sandbox) -> Self {
        // One more than there are processors, because a sandbox that is being set up mostly waits
        // for the kernel.
        let parallel = std::thread::available_parallelism().map_or(2, usize::from) + 1;
        Self { sandbox, parallel }
    }

    /// Runs every check of the bundle that is meant for the worker.
    pub async fn run(
        &self,
        bundle: &Bundle,
        cache: &CheckCache,
        progress: &(dyn Fn(Progress) + Sync),
        cancel: &CancellationToken,
    ) -> Result<Findings, Cancelled> {
        let (jobs, mut findings) = jobs(bundle);
        if jobs.is_empty() {
            return Ok(merged(findings).sorted());
        }
        if let Err(why) = self.sandbox.available().await {
            findings.push(not_run(&why, jobs.len()));
            return Ok(merged(findings).sorted());
        }
        let mut tally = Tally {
            jobs: &jobs,
            findings,
            progress,
            done: 0,
            without: Vec::new(),
        };
        let mut waiting = Vec::new();
        for (index, job) in jobs.iter().enumerate() {
            match cache.get(&job.candidate.digest) {
                Some((status, output)) => {
                    tally.record(index, &ProgramExit::Exit(status), &output, true)
                }
                None => waiting.push((index, job)),
            }
        }
        let mut waiting = waiting.into_iter();
        let mut running = JoinSet::new();
        loop {
            let free = self.parallel.saturating_sub(running.len());
            for (index, job) in waiting.by_ref().take(free) {
                let (sandbox, candidate) = (self.sandbox.clone(), job.candidate.clone());
                let timeout = Duration::from_secs(u64::from(job.check.command.timeout));
                running.spawn(async move { (index, sandbox.run(&candidate, timeout).await) });
            }
            let ended = tokio::select! {
                () = cancel.cancelled() => {
                    running.shutdown().await;
                    return Err(Cancelled);
                }
                ended = running.join_next() => ended,
            };
            let Some(ended) = ended else { break };
            match ended {
                Ok((index, Ok((ended, output)))) => {
                    tally.remember(index, &ended, &output, cache);
                    tally.record(index, &ended, &output, false);
                }
                // The sandbox worked before the first check began.
                Ok((_, Err(why))) => tally.without.push(why),
                Err(error) => tally.findings.push(Finding::error(
                    checks::CHECK_KILLED,
                    format!("a check ended without a result: {error}"),
                )),
            }
        }
        Ok(tally.end())
    }

    pub fn parallel(&self) -> usize {
        self.parallel
    }
}

/// The results so far of one run over the bundle.
struct Tally<'a> {
    jobs: &'a [Job<'a>],
    findings: Findings,
    progress: &'a (dyn Fn(Progress) + Sync),
    done: usize,
    /// Why checks found no sandbox; one reason for each such check.
    without: Vec<String>,
}

impl Tally<'_> {
    fn record(&mut self, index: usize, ended: &ProgramExit, output: &str, remembered: bool) {
        let Some(job) = self.jobs.get(index) else {
            return;
        };
        self.findings.extend(evaluate(job, ended, output));
        self.done += 1;
        (self.progress)(Progress {
            done: self.done,
            total: self.jobs.len(),
            label: job.check.command.label.clone(),
            remembered,
        });
    }

    fn end(mut self) -> Findings {
        if let Some(why) = self.without.first() {
            self.findings.push(not_run(why, self.without.len()));
        }
        merged(self.findings).sorted()
    }

    /// Caches only a result of the program itself. A missing program may be installed before the
    /// next run.
    fn remember(&self, index: usize, ended: &ProgramExit, output: &str, cache: &CheckCache) {
        if let (Some(job), ProgramExit::Exit(status)) = (self.jobs.get(index), ended)
            && *status != 127
            && missing_program(*status, output).is_none()
        {
            cache.put(job.candidate.digest, *status, output);
        }
    }
}

/// The distinct checks, those with most to read first, and findings for those that cannot run.
fn jobs(bundle: &Bundle) -> (Vec<Job<'_>>, Findings) {
    let mut jobs: BTreeMap<Digest, Job<'_>> = BTreeMap::new();
    let mut findings = Findings::default();
    for release in bundle.releases.values() {
        for component in &release.meta.components {
            for check in &component.checks {
                if check.on == CheckOn::Node {
                    continue;
                }
                match CheckInput::of(check, component, release) {
                    Ok(candidate) => jobs
                        .entry(candidate.digest)
                        .or_insert_with(|| Job {
                            check,
                            candidate,
                            releases: Vec::new(),
                        })
                        .releases
                        .push(release),
                    Err(path) => findings.push(not_placeable(&component.name, &path)),
                }
            }
        }
    }
    let mut jobs: Vec<Job<'_>> = jobs.into_values().collect();
    // A long check that begins last would delay the whole result alone.
    jobs.sort_by_key(|job| Reverse(job.candidate.bytes()));
    (jobs, findings)
}

fn evaluate(job: &Job<'_>, ended: &ProgramExit, output: &str) -> Vec<Finding> {
    let Some(release) = job.releases.first() else {
        return Vec::new();
    };
    let found = judge(job.check, ended, output, release);
    found
        .into_iter()
        .map(|mut finding| {
            if job.releases.len() > 1 {
                finding.node = None;
            }
            // The nodes have the program and run the check again before anything changes.
            if finding.code == checks::CHECK_PROGRAM_MISSING && job.check.on == CheckOn::Both {
                finding.severity = Severity::Warning;
            }
            finding
        })
        .collect()
}

fn not_run(why: &str, count: usize) -> Finding {
    // A warning stops no roll, and the report of a successful roll does not contain it, so the log
    // must.
    tracing::warn!(
        code = "WL306",
        count,
        error = why,
        "skipped checks: this machine has no sandbox for them"
    );
    no_sandbox(why, count)
}

fn no_sandbox(why: &str, count: usize) -> Finding {
    let message = format!("{count} checks were not run here: {why}");
    Finding::warning(checks::NO_SANDBOX, message).hint(
        "install bubblewrap with `apt-get install bubblewrap`; `windlass explain WL306` has details",
    )
}

fn not_placeable(component: &ComponentName, path: &NodePath) -> Finding {
    let definition = format!("components/{component}/component.yaml");
    Finding::error(
        checks::CHECK_PATH,
        format!("{path} cannot be mounted for the checks of {component}"),
    )
    .at(Location::file(definition))
    .in_component(component)
    .hint("use a path below /etc or /usr/local, or give the check `on: node`")
}

#[cfg(test)]
#[path = "runner_tests.rs"]
mod tests;
