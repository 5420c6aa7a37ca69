//! What the nodes hold differently after two rolls. Both commits are rendered again, with today's
//! secrets and certificates, so that only what the repository changed is shown.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use anyhow::Context as _;
use axum::Extension;
use axum::extract::Query;
use axum::response::Response;
use parking_lot::Mutex;
use serde::Deserialize;
use tokio::sync::Semaphore;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::secrets::Directories;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::ClusterName;
use windlass_report::report::alike;
use windlass_report::report::diff::{self, Fingerprints, SharedDiff};
use windlass_report::report::message::Text;

use super::diff::folded;
use super::history::MOST_REPORTS;
use super::layout;
use super::top::Top;
use super::view::{MOST_ROWS, PageView, digits, missing};
use crate::overview::headline::StateMark;
use crate::pipeline::prepare::{self, PipelineCache, RenderedCommit};

/// Rendering takes a core, which rolls need too.
static RENDERING: Semaphore = Semaphore::const_new(1);
/// Of all differences together; further files are counted.
const MOST_BYTES: usize = 120_000;
/// About what a line's row, numbers and marks add to it.
const ROW_BYTES: usize = 80;
/// A page that is open is read again with every event.
const KEPT: usize = 4;

/// Where each cluster's commits are read; an extension of each request. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct CommitSources {
    sources: Arc<Mutex<BTreeMap<ClusterName, (GitSource, Directories)>>>,
    /// The latest first.
    kept: Arc<Mutex<VecDeque<Arc<Comparison>>>>,
}

#[derive(Debug)]
struct Comparison {
    /// The ids of the two reports.
    of: (i64, i64),
    all: usize,
    shown: usize,
    html: String,
}

/// Ids of reports. Without `from`: the last one before `to` that ended well.
#[derive(Debug, Deserialize)]
pub(super) struct Compared {
    from: Option<i64>,
    to: i64,
}

impl CommitSources {
    pub(crate) fn add(&self, cluster: &ClusterName, source: GitSource, directories: Directories) {
        self.sources
            .lock()
            .insert(cluster.clone(), (source, directories));
    }

    pub(crate) fn of(&self, cluster: &ClusterName) -> anyhow::Result<(GitSource, Directories)> {
        let known = self.sources.lock().get(cluster).cloned();
        known.context("the worker is starting")
    }

    /// `None` where a commit cannot be rendered.
    async fn compare(&self, from: &Report, to: &Report) -> anyhow::Result<Option<Arc<Comparison>>> {
        let of = (from.id, to.id);
        if let Some(kept) = self.kept.lock().iter().find(|own| own.of == of) {
            return Ok(Some(Arc::clone(kept)));
        }
        let (Some(old), Some(new)) = (self.render(from).await?, self.render(to).await?) else {
            return Ok(None);
        };
        let mut diffs = differences(&old, &new);
        let (all, mut room) = (diffs.len(), MOST_BYTES);
        diffs.retain(|own| {
            let diff = own.file.diff.as_deref().unwrap_or_default();
            let left = room.checked_sub(diff.len() + (diff.lines().count() + 2) * ROW_BYTES);
            room = left.unwrap_or(room);
            left.is_some()
        });
        diffs.truncate(MOST_ROWS);
        let groups = alike::groups(&diffs, &alike::addresses(&new.model));
        let comparison = Arc::new(Comparison {
            of,
            all,
            shown: diffs.len(),
            html: folded(&diffs, &groups, &[]),
        });
        let mut kept = self.kept.lock();
        kept.push_front(Arc::clone(&comparison));
        kept.truncate(KEPT);
        Ok(Some(comparison))
    }

    /// No trial with limits, as for a new commit: one with a bundle in its report has passed it.
    async fn render(&self, report: &Report) -> anyhow::Result<Option<RenderedCommit>> {
        let (source, directories) = self.of(&report.cluster)?;
        let permit = RENDERING.acquire().await?;
        let Ok(snapshot) = source.rolled_snapshot(&report.commit).await else {
            return Ok(None);
        };
        let prepared = tokio::task::spawn_blocking(move || {
            let _until_done = permit;
            prepare::render(Arc::new(snapshot), &directories, &PipelineCache::default())
        });
        Ok(prepared.await??.rendered)
    }
}

pub(super) async fn show(
    view: PageView,
    Extension(sources): Extension<CommitSources>,
    Query(compared): Query<Compared>,
) -> Response {
    let (from, to) = match reports(&view, &compared).await {
        Ok(Some(both)) => both,
        Ok(None) => return missing("There is no such roll, or it was too old to be kept."),
        Err(error) => return layout::failed(&error),
    };
    let main = main(&view, &sources, from.as_ref(), &to).await;
    view.respond("history", &Text::commit(&to.commit, &to.subject), main)
}

async fn reports(
    view: &PageView,
    compared: &Compared,
) -> anyhow::Result<Option<(Option<Report>, Report)>> {
    let cluster = &view.known().cluster;
    let mut all = view.api.store.reports(Some(cluster), MOST_REPORTS).await?;
    all.retain(|own| own.bundle.is_some());
    let mut since = all.iter().skip_while(|own| own.id != compared.to);
    let Some(to) = since.next() else {
        return Ok(None);
    };
    let from = match compared.from {
        Some(id) => all.iter().find(|own| own.id == id),
        None => since.find(|own| {
            let is_well = matches!(
                own.outcome,
                Outcome::RolledOut { .. } | Outcome::Unchanged { .. }
            );
            is_well && own.commit != to.commit
        }),
    };
    let is_found = from.is_some() || compared.from.is_none();
    Ok(is_found.then(|| (from.cloned(), to.clone())))
}

async fn main(
    view: &PageView,
    sources: &CommitSources,
    from: Option<&Report>,
    to: &Report,
) -> anyhow::Result<String> {
    let said = |words: &str| Top::plain(StateMark::Wait, &words.into()).unmarked();
    let Some(from) = from else {
        return said("The history has no earlier commit to compare it with").render();
    };
    let Some(comparison) = sources.compare(from, to).await? else {
        return said("One of the two commits cannot be rendered any more").render();
    };
    let (all, [before, after]) = (comparison.all, [from, to].map(|own| digits(&own.commit)));
    let mut top = said(&match all {
        0 => format!("`{before}` and `{after}` give the nodes the same files"),
        _ => format!("How the files of `{after}` differ from those of `{before}`"),
    });
    let [before, after] = [from, to].map(|own| view.credited(&own.commit, &own.subject));
    top.add(&format!("From {before} to {after}."));
    if comparison.shown < all {
        let left_out = all - comparison.shown;
        top.add(&format!("There is no room for {left_out} of {all} differences: <code>windlass diff</code> shows all."));
    }
    Ok(top.render()? + &comparison.html)
}

fn differences(old: &RenderedCommit, new: &RenderedCommit) -> Vec<SharedDiff> {
    let (old, new) = (&old.bundle.releases, &new.bundle.releases);
    // A new key each time: fingerprints show whether two secrets on this page are equal, and no more.
    let key = uuid::Uuid::new_v4().into_bytes();
    let nodes = new.keys().chain(old.keys()).map(|node| {
        let files = diff::releases(old.get(node), new.get(node), &Fingerprints(&key));
        (node.clone(), files)
    });
    diff::shared(&nodes.collect_map())
}
