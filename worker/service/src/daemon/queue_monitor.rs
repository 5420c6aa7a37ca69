//! Notes for the web UI and for notifications whether the broker is away, and which events are
//! dead.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use windlass_adapters::queue::QueueBackend;
use windlass_model::ids::ClusterName;

use crate::overview::dead_events;
use crate::periodic::PeriodicTask;
use crate::roll::cluster_observation::ObservationCache;
use crate::worker_state::Api;

const TICK: Duration = Duration::from_secs(2);
/// Between two counts at the broker.
const AT_THE_BROKER: Duration = Duration::from_secs(30);

pub(super) struct BrokerMonitor(pub(super) Arc<Api>);

impl PeriodicTask for BrokerMonitor {
    const NAME: &'static str = "broker";

    async fn run_once(&mut self, now: Timestamp) -> anyhow::Result<Duration> {
        let (observations, is_away) = (self.0.live.observations(), self.0.queue.is_away());
        for cluster in &self.0.clusters {
            if observations.get(cluster).broker_away.is_some() != is_away {
                observations.change(cluster, |observation| {
                    observation.broker_away = is_away.then_some(now)
                });
            }
        }
        Ok(TICK)
    }

    async fn woken(&mut self) {
        std::future::pending::<()>().await;
    }
}

/// A task of its own, because reading dead letters may wait for another reader.
pub(super) struct DeadEventMonitor {
    api: Arc<Api>,
    counted: Option<Vec<u32>>,
}

impl DeadEventMonitor {
    pub(super) fn new(api: Arc<Api>) -> Self {
        Self { api, counted: None }
    }
}

impl PeriodicTask for DeadEventMonitor {
    const NAME: &'static str = "dead-events";

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        let (queue, observations) = (&self.api.queue, self.api.live.observations());
        if queue.is_away() {
            return Ok(TICK);
        }
        // The broker counts reading a dead letter as a delivery: they are read only when their number
        // has changed.
        let count = queue.dead_at_the_broker().await;
        if !queue.is_shared() || (count.is_some() && count != self.counted) {
            let mut is_read = true;
            for cluster in &self.api.clusters {
                is_read &= read_dead(queue, observations, cluster).await;
            }
            self.counted = count.filter(|_| is_read);
        }
        Ok(if queue.is_shared() {
            AT_THE_BROKER
        } else {
            TICK
        })
    }

    async fn woken(&mut self) {
        std::future::pending::<()>().await;
    }
}

async fn read_dead(
    queue: &QueueBackend,
    observations: &ObservationCache,
    cluster: &ClusterName,
) -> bool {
    let read = dead_events::refresh(queue, observations, cluster).await;
    read.inspect_err(|error| tracing::debug!(%cluster, %error, "cannot read the dead letters"))
        .is_ok()
}
