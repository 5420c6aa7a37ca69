//! The line for each application with which the report of a push ends, if it concerns several.
//! Otherwise the report would name only the application that has failed first.

use std::collections::BTreeSet;

use anyhow::Result;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::Store;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::RollFailure;
use windlass_engine::releases::{AppHistory, BranchHistory as _, PastRelease, ReleaseFate};
use windlass_model::ids::ClusterName;
use windlass_report::report::applications::{ApplicationHealth, ApplicationTable};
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
            let report = match history.unsuccessful().and_then(|it| it.roll.as_ref()) {
                Some(roll) => self.store.report(roll.report).await?,
                None => None,
            };
            let failure = report.as_ref().and_then(|it| it.outcome.failure());
            lines.push(line(name, &history, failure, self.health));
        }
        Ok(lines)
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

/// `failure` is that of the application's unsuccessful release.
fn line(
    name: &str,
    history: &AppHistory,
    failure: Option<&RollFailure>,
    health: Option<&ApplicationTable>,
) -> String {
    let version = |release: &PastRelease| release.files.version.name.clone();
    let running = history.running().map(version);
    if let Some(release) = history.unsuccessful() {
        let why = failure.map(|it| format!(": {}", failed(it).plain()));
        let stays = running.filter(|_| release.fate != ReleaseFate::Stopped);
        let stays = stays.map(|version| format!(" It stays at {version}."));
        let steps = failure
            .map(|it| explanation(&it.message))
            .unwrap_or_default();
        let command = steps.into_iter().find_map(|step| step.command);
        let command = command.map(|command| format!(" Next: {command}"));
        let [why, stays, command] = [why, stays, command].map(Option::unwrap_or_default);
        return format!(
            "{name}: {} is not live{why}.{stays}{command}",
            version(release)
        );
    }
    let Some(version) = running else {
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
