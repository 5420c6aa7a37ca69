//! Events as people read them: first whether something failed or waits, then what to do, then rows.

use jiff::{Timestamp, ZonedDateTime};
use windlass_adapters::queue::{Content, QueueEntry, QueueState, Unreadable};
use windlass_report::report::escape::clean_lines;
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::terminal::Layout;
use windlass_report::report::times::moment;
use windlass_service::overview::dead_events;

/// Failed events that are told with their reason; the table has all.
const MOST_STEPS: usize = 10;
const NOTHING: &str = "No events are waiting or have failed.";

/// What needs a person, and what waits or is worked on. Events that are done are rows only where
/// they were asked for.
pub(super) fn listed(
    all: &[QueueEntry],
    with_done: bool,
    layout: &Layout,
    now: &ZonedDateTime,
) -> String {
    let is_over = |entry: &&QueueEntry| matches!(entry.state, QueueState::Done | QueueState::Sent);
    let rows: Vec<&QueueEntry> = all
        .iter()
        .filter(|entry| with_done || !is_over(entry))
        .collect();
    let table = match rows.is_empty() {
        true => String::new(),
        false => table(&rows, layout, now),
    };
    layout.with_details(&summary(all, now), &table)
}

fn summary(all: &[QueueEntry], now: &ZonedDateTime) -> Message {
    let of = |state: QueueState| all.iter().filter(move |entry| entry.state == state);
    let dead = of(QueueState::Dead);
    let counts = [
        (dead.clone().count(), "failed", "failed"),
        (of(QueueState::Ready).count(), "waits", "wait"),
        (
            of(QueueState::Leased).count(),
            "is being processed",
            "are being processed",
        ),
    ];
    let counts = counts.into_iter().filter(|(count, ..)| *count > 0);
    let mut message = match (states(counts), last(all, now)) {
        (Some(states), _) if dead.clone().count() > 0 => Message::new(Level::Attention, states),
        (Some(states), _) => Message::new(Level::Fine, states),
        (None, None) => Message::new(Level::Fine, NOTHING),
        (None, Some(last)) => Message::new(Level::Fine, NOTHING).about(last),
    };
    for entry in dead.clone().take(MOST_STEPS) {
        message = message.step(dead_events::step(entry));
    }
    if dead.count() > 0 {
        let drop = Step::new("Delete one:").command("windlass event dead drop ID");
        message = message.option(drop);
    }
    message
}

/// "1 event failed, 2 wait."
fn states(counts: impl Iterator<Item = (usize, &'static str, &'static str)>) -> Option<String> {
    let parts = counts.enumerate().map(|(index, (count, one, many))| {
        let noun = match (index, count) {
            (0, 1) => " event",
            (0, _) => " events",
            _ => "",
        };
        format!("{count}{noun} {}", if count == 1 { one } else { many })
    });
    let parts: Vec<String> = parts.collect();
    (!parts.is_empty()).then(|| format!("{}.", parts.join(", ")))
}

/// The newest event that is over; when it ended is not known.
fn last(all: &[QueueEntry], now: &ZonedDateTime) -> Option<String> {
    let times = all
        .iter()
        .filter_map(|entry| Some((entry.readable()?.time, entry.state)));
    let (time, state) = times.max_by_key(|(time, _)| *time)?;
    let end = match state {
        QueueState::Sent => "is with the broker",
        _ => "is done",
    };
    let time = moment(time, now);
    Some(format!("The last event, of {time}, {end}."))
}

fn table(all: &[&QueueEntry], layout: &Layout, now: &ZonedDateTime) -> String {
    let row = |entry: &&QueueEntry| {
        let (kind, cluster, time) = columns(&entry.event);
        let time = time.map(|time| moment(time, now));
        let state = match (&entry.event, entry.state) {
            (Content::Unreadable(Unreadable { queue, .. }), _) => format!("in {queue}"),
            (_, state) => word(state).to_owned(),
        };
        [
            state,
            kind.to_owned(),
            cluster.to_owned(),
            time.unwrap_or_default(),
            entry.id().to_owned(),
        ]
    };
    let rows: Vec<[String; 5]> = all.iter().map(row).collect();
    layout.table(["STATE", "KIND", "CLUSTER", "CAME", "ID"], &rows)
}

/// Kind, cluster and time of publication, as far as they are readable.
fn columns(content: &Content) -> (&str, &str, Option<Timestamp>) {
    match content {
        Content::Event(event) => (event.kind.key(), event.subject.as_str(), Some(event.time)),
        Content::Unreadable(Unreadable { kind, subject, .. }) => (
            kind.as_deref().unwrap_or("?"),
            subject.as_deref().unwrap_or("?"),
            None,
        ),
    }
}

pub(super) fn whole(queued: &QueueEntry, layout: &Layout) -> String {
    let mut text = table(&[queued], layout, &ZonedDateTime::now());
    if !queued.why.is_empty() {
        let (tries, why) = (queued.attempts, Text::told(&queued.why));
        let tried = match tries {
            1 => "Tried once: ".to_owned(),
            _ => format!("Tried {tries} times: "),
        };
        let why = Text::from(tried).join(why);
        text.push_str(&layout.paragraph(&why));
    }
    let event = serde_json::to_string_pretty(&queued.event).unwrap_or_default();
    // The body of an unreadable event can contain anything.
    text + &clean_lines(&event) + "\n"
}

fn word(state: QueueState) -> &'static str {
    match state {
        QueueState::Ready => "waiting",
        QueueState::Leased => "running",
        QueueState::Sent => "sent",
        QueueState::Done => "done",
        QueueState::Dead => "failed",
    }
}

#[cfg(test)]
mod tests {
    use windlass_adapters::queue::{Event, EventKind};
    use windlass_model::ids::ClusterName;

    use super::*;

    fn entry(id: &str, state: QueueState) -> QueueEntry {
        let cluster: ClusterName = "example".parse().unwrap();
        let mut event = Event::new(EventKind::Moved, "/cli", &cluster, id.to_owned());
        event.time = "2026-12-18T17:09:00Z".parse().unwrap();
        QueueEntry {
            due: event.time,
            event: Content::Event(event),
            state,
            attempts: 5,
            why: if state == QueueState::Dead {
                "no answer".to_owned()
            } else {
                String::new()
            },
        }
    }

    fn said(all: &[QueueEntry], with_done: bool) -> String {
        let now: ZonedDateTime = "2026-12-18T17:19:00+00:00[UTC]".parse().unwrap();
        listed(all, with_done, &Layout::default(), &now)
    }

    #[test]
    fn what_is_done_is_one_sentence() {
        let all = [entry("a", QueueState::Done), entry("b", QueueState::Done)];
        assert_eq!(
            said(&all, false),
            "No events are waiting or have failed.\nThe last event, of 17:09, is done.\n"
        );
        assert_eq!(said(&all, true).matches("done   ").count(), 2);
        assert_eq!(said(&[], false), "No events are waiting or have failed.\n");
    }

    #[test]
    fn what_failed_comes_first_with_what_to_type() {
        let all = [
            entry("lost", QueueState::Dead),
            entry("b", QueueState::Ready),
            entry("c", QueueState::Done),
        ];
        let said = said(&all, false);
        assert!(said.starts_with("1 event failed, 1 waits.\n"), "{said}");
        assert!(said.contains("no answer"), "{said}");
        let again = "windlass event dead replay lost\n";
        assert!(said.contains(again), "{said}");
    }
}
