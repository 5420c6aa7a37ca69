//! Says how the roll after a merge ended, and what a person must do.

use windlass_engine::acceptance::reported;
use windlass_engine::effects::{PublicChange, PublicThing};
use windlass_engine::outcome::{Outcome, RollFailure, StuckNode};
use windlass_engine::plan::Skipped;
use windlass_engine::regression::Regression;
use windlass_engine::roll::TurnAction;
use windlass_engine::roll::history::ChangeFate;
use windlass_model::finding::Findings;
use windlass_model::gate::subject;
use windlass_model::ids::{NodeName, short_commit};

use super::Preview;
use super::commands::site_of;
use super::divergence::Divergence;
use super::effect::going;
use super::limits::CommentLimits;
use super::merging::silent_ports;
use super::outcome::{PostMerge, Sequel, WaitsFor};
use super::refusal::{advice, first_error, reason};
use super::words::{MOST, capital, nodes, of_nodes, sentence, verb};
use crate::report::effects::{self, Tense};
use crate::report::failure::{explained_action, explanation, gate_name, headline, http_answer};
use crate::report::message::{Level, Message, Step, Text};
use crate::report::public::Public as _;
use crate::report::traffic::unjudged;

/// Characters of a regression in the first line.
const LONGEST_REGRESSION: usize = 200;

const LATER: &str =
    "Until this is resolved, later merges may fail too. If they cannot wait, revert this one.";

/// The sentences for a forge, which gets only their public parts. `limits` says how people type
/// commands.
pub(super) fn describe_roll(after: &PostMerge<'_>, limits: &CommentLimits) -> Message {
    let outcome = &after.outcome.public();
    describe_result(&PostMerge { outcome, ..*after }, limits).public()
}

fn describe_result(after: &PostMerge<'_>, limits: &CommentLimits) -> Message {
    let mut message = describe_outcome(after, limits);
    match after.sequel {
        Some(Sequel::Deploying) => {
            let headline = "Deploying: the nodes run the release, but not everything serves yet.";
            return Message::new(Level::Fine, headline)
                .step(Text::fill("{} shows the progress.", ["windlass status"]));
        }
        Some(Sequel::Later { commit, fate }) => return later(after.outcome, commit, *fate),
        Some(Sequel::Inherited(culprit)) => {
            let headline = format!(
                "Not rolled out because of {culprit}, which failed in the same way before."
            );
            let failure = std::mem::replace(&mut message.headline, headline.into());
            message.about.insert(0, failure);
            message.steps = vec![
                format!("Resolve {culprit}: this one then goes live with it, and needs no revert.")
                    .into(),
            ];
            return message;
        }
        Some(Sequel::Shared) => {
            message.steps = Vec::from_iter(after.outcome.failure().and_then(look_first));
            message = message.step("Probably not because of this pull request: the roll included other changes. Fix or revert those, and this one goes live too.");
        }
        None => {}
    }
    message.steps.splice(..0, acceptance(after, limits));
    message
}

/// The way past a reported difference.
fn acceptance(after: &PostMerge<'_>, limits: &CommentLimits) -> Option<Step> {
    let ids = Vec::from_iter(reported(after.outcome).iter().map(ToString::to_string));
    let accept = limits.typed("accept", &after.reviewed.cluster);
    let text = Text::fill("If this is intended: comment {}. That accepts ", [accept])
        .join(Text::list(&ids, MOST))
        .words(", for this change only.");
    (!ids.is_empty()).then(|| Step::new(text))
}

/// The preview's effects are not repeated, because they may include what was reverted since.
fn later(outcome: &Outcome, commit: &str, fate: ChangeFate) -> Message {
    let words = match fate {
        ChangeFate::Kept => "Rolled out later, with {}.",
        ChangeFate::Edited => "Superseded: later commits edited this change, and {} is rolled out.",
        ChangeFate::Reverted => "Reverted: {} is rolled out without this change.",
    };
    let message = Message::new(Level::Fine, Text::fill(words, [short_commit(commit)]));
    match outcome {
        Outcome::RolledOut { skipped, .. } | Outcome::Unchanged { skipped } => {
            behind(message, skipped)
        }
        _ => message,
    }
}

fn look_first(failure: &RollFailure) -> Option<Step> {
    let is_open = explained_action(failure).is_none();
    let cause = failure.causes.first().filter(|_| is_open)?;
    Some(Step::new(Text::fill(
        "Look here first: {}",
        [cause.to_string()],
    )))
}

/// The first words for a merge, or for a commit that may have been pushed directly.
fn opening(after: &PostMerge<'_>, merged: &str, pushed: &str) -> Text {
    match after.reviewed.pull_request.number {
        0 => pushed.into(),
        _ => merged.into(),
    }
}

fn describe_outcome(after: &PostMerge<'_>, limits: &CommentLimits) -> Message {
    let of = of_nodes(after.planned.unwrap_or(after.reviewed));
    let fine = |words: &str| Message::new(Level::Fine, words);
    match after.outcome {
        Outcome::Unchanged { skipped } => {
            let headline = opening(after, "Merged: no", "No").words(" node had to change.");
            behind(Message::new(Level::Fine, headline), skipped)
        }
        Outcome::RolledOut {
            nodes,
            skipped,
            uncounted,
        } => {
            let mut message = behind(rolled_out(after, nodes, of), skipped);
            message.about.extend(unjudged(uncounted));
            message
        }
        Outcome::RolledBack { failure, kept, .. } => rolled_back(after, failure, kept, limits),
        Outcome::Overtaken { by, nodes, left } => overtaken(after, by, (nodes, left), of),
        Outcome::TakenBack { nodes: back, .. } if back.is_empty() => {
            fine("Nothing was rolled back.")
        }
        Outcome::TakenBack { deferred, .. } if !deferred.is_empty() => {
            let words = format!(
                "The rollback is not finished: {}",
                not_returned(deferred, of)
            );
            Message::new(Level::Attention, words)
        }
        Outcome::TakenBack { nodes: back, .. } => {
            let (on, hold) = (nodes(back, of), verb(back.len(), "run", "runs"));
            let words = format!("Rolled back manually: {on} {hold} the previous release.");
            Message::new(Level::Attention, words)
        }
        Outcome::Refused { findings } => match WaitsFor::of(after) {
            Some(waits) => waiting(after, waits, limits),
            None => refused(after, findings, limits),
        },
        Outcome::Stuck { nodes, failure } => stuck(nodes, failure.as_ref()),
    }
}

fn rolled_out(after: &PostMerge<'_>, done: &[NodeName], of: usize) -> Message {
    let shown = after.planned.unwrap_or(after.reviewed);
    let on = nodes(done, of);
    let (headline, about) = match effects::describe(&shown.effects, Tense::Done) {
        Some(effect) => {
            let are = verb(done.len(), "are", "is");
            let about = format!("{} {are} done.", capital(&on));
            (Text::from("Rolled out: ").join(effect), Some(about))
        }
        None => (format!("Rolled out to {on}").into(), None),
    };
    let mut message = Message::new(Level::Fine, sentence(headline));
    message.about.extend(about.map(Text::from));
    match after.planned {
        Some(planned) if !after.released => {
            message.level = Level::Attention;
            message.step(Divergence::new(after.reviewed, planned).note())
        }
        _ => message,
    }
}

fn overtaken(
    after: &PostMerge<'_>,
    by: &str,
    (had, left): (&[NodeName], &[NodeName]),
    of: usize,
) -> Message {
    let words = " is rolled out together with {}, which is newer.";
    let headline = opening(after, "Merged: it", "It").join(Text::fill(words, [short_commit(by)]));
    let has = verb(had.len(), "have", "has");
    let has = (!had.is_empty()).then(|| format!("{} {has} it already.", capital(&nodes(had, of))));
    let get = verb(left.len(), "get", "gets");
    let gets = format!(
        "{} {get} it with the newer commit.",
        capital(&nodes(left, of))
    );
    let mut message = Message::new(Level::Fine, headline);
    message.steps = has.into_iter().chain([gets]).map(Step::from).collect();
    message
}

/// Nodes that were left out.
fn behind(mut message: Message, skipped: &[Skipped]) -> Message {
    let each = skipped.iter().take(MOST);
    let each = each.map(|one| Text::fill(&format!("{} is behind: {{}}", one.node), [&one.why]));
    message.steps.extend(each.map(Step::new));
    let more = skipped.len().saturating_sub(MOST);
    if more > 0 {
        message
            .steps
            .push(format!("{more} more {} behind.", verb(more, "are", "is")).into());
    }
    if !skipped.is_empty() {
        message.level = Level::Attention;
    }
    message
}

fn not_returned(deferred: &[NodeName], of: usize) -> String {
    format!(
        "The services of {} can still run the new release.",
        nodes(deferred, of)
    )
}

fn rolled_back(
    after: &PostMerge<'_>,
    failure: &RollFailure,
    kept: &[NodeName],
    limits: &CommentLimits,
) -> Message {
    let of = of_nodes(after.reviewed);
    let deferred = after.outcome.deferred();
    let holds = match kept.is_empty() {
        _ if !deferred.is_empty() => not_returned(deferred, of),
        true => "Every node runs its previous release.".to_owned(),
        false => {
            let keep = verb(kept.len(), "keep", "keeps");
            format!(
                "{} {keep} the new release, as the policy requires.",
                nodes(kept, of)
            )
        }
    };
    if failure.waits() {
        return Message::new(Level::Attention, crate::report::failure::waiting(failure))
            .about(holds)
            .about("The worker retries until it succeeds or a newer commit arrives.");
    }
    if !after.outcome.quarantines() {
        let headline = Text::fill(
            "Rolled back, because it was cancelled: {}.",
            [&failure.message],
        );
        return Message::new(Level::Attention, headline).about(holds);
    }
    let headline = Text::from("Rolled back: ").join(failed(failure));
    let mut message = Message::new(Level::Trouble, sentence(headline)).about(holds);
    let retry = limits.typed("retry", &after.reviewed.cluster);
    let silent = silent_ports(&after.reviewed.silent, of);
    if let Some(ports) = silent.filter(|_| is_of_new_site(after.reviewed, failure)) {
        let what = verb(after.reviewed.silent.len(), "applications", "application");
        let words = format!("Start the {what}: nothing answered on {ports} before the merge.");
        message = message.step(Text::from(words).join(Text::fill(" Then comment {}.", [retry])));
    } else {
        message.steps.extend(explanation(&failure.message));
        message.steps.extend(look_first(failure));
        let again = "Push a fix, or comment {} to retry.";
        message = message.step(Text::fill(again, [retry]));
    }
    message.step(LATER)
}

/// Whether the gate that failed asks for a site that the merge adds. Where another one fails, it is
/// not known whether the site's application has been started since.
fn is_of_new_site(reviewed: &Preview, failure: &RollFailure) -> bool {
    let site = site_of(subject(&failure.what, &failure.node));
    let is_it = |change: &PublicChange| match &change.what {
        PublicThing::Site { url } => change.added && url == site,
        _ => false,
    };
    matches!(failure.step.as_str(), "gates" | "soak") && reviewed.effects.iter().any(is_it)
}

/// "`https://blog.example.org/` answered 503 on vps2", "`reload haproxy` on vps2: `exit status 1`"
fn failed(failure: &RollFailure) -> Text {
    let (node, message) = (&failure.node, failure.message.as_str());
    if let Some(headline) = headline(message) {
        return headline;
    }
    if failure.what == Regression::FAILURE {
        return regression(message);
    }
    let asked = gate_name(&failure.what, node);
    let Some(answer) = http_answer(asked, message) else {
        return Text::fill(&format!("{{}} on {node}: {{}}"), [asked, message]);
    };
    let text = Text::fill("{} answered ", [asked]);
    let text = match answer.bytes().all(|byte| byte.is_ascii_digit()) {
        true => text.words(answer),
        false => text.name(answer),
    };
    text.words(format!(" on {node}"))
}

/// The message begins with the node that shows it, which need not be the turn's.
fn regression(message: &str) -> Text {
    let mut shown: String = message.chars().take(LONGEST_REGRESSION).collect();
    if shown.len() < message.len() {
        shown.push('…');
    }
    match shown.split_once(": ") {
        Some((node, seen)) if node.parse::<NodeName>().is_ok() => {
            Text::from(format!("on {node}, ")).join(Text::told(seen))
        }
        _ => Text::told(&shown),
    }
}

fn refused(after: &PostMerge<'_>, findings: &Findings, limits: &CommentLimits) -> Message {
    let words = opening(after, "Merged, but not", "Not").words(" rolled out");
    let Some(error) = first_error(findings) else {
        return Message::new(Level::Attention, sentence(words));
    };
    let step = match reported(after.outcome).is_empty() {
        true => advice(error, &limits.typed("retry", &after.reviewed.cluster)),
        false => "Otherwise push a fix, or revert this one.".into(),
    };
    let headline = sentence(words.words(": ").join(reason(error)));
    Message::new(Level::Attention, headline)
        .about("No node was touched.")
        .step(step)
}

fn stuck(stuck: &[StuckNode], failure: Option<&RollFailure>) -> Message {
    let names = nodes(stuck.iter().map(|one| &one.node), 0);
    let are = verb(stuck.len(), "are", "is");
    let headline = format!("{names} {are} stuck between two releases.");
    let mut message = Message::new(Level::Trouble, headline).about("This needs manual repair.");
    for one in stuck.iter().take(MOST) {
        let words = format!("{}: {{}}. {{}}", one.node);
        message = message.step(Text::fill(&words, [&one.why, &one.mend]));
    }
    // A failed way back is what the nodes say themselves.
    let first = failure.filter(|failure| failure.step != TurnAction::Rollback.word());
    let first = first.map(|failure| Text::from("What failed first: ").join(failed(failure)));
    message.steps.extend(first.map(Step::new));
    message
}

fn waiting(after: &PostMerge<'_>, waits: WaitsFor<'_>, limits: &CommentLimits) -> Message {
    let release = limits.typed("release", &after.reviewed.cluster);
    let shown = after.planned.unwrap_or(after.reviewed);
    match waits {
        WaitsFor::Holder(who) => {
            let mut message = held(who, &release, going(shown));
            let differs = after.planned;
            let differs = differs.map(|planned| Divergence::new(after.reviewed, planned).note());
            message.steps.extend(differs.map(Step::new));
            message
        }
        WaitsFor::Review => {
            let differs = after.planned;
            let differs = differs.map(|planned| Divergence::new(after.reviewed, planned));
            let differs = differs.unwrap_or(Divergence::Unknown);
            let headline = Text::from("Merged, but held back: ").join(differs.reason());
            let mut message = Message::new(Level::Attention, sentence(headline));
            if matches!(differs, Divergence::Public(_)) {
                message =
                    message.about("This pull request did not show that before it was merged.");
            }
            let advice = "If you want it, comment {}. If not, revert what brought it.";
            message.step(Text::fill(advice, [release]))
        }
        WaitsFor::Other(why) => Message::new(
            Level::Attention,
            opening(after, "Merged, but waiting", "Waiting").join(Text::fill(": {}.", [why])),
        ),
    }
}

/// After the merge, whether a roll was tried already or not.
pub(super) fn held(who: &str, release: &str, going: Option<Text>) -> Message {
    let words = "Merged, but on hold by {}: nothing is rolled out until someone comments {}.";
    let mut message = Message::new(Level::Attention, Text::fill(words, [who, release]));
    let then = going.map(|going| sentence(Text::from("Then ").join(going)));
    message.about.extend(then);
    message.step("Later merges wait too.")
}
