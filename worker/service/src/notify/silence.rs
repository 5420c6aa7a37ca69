//! Lets ntfy report the death of a worker that has no peers: each topic has a scheduled alarm, which
//! the worker keeps postponing. A stop cancels nothing, because a machine that is switched off stops
//! its worker too.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::select_all;
use jiff::{SignedDuration, Timestamp};
use tokio::sync::watch;
use tokio::time::timeout;
use windlass_model::ids::ClusterName;
use windlass_model::model::Model;

use super::audience::{AudienceSlot, NotifyAudience, PollVerdict};
use super::notification::{Notification, NotificationChange};
use super::silence_alarm::{self, ScheduleAnswer, SilenceAlarm, SilenceAlarms};
use super::targets::NtfyTopic;
use super::wording;
use crate::periodic::PeriodicTask;
use crate::worker_state::Api;

const PASS: Duration = Duration::from_secs(30);
/// The notifier polls every few seconds.
const LONGEST_POLL: Duration = Duration::from_secs(60);
const HOST_NAME: &str = "/proc/sys/kernel/hostname";

/// Several workers report each other's nodes.
pub(super) fn has_several_workers(model: &Model) -> bool {
    let nodes = model.nodes.values();
    nodes
        .filter(|node| node.has_role("windlass-worker"))
        .count()
        > 1
}

pub(crate) struct SilenceTask {
    api: Arc<Api>,
    slots: Vec<watch::Receiver<AudienceSlot>>,
    state: PathBuf,
    machine: String,
    alarms: SilenceAlarms,
    saved: SilenceAlarms,
    /// Also those of removed targets, until their alarms are cancelled. They hold secrets, so they
    /// are not saved.
    topics: BTreeMap<String, NtfyTopic>,
}

impl PeriodicTask for SilenceTask {
    const NAME: &'static str = "silence-alarms";
    const RETRY: Duration = PASS;

    async fn run_once(&mut self, now: Timestamp) -> anyhow::Result<Duration> {
        let wanted = self.wanted();
        for (id, (topic, audience)) in &wanted {
            let alarm = self.alarms.entry(id.clone());
            let alarm = alarm.or_insert_with(|| SilenceAlarm::new(topic.host()));
            alarm.note_delivery(now);
            if alarm.needs_postponement(now) && can_notify(audience).await {
                // A message whose sequence is lost could never be postponed.
                if self
                    .saved
                    .get(id)
                    .is_none_or(|it| it.sequence != alarm.sequence)
                {
                    self.save()?;
                }
                let sharing = wanted.values().filter(|(it, _)| it.host() == topic.host());
                let delay = silence_alarm::delay(sharing.count());
                self.postpone(id, topic, audience, delay).await;
            }
        }
        let unwanted = self.alarms.keys().filter(|id| !wanted.contains_key(*id));
        for id in Vec::from_iter(unwanted.cloned()) {
            self.cancel(&id, now).await;
        }
        self.save()?;
        Ok(PASS)
    }

    async fn woken(&mut self) {
        let changes = self.slots.iter_mut().map(|slot| {
            Box::pin(async move {
                // The slot of worker.yaml has no sender.
                if slot.changed().await.is_err() {
                    std::future::pending::<()>().await;
                }
            })
        });
        let changes = Vec::from_iter(changes);
        if changes.is_empty() {
            return std::future::pending().await;
        }
        select_all(changes).await;
    }
}

impl SilenceTask {
    pub(crate) fn new(
        slots: Vec<watch::Receiver<AudienceSlot>>,
        state: PathBuf,
        api: Arc<Api>,
    ) -> Self {
        let saved = silence_alarm::load(&state);
        let mut alarms = saved.clone();
        // The owner may have upgraded the server. An alarm that is scheduled keeps its pace, so that a
        // worker in a crash loop does not use up the daily limit.
        for alarm in alarms.values_mut().filter(|alarm| alarm.due.is_none()) {
            alarm.last_attempt = None;
        }
        let machine = std::fs::read_to_string(HOST_NAME).unwrap_or_default();
        Self {
            api,
            slots,
            state,
            machine: machine.trim().to_owned(),
            alarms,
            saved,
            topics: BTreeMap::new(),
        }
    }

    /// The topics that need an alarm, by their ids. Notes the others too, because an earlier run may
    /// have left an alarm there.
    fn wanted(&mut self) -> BTreeMap<String, (NtfyTopic, Arc<NotifyAudience>)> {
        let mut wanted = BTreeMap::new();
        for slot in &self.slots {
            let AudienceSlot::Present(audience) = slot.borrow().clone() else {
                continue;
            };
            let is_alone = match &audience.cluster {
                Some(cluster) => self.is_only_worker(cluster),
                None => self.api.clusters.iter().any(|it| self.is_only_worker(it)),
            };
            let targets = audience.config.targets.iter();
            for topic in targets.filter_map(|it| it.value.ntfy_topic(&audience.options)) {
                self.topics.insert(topic.id(), topic.clone());
                if is_alone {
                    wanted.insert(topic.id(), (topic, Arc::clone(&audience)));
                }
            }
        }
        wanted
    }

    /// Also while the nodes are not known yet.
    fn is_only_worker(&self, cluster: &ClusterName) -> bool {
        let nodes = self.api.live.observations().get(cluster).nodes;
        nodes.is_none_or(|observation| !has_several_workers(&observation.model))
    }

    /// Then announces the end of an alarm that was delivered.
    async fn postpone(
        &mut self,
        id: &str,
        topic: &NtfyTopic,
        audience: &NotifyAudience,
        delay: SignedDuration,
    ) {
        let Some(alarm) = self.alarms.get_mut(id) else {
            return;
        };
        let cluster = audience.cluster.as_ref().map_or("", ClusterName::as_str);
        let now = Timestamp::now();
        let urgent = |change, message| Notification {
            urgent: true,
            ..Notification::new(change, cluster, &message, now)
        };
        let silent = urgent(
            NotificationChange::Opened,
            wording::silent(&self.machine, delay),
        );
        let answer = topic.schedule(&alarm.sequence, &silent, delay).await;
        if alarm.last_attempt.is_none_or(|(_, last)| last != answer) {
            tracing::info!(
                server = alarm.host,
                ?answer,
                "the alarm for this worker's silence"
            );
        }
        alarm.note_answer(answer, delay, now);
        if let Some(delivered) = alarm.delivered
            && answer != ScheduleAnswer::Unanswered
        {
            let message = wording::responds_again(&self.machine, now.duration_since(delivered));
            match topic
                .send(&urgent(NotificationChange::Resolved, message))
                .await
            {
                Ok(()) => alarm.delivered = None,
                Err(error) => {
                    tracing::warn!(error = error.why, "cannot announce this worker's return")
                }
            }
        }
    }

    /// A target that was removed while the worker did not run is unknown, and gets its alarm once.
    async fn cancel(&mut self, id: &str, now: Timestamp) {
        let is_unread =
            |slot: &watch::Receiver<AudienceSlot>| matches!(*slot.borrow(), AudienceSlot::Unread);
        if self.slots.iter().any(is_unread) && !self.topics.contains_key(id) {
            return;
        }
        if let Some(alarm) = self.alarms.get(id).filter(|it| it.is_scheduled(now)) {
            let Some(topic) = self.topics.get(id) else {
                return;
            };
            if let Err(error) = topic.cancel(&alarm.sequence).await {
                tracing::warn!(
                    error = error.why,
                    "cannot cancel the alarm for this worker's silence"
                );
                return;
            }
        }
        self.alarms.remove(id);
        self.topics.remove(id);
    }

    fn save(&mut self) -> anyhow::Result<()> {
        if self.alarms != self.saved {
            silence_alarm::save(&self.state, &self.alarms)?;
            self.saved.clone_from(&self.alarms);
        }
        Ok(())
    }
}

/// A worker whose notifier hangs or fails is as silent as a dead one.
async fn can_notify(audience: &NotifyAudience) -> bool {
    let mut polls = audience.polled.subscribe();
    timeout(LONGEST_POLL, polls.changed()).await.is_ok() && *polls.borrow() != PollVerdict::Failed
}
