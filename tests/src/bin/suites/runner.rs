//! Runs jobs and records their passes.

use std::collections::BTreeSet;
use std::env;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};

use crate::catalog::{Job, Kind, Suite};
use crate::inventory::Test;
use crate::passes::{LOCK, Passes};
use crate::report::{self, JobResult, Outcome};
use crate::sources::Sources;

/// A suite that takes longer should be split.
pub const SUITE_LIMIT: Duration = Duration::from_secs(8 * 60);
const DEBIAN: &str = "WINDLASS_LAB_DEBIAN";

pub struct Runner<'a> {
    sources: &'a Sources,
    lock: Passes,
    /// Passes on exactly this code, from which `make test-all` resumes.
    progress: Passes,
    /// Why this machine cannot boot the lab.
    no_lab: Option<String>,
    results: Vec<JobResult>,
}

fn is_code(path: &str) -> bool {
    !path.ends_with(".md")
}

fn is_set(variable: &str) -> bool {
    env::var_os(variable).is_some_and(|value| !value.is_empty())
}

/// With these set, something else is tested than a suite describes.
fn is_customized() -> bool {
    is_set(DEBIAN) || is_set("WINDLASS_BIN")
}

/// Of all the code, and of whether tests are skipped for lack of data.
fn progress_digest(job: &Job<'_>, sources: &Sources) -> String {
    let is_whole = job.tests.iter().all(|(suite, _)| !suite.lacks_data());
    job.digest(sources, is_code) + if is_whole { "" } else { "-partly" }
}

impl<'a> Runner<'a> {
    pub fn new(sources: &'a Sources) -> Result<Self> {
        let target =
            PathBuf::from(env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()));
        let preflight = Command::new("tests/lab/preflight.sh")
            .arg("make test")
            .output()?;
        let reason = String::from_utf8_lossy(&preflight.stderr).trim().to_owned();
        Ok(Self {
            sources,
            lock: Passes::read(LOCK.into())?,
            progress: Passes::read(target.join("suites.progress"))?,
            no_lab: (!preflight.status.success()).then_some(reason),
            results: Vec::new(),
        })
    }

    pub fn is_due(&self, job: &Job<'_>) -> bool {
        job.kind == Kind::Suite
            && !job.is_on_demand()
            && !self
                .lock
                .has(&job.name, &job.digest(self.sources, |_| false))
    }

    pub fn last_duration(&self, job: &Job<'_>) -> Option<Duration> {
        self.lock.duration(&job.name)
    }

    fn has_passed_on_this_code(&self, job: &Job<'_>) -> bool {
        self.progress
            .has(&job.name, &progress_digest(job, self.sources))
    }

    pub fn resume(&mut self, job: &Job<'_>) -> Result<()> {
        if !self.has_passed_on_this_code(job) || is_customized() {
            return self.run(job);
        }
        self.results.push(JobResult {
            name: job.name.clone(),
            outcome: Outcome::PassedEarlier,
            without_lab: 0,
            without_data: job
                .tests
                .iter()
                .filter(|(suite, _)| suite.lacks_data())
                .count(),
        });
        Ok(())
    }

    /// Once everything has passed, the next `make test-all` starts from the beginning.
    pub fn end_resumption(&mut self, jobs: &[Job<'_>]) {
        if jobs.iter().all(|job| self.has_passed_on_this_code(job)) {
            self.progress.clear();
        }
    }

    pub fn run(&mut self, job: &Job<'_>) -> Result<()> {
        println!("\n== {}: {} tests", job.name, job.tests.len());
        let (mut runnable, mut without_lab, mut without_data) = (Vec::new(), 0, 0);
        for &(suite, test) in &job.tests {
            if let Some(variable) = suite.variable.as_ref().filter(|_| suite.lacks_data()) {
                println!("SKIP {test} ({variable} is not set)");
                without_data += 1;
            } else if self.no_lab.is_some() && suite.image_for(test).is_some() {
                println!("SKIP {test} (needs the lab)");
                without_lab += 1;
            } else {
                runnable.push((suite, test));
            }
        }
        let outcome = if runnable.is_empty() {
            Outcome::AllSkipped
        } else {
            execute(job, &runnable)?
        };
        match outcome {
            _ if job.kind == Kind::Filtered || is_customized() => {}
            Outcome::Passed(took) if without_lab == 0 => self.record(job, took)?,
            Outcome::Failed => {
                self.lock.revoke(&job.name);
                self.progress.revoke(&job.name);
            }
            _ => {}
        }
        self.results.push(JobResult {
            name: job.name.clone(),
            outcome,
            without_lab,
            without_data,
        });
        Ok(())
    }

    fn record(&mut self, job: &Job<'_>, took: Duration) -> Result<()> {
        let now = Sources::read()?;
        let code = progress_digest(job, self.sources);
        if progress_digest(job, &now) == code {
            self.progress.record(&job.name, code, took);
        }
        let inputs = job.digest(self.sources, |_| false);
        if job.digest(&now, |_| false) != inputs {
            println!(
                "The inputs of {} changed during the run, so its pass is not recorded.",
                job.name
            );
        } else if job.kind == Kind::Suite {
            self.lock.record(&job.name, inputs, took);
        }
        Ok(())
    }

    pub fn list(&self, jobs: &[Job<'_>]) {
        println!("{:<24} {:>5} {:>8}", "suite", "tests", "seconds");
        for job in jobs {
            let seconds = self
                .last_duration(job)
                .map(|took| took.as_secs().to_string());
            let due = if self.is_due(job) { "  due" } else { "" };
            println!(
                "{:<24} {:>5} {:>8}{due}",
                job.name,
                job.tests.len(),
                seconds.unwrap_or_default()
            );
        }
    }

    /// Returns whether the run succeeded.
    pub fn report(&self, jobs: &[Job<'_>], may_skip: bool) -> bool {
        let not_run = |is_due: bool| -> Vec<&str> {
            (jobs.iter())
                .filter(|job| self.results.iter().all(|result| result.name != job.name))
                .filter(|job| self.is_due(job) == is_due)
                .map(|job| job.name.as_str())
                .collect()
        };
        report::print(
            &self.results,
            &not_run(false),
            &not_run(true),
            self.no_lab.as_deref(),
        );
        self.results
            .iter()
            .all(|result| result.is_success(may_skip))
    }
}

impl Suite {
    fn lacks_data(&self) -> bool {
        self.variable
            .as_deref()
            .is_some_and(|variable| !is_set(variable))
    }

    fn image_for(&self, test: &Test) -> Option<&str> {
        self.image.as_deref().filter(|_| test.is_ignored)
    }
}

/// Installs what these tests need, which does not count as their time, and runs them.
fn execute(job: &Job<'_>, tests: &[(&Suite, &Test)]) -> Result<Outcome> {
    let succeeds = |program: &str, arguments: &[&str], stdout: Stdio| -> Result<bool> {
        let mut command = Command::new(program);
        command.args(arguments).stdout(stdout);
        command.envs(job.is_repeat.then_some((DEBIAN, "13")));
        command.envs((job.kind == Kind::Suite).then_some(("WINDLASS_WHOLE_SERIES", "1")));
        Ok(command
            .status()
            .with_context(|| format!("cannot start {program}"))?
            .success())
    };
    let images: BTreeSet<&str> = tests
        .iter()
        .filter_map(|(suite, test)| suite.image_for(test))
        // A test that needs none of the image's programs boots the default one.
        .flat_map(|image| [image, "core"])
        .collect();
    let mut needs: BTreeSet<&str> = tests
        .iter()
        .flat_map(|(suite, _)| &suite.needs)
        .map(String::as_str)
        .collect();
    needs.extend(images.first().map(|_| "lab"));
    let setup: Vec<&str> = ["test"].into_iter().chain(needs).collect();
    if !succeeds("scripts/setup.sh", &setup, Stdio::inherit())? {
        return Ok(Outcome::NotPrepared);
    }
    for image in images {
        let is_built = match image {
            "vm" => succeeds("tests/lab/vm/build.sh", &[], Stdio::null())?,
            base => succeeds("tests/lab/base/build.sh", &[base], Stdio::null())?,
        };
        if !is_built {
            return Ok(Outcome::NotPrepared);
        }
    }
    let mut list = tempfile::NamedTempFile::new()?;
    tests
        .iter()
        .try_for_each(|(_, test)| writeln!(list, "{test}"))?;
    let began = Instant::now();
    let arguments = ["--list", &list.path().to_string_lossy()];
    Ok(
        if succeeds("scripts/test.sh", &arguments, Stdio::inherit())? {
            Outcome::Passed(began.elapsed())
        } else {
            Outcome::Failed
        },
    )
}
