//! A preview as its page shows it. The template escapes every value but those that are HTML, which
//! `ui::html` and `ui::diff` have escaped.

use serde::Serialize;
use windlass_model::finding::Severity;
use windlass_report::preview::{
    Against, CommentLimits, ForgeKind, Preview, RenderedFinding, Verdict, counted, describe_merge,
};
use windlass_report::report::commands::CommandDiff;
use windlass_report::report::effects;
use windlass_report::report::escape::{clean, clean_lines};
use windlass_report::report::message::{Level, Step, Text};

use super::turns::{TurnView, waves};
use crate::web::ui::diff::{DiffBlock, folded, named};
use crate::web::ui::html::sentence;

#[derive(Debug, Serialize)]
pub(super) struct PreviewPage {
    pub(super) title: String,
    state: &'static str,
    /// HTML, as are `about`, `commands` and `files`.
    headline: String,
    about: Vec<String>,
    steps: Vec<StepView>,
    number: u64,
    /// Short and whole.
    head: [String; 2],
    base: [String; 2],
    branch: String,
    bundle: Option<String>,
    /// What changes for the outside, and the findings: each with its class.
    effects: Vec<(&'static str, String)>,
    findings: Vec<(&'static str, String)>,
    found: String,
    roll: Option<RollView>,
    commands: String,
    against: &'static str,
    files: String,
    left_out: usize,
}

#[derive(Debug, Serialize)]
struct StepView {
    /// HTML.
    text: String,
    command: Option<String>,
    evidence: Vec<String>,
}

#[derive(Debug, Serialize)]
struct RollView {
    waves: Vec<Vec<TurnView>>,
    unchanged: String,
    /// Node and reason.
    skipped: Vec<(String, String)>,
    radius: String,
}

impl PreviewPage {
    pub(super) fn from_preview(preview: &Preview) -> Self {
        let pull_request = &preview.pull_request;
        // A command that names its cluster is right in every project.
        let limits = CommentLimits {
            named: true,
            ..CommentLimits::for_forge(ForgeKind::Gitea)
        };
        let message = describe_merge(preview, &limits);
        let effects = effects::lines(&preview.effects, usize::MAX);
        let commit = |id: &str| [Text::commit(id, "").plain(), clean(id)];
        Self {
            title: format!("#{}: {}", pull_request.number, message.headline.plain()),
            state: match (message.level, &preview.verdict) {
                (Level::Fine, Verdict::Checking) => "busy",
                (Level::Fine, _) => "ok",
                // A pull request that is not merged has broken nothing.
                (Level::Attention | Level::Trouble, _) => "warn",
            },
            headline: sentence(&message.headline),
            about: message.about.iter().map(sentence).collect(),
            steps: message.steps.iter().map(step).collect(),
            number: pull_request.number,
            head: commit(&pull_request.head),
            base: commit(&pull_request.base),
            branch: clean(&pull_request.branch),
            bundle: preview.bundle.map(|bundle| bundle.to_string()),
            effects: effects.into_iter().map(effect).collect(),
            findings: preview.findings.iter().map(finding).collect(),
            found: found(&preview.findings),
            roll: roll(preview),
            commands: preview.commands.iter().map(command).collect(),
            against: match preview.against {
                Against::Nodes => "What differs from the files there now",
                Against::Base => {
                    "What differs from the branch, because not every node could be queried"
                }
            },
            files: folded(&preview.diffs, &preview.alike, &preview.findings),
            left_out: preview.left_out,
        }
    }
}

fn roll(preview: &Preview) -> Option<RollView> {
    let roll = preview.roll.as_ref()?;
    let skipped = roll.skipped.iter();
    Some(RollView {
        waves: waves(&roll.turns, &preview.diffs),
        unchanged: named(&roll.unchanged),
        skipped: skipped
            .map(|one| (one.node.to_string(), clean(&one.why)))
            .collect(),
        radius: roll.radius.describe(),
    })
}

fn command(change: &CommandDiff) -> String {
    let (nodes, due, verb) = (named(&change.nodes), change.due(), change.verb());
    let (added, removed) = (change.added, change.removed);
    let block = DiffBlock {
        name: &change.label,
        about: &format!("on {nodes} ({due}): {verb}, +{added} −{removed}"),
        note: change.note.as_deref(),
        diff: change.diff.as_deref().unwrap_or_default(),
        ..DiffBlock::default()
    };
    block.html()
}

fn step(step: &Step) -> StepView {
    StepView {
        text: sentence(&step.text),
        command: step.command.as_deref().map(clean),
        evidence: step.evidence.iter().map(|line| clean(line)).collect(),
    }
}

fn effect(line: String) -> (&'static str, String) {
    let class = match line.as_bytes().first() {
        Some(b'+') => "new",
        Some(b'-') => "old",
        _ => "same",
    };
    (class, line)
}

fn severity(shown: &RenderedFinding) -> &'static str {
    match shown.finding.severity {
        Severity::Error => "error",
        Severity::Warning => "warning",
    }
}

/// The line breaks of this text come from the report, not from a pull request.
fn finding(shown: &RenderedFinding) -> (&'static str, String) {
    (severity(shown), clean_lines(shown.text.trim_end()))
}

/// "1 error and 2 warnings".
fn found(findings: &[RenderedFinding]) -> String {
    let counts = ["error", "warning"].into_iter().filter_map(|word| {
        let of_it = findings.iter().filter(|shown| severity(shown) == word);
        let count = of_it.count();
        (count > 0).then(|| counted(count, word))
    });
    counts.collect::<Vec<_>>().join(" and ")
}
