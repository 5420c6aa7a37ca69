//! Writes the one comment that a pull request gets for a cluster. First what the merge does and
//! what a person must do, which mails and telephones show; then what changes for the outside;
//! folded below it the details. What exceeds the forge's limit is left out from the end.

use windlass_engine::effects::PublicChange;
use windlass_model::finding::Severity;
use windlass_model::ids::{ClusterName, short_commit};

use super::limits::CommentLimits;
use super::markdown::{code, fence, first, led, link, text};
use super::marks::{CommentMetadata, marker};
use super::merging::describe_merge;
use super::part::CommentPart;
use super::reach::reach;
use super::source_link::source_link;
use super::{Preview, RenderedFinding, Verdict, built_in, commands, counted, differences};
use crate::report::effects;
use crate::report::message::{Message, Step, Text};

/// Further changes for the outside are counted.
const MOST_LINES: usize = 12;

pub fn comment(preview: &Preview, limits: &CommentLimits) -> String {
    let message = describe_merge(preview, limits);
    let is_good = matches!(
        preview.verdict,
        Verdict::NoChange | Verdict::WouldChange { .. }
    );
    let reach = reach(preview).filter(|_| is_good);
    let error = first_error(preview).filter(|_| preview.verdict == Verdict::Refused);
    let outside = outside(&preview.effects);
    let difference = || differences::open(preview).filter(|_| preview.commands.is_empty());
    let open = match outside.is_some() || !is_good {
        true => None,
        false => difference().or_else(|| commands::open(preview)),
    };
    let changes = || [commands::changed(preview), differences::folded(preview, "")];
    let changes = open.is_none().then(changes).into_iter().flatten();
    let findings = findings(preview, error).filter(|_| is_good || error.is_some());
    let turns = commands::turns(preview).filter(|_| is_good);
    let parts = [findings].into_iter().chain(changes).chain([turns]);
    let place = error.and_then(|error| error.finding.at.as_ref());
    let place = place.and_then(|at| source_link(at, &preview.pull_request.head, limits));
    let place = place.map(|link| format!("{link}\n\n"));
    let error = error.map(|error| fence("text", error.text.lines()));
    let blocks = [place, error, outside, open, built_in_changes(preview)]
        .into_iter()
        .flatten();
    CommentBody {
        reviewed: preview,
        message: &message,
        reach,
        blocks: blocks.chain(differences::in_conflict(preview)).collect(),
        parts: parts.flatten().collect(),
        page: preview.page.as_deref(),
        mark: CommentMetadata::of(preview),
    }
    .compose(limits)
}

/// The last preview while a newer commit waits for a roll to end. Without its first line it would
/// read as if it were about that commit.
pub fn comment_waiting(last: &Preview, newer: &str, limits: &CommentLimits) -> String {
    let words = "{} is checked when the roll in progress has ended.";
    let headline = Text::fill(words, [short_commit(newer)]);
    let until = Text::fill(
        "Until then, this is about {}:",
        [short_commit(&last.pull_request.head)],
    );
    let line = bold(&last.cluster, &headline, limits);
    let line = format!("{line} {}\n\n", first(&until));
    match limits.minus(&line) {
        Some(rest) => line + &comment(last, &rest),
        None => comment(last, limits),
    }
}

/// Why a pull request that was not merged gets no more previews.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ClosedReason {
    Closed,
    /// It is against another branch now.
    Elsewhere,
}

impl ClosedReason {
    fn describe(self) -> &'static str {
        match self {
            Self::Closed => "Closed without being merged: nothing is rolled out.",
            Self::Elsewhere => "Targets another branch: merging it rolls nothing out here.",
        }
    }
}

/// Replaces the comment of such a pull request. The status stays: it belongs to the commit, which
/// another request may share.
pub fn closed_comment(cluster: &ClusterName, why: ClosedReason, limits: &CommentLimits) -> String {
    let first = bold(cluster, &why.describe().into(), limits);
    format!("{first}\n\n{}\n", marker(cluster))
}

/// A comment before it is written.
pub(super) struct CommentBody<'a> {
    pub(super) reviewed: &'a Preview,
    pub(super) message: &'a Message,
    /// How far it reaches, or came.
    pub(super) reach: Option<Text>,
    /// What is never folded; each ends with a blank line.
    pub(super) blocks: Vec<String>,
    pub(super) parts: Vec<CommentPart<'a>>,
    pub(super) page: Option<&'a str>,
    pub(super) mark: CommentMetadata,
}

impl CommentBody<'_> {
    pub(super) fn compose(self, limits: &CommentLimits) -> String {
        let cluster = &self.reviewed.cluster;
        let first = first_line(cluster, self.message, limits);
        let marks = self.mark.lines(cluster);
        let limits = match self.page {
            Some(_) => limits.beside_a_page(),
            None => limits.clone(),
        };
        let mut text = format!("{first}\n\n");
        let Some(rest) = limits.minus(&text).and_then(|rest| rest.minus(&marks)) else {
            return shortest(&first, cluster, &limits);
        };
        let mut room = Room(rest);
        text.push_str(&room.take(steps(&self.message.steps, self.reach.as_ref())));
        let foot = room.take(foot(self.page, self.reviewed, &self.message.options));
        for block in self.blocks {
            text.push_str(&room.take(block));
        }
        for part in self.parts {
            text.push_str(&room.take(part.fitting(&room.0).unwrap_or_default()));
        }
        text + &foot + &marks
    }
}

/// What is left of the limit.
struct Room(CommentLimits);

impl Room {
    /// The text if there is room for it, else none.
    fn take(&mut self, text: String) -> String {
        match self.0.minus(&text) {
            Some(rest) => {
                self.0 = rest;
                text
            }
            None => String::new(),
        }
    }
}

/// The state or the effect, and what belongs to it. Where a project feeds several clusters, it
/// begins with this one's name.
pub(super) fn first_line(
    cluster: &ClusterName,
    message: &Message,
    limits: &CommentLimits,
) -> String {
    let about = message.about.iter().map(|text| format!(" {}", first(text)));
    bold(cluster, &message.headline, limits) + &about.collect::<String>()
}

fn bold(cluster: &ClusterName, headline: &Text, limits: &CommentLimits) -> String {
    let name = match limits.named {
        true => format!("{cluster}: "),
        false => String::new(),
    };
    format!("**{name}{}**", first(headline))
}

/// For a limit that leaves no room for anything else.
fn shortest(first: &str, cluster: &ClusterName, limits: &CommentLimits) -> String {
    let both = format!("{first}\n\n{}\n", marker(cluster));
    if limits.minus(&both).is_some() {
        return both;
    }
    // Only ASCII is kept, so one character is one byte. A line that is cut loses its Markdown.
    let most = limits.bytes.min(limits.characters);
    first.chars().filter(char::is_ascii).take(most).collect()
}

/// What to do or to know, in a list where it is more than one thing.
pub(super) fn steps(steps: &[Step], reach: Option<&Text>) -> String {
    let step = |step: &Step| {
        let mut line = led(&step.text);
        line.extend(step.command.iter().map(|it| format!(" {}", code(it))));
        line
    };
    let lines: Vec<String> = steps.iter().map(step).chain(reach.map(text)).collect();
    match &lines[..] {
        [] => String::new(),
        [only] => format!("{only}\n\n"),
        _ => {
            let items = lines.iter().map(|line| format!("- {line}\n"));
            items.collect::<String>() + "\n"
        }
    }
}

/// What changes for the outside. It is never folded, because a deletion in a fold is easy to miss.
pub(super) fn outside(changes: &[PublicChange]) -> Option<String> {
    let lines = effects::lines(changes, MOST_LINES);
    (!lines.is_empty()).then(|| fence("diff", lines.iter().map(String::as_str)))
}

pub(super) fn built_in_changes(preview: &Preview) -> Option<String> {
    let lines = built_in::lines(preview);
    let block = fence("text", lines.iter().map(String::as_str));
    (!lines.is_empty()).then(|| format!("{}\n\n{block}", text(&built_in::heading())))
}

fn foot(page: Option<&str>, reviewed: &Preview, options: &[Step]) -> String {
    let mut sentences: Vec<String> = Vec::new();
    let link = page.and_then(|page| link("Full preview", page));
    sentences.extend(link.map(|link| format!("{link}.")));
    sentences.extend(checked_commit(reviewed));
    sentences.extend(options.iter().map(|option| text(&option.text)));
    match sentences.is_empty() {
        true => String::new(),
        false => format!("{}\n\n", sentences.join(" ")),
    }
}

/// `None` if there was nothing to check, or the preview did not come so far.
fn checked_commit(preview: &Preview) -> Option<String> {
    let pull_request = &preview.pull_request;
    let is_checked = match preview.verdict {
        Verdict::Checking => preview.bundle.is_some(),
        Verdict::Conflicted { .. }
        | Verdict::NotRun { .. }
        | Verdict::Withheld { .. }
        | Verdict::Failed { .. } => false,
        _ => true,
    };
    (is_checked && !pull_request.head.is_empty()).then(|| {
        let (head, branch) = (
            code(short_commit(&pull_request.head)),
            code(&pull_request.branch),
        );
        format!("Checked {head} on top of {branch}.")
    })
}

fn first_error(preview: &Preview) -> Option<&RenderedFinding> {
    let mut findings = preview.findings.iter();
    findings.find(|shown| shown.finding.severity == Severity::Error)
}

/// All findings but the one that is shown already. Several nodes often have the same.
fn findings<'a>(
    preview: &'a Preview,
    shown: Option<&'a RenderedFinding>,
) -> Option<CommentPart<'a>> {
    let mut seen: Vec<&RenderedFinding> = shown.into_iter().collect();
    for finding in &preview.findings {
        let is_known = |other: &&RenderedFinding| {
            let (one, other) = (&finding.finding, &other.finding);
            (&one.message, &one.at) == (&other.message, &other.at)
        };
        if !seen.iter().any(is_known) {
            seen.push(finding);
        }
    }
    let others = seen.split_off(usize::from(shown.is_some()));
    let count = others.len();
    let what = if shown.is_some() {
        "more finding"
    } else {
        "finding"
    };
    (count > 0).then(|| CommentPart {
        summary: counted(count, what),
        items: Box::new(
            others
                .into_iter()
                .map(|other| fence("text", other.text.lines())),
        ),
        count,
        what: "finding",
    })
}
