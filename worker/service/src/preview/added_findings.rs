//! Separates the findings that a pull request adds from those that the branch has without it. A
//! request is not blamed for earlier faults, and its preview still shows what merging would do.

use tokio_util::sync::CancellationToken;
use windlass_adapters::store::reports::Report;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::Inventory;
use windlass_model::codes::plan::UNFINISHED;
use windlass_model::finding::{Finding, Findings, Severity};
use windlass_model::model::Model;
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::{Blocked, Preview, waits};
use windlass_report::report::public::Public as _;

use super::baseline::{Baseline, first};
use super::read_only_fleet::ReadOnlyFleet;
use super::setup::{Failed, PreviewRunner};
use super::unchanged_secrets::keep_unchanged;
use crate::pipeline::plan::of_pull_request;

/// How many reports are searched for the first merge that could not be rolled.
const REPORTS: u32 = 50;

/// The branch as it is, and its nodes.
#[derive(Clone, Copy)]
pub(super) struct Before<'a> {
    pub(super) base: &'a Baseline,
    /// What was rolled out last.
    pub(super) live: &'a Baseline,
    pub(super) model: &'a Model,
    pub(super) snapshot: &'a Snapshot,
    pub(super) observed: &'a Observed,
}

impl<R: ReadOnlyFleet> PreviewRunner<R> {
    /// Returns the findings that the pull request adds. Errors among the others block every roll of
    /// the branch, and are shown as that.
    pub(super) async fn added(
        &self,
        preview: &mut Preview,
        findings: Findings,
        before: Before<'_>,
        cancel: &CancellationToken,
    ) -> Result<Findings, Failed> {
        let Some(bundle) = &before.base.bundle else {
            return Ok(findings);
        };
        // The preview names a broken base anyway, and findings of nodes amid a roll are temporary.
        let is_amid = findings.iter().any(|found| found.code == UNFINISHED);
        if findings.is_empty() || is_amid || before.base.broken.is_some() {
            return Ok(findings);
        }
        let live = before.live;
        let kept = keep_unchanged(
            bundle,
            live.bundle.as_ref().unwrap_or(bundle),
            before.observed,
        );
        let inventory =
            Inventory::before(live.model.as_deref().unwrap_or(before.model), before.model);
        let plan = of_pull_request(
            before.model,
            &kept,
            before.snapshot,
            before.observed,
            &inventory,
        );
        let mut known = plan.findings;
        known.extend(self.examine(before.model)?);
        if findings.iter().any(is_of_check) {
            known.extend(self.check(bundle, cancel).await);
        }
        let (added, others) = part(findings, &known);
        if others.has_errors() {
            let why = first(&others);
            let since = self.since().await;
            let finding = only_error(&others).cloned().map(Box::new);
            let blocked = Blocked {
                why,
                since,
                finding,
            };
            preview.blocked = Some(blocked.public());
        }
        Ok(added)
    }

    /// The pull request whose merge was the first that could not be rolled, according to this
    /// worker's reports.
    async fn since(&self) -> Option<u64> {
        let store = self.store()?;
        let reports = store.reports(Some(&self.cluster), REPORTS).await.ok()?;
        let is_bad = |report: &&Report| {
            let outcome = &report.outcome;
            match outcome {
                Outcome::Refused { .. } => !waits(outcome),
                Outcome::RolledBack { .. } | Outcome::Stuck { .. } => true,
                _ => false,
            }
        };
        let first = reports.iter().take_while(is_bad).last()?;
        let known = store.pull_requests(&self.cluster).await.ok()?;
        let merged = known
            .iter()
            .find(|known| known.merged.as_ref() == Some(&first.commit));
        merged.map(|known| known.number)
    }
}

/// `None` where there are several. Nodes often have the same.
fn only_error(findings: &Findings) -> Option<&Finding> {
    let errors = findings.iter();
    let mut errors = errors.filter(|found| found.severity == Severity::Error);
    let first = errors.next()?;
    let is_alike = |other: &Finding| (&other.message, &other.at) == (&first.message, &first.at);
    errors.all(is_alike).then_some(first)
}

/// Splits findings into new and known ones. Each known finding matches only once, so a duplicate
/// counts as new.
pub(super) fn part(findings: Findings, known: &Findings) -> (Findings, Findings) {
    let mut known: Vec<&Finding> = known.iter().collect();
    let (mut new, mut old) = (Findings::default(), Findings::default());
    for finding in findings {
        match known.iter().position(|known| is_same(known, &finding)) {
            Some(index) => {
                known.swap_remove(index);
                old.push(finding);
            }
            None => new.push(finding),
        }
    }
    (new, old)
}

/// Compares without line numbers, because lines above may have moved the finding.
fn is_same(one: &Finding, other: &Finding) -> bool {
    let place = |of: &Finding| {
        let file = of.at.as_ref().map(|at| at.file.clone());
        let line = of
            .excerpt
            .as_ref()
            .map(|it| (it.path.clone(), it.text.clone()));
        (file, line)
    };
    let what = |of: &Finding| (of.severity, of.code, of.node.clone(), of.component.clone());
    one.message == other.message && what(one) == what(other) && place(one) == place(other)
}

/// Removes the branch's warnings, but not its errors: with an error nothing is rendered, and the
/// preview must say why.
pub fn without_warnings_of(findings: Findings, base: &Findings) -> Findings {
    let warnings = base.iter().filter(|it| it.severity == Severity::Warning);
    let warnings: Findings = warnings.cloned().collect();
    part(findings, &warnings).0
}

pub(super) fn is_of_check(finding: &Finding) -> bool {
    finding.code.as_str().starts_with("WL30")
}

#[cfg(test)]
mod tests {
    use windlass_model::codes::checks::{CHECK_REFUSED, CHECK_WARNED};
    use windlass_model::finding::Location;

    use super::*;

    #[test]
    fn what_the_branch_had_is_not_the_pull_requests_wherever_it_moved() {
        let nonsense = |line: u32, text: &str| {
            Finding::error(CHECK_REFUSED, "unknown keyword 'nonsense'")
                .at(Location::new(
                    "components/haproxy/haproxy.cfg.tera",
                    line,
                    1,
                ))
                .quoting("/etc/haproxy/haproxy.cfg", line + 30, text)
        };
        let warning = Finding::warning(CHECK_WARNED, "old");
        let known = Findings::from_iter([nonsense(4, "nonsense yes"), warning.clone()]);
        for (found, added) in [
            (vec![nonsense(9, "nonsense yes")], vec![]),
            (
                vec![nonsense(9, "nonsense yes"), nonsense(10, "nonsense yes")],
                vec![nonsense(10, "nonsense yes")],
            ),
            (
                vec![nonsense(4, "nonsense no")],
                vec![nonsense(4, "nonsense no")],
            ),
            (vec![warning.clone()], vec![]),
        ] {
            let (new, _) = part(Findings::from_iter(found), &known);
            assert_eq!(new, Findings::from_iter(added));
        }
        let errors = Findings::from_iter([nonsense(4, "nonsense yes"), warning]);
        assert_eq!(without_warnings_of(errors, &known).len(), 1);
    }
}
