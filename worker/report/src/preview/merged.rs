//! Says how the roll after a merge ended, and what a person must do.

use windlass_engine::effects::{PublicChange, PublicThing};
use windlass_engine::outcome::{Outcome, RollFailure, RollFailureExt as _, StuckNode};
use windlass_engine::plan::Skipped;
use windlass_engine::roll::TurnAction;
use windlass_model::finding::Findings;
use windlass_model::gate::subject;
use windlass_model::ids::{NodeName, short_commit};

use super::Preview;
use super::commands::site_of;
use super::divergence::Divergence;
use super::effect::going;
use super::limits::CommentLimits;
use super::merging::silent_ports;
use super::outcome::{PostMerge, WaitsFor};
use super::refusal::{advice, first_error, reason};
use super::words::{MOST, capital, nodes, of_nodes, sentence, verb};
use crate::report::effects::{self, Tense};
use crate::report::failure::{gate_name, http_answer};
use crate::report::message::{Level, Message, Step, Text};

const LATER: &str =
    "Until this is resolved, later merges may fail too. If they cannot wait, revert this one.";

/// The sentences for comment, page and notification. `limits` says how people type commands.
pub(super) fn describe_roll(after: &PostMerge<'_>, limits: &CommentLimits) -> Message {
    let of = of_nodes(after.planned.unwrap_or(after.reviewed));
    let fine = |words: &str| Message::new(Level::Fine, words);
    match after.outcome {
        Outcome::Unchanged { skipped } => behind(fine("Merged: no node had to change."), skipped),
        Outcome::RolledOut { nodes, skipped } => behind(rolled_out(after, nodes, of), skipped),
        Outcome::RolledBack { failure, kept, .. } => rolled_back(after, failure, kept, limits),
        Outcome::Overtaken { by, nodes, left } => overtaken(by, (nodes, left), of),
        Outcome::TakenBack { nodes: back } if back.is_empty() => fine("Nothing was rolled back."),
        Outcome::TakenBack { nodes: back } => {
            let (on, hold) = (nodes(back, of), verb(back.len(), "run", "runs"));
            let words = format!("Rolled back manually: {on} {hold} the previous release.");
            Message::new(Level::Attention, words)
        }
        Outcome::Refused { findings } => match WaitsFor::of(after) {
            Some(waits) => waiting(after, waits, limits),
            None => refused(findings, &limits.typed("retry", &after.reviewed.cluster)),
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

fn overtaken(by: &str, (had, left): (&[NodeName], &[NodeName]), of: usize) -> Message {
    let words = "Merged: it is rolled out together with {}, which is newer.";
    let headline = Text::fill(words, [short_commit(by)]);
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

fn rolled_back(
    after: &PostMerge<'_>,
    failure: &RollFailure,
    kept: &[NodeName],
    limits: &CommentLimits,
) -> Message {
    let of = of_nodes(after.reviewed);
    let holds = match kept.is_empty() {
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
        let causes = failure.causes.iter().take(1);
        let look = causes.map(|cause| Text::fill("Look here first: {}", [cause.to_string()]));
        message.steps.extend(look.map(Step::new));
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

fn refused(findings: &Findings, retry: &str) -> Message {
    let words = "Merged, but not rolled out: ";
    let Some(error) = first_error(findings) else {
        return Message::new(Level::Attention, "Merged, but not rolled out.");
    };
    let headline = sentence(Text::from(words).join(reason(error)));
    Message::new(Level::Attention, headline)
        .about("No node was touched.")
        .step(advice(error, retry))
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
            Text::fill("Merged, but waiting: {}.", [why]),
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
