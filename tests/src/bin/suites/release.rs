//! The suites that prove a release, and their guard: together they show every component of the
//! starter, and fit into their time.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde::Deserialize;

use crate::catalog::Job;
use crate::passes::Passes;
use crate::sources::Sources;

const COMPONENTS: &str = "repo-template/components/";

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Release {
    minutes: u64,
    suites: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    suite: String,
    #[serde(default)]
    components: Vec<String>,
}

impl Release {
    pub fn jobs<'a, 'b>(&self, jobs: &'a [Job<'b>]) -> Result<Vec<&'a Job<'b>>> {
        let entries = self.suites.iter();
        entries
            .map(|entry| Job::named(jobs, &entry.suite))
            .collect()
    }

    pub fn mistakes(&self, jobs: &[Job<'_>], sources: &Sources) -> Vec<String> {
        let starter: BTreeSet<&str> = (sources.paths())
            .filter_map(|path| Some(path.strip_prefix(COMPONENTS)?.split_once('/')?.0))
            .collect();
        let shown: BTreeSet<&str> = (self.suites.iter())
            .flat_map(|entry| &entry.components)
            .map(String::as_str)
            .collect();
        let unshown = (starter.difference(&shown))
            .map(|name| format!("the component {name} has no place in `release`"));
        let unknown_components = (shown.difference(&starter))
            .map(|name| format!("`release` names the component {name}, which does not exist"));
        let unknown_suites = (self.suites.iter().map(|entry| &entry.suite))
            .filter(|name| Job::named(jobs, name).is_err())
            .map(|name| format!("`release` names the suite {name}, which does not exist"));
        (unshown.chain(unknown_components).chain(unknown_suites)).collect()
    }

    pub fn recorded_time(&self, passes: &Passes) -> Duration {
        let entries = self.suites.iter();
        entries
            .filter_map(|entry| passes.duration(&entry.suite))
            .sum()
    }

    pub fn check_time(&self, passes: &Passes) -> Result<()> {
        for Entry { suite, .. } in &self.suites {
            ensure!(
                passes.duration(suite).is_some(),
                "the suite {suite} of `release` has no recorded time: run `make test SUITE={suite}`"
            );
        }
        let recorded = self.recorded_time(passes).as_secs().div_ceil(60);
        ensure!(
            recorded <= self.minutes,
            "the suites of `release` took {recorded} minutes, and may take {}: shorten one, and \
             record its time with `make test SUITE=NAME`",
            self.minutes
        );
        Ok(())
    }
}
