//! Reduces the stored reports to what `engine/releases` reads of them.

use windlass_adapters::store::reports::Report;
use windlass_engine::releases::{ReportSummary, ReportedResult};

pub(crate) fn summarize(reports: &[Report]) -> Vec<ReportSummary> {
    let summaries = reports.iter().map(|report| ReportSummary {
        id: report.id,
        commit: report.commit.clone(),
        bundle: report.bundle,
        result: ReportedResult::of(&report.outcome),
    });
    summaries.collect()
}
