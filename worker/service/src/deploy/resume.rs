//! Finishes, or takes back, the roll that this worker left when it died, and reports one that ended
//! without a report. This comes before any other work, so that no roll begins on half-changed
//! nodes.

use jiff::Timestamp;

use super::fleet::Fleet;
use super::report::Reports;
use super::results::ReportDraft;
use super::roller::Roller;
use crate::pipeline::branch::Pipeline;
use crate::pipeline::error::EventError;
use crate::roll::{Journal as _, RollPermit, StoreJournal};

pub(super) async fn resume<F: Fleet>(
    permit: &RollPermit,
    roller: &Roller<F>,
    pipeline: &Pipeline,
    reports: Reports<'_>,
) -> Result<(), EventError> {
    let Reports { cluster, store, .. } = reports;
    let journal = StoreJournal::new(store.clone());
    if let Some(unreported) = journal.unreported(cluster).await? {
        let ended = ReportDraft::of_plan(&unreported.plan, unreported.outcome);
        let trigger = ("resumed", false);
        reports.remember(ended, trigger, unreported.begun).await?;
    }
    let Some(open) = journal.unfinished(cluster).await? else {
        return Ok(());
    };
    open.plan.format.check()?;
    let commit = open.plan.commit.clone();
    tracing::warn!(%cluster, commit, "resuming an unfinished roll");
    let started = Timestamp::now();
    let model = pipeline.model_of(&commit).await?;
    let signals = roller.signals();
    let driver = roller.driver(roller.nodes(&model)?, journal, &signals);
    let resuming = driver.resume(permit, cluster);
    let resumed = roller.run_watching_branch(&pipeline.source, &open.plan, &signals, resuming);
    if let Some(outcome) = resumed.await? {
        let ended = ReportDraft::of_plan(&open.plan, outcome);
        let trigger = ("resumed", false);
        reports.remember(ended, trigger, started).await?;
    }
    Ok(())
}
