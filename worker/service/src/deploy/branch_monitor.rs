//! Polls the watched branch during a roll, and whenever a webhook arrives. Otherwise the commit
//! that fixes a failing gate would wait in the queue behind the roll that waits for this gate.

use std::convert::Infallible;
use std::time::Duration;

use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::git::source::GitSource;
use windlass_engine::plan::Plan;
use windlass_model::model::OnNewerCommit;

use super::newer_commit::NewerCommitWatch;
use crate::roll::RollSignals;

const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Between two polls, however many webhooks arrive.
const MIN_PAUSE: Duration = Duration::from_secs(1);
/// For the poll before a turn. An unreachable remote must not delay the roll.
const FIRST_POLL_TIMEOUT: Duration = Duration::from_secs(10);

/// Carries out `roll`, and signals a newer commit to it through `signals`.
pub(super) async fn run_watching_branch<T>(
    source: &GitSource,
    newer: &NewerCommitWatch,
    (commit, signals): (&str, &RollSignals),
    roll: impl Future<Output = T>,
) -> T {
    let _rolling = newer.watch_roll(commit, signals);
    tokio::select! {
        done = roll => done,
        never = poll_forever(source, newer, commit) => match never {},
    }
}

/// Polls before a turn, which may be shorter than the time between two polls. Where the policy
/// stops a roll for a newer commit, the worker must notice that commit before the turn begins.
pub(super) async fn look_before_turn(source: &GitSource, newer: &NewerCommitWatch, plan: &Plan) {
    if plan.on_newer_commit == OnNewerCommit::Stop {
        let head = plan.head();
        // After a timeout the turn begins, and the polls beside it notice the commit.
        let _ = tokio::time::timeout(FIRST_POLL_TIMEOUT, poll_once(source, newer, head)).await;
    }
}

async fn poll_forever(source: &GitSource, newer: &NewerCommitWatch, commit: &str) -> Infallible {
    loop {
        tokio::select! {
            () = tokio::time::sleep(POLL_INTERVAL) => {}
            () = newer.woken() => {}
        }
        poll_once(source, newer, commit).await;
        tokio::time::sleep(MIN_PAUSE).await;
    }
}

async fn poll_once(source: &GitSource, newer: &NewerCommitWatch, commit: &str) {
    // The watcher logs an unreachable remote.
    let Ok(head) = source.fetch_once().await else {
        return;
    };
    let contains =
        head != commit && matches!(source.step(commit, &head).await, Ok(BranchMove::Forward));
    newer.record_head(&head, contains);
}
