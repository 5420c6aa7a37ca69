//! Finds the warnings that a change causes, in whatever file.

use windlass_model::finding::{Finding, Findings, Severity};

/// Lines move, so only the files of two findings are compared.
pub(crate) fn is_new(finding: &Finding, before: &Findings) -> bool {
    let file = |finding: &Finding| finding.at.as_ref().map(|at| at.file.clone());
    finding.severity == Severity::Warning
        && !before
            .iter()
            .any(|old| old.message == finding.message && file(old) == file(finding))
}
