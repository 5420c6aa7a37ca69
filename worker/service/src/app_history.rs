//! Gathers what `AppHistory` is derived from: the reports, their commits, and the nodes' state.

use std::path::Path;

use anyhow::Result;
use windlass_adapters::git::app_files::AppReader;
use windlass_adapters::git::source::{GitSource, cached_files};
use windlass_adapters::queue::EventKind;
use windlass_adapters::store::Store;
use windlass_adapters::store::reports::Report;
use windlass_engine::releases::{AppHistory, AppRoll, ReleaseRoll, RollEnding};
use windlass_model::ids::ClusterName;
use windlass_model::release::RolledFiles;
use windlass_report::report::message::Text;

use crate::daemon::operator_requests::DATABASE;
use crate::deploy::releases::SeenReleases;

/// So many reports are read, which are all that a store keeps.
const REPORTS: u32 = 1000;
/// The database of manual rolls, with their journal.
pub const MANUAL_DATABASE: &str = "rolls.db";

/// The history of the application `name` at this worker. It queries no node.
pub(crate) async fn of_worker(
    store: &Store,
    source: &GitSource,
    cluster: &ClusterName,
    name: &str,
) -> Result<AppHistory> {
    let state = SeenReleases::current_state(store, source, cluster).await?;
    let live = state.and_then(|state| state.live);
    let reports = store.reports(Some(cluster), REPORTS).await?;
    let mirror = source.mirror_dir();
    let deriving = source.with_app(name, move |reader| {
        let rolls = rolls(reader, &reports, &|commit| cached_files(&mirror, commit));
        AppHistory::derive(&rolls, live.and_then(|it| reader.files(&it)).as_ref())
    });
    Ok(deriving.await?)
}

/// The manual rolls and the worker's rolls in a state directory, the oldest first.
pub async fn stored_rolls(
    state: &Path,
    cluster: &ClusterName,
    reader: &mut AppReader,
) -> Result<Vec<AppRoll>> {
    let (mirror, mut all) = (state.join(format!("{cluster}.git")), Vec::new());
    for name in [MANUAL_DATABASE, DATABASE] {
        let file = state.join(name);
        if file.is_file() {
            let reports = Store::open(&file)?.reports(Some(cluster), REPORTS).await?;
            // A manual roll leaves nothing out.
            all.extend(rolls(reader, &reports, &|commit| match name {
                DATABASE => cached_files(&mirror, commit),
                _ => RolledFiles::whole(commit),
            }));
        }
    }
    all.sort_by_key(|it| it.roll.ended);
    Ok(all)
}

/// The commit of its own repository that an application runs, and since when.
pub fn running_code(history: &AppHistory) -> Option<Text> {
    let version = &history.running()?.files.version;
    let subject = version.subject.as_deref().unwrap_or_default();
    let served = history
        .releases
        .iter()
        .rev()
        .filter(|it| it.served.is_some());
    let first = served
        .take_while(|it| it.files.version.is_like(version))
        .last();
    let since = first.and_then(|it| it.served?.from);
    let since = since.map(|time| time.strftime(" since %F %R UTC").to_string());
    Some(Text::commit(version.commit.as_ref()?, subject).words(since.unwrap_or_default()))
}

/// `reports` begin with the newest, and the result with the oldest. `rolled` adds to a commit what
/// its roll has left out.
pub(crate) fn rolls(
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
