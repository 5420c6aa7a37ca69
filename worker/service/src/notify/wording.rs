//! The sentences that only notifications have.

use jiff::SignedDuration;
use windlass_adapters::store::latest_roll::ROLLBACK;
use windlass_adapters::store::reports::Report;
use windlass_model::ids::NodeName;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::public::public_reason;
use windlass_report::report::roll::{self, RollSubject};

use super::notification::NotificationChange;
use super::printed::unquote;
use crate::overview::known::rollback_message;

/// Why an open alert is announced again.
#[derive(Debug, Clone, Copy)]
pub(super) enum ReminderReason {
    Due,
    Urgent,
    Eased,
    Changed,
}

pub(super) fn reminder(
    mut message: Message,
    reason: ReminderReason,
    age: SignedDuration,
) -> Message {
    let opening = match reason {
        ReminderReason::Due => "Still open: ",
        ReminderReason::Urgent => "Now urgent: ",
        ReminderReason::Eased => "No longer urgent: ",
        ReminderReason::Changed => "Changed: ",
    };
    message.headline = Text::from(opening).join(message.headline);
    message
        .about
        .insert(0, format!("It began {} ago.", length(age)).into());
    message
}

/// Without a `recovery` it quotes the alert's `headline`, which must not read as the present.
pub(super) fn resolved(recovery: Option<&str>, headline: &str, age: SignedDuration) -> Message {
    let headline = match recovery {
        Some(recovery) => format!("Resolved: {recovery}"),
        // Earlier releases stored the headline with its private parts.
        None => format!(
            "Resolved (was: {}).",
            public_reason(headline).trim_end_matches('.')
        ),
    };
    Message::new(Level::Fine, headline).about(format!("The alert was open for {}.", length(age)))
}

/// `node`: the machine of the worker, if that is a node.
pub(super) fn was_offline(node: Option<&NodeName>, duration: SignedDuration) -> Message {
    let place = node.map(|node| format!(" on {node}")).unwrap_or_default();
    let headline = format!("The worker{place} was probably offline.");
    Message::new(Level::Attention, headline)
        .about(format!(
            "It reached neither another node nor a notification target for {}.",
            length(duration)
        ))
        .about("It sends its alerts from that time only if a new check confirms them.")
}

/// The scheduled alarm, which ntfy delivers after `delay`.
pub(super) fn silent(machine: &str, delay: SignedDuration) -> Message {
    let headline = Text::fill("The worker on {} is not responding.", [machine]);
    Message::new(Level::Trouble, headline)
        .about(format!(
            "It has not contacted ntfy for {}. Its machine may be down, and no other alert is sent.",
            length(delay)
        ))
        .about("If you removed the worker or this target, ignore this message; it is not repeated.")
        .step(Step::new("Check the cluster:").command("windlass status"))
}

pub(super) fn responds_again(machine: &str, age: SignedDuration) -> Message {
    let recovery = Text::fill("The worker on {} responds again.", [machine]);
    resolved(Some(&recovery.plain()), "", age)
}

pub(super) const REACHES_NO_PEER: &str =
    "This worker reaches no other node, so the cause may be its own network connection.";

pub(super) fn report_message(report: &Report, change: NotificationChange) -> Message {
    let of = RollSubject {
        commit: &report.commit,
        subject: &report.subject,
        retry: &format!("windlass retry {}", report.cluster),
        ..RollSubject::default()
    };
    let mut outcome = report.outcome.clone();
    unquote(&mut outcome);
    let mut message = match report.trigger == ROLLBACK {
        true => rollback_message(report, &outcome),
        false => roll::message(&outcome, &of),
    };
    if change == NotificationChange::Resolved {
        message.headline = Text::from("Resolved. ").join(message.headline);
    }
    message
}

fn length(age: SignedDuration) -> String {
    match age.as_mins() {
        ..1 => "less than a minute".to_owned(),
        1 => "1 minute".to_owned(),
        minutes @ 2..120 => format!("{minutes} minutes"),
        minutes @ 120..2880 => format!("{} hours", minutes / 60),
        minutes => format!("{} days", minutes / 1440),
    }
}
