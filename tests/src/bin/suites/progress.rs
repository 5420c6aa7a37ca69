//! Which tests of a failed suite have passed, so that `RESUME=1` can leave them out.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use std::{fs, io};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use crate::catalog::Job;
use crate::passes::Digests;

const FOLDER: &str = "target/tmp/resume";
/// nextest writes it there whatever `CARGO_TARGET_DIR` says.
const REPORT: &str = "target/nextest/default/junit.xml";

#[derive(Serialize, Deserialize)]
pub struct Progress {
    /// Of the first run.
    pub digests: Digests,
    /// The passed tests' share of the time of the runs so far.
    pub took: Duration,
    passed: BTreeSet<String>,
}

fn file(suite: &str) -> PathBuf {
    Path::new(FOLDER).join(format!("{suite}.json"))
}

impl Progress {
    pub fn new(digests: Digests) -> Self {
        Self {
            digests,
            took: Duration::ZERO,
            passed: BTreeSet::new(),
        }
    }

    /// `None` unless some of the job's tests have passed and some have not.
    pub fn read(job: &Job<'_>) -> Option<Self> {
        let text = fs::read_to_string(file(&job.name)).ok()?;
        let progress: Self = serde_json::from_str(&text).ok()?;
        let left = progress.rest_of(job).tests.len();
        (1..job.tests.len()).contains(&left).then_some(progress)
    }

    /// The job without the tests that have passed.
    pub fn rest_of<'a>(&self, job: &Job<'a>) -> Job<'a> {
        let mut rest = job.clone();
        rest.tests
            .retain(|(_, test)| !self.passed.contains(&test.to_string()));
        rest
    }

    /// Adds the passes of a failed run, and saves them.
    pub fn save_run(&mut self, suite: &str, began: SystemTime, took: Duration) -> Result<()> {
        // After a failed build, or without nextest, the report is that of an earlier run.
        let written = fs::metadata(REPORT).and_then(|report| report.modified());
        if written.is_ok_and(|written| written > began) {
            self.add(&fs::read_to_string(REPORT)?, took);
        }
        fs::create_dir_all(FOLDER)?;
        Ok(fs::write(file(suite), serde_json::to_string_pretty(self)?)?)
    }

    pub fn forget(suite: &str) -> Result<()> {
        match fs::remove_file(file(suite)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Tests run side by side, so their own times only say how to divide that of the run.
    fn add(&mut self, report: &str, took: Duration) {
        let mut all_seconds = 0.0_f64;
        let mut passed_seconds = 0.0_f64;
        for case in report.split("<testcase").skip(1).filter_map(Case::parse) {
            all_seconds += case.seconds;
            if case.has_passed {
                passed_seconds += case.seconds;
                self.passed.insert(case.test);
            }
        }
        if all_seconds > 0.0 {
            self.took += took.mul_f64(passed_seconds / all_seconds);
        }
    }
}

struct Case {
    test: String,
    seconds: f64,
    has_passed: bool,
}

impl Case {
    /// A test's output is escaped in the report, so each `<` begins a tag.
    fn parse(element: &str) -> Option<Self> {
        let (tag, content) = element.split_once('>')?;
        let attribute = |name: &str| {
            let (_, rest) = tag.split_once(&format!(" {name}=\""))?;
            rest.split('"').next()
        };
        let verdicts = ["<failure", "<error", "<skipped"];
        Some(Self {
            test: format!("{} {}", attribute("classname")?, attribute("name")?),
            seconds: attribute("time")?.parse().ok()?,
            has_passed: !verdicts.iter().any(|verdict| content.contains(verdict)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_passed_tests_and_their_share_of_the_time_are_kept() {
        let report = r#"<testsuite name="e2e" tests="4">
            <testcase name="a::passes" classname="e2e" timestamp="2027" time="100.000"/>
            <testcase name="a::fails" classname="e2e" time="299.5"><failure/></testcase>
            <testcase name="a::cannot_start" classname="e2e" time="0.5"><error/></testcase>
            <testcase name="a::is_left_out" classname="e2e" time="0"><skipped/></testcase>
        </testsuite>"#;
        let mut progress = Progress::new(Digests {
            inputs: String::new(),
            product: String::new(),
        });
        progress.add(report, Duration::from_secs(300));
        progress.add("", Duration::from_secs(10));
        assert_eq!(progress.took, Duration::from_secs(75));
        assert_eq!(Vec::from_iter(progress.passed), ["e2e a::passes"]);
    }
}
