//! Gathers what `AppHistory` is derived from: the reports, their commits, and the nodes' state.

use anyhow::Result;
use windlass_adapters::git::app_files::AppReader;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::queue::EventKind;
use windlass_adapters::store::Store;
use windlass_adapters::store::reports::Report;
use windlass_engine::releases::{AppHistory, AppRoll, ReleaseRoll, RollEnding};
use windlass_model::ids::ClusterName;
use windlass_model::release::RolledFiles;

use crate::deploy::releases::SeenReleases;

/// So many reports are read, which are all that a store keeps.
pub const HISTORY_REPORTS: u32 = 1000;

/// The history of the application `name` at this worker. It queries no node.
pub(crate) async fn of_worker(
    store: &Store,
    source: &GitSource,
    cluster: &ClusterName,
    name: &str,
) -> Result<AppHistory> {
    let state = SeenReleases::current_state(store, source, cluster).await?;
    let live = state.and_then(|state| state.live);
    let rolls = worker_rolls(store, source, cluster, name).await?;
    let live = source.with_app(name, move |reader| reader.files(&live?));
    Ok(AppHistory::derive(&rolls, live.await?.as_ref()))
}

/// A worker's rolls, the oldest first.
pub async fn worker_rolls(
    store: &Store,
    source: &GitSource,
    cluster: &ClusterName,
    name: &str,
) -> Result<Vec<AppRoll>> {
    let reports = store.reports(Some(cluster), HISTORY_REPORTS).await?;
    let cache = source.clone();
    let reading = source.with_app(name, move |reader| {
        rolls(reader, &reports, &|commit| cache.cached_files(commit))
    });
    Ok(reading.await?)
}

/// `reports` begin with the newest, and the result with the oldest. `rolled` adds to a commit what
/// its roll has left out.
pub fn rolls(
    reader: &mut AppReader,
    reports: &[Report],
    rolled: &dyn Fn(&str) -> RolledFiles,
) -> Vec<AppRoll> {
    use EventKind::{Certificate, Moved, Order, Sweep, Timer, Turn};
    let automatic = [Moved, Sweep, Timer, Certificate, Order, Turn].map(EventKind::word);
    let reports = reports.iter().rev().filter(|it| !it.is_refused_rollback());
    let rolls = reports.map(|report| AppRoll {
        roll: ReleaseRoll {
            report: report.id,
            name: report.roll.clone(),
            commit: report.commit.clone(),
            started: report.started,
            ended: report.ended,
        },
        ending: RollEnding::of(&report.outcome),
        is_requested: !automatic.contains(&report.trigger.as_str()),
        files: reader.files(&rolled(&report.commit)),
    });
    rolls.collect()
}
