//! A queue that all workers share, with a record of its new events. It can make a worker die before
//! or after it publishes.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use windlass_adapters::queue::embedded::EmbeddedQueue;
use windlass_adapters::queue::{Event, EventQueue, Published, QueueError};

use super::fixture::DeployFixture;
use crate::pull_request::handler::EventPublisher;

/// Where a worker dies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dies {
    BeforeIt,
    AfterIt,
}

#[derive(Clone)]
pub(super) struct Letters {
    queue: EmbeddedQueue,
    taken: Arc<Mutex<Vec<Event>>>,
    dies: Arc<Mutex<Option<Dies>>>,
}

impl Letters {
    pub(super) fn new(world: &DeployFixture) -> Self {
        let store = world.another("queue").store;
        Self {
            queue: EmbeddedQueue::new(store, Duration::from_secs(60)),
            taken: Arc::default(),
            dies: Arc::default(),
        }
    }

    /// At the next event, once.
    pub(super) fn die(&self, dies: Dies) {
        *self.dies.lock() = Some(dies);
    }

    /// The events that were new to the queue.
    pub(super) fn taken(&self) -> Vec<Event> {
        self.taken.lock().clone()
    }
}

impl EventPublisher for Letters {
    fn publish<'a>(&'a self, event: &'a Event) -> BoxFuture<'a, Result<(), QueueError>> {
        let dies = self.dies.lock().take();
        async move {
            // An error stops the worker's later steps, as its death would.
            let end = Err(QueueError::Backend("the worker died".to_owned()));
            if dies == Some(Dies::BeforeIt) {
                return end;
            }
            if EventQueue::publish(&self.queue, event).await? == Published::New {
                self.taken.lock().push(event.clone());
            }
            if dies.is_some() { end } else { Ok(()) }
        }
        .boxed()
    }
}
