//! Notes for the page and for notifications whether the broker is away, and which events are dead.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use windlass_core::ids::ClusterName;

use crate::overview::dead_events;
use crate::queue::QueueBackend;
use crate::roll::cluster_survey::SurveyCache;
use crate::web::api::Api;

const TICK: Duration = Duration::from_secs(2);
/// Between two counts at the broker.
const AT_THE_BROKER: Duration = Duration::from_secs(30);

pub(super) async fn run(api: Arc<Api>, stop: CancellationToken) {
    // Side by side, because reading dead letters may wait for another reader.
    let both = async { tokio::join!(watch_broker(&api), watch_dead(&api)) };
    stop.run_until_cancelled(Box::pin(both)).await;
}

async fn watch_broker(api: &Api) {
    let surveys = api.live.surveys();
    loop {
        let is_away = api.queue.is_away();
        for cluster in &api.clusters {
            if surveys.get(cluster).broker_away.is_some() != is_away {
                surveys.change(cluster, |own| {
                    own.broker_away = is_away.then(Timestamp::now)
                });
            }
        }
        sleep(TICK).await;
    }
}

async fn watch_dead(api: &Api) {
    let (queue, surveys) = (&api.queue, api.live.surveys());
    let mut counted = None;
    loop {
        if queue.is_away() {
            sleep(TICK).await;
            continue;
        }
        // The broker counts reading a dead letter as a delivery: they are read only when their number
        // has changed.
        let count = queue.dead_at_the_broker().await;
        if !queue.is_shared() || (count.is_some() && count != counted) {
            let mut is_read = true;
            for cluster in &api.clusters {
                is_read &= read_dead(queue, surveys, cluster).await;
            }
            counted = count.filter(|_| is_read);
        }
        sleep(if queue.is_shared() {
            AT_THE_BROKER
        } else {
            TICK
        })
        .await;
    }
}

async fn read_dead(queue: &QueueBackend, surveys: &SurveyCache, cluster: &ClusterName) -> bool {
    let read = dead_events::refresh(queue, surveys, cluster).await;
    read.inspect_err(|error| tracing::debug!(%cluster, %error, "cannot read the dead events"))
        .is_ok()
}
