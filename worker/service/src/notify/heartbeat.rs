//! Calls an address while all is well. The service there raises the alarm when the calls end, which
//! a dead worker cannot do itself.

use std::time::Duration;

use jiff::Timestamp;
use reqwest::Method;
use tokio::sync::watch;
use tokio::time::Instant;
use windlass_adapters::store::Store;

use super::attempt::{NotifyError, SendAttempt, SendOptions, SendRetry};
use super::audience::PollVerdict;
use super::http::{self, HttpCall};
use super::keys::{NeededSecret, TargetKeys, TargetUrl};
use super::sender::LATE;
use crate::config::HeartbeatConfig;
use crate::periodic::PeriodicTask;

/// The heartbeat is no kind of target, but `notify add` treats its keys alike.
pub const KEYS: TargetKeys = TargetKeys {
    secrets: &["url"],
    needed: NeededSecret::Key("url"),
    url: TargetUrl::Endpoint,
};

async fn call(config: &HeartbeatConfig, options: &SendOptions) -> Result<(), NotifyError> {
    match test(config, options).await {
        Err(error) if error.retry == SendRetry::Doubtful => Ok(()),
        result => result,
    }
}

/// One call, which also reports an answer that does not look like a monitor's.
pub async fn test(config: &HeartbeatConfig, options: &SendOptions) -> Result<(), NotifyError> {
    let attempt = SendAttempt::new(options, config.unencrypted);
    let calling = async {
        let url = attempt.url(None, Some(&config.url_file))?;
        let call = HttpCall::new(Method::GET, url);
        let answer = http::exchange(&attempt, call)
            .await?
            .map_err(|refusal| refusal.error)?;
        judge(&http::body(answer).await)
    };
    attempt.finish(calling).await
}

/// Healthchecks answers 200 for an unknown check, and Uptime Kuma for any of its pages.
fn judge(body: &[u8]) -> Result<(), NotifyError> {
    let body = body.trim_ascii().to_ascii_lowercase();
    if body == b"ok (not found)" {
        Err(SendRetry::Later.because("the monitor does not know this check; correct the address"))
    } else if body.starts_with(b"<!doctype html") || body.starts_with(b"<html") {
        let why = "the answer is a web page; check that the monitor got the call. Uptime Kuma needs its push URL, with /api/push/";
        Err(SendRetry::Doubtful.because(why))
    } else {
        Ok(())
    }
}

/// Each call follows a poll that has just ended, so a worker that hangs does not call.
pub(crate) struct HeartbeatTask {
    pub(crate) config: HeartbeatConfig,
    pub(crate) options: SendOptions,
    /// Those of its audience.
    pub(crate) outboxes: Vec<String>,
    pub(crate) store: Store,
    pub(crate) polls: watch::Receiver<PollVerdict>,
}

impl PeriodicTask for HeartbeatTask {
    const NAME: &'static str = "heartbeat";

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        let interval = pause(self.config.every.get());
        self.polls.mark_unchanged();
        if self.polls.changed().await.is_err() {
            // The worker is stopping.
            return Ok(interval);
        }
        let allowed = if self.config.despite_concerns {
            PollVerdict::Alerts
        } else {
            PollVerdict::Well
        };
        let verdict = *self.polls.borrow();
        if verdict > allowed || !delivers(&self.store, &self.outboxes).await {
            return Ok(Duration::ZERO);
        }
        let next = Instant::now() + interval;
        if let Err(error) = call(&self.config, &self.options).await {
            tracing::warn!(error = error.why, "cannot call the heartbeat");
        }
        Ok(next - Instant::now())
    }

    async fn woken(&mut self) {
        std::future::pending::<()>().await;
    }
}

/// A monitor with the same interval raises the alarm for a call that is a second late.
fn pause(every_seconds: u32) -> Duration {
    Duration::from_secs(every_seconds.into()) * 5 / 6
}

/// A target that accepts nothing cannot report that itself.
async fn delivers(store: &Store, outboxes: &[String]) -> bool {
    for outbox in outboxes {
        let oldest = store.next_notification(outbox, &[]).await;
        let is_prompt = oldest.is_ok_and(|row| {
            row.is_none_or(|row| Timestamp::now().duration_since(row.created) < LATE)
        });
        if !is_prompt || store.failing_targets().contains(outbox) {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_monitor_that_waits_a_minute_is_called_in_time() {
        assert_eq!(pause(60), Duration::from_secs(50));
    }
}
