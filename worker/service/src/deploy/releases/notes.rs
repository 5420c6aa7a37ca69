//! The notes in which a worker of 0.5.0 kept its failed releases. They count until the nodes have a
//! record, and are then deleted.

use serde::Deserialize;
use windlass_adapters::git::GitError;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::reports::Report;
use windlass_engine::releases::{
    AppChange, BranchHistory, LeftOutReason, NodeReleases, ReleaseRecord, ReleaseState,
};
use windlass_model::release::{EarlierFiles, RolledFiles, area_of};

const NOTE: &str = "failed-releases";

#[derive(Default, Deserialize)]
struct Note {
    rolled: Option<String>,
    releases: Vec<NotedRelease>,
}

#[derive(Deserialize)]
struct NotedRelease {
    report: Report,
    files: EarlierFiles,
}

/// `None` if they leave nothing out.
pub(super) async fn read(
    source: &GitSource,
    nodes: &[NodeReleases],
) -> Result<Option<ReleaseRecord>, GitError> {
    let Note { rolled, releases } = source.cached(NOTE);
    let newest = nodes.iter().max_by_key(|node| node.generation);
    let Some(newest) = newest.filter(|_| !releases.is_empty()) else {
        return Ok(None);
    };
    // After the owner's rollback, the note names no commit.
    let rolled = rolled.unwrap_or_else(|| newest.files.commit.clone());
    let (mut nodes, cache) = (nodes.to_vec(), source.clone());
    let record = source.with_history(move |history| {
        let noted = |commit: &str| by_area(cache.cached_files(commit), history);
        for node in &mut nodes {
            node.files = noted(&node.files.commit);
        }
        let state = ReleaseState {
            live: Some(noted(&rolled)),
            left_out: releases.into_iter().map(change).collect(),
            ..ReleaseState::default()
        };
        ReleaseRecord::of_notes(state, &nodes)
    });
    record.await.map(Some)
}

pub(super) fn delete(source: &GitSource) {
    source.remove_cached(NOTE);
}

/// The notes list single files. Of a folder's commits, only the oldest has no failed file.
fn by_area(noted: RolledFiles, history: &dyn BranchHistory) -> RolledFiles {
    let mut files = RolledFiles::whole(&noted.commit);
    for (path, commit) in noted.earlier {
        if history.contains(files.origin(&path), &commit) {
            files.earlier.insert(area_of(&path).to_owned(), commit);
        }
    }
    files
}

fn change(NotedRelease { report, files }: NotedRelease) -> AppChange {
    AppChange {
        areas: files.keys().map(|path| area_of(path).to_owned()).collect(),
        commits: vec![report.commit.clone()],
        head: report.commit,
        reason: match report.outcome.waits_for_action() {
            true => LeftOutReason::Waiting,
            false => LeftOutReason::Failed,
        },
        bundle: report.bundle,
    }
}
