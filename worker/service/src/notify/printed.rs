//! Takes what programs printed out of what is announced. It may hold secrets that no rule can tell from
//! other words, and a target is another party's server.

use windlass_engine::outcome::Outcome;
use windlass_model::codes::{self, Code, checks, nodes, plan};
use windlass_model::finding::{Finding, Severity};
use windlass_model::reason::{CommandEnd, ExplainedFailure};
use windlass_report::report::message::Text;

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

fn unquoted(mut finding: Finding) -> Finding {
    // Its hint is the last line of the node's log.
    finding.hint.take_if(|_| finding.code == nodes::STEP_FAILED);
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

/// The sentence up to where it says how a command ended, or quotes a cause.
pub(super) fn without_output(sentence: &Text) -> String {
    let text = sentence.plain();
    let ends = [
        CommandEnd::before_output(&text),
        ExplainedFailure::before_cause(&text),
    ];
    let kept = ends.into_iter().flatten().min_by_key(|kept| kept.len());
    kept.map_or_else(|| text.clone(), |kept| format!("{kept}."))
}
