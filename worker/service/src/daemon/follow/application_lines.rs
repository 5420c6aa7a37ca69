//! The line for each application with which the report of a push ends, if it concerns several.
//! Otherwise the report would name only the application that has failed first.

use std::collections::BTreeSet;

use anyhow::Result;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::Store;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::RollFailure;
use windlass_engine::releases::{BranchHistory as _, PastRelease, ReleaseFate};
use windlass_model::ids::ClusterName;
use windlass_model::release::RolledFiles;
use windlass_report::report::applications::{ApplicationHealth, ApplicationTable};
use windlass_report::report::escape::clean;
use windlass_report::report::failure::{explanation, failed};

use crate::app_history;
use crate::deploy::releases::{SeenReleases, changed_applications};

const REPORTS: u32 = 100;
/// Among so many earlier reports, the commit before the push is looked for.
const LOOK_BACK: usize = 20;

pub(crate) struct PushedApplications<'a> {
    pub(crate) store: &'a Store,
    pub(crate) source: &'a GitSource,
    pub(crate) cluster: &'a ClusterName,
    /// Of a health check since the last roll.
    pub(crate) health: Option<&'a ApplicationTable>,
}

impl PushedApplications<'_> {
    /// A report of a failure also covers the releases that have failed earlier, since a retry rolls them too.
    pub(crate) async fn lines(&self, commit: &str, has_failed: bool) -> Result<Vec<String>> {
        let reports = self.store.reports(Some(self.cluster), REPORTS).await?;
        let mut names = self.pushed(commit, &reports).await?;
        if has_failed {
            let left_out = SeenReleases::load(self.source).state.left_out;
            names.extend(left_out.iter().flat_map(|change| change.stacks()));
        }
        if names.len() < 2 {
            return Ok(Vec::new());
        }
        let mut lines = Vec::new();
        for name in &names {
            let history =
                app_history::of_worker(self.store, self.source, self.cluster, name).await?;
            let unsuccessful = match history.unsuccessful() {
                Some(release) if self.is_committed(name, commit, release).await? => Some(release),
                _ => None,
            };
            let report = match unsuccessful.and_then(|it| it.roll.as_ref()) {
                Some(roll) => self.store.report(roll.report).await?,
                None => None,
            };
            let failure = report.as_ref().and_then(|it| it.outcome.failure());
            let running = history.running();
            lines.push(match unsuccessful {
                Some(release) => failure_line(name, release, running, failure),
                None => running_line(name, running, self.health),
            });
        }
        Ok(lines)
    }

    /// Whether the push or the branch still has this release. A revert is no release, so the history ends with the failure.
    async fn is_committed(&self, name: &str, commit: &str, release: &PastRelease) -> Result<bool> {
        let commits = [Some(commit.to_owned()), self.source.last_fetched().await];
        let digest = release.files.digest;
        let finding = self.source.with_app(name, move |reader| {
            let commits = commits.iter().flatten();
            let mut all = commits.filter_map(|it| reader.files(&RolledFiles::whole(it)));
            all.any(|files| files.digest == digest)
        });
        Ok(finding.await?)
    }

    /// A push has no other record of its start than the newest commit that was reported before it.
    async fn pushed(&self, commit: &str, reports: &[Report]) -> Result<BTreeSet<String>> {
        let first = reports.iter().rposition(|it| it.commit == commit);
        let earlier = reports.iter().skip(first.map_or(0, |first| first + 1));
        let earlier = Vec::from_iter(earlier.take(LOOK_BACK).map(|it| it.commit.clone()));
        let own = commit.to_owned();
        let finding = self.source.with_history(move |history| {
            let ancestors = earlier.into_iter().filter(|it| history.contains(&own, it));
            // A certificate is rolled with an older commit while the newest is left out.
            let newest = ancestors.reduce(|one, other| match history.contains(&other, &one) {
                true => other,
                false => one,
            });
            newest.ok_or_else(|| history.stacks(&own))
        });
        Ok(match finding.await? {
            Ok(base) => changed_applications(self.source, &base, commit).await?,
            Err(all) => all,
        })
    }
}

fn failure_line(
    name: &str,
    release: &PastRelease,
    running: Option<&PastRelease>,
    failure: Option<&RollFailure>,
) -> String {
    let (files, running) = (&release.files, running.map(|it| &it.files.version));
    let what = match running.is_some_and(|it| it.is_like(&files.version)) {
        true => format!("the change \"{}\"", clean(&files.subject)),
        false => files.version.name.clone(),
    };
    let why = failure.map(|it| format!(": {}", failed(it).plain()));
    let stays = running.filter(|_| release.fate != ReleaseFate::Stopped);
    let stays = stays.map(|version| format!(" It stays at {}.", version.name));
    let steps = failure
        .map(|it| explanation(&it.message))
        .unwrap_or_default();
    let command = steps.into_iter().find_map(|step| step.command);
    let command = command.map(|command| format!(" Next: {command}"));
    let [why, stays, command] = [why, stays, command].map(Option::unwrap_or_default);
    format!("{name}: {what} is not live{why}.{stays}{command}")
}

fn running_line(
    name: &str,
    running: Option<&PastRelease>,
    health: Option<&ApplicationTable>,
) -> String {
    let Some(version) = running.map(|it| &it.files.version.name) else {
        return format!("{name}: no release is rolled out.");
    };
    let row = health.and_then(|table| table.rows().get(name));
    let worst = row.and_then(|row| row.values().min_by_key(|state| state.health));
    let but = match worst.filter(|state| state.health != ApplicationHealth::Healthy) {
        Some(state) => match &state.reason {
            Some(reason) => format!(", but unhealthy: {}", reason.trim_end_matches('.')),
            None => ", but not known to be healthy".to_owned(),
        },
        None => String::new(),
    };
    format!("{name}: {version} is rolled out{but}.")
}
