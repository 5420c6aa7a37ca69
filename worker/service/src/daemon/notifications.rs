//! Builds the notifier, a sender for each target and the heartbeat from `notify` of `worker.yaml`.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::FutureExt as _;

use super::queues;
use crate::config::Config;
use crate::notify::attempt::SendOptions;
use crate::notify::heartbeat::HeartbeatTask;
use crate::notify::notifier::Notifier;
use crate::notify::sender::OutboxSender;
use crate::periodic::PeriodicDriver;
use crate::web::api::Api;

pub(super) fn start(
    config: &Config,
    api: &Arc<Api>,
    driver: &mut PeriodicDriver,
) -> anyhow::Result<()> {
    let Some(notify) = &config.notify else {
        return Ok(());
    };
    let (tasks, stop) = (&mut driver.tasks, &driver.stop);
    let mut claims = BTreeMap::new();
    for cluster in &api.clusters {
        let shared = queues::notification_claims(config, cluster)?;
        claims.extend(shared.map(|shared| (cluster.clone(), shared)));
    }
    let public_url = config.public_url.as_ref().map(|url| url.as_str());
    let notifier = Notifier::new(notify, public_url, Arc::clone(api), claims);
    let options = SendOptions::new(config.ca_file.clone());
    for target in &notify.targets {
        let sender = OutboxSender {
            store: api.store.clone(),
            target: target.value.clone(),
            options: options.clone(),
        };
        tasks.spawn(sender.run(notifier.polls(), stop.clone()).map(Ok));
    }
    if let Some(heartbeat) = &notify.heartbeat {
        let task = HeartbeatTask {
            config: heartbeat.value.clone(),
            options,
            store: api.store.clone(),
            polls: notifier.polls(),
        };
        driver.spawn(None, task);
    }
    driver.spawn(None, notifier);
    Ok(())
}
