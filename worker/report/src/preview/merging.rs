//! Says what merging a pull request does, and what a person must do or know before.

use windlass_engine::effects::SitePort;
use windlass_model::codes::Code;
use windlass_model::codes::git::FAILED_BEFORE;
use windlass_model::codes::plan::SILENCED;
use windlass_model::codes::plan::{DATABASE_VERSION, FIRST_START_ONLY, STORAGE_LEFT};
use windlass_model::finding::Severity;
use windlass_model::ids::short_commit;

use super::effect::{going, knows_outside, merging, takes_away};
use super::limits::CommentLimits;
use super::refusal::{advice, first_error, reason, settled_by};
use super::words::{MOST, nodes, of_nodes, sentence, verb};
use super::{Blocked, Preview, Roll, Verdict, built_in, by_hand, changed_commands};
use crate::report::effects;
use crate::report::message::{Level, Message, Step, Text};

/// The sentences for comment, page and notification. `limits` says how people type commands.
pub fn describe_merge(preview: &Preview, limits: &CommentLimits) -> Message {
    let message = |words: &str| Message::new(Level::Attention, words);
    match &preview.verdict {
        Verdict::Checking => Message::new(Level::Fine, "The preview is being prepared."),
        Verdict::NoChange | Verdict::WouldChange { .. } => good(preview, limits),
        Verdict::Refused => refused(preview, limits),
        Verdict::Conflicted { files } => {
            let branch = &preview.pull_request.branch;
            let was = verb(files.len(), " were", " was");
            let files = Text::list(files, MOST).words(was);
            let headline = Text::from("Cannot be merged: ").join(files);
            let headline = headline.join(Text::fill(" changed on {} too.", [branch]));
            let advice = "Merge {} into your branch, or rebase it, and resolve the conflict there.";
            Message::new(Level::Attention, headline).step(Text::fill(advice, [branch]))
        }
        Verdict::NotRun { why } => message("Not checked: this worker has no working sandbox.")
            .about("Nothing of this pull request was run.")
            .step(Text::fill(
                "What the worker lacks: {}. {} there shows more.",
                [why.as_str(), "windlass doctor"],
            )),
        Verdict::Withheld { why } => {
            let head = short_commit(&preview.pull_request.head);
            let typed = limits.typed("preview", &preview.cluster);
            let advice = "Review it first: then comment {} (needs merge permission). That checks {} and no later commit.";
            message("Not checked until someone with merge permission requests it.")
                .about("Nothing of this pull request was run.")
                .step(Text::fill(advice, [typed.as_str(), head]))
                .step(Text::fill("Why: {}.", [why]))
        }
        Verdict::Failed { why } => {
            let headline = Text::fill("Could not be checked: {}.", [why]);
            Message::new(Level::Attention, headline).about("It is retried automatically.")
        }
    }
}

/// The first sentence as if nobody held the pull request.
pub(super) fn unheld(preview: &Preview) -> Text {
    let branch = &preview.pull_request.branch;
    match &preview.blocked {
        _ if preview.broken.is_some() => {
            Text::fill("Merging repairs {}, which is broken.", [branch])
        }
        Some(blocked) => stopped(blocked),
        None => merging(preview),
    }
}

/// "Rollouts have stopped, not because of this pull request: `/etc/motd` on vps1 was changed by
/// hand."
fn stopped(blocked: &Blocked) -> Text {
    let why = match &blocked.finding {
        Some(finding) => reason(finding),
        None => Text::default().name(blocked.why.as_str()),
    };
    let text = Text::from("Rollouts have stopped, not because of this pull request: ");
    sentence(text.join(why))
}

fn good(preview: &Preview, limits: &CommentLimits) -> Message {
    let changes = matches!(preview.verdict, Verdict::WouldChange { .. });
    let typed = |verb| limits.typed(verb, &preview.cluster);
    let held = preview.held.as_deref();
    let headline = match held.filter(|_| changes) {
        Some(who) => Text::fill(
            "On hold by {}: merging rolls nothing out until someone comments {}.",
            [who, &typed("release")],
        ),
        None => unheld(preview),
    };
    let level = match (held, &preview.blocked) {
        (None, None) => Level::Fine,
        _ => Level::Attention,
    };
    let mut message = Message::new(level, headline);
    let is_held = held.is_some() && changes;
    message.about.extend(about(preview, is_held));
    if let (Some(who), false) = (held, changes) {
        let words = "On hold by {}: once it is merged, nothing of the branch is rolled out until someone comments {}.";
        message = message.step(Text::fill(words, [who, &typed("release")]));
    }
    let is_stopped = !is_held && preview.broken.is_none();
    message.steps.extend(of_branch(preview, is_stopped));
    message.steps.extend(before(preview));
    if changes && held.is_none() && preview.blocked.is_none() {
        let words = "To merge without a rollout, comment {} first.";
        message = message.option(Text::fill(words, [typed("hold")]));
    }
    message
}

/// What follows the first sentence. `is_held`: that is about a hold.
fn about(preview: &Preview, is_held: bool) -> Option<Text> {
    let (is_broken, is_blocked) = (preview.broken.is_some(), preview.blocked.is_some());
    let obstacle = preview
        .blocked
        .as_ref()
        .and_then(|blocked| blocked.finding.as_ref());
    if obstacle.is_some_and(|finding| finding.code == FAILED_BEFORE) && !is_held {
        return Some("Merging tries that change again together with this one, and this preview shows both. If it fails again, neither goes live.".into());
    }
    let (before, after) = match (is_held, is_broken, is_blocked) {
        (false, true, _) if preview.roll.is_none() => {
            return Some("There is nothing to compare it with.".into());
        }
        (true, _, true) => ("Then, and once rollouts resume, ", ""),
        (true, ..) | (_, true, _) => ("Then ", ""),
        (false, false, true) if preview.verdict == Verdict::NoChange => {
            return Some("This pull request changes no node.".into());
        }
        (false, false, true) => ("If you merge now, ", " as soon as that is resolved"),
        (false, false, false) => return plainly(preview),
    };
    let going = going(preview)?;
    Some(sentence(Text::from(before).join(going).words(after)))
}

fn plainly(preview: &Preview) -> Option<Text> {
    let Verdict::WouldChange { files, .. } = preview.verdict else {
        return None;
    };
    if let Some(words) = preview
        .findings
        .iter()
        .find_map(|shown| risk_to_data(shown.finding.code))
    {
        let opens = if effects::opens(&preview.effects) {
            "Anyone on the internet may connect then. "
        } else {
            ""
        };
        return Some(Text::from(opens).words(words));
    }
    let words = match (preview.effects.is_empty(), files) {
        (true, 0) if !preview.commands.is_empty() => {
            return changed_commands::due(preview).or_else(|| Some("No file changes.".into()));
        }
        (true, 1..) if knows_outside(preview) => {
            "No site, DNS record, port or certificate changes."
        }
        (false, _) if effects::opens(&preview.effects) => {
            "Anyone on the internet may connect then."
        }
        (false, _) if !takes_away(preview) => "Nothing is removed.",
        _ => return None,
    };
    Some(words.into())
}

fn risk_to_data(code: Code) -> Option<&'static str> {
    match code {
        STORAGE_LEFT => Some("A service leaves its data behind."),
        DATABASE_VERSION => Some("A database's files may not fit its new image."),
        FIRST_START_ONLY => {
            Some("A setting changes that a database reads only at its first start.")
        }
        _ => None,
    }
}

fn refused(preview: &Preview, limits: &CommentLimits) -> Message {
    let findings = preview.findings.iter().map(|shown| &shown.finding);
    let Some(error) = first_error(findings) else {
        return Message::new(Level::Attention, "This cannot be rolled out.");
    };
    let headline = Text::from("This cannot be rolled out: ").join(reason(error));
    let typed = limits.typed("explain", &preview.cluster);
    let explain = format!("{typed} {}", error.code);
    let mut message = Message::new(Level::Attention, sentence(headline))
        .step(advice(error, &limits.typed("retry", &preview.cluster)))
        .option(Text::fill("For more, comment {}.", [explain]));
    message.steps.extend(of_branch(preview, false));
    message
}

/// What is wrong with the branch, whatever is merged. `is_told`: the first sentence says why nothing
/// is rolled out.
fn of_branch(preview: &Preview, is_told: bool) -> Vec<Step> {
    let mut texts: Vec<Text> = Vec::new();
    if let Some(why) = &preview.broken {
        let words = "{} is broken without this pull request: {}";
        texts.push(Text::fill(words, [&preview.pull_request.branch, why]));
    }
    if let Some(blocked) = &preview.blocked {
        texts.extend((!is_told).then(|| stopped(blocked)));
        texts.extend(blocked.finding.as_deref().and_then(settled_by));
        texts.extend(blocked.since.map(|number| {
            let words = "was the first to be merged and not rolled out.";
            Text::from(format!("Pull request {number} {words}"))
        }));
    }
    texts.into_iter().map(Step::new).collect()
}

/// What a person must do, or know, before the merge.
fn before(preview: &Preview) -> Vec<Step> {
    let mut steps = built_in::leading_steps(preview);
    steps.extend(start(&preview.silent, of_nodes(preview)).map(Step::new));
    let keeps_serving = preview
        .findings
        .iter()
        .all(|it| it.finding.code != SILENCED);
    steps.extend(effects::advice(&preview.effects, keeps_serving));
    let is_alone = preview.held.is_none() && preview.broken.is_none() && preview.blocked.is_none();
    let is_told = is_alone && preview.effects.is_empty();
    steps.extend(by_hand::kept(preview, is_told).map(Step::new));
    if let Some(roll) = &preview.roll {
        steps.extend(left_out(roll).into_iter().map(Step::new));
    }
    steps.extend(changed_commands::to_read(preview).map(Step::new));
    let warnings = preview.findings.iter().map(|shown| &shown.finding);
    let warnings = warnings.filter(|found| found.severity == Severity::Warning);
    let mut warnings: Vec<_> = warnings.collect();
    warnings.sort_by_key(|found| risk_to_data(found.code).is_none());
    let warnings = warnings.into_iter().take(MOST).map(reason);
    steps.extend(warnings.map(|why| Step::new(Text::from("Warning: ").join(why))));
    steps
}

/// The sites whose port nothing answers on.
fn start(silent: &[SitePort], of: usize) -> Option<Text> {
    let ports = silent_ports(silent, of)?;
    let what = verb(silent.len(), "applications", "application");
    let words = format!(
        "Start the {what} first: nothing answers on {ports} yet. Unless this change starts it, the rollout may be rolled back."
    );
    Some(words.into())
}

/// "port 8082 of vps1 and vps2"
pub(super) fn silent_ports(silent: &[SitePort], of: usize) -> Option<String> {
    let port = |site: &SitePort| format!("port {} of {}", site.port, nodes(&site.nodes, of));
    let ports: Vec<String> = silent.iter().take(MOST).map(port).collect();
    let more = silent.len() - ports.len();
    match more {
        0 if ports.is_empty() => None,
        0 => Some(Text::list(ports, MOST).plain()),
        _ => Some(format!("{} and {more} more", ports.join(", "))),
    }
}

fn left_out(roll: &Roll) -> Vec<Text> {
    let skipped = roll.skipped.iter().take(MOST);
    let each = skipped.map(|one| Text::fill(&format!("{} is skipped: {{}}", one.node), [&one.why]));
    let mut texts: Vec<Text> = each.collect();
    let more = roll.skipped.len() - texts.len();
    if more > 0 {
        texts.push(format!("{more} more {} skipped.", verb(more, "are", "is")).into());
    }
    texts
}
