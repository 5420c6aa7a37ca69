//! Says why something is refused, by its first error.

use windlass_model::codes::checks::CHECK_REFUSED;
use windlass_model::codes::git::{FAILED_BEFORE, NOT_ROLLED_OUT, REWOUND};
use windlass_model::codes::plan::{DRIFT, NEEDS_ACCEPTANCE, QUARANTINED};
use windlass_model::finding::{Finding, Severity};

use crate::report::message::Text;
use crate::report::refusal::hinted;

/// How the plan says what people did to a file.
const CHANGES: [&str; 3] = [
    "was changed by hand",
    "was removed by hand",
    "has another mode or owner",
];

/// "haproxy rejects `cluster.yaml:39`: `unexpected extra argument`", or a message and its place.
pub(super) fn reason(finding: &Finding) -> Text {
    if let Some(text) = by_hand(finding) {
        return text;
    }
    match finding.code {
        FAILED_BEFORE | NOT_ROLLED_OUT => return Text::told(&finding.message),
        NEEDS_ACCEPTANCE if finding.severity == Severity::Warning => {
            let way = Text::fill(
                ". Correct that, or use {} after the merge.",
                ["windlass accept"],
            );
            return Text::told(&finding.message).join(way);
        }
        REWOUND => {
            return Text::fill(
                "the branch was rewound, and waits for {}",
                ["windlass accept-rewind"],
            );
        }
        _ => {}
    }
    let place = finding.at.as_ref().map(|at| match at.line {
        0 => at.file.clone(),
        line => format!("{}:{line}", at.file),
    });
    let message = finding.message.lines().next().unwrap_or_default();
    let message = message.trim_end_matches('.');
    match (&finding.component, place) {
        (Some(component), Some(place)) if finding.code == CHECK_REFUSED => {
            // The check's own name stands before what its program said.
            let said = message.split_once(": ").map_or(message, |(_, said)| said);
            Text::fill(
                &format!("{component} rejects {{}}: {{}}"),
                [place.as_str(), said],
            )
        }
        (_, Some(place)) => Text::fill("{} ({})", [message, place.as_str()]),
        (_, None) => Text::default().name(message),
    }
}

/// "`/etc/motd` on vps1 was changed by hand": only the path is a name of others.
fn by_hand(finding: &Finding) -> Option<Text> {
    let node = finding.node.as_ref().filter(|_| finding.code == DRIFT)?;
    let (path, what) = finding.message.split_once(&format!(" on {node} "))?;
    let what = CHANGES.into_iter().find(|own| *own == what)?;
    let path = Text::default().name(path);
    Some(path.words(format!(" on {node} {what}")))
}

/// What a person can do about it. `retry`: the command that tries the same again.
pub(super) fn advice(error: &Finding, retry: &str) -> Text {
    if error.code == QUARANTINED {
        let words = "Push a fix, or comment {} to retry.";
        return Text::fill(words, [retry]);
    }
    // A correction of the definitions does not end those.
    if error.code.as_str().starts_with("WL4") || error.code == REWOUND {
        return settled_by(error).unwrap_or_else(|| "That must be resolved first.".into());
    }
    "Push a fix, and it is checked again.".into()
}

/// What ends it without a correction, where the finding knows it.
pub(super) fn settled_by(error: &Finding) -> Option<Text> {
    if let Some(node) = error.node.as_ref().filter(|_| error.code == DRIFT) {
        let words = "Commit what was changed there, or run {} in a terminal to discard it.";
        return Some(Text::fill(words, [format!("windlass adopt {node}")]));
    }
    let hint = error.hint.as_ref()?;
    Some(match (error.code, hinted(hint).command) {
        (FAILED_BEFORE, _) => Text::from("To continue: ").join(Text::told(hint)).ended(),
        (REWOUND, Some(command)) => Text::fill(
            "To continue: restore the commits that the force push removed, or run {} in a terminal.",
            [command],
        ),
        _ => Text::fill("To continue: {}", [hint]),
    })
}

pub(super) fn first_error<'f>(
    findings: impl IntoIterator<Item = &'f Finding>,
) -> Option<&'f Finding> {
    let mut findings = findings.into_iter();
    findings.find(|found| found.severity == Severity::Error)
}
