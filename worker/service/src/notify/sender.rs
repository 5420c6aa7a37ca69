//! Empties the outbox of one target, in order. Each target has its own sender, so that a slow one
//! delays no other.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use jiff::{SignedDuration, Timestamp};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use windlass_adapters::store::notifications::{DeliveryResult, OutboxRow};
use windlass_adapters::store::{Store, StoreError};
use windlass_model::backoff;

use super::attempt::{NotifyError, SendOptions, SendRetry, ServedRecipients};
use super::audience::PollVerdict;
use super::notification::Notification;
use super::targets::TargetConfig;

const FIRST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(300);
/// A target that asks for a longer pause is asked again all the same.
const LONGEST_ASKED: Duration = Duration::from_secs(3600);
/// Attempts for a notification that the target refuses as such; it blocks the later ones.
const REFUSALS: u32 = 3;
/// Seconds between the attempts of `SendRetry::Sparingly`.
const SPARING_PAUSES: [u64; 4] = [5, 60, 600, 3000];
const EXPIRES: SignedDuration = SignedDuration::from_hours(72);
/// From this age a notification says that it is late, and the heartbeat stops.
pub(super) const LATE: SignedDuration = SignedDuration::from_mins(10);

pub(crate) struct OutboxSender {
    pub(crate) store: Store,
    pub(crate) outbox: String,
    pub(crate) target: TargetConfig,
    pub(crate) options: SendOptions,
}

/// What became of one notification so far.
#[derive(Default)]
struct Progress {
    served: ServedRecipients,
    postponements: usize,
    /// A later notification went ahead of it.
    overtaken: bool,
}

impl OutboxSender {
    /// A stop waits for the attempt under way: an interrupted one would be repeated.
    pub(crate) async fn run(
        self,
        mut polls: watch::Receiver<PollVerdict>,
        stop: CancellationToken,
    ) {
        let target = self.outbox.as_str();
        let mut postponed: BTreeMap<i64, (Instant, Progress)> = BTreeMap::new();
        while !stop.is_cancelled() {
            let not_due: Vec<i64> = postponed
                .iter()
                .filter_map(|(id, (due, _))| (*due > Instant::now()).then_some(*id))
                .collect();
            match self.store.next_notification(target, &not_due).await {
                Ok(Some(row)) => {
                    for (_, (_, earlier)) in postponed.range_mut(..row.id) {
                        earlier.overtaken = true;
                    }
                    let progress = postponed.remove(&row.id).map(|(_, progress)| progress);
                    let mut progress = progress.unwrap_or_default();
                    if let Some(pause) = self.deliver(&row, &mut progress, &stop).await {
                        postponed.insert(row.id, (Instant::now() + pause, progress));
                    }
                    continue;
                }
                Ok(None) => {}
                Err(error) => tracing::debug!(target, %error, "cannot read the outbox"),
            }
            if let Some(Err(_)) = stop.run_until_cancelled(polls.changed()).await {
                stop.cancelled().await;
            }
        }
    }

    /// Returns when the row has left the outbox, on a stop, or with the time to postpone it by.
    async fn deliver(
        &self,
        row: &OutboxRow,
        progress: &mut Progress,
        stop: &CancellationToken,
    ) -> Option<Duration> {
        let target = self.outbox.as_str();
        let (mut failures, mut refusals) = (0, 0);
        let result = loop {
            let age = Timestamp::now().duration_since(row.created);
            let notification = serde_json::from_str(&row.body).ok();
            let Some(notification) = notification.filter(|_| age < EXPIRES && refusals < REFUSALS)
            else {
                break DeliveryResult::Dropped;
            };
            let notification = dated(notification, age >= LATE || progress.overtaken);
            let sending =
                self.target
                    .send_to_rest(&notification, &self.options, progress.served.clone());
            let Err(error) = sending.await else {
                tracing::info!(target, title = notification.title, "sent a notification");
                break DeliveryResult::Sent;
            };
            if error.retry == SendRetry::Misconfigured {
                tracing::warn!(target, error = error.why, "a target needs a correction");
                break DeliveryResult::Sent;
            }
            tracing::warn!(target, error = error.why, "cannot send a notification");
            // Only a counter is lost.
            let _ = self.record(row, DeliveryResult::Failed).await;
            if error.retry == SendRetry::Sparingly {
                let Some(seconds) = SPARING_PAUSES.get(progress.postponements) else {
                    break DeliveryResult::Dropped;
                };
                progress.postponements += 1;
                return Some(Duration::from_secs(*seconds));
            }
            refusals += u32::from(error.retry == SendRetry::Refused);
            let pause = tokio::time::sleep(pause(&error, failures));
            failures += 1;
            if refusals < REFUSALS && stop.run_until_cancelled(pause).await.is_none() {
                return None;
            }
        };
        if result == DeliveryResult::Dropped {
            let next = format!("windlass notify test {}", self.target.name());
            tracing::error!(
                target,
                next,
                "dropped a notification that cannot be delivered"
            );
        }
        // With a full disk the row stays, and must not be sent again and again.
        while let Err(error) = self.record(row, result).await {
            tracing::error!(target, %error, "cannot remove a notification from the outbox");
            let pause = tokio::time::sleep(Duration::from_secs(30));
            stop.run_until_cancelled(pause).await?;
        }
        None
    }

    async fn record(&self, row: &OutboxRow, result: DeliveryResult) -> Result<(), StoreError> {
        let target = self.outbox.as_str();
        self.store.record_delivery(target, row.id, result).await
    }
}

fn pause(error: &NotifyError, failures: u32) -> Duration {
    let own = backoff::doubled(FIRST_PAUSE, failures, LONGEST_PAUSE);
    match error.retry {
        SendRetry::After(asked) => asked.clamp(own, LONGEST_ASKED),
        _ => own,
    }
}

fn dated(mut notification: Notification, is_late: bool) -> Notification {
    if is_late {
        let time = notification.time.strftime("%Y-%m-%d %H:%M UTC");
        let text = format!(
            "Delivered late; this is from {time}.\n{}",
            notification.text
        );
        text.trim_end().clone_into(&mut notification.text);
    }
    notification
}
