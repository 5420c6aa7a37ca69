//! Serves `windlass status --wait` in an application's checkout: waits until each stack that follows
//! the commit has it in the cluster's repository, and then follows that roll.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Result;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use windlass_engine::follower::ReleaseOutcome;
use windlass_model::model::follow_rule;
use windlass_report::report::message::Message;
use windlass_report::report::terminal::Layout;

use super::session::{FETCH_PAUSE, FollowUpdate, Follower, TICK};
use super::{application_ending, ending};
use crate::app_history::revived_settings;
use crate::daemon::app_follow::awaited::{AwaitedCommit, CommitStanding};
use crate::daemon::app_follow::context::FollowContext;
use crate::daemon::app_follow::obstacles::ReleaseDelay;
use crate::overview::short_status::StatusVerdict;
use crate::roll::progress::STALLED_AFTER;

/// The source is queried again after this time, because a force push may have removed the commit.
const QUERY_PAUSE: Duration = Duration::from_secs(30);
/// Until the woken follower has tried again, it shows the problem of its last attempt.
const RETRY: Duration = Duration::from_secs(5);
/// A forge lists a commit's CI jobs within this time.
const CI_START: Duration = Duration::from_mins(2);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ApplicationCommit {
    /// A full id.
    pub commit: String,
    /// The `repository_key` of each address that the checkout has.
    pub repositories: Vec<String>,
    /// If no stack follows those, the cluster's newest commit is meant.
    pub is_optional: bool,
}

type Reading = Result<CommitStanding, Message>;

pub(in crate::daemon) async fn serve(
    mut follower: Follower<'_>,
    context: &Arc<FollowContext>,
    wanted: ApplicationCommit,
    layout: Layout,
) -> Result<()> {
    let _counted = follower.deployer.followers.subscribe();
    let source = &follower.deployer.reconciler.pipeline.source;
    let head = match source.fetch().await {
        Ok(head) => head,
        Err(_) if wanted.is_optional => return Box::pin(follower.serve(None, layout)).await,
        Err(error) => {
            let text = layout.message(&ending::unfetched(&error));
            let end = FollowUpdate::End(text, StatusVerdict::Findings);
            return follower.send(&end).await;
        }
    };
    let rules = follow_rule::of_repositories(&source.snapshot(&head).await?, &wanted.repositories);
    if rules.is_empty() && wanted.is_optional {
        return Box::pin(follower.serve(None, layout)).await;
    }
    let mut stacks = Vec::new();
    for rule in rules {
        let mut awaited = AwaitedCommit::new(context, rule, &wanted.commit);
        awaited.wake_follower();
        let reading = awaited.standing(&head).await;
        stacks.push((awaited, reading));
    }
    let nearest = stacks.iter().map(distance).min();
    stacks.retain(|stack| Some(distance(stack)) == nearest);
    let mut ends = Vec::new();
    for (mut awaited, reading) in stacks {
        let following = follow_stack(&mut follower, &mut awaited, (head.clone(), reading));
        ends.push(Box::pin(following).await?);
    }
    if ends.is_empty() {
        let message = application_ending::not_followed(&wanted.repositories);
        ends.push((message, StatusVerdict::Findings));
    }
    let texts = Vec::from_iter(ends.iter().map(|(message, _)| layout.message(message)));
    let worst = ends.iter().map(|(_, verdict)| *verdict).max();
    let end = FollowUpdate::End(texts.join("\n"), worst.unwrap_or(StatusVerdict::Findings));
    follower.send(&end).await
}

/// Of stacks that follow different branches, only the nearest count: a push to `staging` is not
/// about the stack that follows `main`.
fn distance((awaited, reading): &(AwaitedCommit, Reading)) -> u8 {
    match reading {
        Ok(CommitStanding::Elsewhere) => 2,
        Ok(_) if awaited.is_superseded => 1,
        Ok(_) | Err(_) => 0,
    }
}

/// `first` is a commit of the cluster, and what was read there.
async fn follow_stack(
    follower: &mut Follower<'_>,
    awaited: &mut AwaitedCommit,
    first: (String, Reading),
) -> Result<(Message, StatusVerdict)> {
    let (head, reading) = await_release(follower, awaited, first).await?;
    let message = match reading {
        Ok(CommitStanding::Released(version, how)) => {
            let change = awaited.last_change(&head).await?;
            // The time of a long CI is no stalled roll.
            follower.came = Timestamp::now();
            let mut roll = Box::pin(follower.follow(Some(change.clone()))).await?;
            let outcome = Box::pin(awaited.outcome(&change, &version)).await?;
            let (stack, commit) = (&awaited.rule.stack, &awaited.commit);
            if matches!(outcome, ReleaseOutcome::Live(_)) {
                let reconciler = &follower.deployer.reconciler;
                let (store, source) = (&reconciler.store, &reconciler.pipeline.source);
                let revived = revived_settings(store, source, &reconciler.cluster, stack.as_str());
                match Box::pin(revived).await {
                    Ok(sentence) => roll.0.about.extend(sentence),
                    Err(error) => tracing::warn!(%error, "cannot read the application's releases"),
                }
            }
            return Ok(application_ending::rolled(
                stack,
                (commit, &version, how),
                outcome,
                roll,
            ));
        }
        Ok(CommitStanding::Elsewhere) => {
            application_ending::elsewhere(&awaited.rule, &awaited.commit)
        }
        Ok(CommitStanding::RolledBack(version)) => {
            application_ending::rolled_back(&awaited.rule.stack, &version)
        }
        Ok(CommitStanding::Unreleased(version)) => match awaited.delay(&version) {
            Some(delay) => delay.into_message(),
            None => application_ending::stalled(&awaited.rule.stack, &version),
        },
        Err(message) => message,
    };
    Ok((message, StatusVerdict::Findings))
}

/// The result is `Unreleased` only if further waiting is of no use.
async fn await_release(
    follower: &mut Follower<'_>,
    awaited: &mut AwaitedCommit,
    (mut head, mut reading): (String, Reading),
) -> Result<(String, Reading)> {
    let reconciler = &follower.deployer.reconciler;
    let (source, began) = (&reconciler.pipeline.source, Instant::now());
    let (mut fetched, mut queried, mut advanced) = (began, began, began);
    while let Ok(CommitStanding::Unreleased(version)) = reading.clone() {
        let delay = awaited.delay(&version);
        let runs_ci = matches!(delay, Some(ReleaseDelay::RunningCi(_)));
        let progress = follower
            .api
            .live
            .observations()
            .progress(&reconciler.cluster);
        if runs_ci || progress.has_event {
            advanced = Instant::now();
        }
        let is_over = match delay {
            Some(ReleaseDelay::Lasting(_)) => began.elapsed() > RETRY,
            Some(ReleaseDelay::NoCi(_)) => began.elapsed() > CI_START,
            _ => advanced.elapsed() > STALLED_AFTER.unsigned_abs(),
        };
        let words = match delay {
            Some(delay) => delay.into_message().headline.plain(),
            None if progress.has_event => format!("{version:.7} waits for the current roll"),
            None => format!(
                "waiting for the release of {} {version:.7}",
                awaited.rule.stack
            ),
        };
        follower.send(&FollowUpdate::Waiting(words)).await?;
        tokio::time::sleep(TICK).await;
        // Another worker's release shows only after a fetch.
        let may_be_remote = follower.api.queue.is_shared() && !runs_ci;
        if is_over || (may_be_remote && fetched.elapsed() > FETCH_PAUSE) {
            drop(source.fetch_once().await);
            fetched = Instant::now();
        }
        let moved = source.last_fetched().await.filter(|last| *last != head);
        if moved.is_some() || queried.elapsed() > QUERY_PAUSE {
            head = moved.unwrap_or(head);
            // If an outage lasts, the follower reports it.
            reading = awaited.standing(&head).await.or(reading);
            queried = Instant::now();
        }
        if is_over && reading == Ok(CommitStanding::Unreleased(version)) {
            break;
        }
    }
    Ok((head, reading))
}
