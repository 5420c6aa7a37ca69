//! Events that were given up, in the words of `windlass event list`.

use std::sync::Arc;

use windlass_adapters::queue::{Content, EventQueue as _, QueueBackend, QueueEntry, QueueError};
use windlass_model::ids::ClusterName;
use windlass_report::report::message::{Level, Message, Step, Text};

use crate::roll::cluster_observation::{DeadEvent, ObservationCache};

/// How many of each kind are read.
const MOST: u32 = 200;
/// Further ones are only counted.
const MOST_STEPS: usize = 5;

/// Reads those of this cluster, and those that name none, into its observation.
pub(crate) async fn refresh(
    queue: &QueueBackend,
    observations: &ObservationCache,
    cluster: &ClusterName,
) -> Result<(), QueueError> {
    let all = queue.dead_letters(MOST).await?;
    let own = all.iter().filter(|entry| match &entry.event {
        Content::Event(event) => event.subject == *cluster,
        Content::Unreadable(own) => own.subject.as_ref().is_none_or(|it| it == cluster.as_str()),
    });
    let dead = own.map(|entry| DeadEvent {
        id: entry.id().to_owned(),
        step: step(entry),
    });
    let dead = Some(Arc::new(dead.collect()));
    if observations.get(cluster).dead != dead {
        observations.change(cluster, |observation| observation.dead = dead);
    }
    Ok(())
}

/// What failed and why, with the line that replays it.
pub fn step(entry: &QueueEntry) -> Step {
    let (kind, cluster) = match &entry.event {
        Content::Event(event) => (Some(event.kind.key()), Some(event.subject.as_str())),
        Content::Unreadable(own) => (own.kind.as_deref(), own.subject.as_deref()),
    };
    let tries = match entry.attempts {
        0 | 1 => String::new(),
        tries => format!(" after {tries} tries"),
    };
    let names = [kind, cluster].map(|name| name.unwrap_or("?"));
    let why = Text::fill("{} of {} failed", names).words(tries);
    let why = match entry.why.as_str() {
        "" => why,
        reason => why.words(": ").join(Text::told(reason)),
    };
    let again = format!("windlass event dead replay {}", entry.id());
    Step::new(why.words(". Try it again:")).command(again)
}

pub(super) fn message(dead: &[DeadEvent]) -> Message {
    let headline = match dead.len() {
        1 => "1 event failed, and is not retried.".to_owned(),
        count => format!("{count} events failed, and are not retried."),
    };
    let steps = dead.iter().take(MOST_STEPS).map(|own| own.step.clone());
    steps.fold(Message::new(Level::Attention, headline), Message::step)
}
