//! Targets that share their settings: those of `worker.yaml`, or of one cluster's `notify.yaml`.
//! Each audience has its own state, claims and limits.

use std::sync::Arc;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use jiff::Timestamp;
use tokio::sync::watch;
use windlass_model::ids::ClusterName;

use super::attempt::SendOptions;
use super::targets::TargetConfig;
use crate::config::NotifyConfig;

/// What the last poll found.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PollVerdict {
    Well,
    Alerts,
    Failed,
}

pub(crate) struct NotifyAudience {
    /// `None`: the targets of `worker.yaml`, which get all clusters' notifications.
    pub(crate) cluster: Option<ClusterName>,
    pub(crate) config: NotifyConfig,
    pub(crate) options: SendOptions,
    pub(crate) since: Timestamp,
    /// Changes after every poll, which wakes the senders and the heartbeat.
    pub(crate) polled: watch::Sender<PollVerdict>,
}

#[derive(Clone)]
pub(crate) enum AudienceSlot {
    /// Its state and its outbox must be kept.
    Unread,
    Absent,
    Present(Arc<NotifyAudience>),
}

impl NotifyAudience {
    pub(crate) fn new(
        cluster: Option<ClusterName>,
        config: NotifyConfig,
        options: SendOptions,
    ) -> Self {
        Self {
            cluster,
            config,
            options,
            since: Timestamp::now(),
            polled: watch::Sender::new(PollVerdict::Failed),
        }
    }

    /// The target's name in the outbox, the log and metrics.
    pub(crate) fn outbox(&self, target: &TargetConfig) -> String {
        match &self.cluster {
            Some(cluster) => format!("{cluster}/{}", target.name()),
            None => target.name(),
        }
    }

    pub(crate) fn outboxes(&self) -> Vec<String> {
        self.config
            .targets
            .iter()
            .map(|own| self.outbox(own))
            .collect()
    }

    /// Whether no target's server answers. One that cannot be tested must not suppress alerts.
    pub(super) async fn is_out_of_reach(&self) -> bool {
        let mut tests = FuturesUnordered::new();
        for target in &self.config.targets {
            let Some(server) = target.value.server(&self.options) else {
                return false;
            };
            tests.push(async move { server.answers().await });
        }
        while let Some(answers) = tests.next().await {
            if answers {
                return false;
            }
        }
        !self.config.targets.is_empty()
    }

    /// Whether this worker has all secrets of at least one target.
    pub(super) fn is_usable(&self) -> bool {
        self.config.targets.iter().any(|target| {
            let mut target = target.value.clone();
            target
                .files()
                .iter()
                .all(|file| self.options.secret(file).is_ok())
        })
    }
}
