//! Gathers an application's history for a command: from the nodes, the worker, and this machine's rolls.

use std::collections::{BTreeMap, BTreeSet};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::time::timeout;
use windlass_adapters::git::app_files::AppReader;
use windlass_adapters::node::Nodes;
use windlass_engine::observed::Observed;
use windlass_engine::releases::{
    AppChange, AppFiles, AppHistory, AppRoll, ReleaseRecord, ReleaseState,
};
use windlass_engine::stored::node_releases;
use windlass_model::ids::{NodeName, is_full_commit};
use windlass_model::model::Model;
use windlass_model::release::{ReleaseMeta, RolledFiles};
use windlass_model::snapshot::Snapshot;
use windlass_report::report::escape::clean_lines;
use windlass_service::app_history::ReportedRolls;
use windlass_service::roll::observe;

use crate::checkout::Checkout;
use crate::remote_worker::{WorkerLink, has_worker};
use crate::runtime::runtime;

const READ_PREVIOUS: &str = r#"cat "${WINDLASS_ROOT:-/var/lib/windlass}/previous/release.json""#;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum HistoryDepth {
    /// What runs and what has failed, for which the nodes suffice.
    Present,
    /// The same for a remark, in a command that CI runs without access to the nodes.
    Glance,
    Whole,
}

impl HistoryDepth {
    /// How long the command waits for the nodes, and for each answer of a worker.
    fn patience(self) -> Duration {
        match self {
            Self::Glance => Duration::from_secs(4),
            // A shorter time would take a slow login through a jump node for no answer.
            Self::Present => Duration::from_secs(6),
            Self::Whole => Duration::from_secs(15),
        }
    }

    /// A CI job that releases needs only the right to push, and its failed logins could get it banned.
    fn may_log_in(self, session: &Checkout) -> bool {
        self != Self::Glance || session.names_key() || std::env::var_os("CI").is_none()
    }
}

pub(crate) struct AppRecords {
    pub(crate) history: AppHistory,
    pub(crate) state: ReleaseState,
    /// The changes of all applications whose rolls have failed, as the nodes record them.
    pub(crate) failed: Vec<AppChange>,
    /// The application's files on the nodes.
    pub(crate) live: Option<AppFiles>,
    /// Whether the nodes or a worker have confirmed the history. This machine's rolls may be outdated.
    pub(crate) is_confirmed: bool,
    pub(crate) gap: Option<RecordGap>,
    pub(crate) reader: AppReader,
}

/// Why it is unknown what the nodes run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecordGap {
    /// The cluster has real nodes, and none of them responds.
    Unreachable,
    /// As in a shallow clone.
    MissingCommit,
}

#[derive(Default)]
struct NodeAnswers {
    observed: Observed,
    /// The files of the release that the latest turn has replaced.
    previous: Option<RolledFiles>,
}

impl AppRecords {
    pub(crate) fn read(session: &Checkout, name: &str, depth: HistoryDepth) -> Result<Self> {
        let model = sound_model(session)?;
        let mut reader = AppReader::of_checkout(session.repo(), name)?;
        let (runtime, real) = (runtime()?, session.without_examples(&model));
        let mut answers = NodeAnswers::default();
        let querying = async {
            let query = Box::pin(query_nodes(session, &real, depth, &mut answers));
            timeout(depth.patience(), query).await
        };
        runtime.block_on(querying).unwrap_or(Ok(()))?;
        let local = runtime.block_on(local_rolls(session, &model));
        let local = local.map(|reported| reported.of_app(&mut reader));
        let mut rolls = or_warning(session, "this machine's", local).unwrap_or_default();
        let remote = (depth == HistoryDepth::Whole).then(|| worker_rolls(session, name));
        let remote = remote.flatten();
        let state = release_state(&answers.observed);
        let live = state.live.as_ref().and_then(|files| reader.files(files));
        let is_confirmed = live.is_some() || remote.is_some();
        let known = BTreeSet::from_iter(rolls.iter().map(|it| it.roll.name.clone()));
        let remote = remote.into_iter().flatten();
        rolls.extend(remote.filter(|it| !known.contains(&it.roll.name)));
        rolls.sort_by_key(|it| it.roll.ended);
        let mut history = AppHistory::derive(&rolls, live.as_ref());
        let previous = answers.previous.and_then(|files| reader.files(&files));
        // After a rollback, the nodes' previous release has the version that was left.
        if let Some((previous, live)) = previous.zip(live.as_ref())
            && !reader.has_had(&previous.commit, &live.version)
        {
            history.add_predecessor(previous);
        }
        let is_unreachable = !real.nodes.is_empty() && answers.observed.states().count() == 0;
        let gap = match &state.live {
            Some(files) if !reader.has_commits(files) => Some(RecordGap::MissingCommit),
            _ => is_unreachable.then_some(RecordGap::Unreachable),
        };
        Ok(Self {
            gap,
            failed: failed_changes(&answers.observed, &state),
            history,
            state,
            live,
            is_confirmed,
            reader,
        })
    }
}

pub(crate) fn sound_model(session: &Checkout) -> Result<Arc<Model>> {
    let sound = session.last_sound().map(|(model, _)| model);
    sound.context("this is no cluster repository with a valid commit: go there, or give -C")
}

pub(crate) fn release_state(observed: &Observed) -> ReleaseState {
    let nodes = node_releases(observed, &BTreeMap::new());
    let record = ReleaseRecord::newest(&nodes).cloned().unwrap_or_default();
    record.state(&nodes)
}

fn failed_changes(observed: &Observed, state: &ReleaseState) -> Vec<AppChange> {
    let nodes = node_releases(observed, &BTreeMap::new());
    let stopped = ReleaseRecord::newest(&nodes).map(|record| record.stopped(&nodes));
    let left_out = state.left_out.iter().filter(|it| !it.is_untried());
    left_out
        .chain(stopped.unwrap_or_default())
        .cloned()
        .collect()
}

/// The definitions that the nodes run.
pub(crate) fn live_snapshot(session: &Checkout, live: &RolledFiles) -> Result<Snapshot> {
    let read = |commit: &str| {
        let snapshot = is_full_commit(commit).then(|| session.snapshot(Some(commit)).ok());
        let snapshot = snapshot.flatten().map(Arc::unwrap_or_clone);
        snapshot.context("this checkout lacks the commit that the nodes run")
    };
    live.compose(read(&live.commit)?, read)
}

/// The rolls in the state directory.
pub(crate) async fn local_rolls(session: &Checkout, model: &Model) -> Result<ReportedRolls> {
    match session.existing_state() {
        Some(state) => ReportedRolls::stored(&state, &model.cluster.name).await,
        None => Ok(ReportedRolls::default()),
    }
}

/// Fills in `answers` step by step, so that a timeout loses only the rest.
async fn query_nodes(
    session: &Checkout,
    model: &Model,
    depth: HistoryDepth,
    answers: &mut NodeAnswers,
) -> Result<()> {
    if model.nodes.is_empty() || session.ssh_key().is_err() || !depth.may_log_in(session) {
        return Ok(());
    }
    let nodes = session.nodes(model)?;
    observe::first_answers(&*nodes, model, &mut answers.observed).await;
    if depth == HistoryDepth::Whole {
        answers.previous = previous_release(&nodes, &answers.observed).await;
    }
    Ok(())
}

async fn previous_release(nodes: &Nodes, observed: &Observed) -> Option<RolledFiles> {
    let releases = node_releases(observed, &BTreeMap::new());
    // Any other node has no turn for most releases, so its previous one may be far older.
    let runs_stacks = |name: &NodeName| {
        let release = observed.state(name).and_then(|it| it.current.as_ref());
        let mut components = release.into_iter().flat_map(|it| &it.components);
        components.any(|it| it.name.as_str() == "stacks")
    };
    let nodes_with_stacks = releases.iter().filter(|node| runs_stacks(&node.name));
    let newest = nodes_with_stacks.max_by_key(|node| node.generation)?;
    let command = nodes.root_command(&newest.name, READ_PREVIOUS, &[], false);
    let mut command = command.await.ok()?;
    let reading = command.stdin(Stdio::null()).kill_on_drop(true).output();
    let release = ReleaseMeta::from_json(&reading.await.ok()?.stdout).ok()?;
    Some(RolledFiles::of_release(&release))
}

/// `None` if there is no worker on another machine, or none responds.
fn worker_rolls(session: &Checkout, name: &str) -> Option<Vec<AppRoll>> {
    if session.is_worker_mirror() || !has_worker(session) {
        return None;
    }
    let words = ["app", "releases", name, "--rolls"].map(str::to_owned);
    let rolls = WorkerLink::open_with(session, Some(HistoryDepth::Whole.patience()))
        .and_then(|link| Ok(serde_json::from_str(&link.windlass_output(&words)?)?));
    or_warning(session, "the worker's", rolls)
}

/// The other sources may suffice, and a rollback is urgent.
fn or_warning(
    session: &Checkout,
    whose: &str,
    rolls: Result<Vec<AppRoll>>,
) -> Option<Vec<AppRoll>> {
    let warn = |error: &anyhow::Error| {
        let text = format!("warning: cannot read {whose} history: {error:#}");
        session.console().error(&clean_lines(&text));
    };
    rolls.inspect_err(warn).ok()
}
