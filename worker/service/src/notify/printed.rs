//! Takes what checks printed out of a refusal that is announced. It may hold secrets that no rule can
//! tell from other words, and a target is another party's server.

use windlass_engine::outcome::Outcome;
use windlass_model::codes::{self, Code, checks, plan};
use windlass_model::finding::{Finding, Severity};

/// Their messages quote a check, or what a component asks a new machine.
const QUOTING: [Code; 7] = [
    checks::CHECK_REFUSED,
    checks::CHECK_WARNED,
    checks::CHECK_TIMED_OUT,
    checks::CHECK_KILLED,
    plan::ENDS,
    plan::BLOCKED,
    plan::NOT_ASKED,
];

/// Leaves a refusal its errors, and of those that quote a program only what their codes stand for.
pub(super) fn unquote(outcome: &mut Outcome) {
    if let Outcome::Refused { findings } = outcome {
        let all = std::mem::take(findings).into_iter();
        let errors = all.filter(|own| own.severity == Severity::Error);
        *findings = errors.map(unquoted).collect();
    }
}

fn unquoted(finding: Finding) -> Finding {
    let entry = codes::all().find(|own| own.code == finding.code);
    let Some(entry) = entry.filter(|own| QUOTING.contains(&own.code)) else {
        return finding;
    };
    let of = finding.component.as_ref().map(|own| format!(" ({own})"));
    Finding {
        at: finding.at,
        node: finding.node,
        ..Finding::error(entry.code, entry.title.to_owned() + &of.unwrap_or_default())
    }
}
