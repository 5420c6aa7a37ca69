//! Rewrites the comment after the merge: what it waits for, how the roll ended, and, once, a new
//! comment where a person must act.

use windlass_engine::outcome::Outcome;
use windlass_model::ids::ClusterName;
use windlass_model::snapshot::Snapshot;

use super::comment::{CommentBody, built_in_changes, first_line, outside, steps};
use super::effect::{going, unreviewed};
use super::limits::CommentLimits;
use super::markdown::fence;
use super::marks::{CommentMetadata, is_word};
use super::merged::{describe_roll, held};
use super::outcome::{PostMerge, WaitsFor, needs_a_person, waits};
use super::part::CommentPart;
use super::refusal::first_error;
use super::words::sentence;
use super::{Preview, RenderedFinding, commands, differences};
use crate::report::message::{Level, Message, Text};
use crate::report::public::Public as _;

pub fn result_comment(after: &PostMerge<'_>, limits: &CommentLimits) -> String {
    let PostMerge {
        reviewed, outcome, ..
    } = *after;
    let message = describe_roll(after, limits);
    let shown = after.planned.unwrap_or(reviewed);
    let mut mark = CommentMetadata::of(reviewed);
    mark.told = Some(after.roll.to_owned());
    if let Some(planned) = after.planned.filter(|_| waits(outcome)) {
        (mark.waits, mark.waits_whole) = (planned.bundle, planned.whole);
    }
    let is_of_review = WaitsFor::of(after) == Some(WaitsFor::Review);
    let block = match (outcome, after.planned) {
        _ if after.sequel.is_some() => None,
        (_, Some(planned)) if is_of_review => outside(&unreviewed(reviewed, planned)),
        (Outcome::Refused { .. }, _) if waits(outcome) => outside(&shown.effects),
        (Outcome::Refused { findings }, _) => first_error(findings).map(|error| {
            let shown = RenderedFinding::from_finding(error, &Snapshot::default());
            fence("text", shown.text.lines())
        }),
        (Outcome::RolledOut { .. } | Outcome::Overtaken { .. }, _) => outside(&shown.effects),
        _ => None,
    };
    let mut parts: Vec<CommentPart<'_>> = causes(&outcome.public()).into_iter().collect();
    parts.extend(commands::changed(shown));
    match after.planned {
        Some(planned) => parts.extend(differences::compared(reviewed, planned)),
        None => parts.extend(differences::folded(reviewed, "Reviewed: ")),
    }
    CommentBody {
        reviewed,
        message: &message,
        reach: None,
        blocks: block.into_iter().chain(built_in_changes(shown)).collect(),
        parts,
        page: shown.page.as_deref(),
        mark,
    }
    .compose(limits)
}

/// Where to look, and a regression's entries, with equal lines counted.
fn causes(outcome: &Outcome) -> Option<CommentPart<'static>> {
    let failure = match outcome {
        Outcome::RolledBack { failure, .. } => failure,
        Outcome::Stuck { failure, .. } => failure.as_ref()?,
        _ => return None,
    };
    let mut lines: Vec<(String, usize)> = Vec::new();
    for line in failure.explained().iter().chain(&failure.log) {
        match lines.last_mut() {
            Some((last, times)) if *last == *line => *times += 1,
            _ => lines.push((line.clone(), 1)),
        }
    }
    let lines = lines.into_iter().map(|(line, times)| match times {
        1 => format!("| {line}"),
        times => format!("| {line} ({times} times)"),
    });
    let lines: Vec<String> = lines.collect();
    (!lines.is_empty()).then(|| CommentPart {
        summary: format!("Causes on {}", failure.node),
        items: Box::new(std::iter::once(fence(
            "text",
            lines.iter().map(String::as_str),
        ))),
        count: 1,
        what: "list of causes",
    })
}

/// The comment while the merge waits for its roll. `holder`: who holds it.
pub fn comment_merged(reviewed: &Preview, holder: Option<&str>, limits: &CommentLimits) -> String {
    let message = before_roll(reviewed, holder, limits);
    let parts = [
        commands::changed(reviewed),
        differences::folded(reviewed, "Reviewed: "),
    ];
    CommentBody {
        reviewed,
        message: &message,
        reach: None,
        blocks: outside(&reviewed.effects).into_iter().collect(),
        parts: parts.into_iter().flatten().collect(),
        page: reviewed.page.as_deref(),
        mark: CommentMetadata::of(reviewed),
    }
    .compose(limits)
}

fn before_roll(reviewed: &Preview, holder: Option<&str>, limits: &CommentLimits) -> Message {
    if let Some(who) = holder {
        let release = limits.typed("release", &reviewed.cluster);
        return held(who, &release, going(reviewed));
    }
    let mut message = Message::new(Level::Fine, "Merged, and about to be rolled out.");
    let then = going(reviewed).map(|going| sentence(Text::from("Then ").join(going)));
    message.about.extend(then);
    message
}

/// A new comment for somebody who must act, because edits send no mail; `None` where nobody must.
/// Its hidden line names the roll, so that each worker finds the comment and writes no second one.
pub fn result_notice(after: &PostMerge<'_>, limits: &CommentLimits) -> Option<String> {
    if !is_word(after.roll) || !needs_a_person(after) {
        return None;
    }
    let message = describe_roll(after, limits);
    let cluster = &after.reviewed.cluster;
    let first = first_line(cluster, &message, limits);
    let text = format!(
        "{first}\n\n{}{}{} -->\n",
        steps(&message.steps, None),
        of_notice(cluster),
        after.roll
    );
    limits.minus(&text).map(|_| text)
}

/// The roll that this comment is about. Call it only for our own comments, because anyone can write
/// the hidden line.
pub fn noticed<'t>(text: &'t str, cluster: &ClusterName) -> Option<&'t str> {
    let last = text.trim_end().lines().next_back()?;
    last.strip_prefix(&of_notice(cluster))?.strip_suffix(" -->")
}

fn of_notice(cluster: &ClusterName) -> String {
    format!("<!-- windlass:{cluster}/notice ")
}
