//! Reads what the nodes and the reports say about a release. `engine/releases` decides.

use anyhow::Result;
use jiff::Timestamp;
use windlass_engine::follower::ReleaseOutcome;
use windlass_engine::releases::{ReleaseEvidence, VersionStatus};

use super::context::FollowContext;
use crate::daemon::follow::fate::{self, CommitFate};
use crate::deploy::releases::summarize;
use crate::roll::progress::AwaitedCertificate;

const REPORTS: u32 = 200;

/// `commit` has written `version` into the Compose file `file`.
pub(super) async fn of_release(
    context: &FollowContext,
    (commit, version): (&str, &str),
    (stack, file): (&str, &str),
    head: &str,
) -> Result<ReleaseOutcome> {
    let reconciler = &context.deployer.reconciler;
    let (source, store) = (&reconciler.pipeline.source, &reconciler.store);
    let reports = store.reports(Some(&reconciler.cluster), REPORTS).await?;
    let state = Box::pin(reconciler.releases().current()).await?;
    let [commit, version, file, head] = [commit, version, file, head].map(str::to_owned);
    let outcome = source.with_history(move |history| {
        let text = |of: &str| String::from_utf8(history.snapshot(of)?.file(&file)?.to_vec()).ok();
        // The owner may have corrected a variable since. A release that changed nothing is in no file.
        let has_version = |other: &str| {
            text(other).is_some_and(|it| it.contains(&version) || Some(it) == text(&commit))
        };
        let status = state.version_status((&commit, &head), &file, has_version);
        let is_replaced = status == VersionStatus::Replaced;
        let obstacle = match fate::of_commit(&commit, &head, is_replaced, &reports) {
            CommitFate::Failed(report) => Some(report.id),
            _ => None,
        };
        let summaries = summarize(&reports);
        let evidence = ReleaseEvidence {
            status,
            commit: &commit,
            live: state.live.as_ref().map(|live| live.commit.as_str()),
            reports: &summaries,
            obstacle,
        };
        evidence.outcome()
    });
    Ok(match outcome.await? {
        ReleaseOutcome::Live(report) if awaits_certificate(context, stack, report) => {
            ReleaseOutcome::Pending
        }
        outcome => outcome,
    })
}

/// Whether the stack's site lacks its certificate, or the worker has yet to check that after this roll.
fn awaits_certificate(context: &FollowContext, stack: &str, report: Option<i64>) -> bool {
    let observations = context.deployer.reconciler.roller.live.observations();
    let progress = observations.get(&context.cluster.name).progress;
    let is_missing = matches!(
        &progress.certificate,
        Some(AwaitedCertificate::Ordered(name) | AwaitedCertificate::Issued(name))
            if name.as_str() == stack && !progress.is_stalled(Timestamp::now())
    );
    is_missing || (context.config.acme.is_some() && report > progress.seen)
}
