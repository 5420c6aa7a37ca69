//! Two workers that receive one queue's events alternately.

use std::sync::Arc;
use std::time::Duration;

use windlass_adapters::queue::embedded::EmbeddedQueue;
use windlass_adapters::queue::{
    Event, EventKind, EventQueue as _, Lane, Lease, QueueEntry, QueueState,
};
use windlass_adapters::store::Store;
use windlass_adapters::store::reports::Report;

use super::fake_nodes::Memory;
use super::fixture::{DeployFixture, commit};
use crate::deploy::reconciler::Reconciler;
use crate::deploy::results::EventResult;

pub(super) struct Pair {
    pub(super) world: DeployFixture,
    pub(super) queue: EmbeddedQueue,
    pub(super) workers: Vec<Reconciler<Memory>>,
    published: usize,
    /// Which worker receives the next event.
    pub(super) turn: usize,
}

impl Pair {
    pub(super) fn new() -> Self {
        let world = DeployFixture::new();
        let store = Store::open(&world.dir.path().join("queue.db")).unwrap();
        let workers = ["worker-a", "worker-b"].map(|name| world.another(name));
        Self {
            queue: EmbeddedQueue::new(store, Duration::from_secs(60)),
            workers: workers.into(),
            world,
            published: 0,
            turn: 0,
        }
    }

    pub(super) async fn publish(&mut self, kind: EventKind) {
        self.published += 1;
        let cluster = &self.world.deploy.cluster;
        let event = Event::new(kind, "/test", cluster, self.published.to_string());
        self.queue.publish(&event).await.unwrap();
    }

    pub(super) async fn take(&self) -> Option<Lease> {
        let all = self.queue.list(u32::MAX).await.unwrap();
        let ready = all.iter().filter(|entry| entry.state == QueueState::Ready);
        let mut events = ready.filter_map(QueueEntry::readable);
        events.find(|event| event.kind.lane() == Lane::Cluster)?;
        let next = self.queue.next(&self.world.deploy.cluster);
        let taken = tokio::time::timeout(Duration::from_secs(60), next).await;
        Some(taken.expect("the event that waits is given out").unwrap())
    }

    /// The next worker handles the next event. Returns the event's kind.
    pub(super) async fn step(&mut self) -> Option<(EventKind, Option<Report>)> {
        let lease = self.take().await?;
        let worker = &self.workers[self.turn % self.workers.len()];
        self.turn += 1;
        let kind = lease.event.kind;
        match worker.run(&lease.event).await {
            Ok(EventResult { report, then }) => {
                let then: Vec<Event> = then.into_iter().collect();
                self.queue.ack(lease, &then).await.unwrap();
                Some((kind, report))
            }
            Err(trouble) => panic!("{trouble}"),
        }
    }

    pub(super) async fn drain(&mut self) -> Vec<Report> {
        let mut reports = Vec::new();
        while let Some((_, report)) = self.step().await {
            reports.extend(report);
        }
        reports
    }

    /// Handles events until none is left, and pushes a good commit once another turn has begun.
    /// Slow gates fail until a worker has noticed that commit. Returns how the rolls ended.
    pub(super) async fn drain_and_push(&mut self, subject: &str) -> Vec<&'static str> {
        let fleet = self.world.fleet.clone();
        let before = fleet.activations().len();
        self.world.app(subject, "good", "1m");
        let (dir, pushed) = (self.world.dir.path().join("origin"), subject.to_owned());
        let [one, other] = [0, 1].map(|n| Arc::clone(&self.workers[n].roller.newer_commit));
        let pushing = async move {
            while fleet.activations().len() == before {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            commit(&dir, &pushed);
            tokio::select! {
                () = one.seen() => {}
                () = other.seen() => {}
            }
            fleet.finish_starting();
        };
        let deadline = Duration::from_secs(90);
        let both = async { tokio::join!(self.drain(), pushing) };
        let (reports, ()) = tokio::time::timeout(deadline, both).await.unwrap();
        reports.iter().map(|r| r.outcome.word()).collect()
    }

    pub(super) async fn reports(&self) -> Vec<Report> {
        let mut all = Vec::new();
        for worker in &self.workers {
            all.extend(worker.store.reports(None, 10).await.unwrap());
        }
        all
    }

    pub(super) async fn stored(&self) -> usize {
        self.reports().await.len()
    }
}
