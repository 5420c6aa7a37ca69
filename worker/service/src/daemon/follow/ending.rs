//! The message with which following a commit ends.

use windlass_adapters::git::GitError;
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::Outcome;
use windlass_report::health::site_addresses;
use windlass_report::preview::repeats;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::node_list::node_list;

use super::fate::has_succeeded;
use crate::overview::ClusterOverview;
use crate::overview::known::KnownCluster;
use crate::overview::latest::went_back;
use crate::overview::short_status::StatusVerdict;
use crate::roll::progress::STALLED_AFTER;

const MOST_SITES: usize = 10;
const MOST_ALERTS: usize = 3;

/// `reports`: the newest first.
pub(super) fn live(
    commit: &str,
    reports: &[Report],
    overview: &ClusterOverview,
) -> (Message, StatusVerdict) {
    let known = &overview.known;
    let rolled = known.record.rolled.as_deref().unwrap_or(commit);
    let mut successes = reports.iter().filter(|report| has_succeeded(report));
    let mut message = match successes.find(|report| report.commit == rolled) {
        Some(report) => known.told(report, &report.outcome),
        None => Message::new(Level::Fine, Text::commit(rolled, "").words(" is live.")),
    };
    if rolled != commit {
        let text = Text::from("That newer commit contains ").join(Text::commit(commit, ""));
        message.about.insert(0, text.words("."));
    }
    let health = known.observation.health.iter();
    let mut sites = Vec::from_iter(health.flat_map(|health| site_addresses(&health.facts)));
    if sites.len() > MOST_SITES {
        let more = sites.split_off(MOST_SITES).len();
        sites.push(format!("and {more} more"));
    }
    if !sites.is_empty() {
        message = message.option(Step::new("Serving:").evidence(sites));
    }
    message.options.extend(open_alerts(overview));
    (message, StatusVerdict::Fine)
}

pub(super) fn failed(
    commit: &str,
    report: &Report,
    known: &KnownCluster,
) -> (Message, StatusVerdict) {
    // A refusal for the quarantine has less to say than the rollback that it repeats.
    let cause = known.latest.as_ref();
    let cause = cause.filter(|cause| cause.commit == report.commit && repeats(&report.outcome));
    let report = cause.unwrap_or(report);
    let mut message = known.told(report, &report.outcome);
    if report.commit != commit {
        let text = Text::commit(commit, "").words(" is not live: it was to be rolled out with ");
        message = message.about(text.join(Text::commit(&report.commit, "")).words("."));
    }
    match report.outcome {
        Outcome::Stuck { .. } => (message, StatusVerdict::Stuck),
        _ => (message, StatusVerdict::Findings),
    }
}

/// The worker has no report of `windlass rollback` until its next drift check.
pub(super) fn undone(commit: &str, known: &KnownCluster) -> Option<(Message, StatusVerdict)> {
    let Outcome::RolledOut { nodes, .. } = &known.latest.as_ref()?.outcome else {
        return None;
    };
    let observed = &known.fresh_nodes()?.facts.observed;
    let mut back = Vec::from_iter(nodes);
    back.retain(|node| observed.state(node).is_some_and(went_back));
    (!back.is_empty()).then(|| {
        let words = format!(" was rolled back manually on {}.", node_list(back));
        let message = Message::new(Level::Attention, Text::commit(commit, "").words(words));
        (message, StatusVerdict::Findings)
    })
}

pub(super) fn not_serving(commit: &str, mut why: Message) -> (Message, StatusVerdict) {
    let state = Text::commit(commit, "").words(" is on the nodes, but not everything serves.");
    why.about.insert(0, state);
    (why, StatusVerdict::Findings)
}

pub(super) fn stalled(
    commit: &str,
    last_step: &str,
    overview: &ClusterOverview,
) -> (Message, StatusVerdict) {
    let minutes = STALLED_AFTER.as_mins();
    let words = format!(" is not live, and has made no progress for {minutes} minutes.");
    let mut message = Message::new(Level::Trouble, Text::commit(commit, "").words(words))
        .about(
            Text::from("The last step: ")
                .join(Text::told(last_step))
                .ended(),
        )
        .step(Step::new("See what the worker has queued:").command("windlass event list"));
    message.options.extend(open_alerts(overview));
    (message, StatusVerdict::Findings)
}

pub(super) fn off_branch(commit: &str, head: &str) -> Message {
    let headline = Text::commit(commit, "")
        .words(" is not on the watched branch, which is at ")
        .join(Text::commit(head, ""));
    Message::new(Level::Attention, headline.words(".")).about("Push or merge it there.")
}

pub(super) fn unfetched(error: &GitError) -> Message {
    Message::new(
        Level::Attention,
        "The worker cannot fetch the watched branch.",
    )
    .about(Text::sentence(&error.to_string()))
}

fn open_alerts(overview: &ClusterOverview) -> Option<Step> {
    let alerts = overview.alerts.firing().take(MOST_ALERTS);
    let lines = Vec::from_iter(alerts.map(|alert| alert.message.headline.plain()));
    let step = Step::new("Alerts are open:").command("windlass status");
    (!lines.is_empty()).then(|| step.evidence(lines))
}
