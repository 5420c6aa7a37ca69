//! Gathers what `AppHistory` is derived from: the reports, their commits, and the nodes' state.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Result;
use windlass_adapters::git::app_files::AppReader;
use windlass_adapters::git::source::{GitSource, known_files};
use windlass_adapters::queue::EventKind;
use windlass_adapters::store::Store;
use windlass_adapters::store::reports::Report;
use windlass_engine::releases::{AppFiles, AppHistory, AppRoll, ReleaseRoll, RollEnding};
use windlass_model::ids::ClusterName;
use windlass_model::release::RolledFiles;
use windlass_report::report::message::Text;

use crate::daemon::operator_requests::DATABASE;
use crate::deploy::releases::SeenReleases;

/// So many reports are read, which are all that a store keeps.
const REPORTS: u32 = 1000;
const MOST_LISTED: usize = 5;
/// The database of manual rolls, with their journal.
pub const MANUAL_DATABASE: &str = "rolls.db";

/// Reports with the files that they have rolled, the oldest first. They are read once for all applications.
#[derive(Default)]
pub struct ReportedRolls(Vec<(AppRoll, RolledFiles)>);

impl ReportedRolls {
    /// `reports` begin with the newest. `known` adds to a commit what its last roll has left out.
    pub(crate) fn of(reports: &[Report], known: &dyn Fn(&str) -> Option<RolledFiles>) -> Self {
        use EventKind::{Certificate, Moved, Order, Sweep, Timer, Turn};
        let automatic = [Moved, Sweep, Timer, Certificate, Order, Turn].map(EventKind::word);
        let (mut rolls, mut retried) = (Vec::new(), BTreeSet::new());
        for report in reports.iter().filter(|it| !it.is_refused_rollback()) {
            let (ending, files) = (RollEnding::of(&report.outcome), known(&report.commit));
            // A retry includes the failed releases, and replaces the record of its commit's earlier rolls.
            let is_requested = !automatic.contains(&report.trigger.as_str());
            let is_recorded = files.is_some() && !retried.contains(&report.commit);
            if is_requested && ending == RollEnding::RolledOut {
                retried.insert(&report.commit);
            }
            let roll = AppRoll {
                roll: ReleaseRoll {
                    report: report.id,
                    name: report.roll.clone(),
                    commit: report.commit.clone(),
                    by: report.by.clone(),
                    started: report.started,
                    ended: report.ended,
                },
                ending,
                has_known_files: is_requested || is_recorded,
                is_renewal: report.trigger == Certificate.word(),
                files: None,
            };
            rolls.push((
                roll,
                files.unwrap_or_else(|| RolledFiles::whole(&report.commit)),
            ));
        }
        rolls.reverse();
        Self(rolls)
    }

    pub(crate) async fn of_worker(
        store: &Store,
        source: &GitSource,
        cluster: &ClusterName,
    ) -> Result<Self> {
        let (reports, mirror) = (
            store.reports(Some(cluster), REPORTS).await?,
            source.mirror_dir(),
        );
        let reading = move || Self::of(&reports, &|commit| known_files(&mirror, commit));
        Ok(tokio::task::spawn_blocking(reading).await?)
    }

    /// The manual rolls and the worker's rolls in a state directory.
    pub async fn stored(state: &Path, cluster: &ClusterName) -> Result<Self> {
        let (mirror, mut all) = (state.join(format!("{cluster}.git")), Vec::new());
        for name in [MANUAL_DATABASE, DATABASE] {
            let file = state.join(name);
            if file.is_file() {
                let reports = Store::open(&file)?.reports(Some(cluster), REPORTS).await?;
                // A manual roll leaves nothing out.
                let rolls = Self::of(&reports, &|commit| match name {
                    DATABASE => known_files(&mirror, commit),
                    _ => Some(RolledFiles::whole(commit)),
                });
                all.extend(rolls.0);
            }
        }
        all.sort_by_key(|(it, _)| it.roll.ended);
        Ok(Self(all))
    }

    /// With the files of the reader's application.
    pub fn of_app(&self, reader: &mut AppReader) -> Vec<AppRoll> {
        let rolls = self.0.iter().map(|(roll, rolled)| AppRoll {
            files: reader.files(rolled),
            ..roll.clone()
        });
        rolls.collect()
    }
}

/// The history of the application `name` at this worker. It queries no node.
pub(crate) async fn of_worker(
    store: &Store,
    source: &GitSource,
    cluster: &ClusterName,
    name: &str,
) -> Result<AppHistory> {
    let state = SeenReleases::current_state(store, source, cluster).await?;
    let live = state.and_then(|state| state.live);
    let reported = ReportedRolls::of_worker(store, source, cluster).await?;
    let deriving = source.with_app(name, move |reader| {
        let rolls = reported.of_app(reader);
        AppHistory::derive(&rolls, live.and_then(|it| reader.files(&it)).as_ref())
    });
    Ok(deriving.await?)
}

/// Names the settings that were reported as rolled back, and have gone live with the running release.
pub(crate) async fn revived_settings(
    store: &Store,
    source: &GitSource,
    cluster: &ClusterName,
    name: &str,
) -> Result<Option<Text>> {
    let history = of_worker(store, source, cluster, name).await?;
    let finding = source.with_app(name, move |reader| {
        history.revived_settings(|before, running| reader.changes_since(&running.commit, before))
    });
    let revived = finding.await?;
    let words = "These changes were rolled back earlier, and have now taken effect too: ";
    Ok((!revived.is_empty()).then(|| {
        Text::from(words)
            .join(listed_changes(revived.iter()))
            .ended()
    }))
}

/// The newest first, because a long list is cut.
pub fn listed_changes<'a>(changes: impl DoubleEndedIterator<Item = &'a AppFiles>) -> Text {
    let quoted = changes.rev().map(|it| format!("\"{}\"", it.subject));
    Text::list(quoted, MOST_LISTED)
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
