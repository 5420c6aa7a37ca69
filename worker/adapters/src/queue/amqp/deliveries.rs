//! What the broker has delivered of one lane and this worker has not acknowledged. In a cluster's
//! own lane one event is leased and the others wait; in the shared lane many are leased. Events are
//! fetched ahead of their handling, so that a roll's next turn can overtake older events, and a
//! repeated event is recognised. The broker redelivers all of this if the worker dies.

use std::time::{Duration, Instant};

use uuid::Uuid;

use crate::queue::{Event, EventKind, Lane, Lease};

/// How long to wait for a turn that this worker published: another one may be given it.
const EXPECTED: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct DeliveryBuffer<D> {
    waiting: Vec<Entry<D>>,
    held: Vec<Held<D>>,
    /// The id of a roll's next turn that is about to be delivered; nothing is leased before it.
    expected: Option<(String, Instant)>,
}

/// The attempts that a delivery's headers count.
#[derive(Debug, Clone, Copy)]
pub(super) struct Tries {
    pub(super) attempt: u32,
    pub(super) breaks: u32,
}

#[derive(Debug)]
struct Entry<D> {
    event: Event,
    tries: Tries,
    /// `None`: the connection was lost; the broker redelivers the event, perhaps to this worker.
    delivery: Option<D>,
    since: Instant,
    renewed: bool,
}

#[derive(Debug)]
struct Held<D> {
    entry: Entry<D>,
    token: String,
    until: Instant,
}

/// What `lease_next` found.
#[derive(Debug)]
pub(super) enum NextDelivery<D> {
    Event(Lease),
    /// Its lease has expired: the delivery must be requeued.
    Expired(Option<D>),
    /// Nothing can be leased; `until` is when that may change by itself.
    Nothing {
        until: Option<Instant>,
    },
}

impl<D> Default for DeliveryBuffer<D> {
    fn default() -> Self {
        Self {
            waiting: Vec::new(),
            held: Vec::new(),
            expected: None,
        }
    }
}

impl<D: Clone> DeliveryBuffer<D> {
    /// Adds a delivery. Returns one to acknowledge, where two have the same event.
    pub(super) fn put(&mut self, event: Event, tries: Tries, delivery: D) -> Option<D> {
        self.expected.take_if(|(id, _)| *id == event.id);
        let held = self.held.iter_mut().map(|held| &mut held.entry);
        let mut all = held.chain(&mut self.waiting);
        if let Some(known) = all.find(|known| known.event.id == event.id) {
            // The broker takes the newer delivery back later.
            known.since = Instant::now();
            known.renewed = false;
            return known.delivery.replace(delivery);
        }
        if event.kind.drops_duplicates()
            && self.waiting.iter().any(|known| is_duplicate(known, &event))
        {
            return Some(delivery);
        }
        self.waiting.push(Entry {
            event,
            tries,
            delivery: Some(delivery),
            since: Instant::now(),
            renewed: false,
        });
        None
    }

    /// Leases the next event that is `wanted`: a roll's turn before all others, else the oldest.
    pub(super) fn lease_next(
        &mut self,
        lease_duration: Duration,
        wanted: impl Fn(&Event) -> bool,
    ) -> NextDelivery<D> {
        let now = Instant::now();
        if let Some(expired) = self.held.iter().position(|held| held.until <= now) {
            return NextDelivery::Expired(self.held.remove(expired).entry.delivery);
        }
        self.expected.take_if(|(_, until)| *until <= now);
        if let Some((_, until)) = self.expected {
            return NextDelivery::Nothing { until: Some(until) };
        }
        let free = |entry: &Entry<D>| wanted(&entry.event) && !self.is_blocked(&entry.event);
        let is_turn = |entry: &Entry<D>| entry.event.kind == EventKind::Turn;
        let mut waiting = self.waiting.iter();
        let turn = waiting.position(|entry| is_turn(entry) && free(entry));
        let Some(next) = turn.or_else(|| self.waiting.iter().position(free)) else {
            let until = self.held.iter().map(|held| held.until).min();
            return NextDelivery::Nothing { until };
        };
        let entry = self.waiting.remove(next);
        let lease = Lease {
            event: entry.event.clone(),
            attempt: entry.tries.attempt,
            breaks: entry.tries.breaks,
            token: Uuid::new_v4().to_string(),
        };
        self.held.push(Held {
            entry,
            token: lease.token.clone(),
            until: now + lease_duration,
        });
        NextDelivery::Event(lease)
    }

    /// Call this before publishing the event: its delivery may come before the broker's confirm.
    pub(super) fn expect(&mut self, event: &Event) {
        if event.kind == EventKind::Turn {
            self.expected = Some((event.id.clone(), Instant::now() + EXPECTED));
        }
    }

    /// Whether a leased event must be done before this one starts.
    fn is_blocked(&self, event: &Event) -> bool {
        let mut held = self.held.iter().map(|held| &held.entry.event);
        match event.kind.lane() {
            Lane::Cluster => held.next().is_some(),
            Lane::Shared if event.kind.is_serial() => {
                held.any(|held| held.kind == event.kind && held.subject == event.subject)
            }
            Lane::Shared => false,
        }
    }

    /// The delivery of this lease, unless the lease has expired.
    pub(super) fn leased(&self, token: &str) -> Option<D> {
        let held = self.held.iter().find(|held| held.token == token);
        held.filter(|held| held.until > Instant::now())
            .and_then(|held| held.entry.delivery.clone())
    }

    pub(super) fn extend(&mut self, token: &str, lease_duration: Duration) -> bool {
        let now = Instant::now();
        let mut all = self.held.iter_mut();
        let held = all.find(|held| held.token == token && held.until > now);
        held.map(|held| held.until = now + lease_duration).is_some()
    }

    /// Ends the lease; returns the delivery to acknowledge.
    pub(super) fn release(&mut self, token: &str) -> Option<D> {
        let place = self.held.iter().position(|held| held.token == token)?;
        self.held.remove(place).entry.delivery
    }

    /// Deliveries older than `age`, each once, to renew before the broker takes them back.
    pub(super) fn aged(&mut self, age: Duration) -> Vec<(Event, D)> {
        let all = entries(&mut self.held).chain(&mut self.waiting);
        let old = all.filter(|entry| !entry.renewed && entry.since.elapsed() >= age);
        old.filter_map(|entry| {
            entry.renewed = true;
            Some((entry.event.clone(), entry.delivery.clone()?))
        })
        .collect()
    }

    /// Removes what no handler has started for `age`: another worker may have a free one.
    pub(super) fn left_over(&mut self, age: Duration) -> Vec<D> {
        let old = |entry: &mut Entry<D>| entry.since.elapsed() >= age;
        let old = self.waiting.extract_if(.., old);
        old.filter_map(|entry| entry.delivery).collect()
    }

    /// All events, the leased ones first.
    pub(super) fn events(&self) -> impl Iterator<Item = (&Event, u32, bool)> {
        let held = self.held.iter().map(|held| (&held.entry, true));
        let waiting = self.waiting.iter().map(|entry| (entry, false));
        let all = held.chain(waiting);
        all.map(|(entry, held)| (&entry.event, entry.tries.attempt, held))
    }

    /// Drops the deliveries of a lost connection. Running handlers go on: the broker may redeliver
    /// their events to this worker before they end.
    pub(super) fn disconnect(&mut self) {
        self.waiting.clear();
        self.expected = None;
        for entry in entries(&mut self.held) {
            entry.delivery = None;
        }
    }
}

fn entries<D>(held: &mut [Held<D>]) -> impl Iterator<Item = &mut Entry<D>> {
    held.iter_mut().map(|held| &mut held.entry)
}

/// Checking twice for the same reason finds nothing new.
fn is_duplicate<D>(known: &Entry<D>, event: &Event) -> bool {
    let known = &known.event;
    (known.kind, &known.subject, &known.data) == (event.kind, &event.subject, &event.data)
}

#[cfg(test)]
mod tests {
    use windlass_model::ids::ClusterName;

    use super::*;

    const LONG: Duration = Duration::from_secs(3600);
    const FIRST: Tries = Tries {
        attempt: 1,
        breaks: 0,
    };

    fn event(kind: EventKind, id: &str) -> Event {
        let cluster: ClusterName = "example".parse().unwrap();
        Event::new(kind, "/test", &cluster, id)
    }

    fn taken<D: Clone + std::fmt::Debug>(buffer: &mut DeliveryBuffer<D>) -> Lease {
        match buffer.lease_next(LONG, |_| true) {
            NextDelivery::Event(lease) => lease,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn one_at_a_time_turns_first_then_the_oldest() {
        let mut buffer = DeliveryBuffer::default();
        for (n, (kind, id)) in [
            (EventKind::Moved, "a"),
            (EventKind::Moved, "b"),
            (EventKind::Turn, "t"),
        ]
        .into_iter()
        .enumerate()
        {
            let n = u32::try_from(n).unwrap();
            assert_eq!(buffer.put(event(kind, id), FIRST, n), None);
        }
        for (id, n) in [("t", 2), ("a", 0), ("b", 1)] {
            let lease = taken(&mut buffer);
            assert_eq!(lease.event.id, id);
            assert!(matches!(
                buffer.lease_next(LONG, |_| true),
                NextDelivery::Nothing { until: Some(_) }
            ));
            assert_eq!(buffer.leased(&lease.token), Some(n));
            assert_eq!(buffer.release(&lease.token), Some(n));
        }
        assert!(matches!(
            buffer.lease_next(LONG, |_| true),
            NextDelivery::Nothing { until: None }
        ));
    }

    #[test]
    fn nothing_overtakes_a_turn_that_is_on_its_way() {
        let mut buffer = DeliveryBuffer::default();
        let waits = |buffer: &mut DeliveryBuffer<u32>| {
            let taken = buffer.lease_next(LONG, |_| true);
            matches!(taken, NextDelivery::Nothing { until: Some(_) })
        };
        buffer.put(event(EventKind::Moved, "a"), FIRST, 1);
        buffer.expect(&event(EventKind::Turn, "t"));
        assert!(waits(&mut buffer));
        buffer.put(event(EventKind::Turn, "t"), FIRST, 2);
        let turn = taken(&mut buffer);
        assert_eq!(turn.event.id, "t");
        buffer.release(&turn.token);
        buffer.expect(&event(EventKind::Turn, "u"));
        buffer.disconnect();
        buffer.put(event(EventKind::Moved, "a"), FIRST, 3);
        assert_eq!(
            taken(&mut buffer).event.id,
            "a",
            "it may come to another worker"
        );
    }

    #[test]
    fn the_same_event_twice_is_one_and_keeps_the_newer_delivery() {
        let mut buffer = DeliveryBuffer::default();
        assert_eq!(buffer.put(event(EventKind::Moved, "a"), FIRST, 1), None);
        assert_eq!(buffer.put(event(EventKind::Moved, "a"), FIRST, 2), Some(1));
        let lease = taken(&mut buffer);
        assert_eq!(buffer.put(event(EventKind::Moved, "a"), FIRST, 3), Some(2));
        assert_eq!(buffer.release(&lease.token), Some(3));
        assert_eq!(buffer.put(event(EventKind::Sweep, "s"), FIRST, 4), None);
        assert_eq!(buffer.put(event(EventKind::Sweep, "r"), FIRST, 5), Some(5));
    }

    #[test]
    fn what_is_not_answered_in_time_goes_back() {
        let mut buffer = DeliveryBuffer::default();
        buffer.put(event(EventKind::Moved, "a"), FIRST, 1);
        let NextDelivery::Event(lease) = buffer.lease_next(Duration::ZERO, |_| true) else {
            panic!("nothing")
        };
        assert_eq!(buffer.leased(&lease.token), None);
        assert!(!buffer.extend(&lease.token, LONG));
        assert!(matches!(
            buffer.lease_next(LONG, |_| true),
            NextDelivery::Expired(Some(1))
        ));
        assert_eq!(buffer.release(&lease.token), None);
    }

    #[test]
    fn a_lost_connection_takes_the_deliveries_but_not_the_work() {
        let mut buffer = DeliveryBuffer::default();
        buffer.put(event(EventKind::Moved, "a"), FIRST, 1);
        buffer.put(event(EventKind::Moved, "b"), FIRST, 2);
        let lease = taken(&mut buffer);
        buffer.disconnect();
        assert_eq!(buffer.leased(&lease.token), None, "it may be redelivered");
        assert_eq!(buffer.put(event(EventKind::Moved, "a"), FIRST, 3), None);
        assert_eq!(buffer.leased(&lease.token), Some(3), "it came back to us");
        buffer.release(&lease.token);
        assert!(matches!(
            buffer.lease_next(LONG, |_| true),
            NextDelivery::Nothing { until: None }
        ));
    }

    #[test]
    fn deliveries_are_renewed_once_they_are_old() {
        let mut buffer = DeliveryBuffer::default();
        buffer.put(event(EventKind::Moved, "a"), FIRST, 1);
        assert!(buffer.aged(LONG).is_empty());
        assert_eq!(buffer.aged(Duration::ZERO).len(), 1);
        assert!(
            buffer.aged(Duration::ZERO).is_empty(),
            "its copy is on the way"
        );
        buffer.put(event(EventKind::Moved, "a"), FIRST, 2);
        assert_eq!(buffer.aged(Duration::ZERO)[0].1, 2);
    }

    #[test]
    fn the_shared_lane_holds_many_but_one_order_for_each_cluster() {
        let mut buffer = DeliveryBuffer::default();
        let order = |id: &str| event(EventKind::Order, id).with(serde_json::json!(id));
        let mut other = order("c");
        other.subject = "other".parse().unwrap();
        for (n, event) in [order("a"), order("b"), other, event(EventKind::Probe, "p")]
            .into_iter()
            .enumerate()
        {
            assert_eq!(buffer.put(event, FIRST, n), None);
        }
        let first = taken(&mut buffer);
        assert_eq!(first.event.id, "a");
        assert_eq!(taken(&mut buffer).event.id, "c");
        assert_eq!(taken(&mut buffer).event.id, "p");
        assert!(matches!(
            buffer.lease_next(LONG, |_| true),
            NextDelivery::Nothing { until: Some(_) }
        ));
        assert_eq!(buffer.release(&first.token), Some(0));
        assert!(matches!(
            buffer.lease_next(LONG, |event| event.subject.as_str() == "other"),
            NextDelivery::Nothing { .. }
        ));
        assert_eq!(taken(&mut buffer).event.id, "b");
    }

    #[test]
    fn what_nobody_begins_goes_back_and_a_duplicate_waits_once() {
        let mut buffer = DeliveryBuffer::default();
        let request = |id: &str, number: u64| {
            event(EventKind::PullRequest, id).with(serde_json::json!({"request": number}))
        };
        assert_eq!(buffer.put(request("a", 12), FIRST, 1), None);
        assert_eq!(buffer.put(request("b", 13), FIRST, 2), None);
        assert_eq!(buffer.put(request("c", 12), FIRST, 3), Some(3));
        let held = taken(&mut buffer);
        assert_eq!(held.event.id, "a");
        // While it is handled it may change once more.
        assert_eq!(buffer.put(request("d", 12), FIRST, 4), None);
        assert!(buffer.left_over(LONG).is_empty());
        assert_eq!(buffer.left_over(Duration::ZERO), [2, 4]);
        assert_eq!(buffer.release(&held.token), Some(1));
    }
}
