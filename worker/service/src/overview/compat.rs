//! Alerts in their released form, which cannot grow. The product uses only `ConcernKind`, where a kind
//! is stored or published: owners filter by these names, and older workers read them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use windlass_model::ids::ClusterName;
use windlass_report::report::alert::AlertKind;
use windlass_report::report::message::Message;

use super::gather::ClusterOverview;
use super::known::KnownCluster;
use crate::worker_state::Api;

/// The worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConcernKind {
    Stuck,
    SiteDown,
    /// Clustered services, entries of `watch`, units and disks.
    Members,
    RolledBack,
    NodeAway,
    BrokerAway,
    Drift,
    Refused,
    Certificate,
    DeadEvents,
    RepositoryAway,
}

impl ConcernKind {
    pub(crate) const ALL: [Self; 11] = [
        Self::Stuck,
        Self::SiteDown,
        Self::Members,
        Self::RolledBack,
        Self::NodeAway,
        Self::BrokerAway,
        Self::Drift,
        Self::Refused,
        Self::Certificate,
        Self::DeadEvents,
        Self::RepositoryAway,
    ];

    /// Kinds that share a name must not share a subject.
    pub(crate) fn of(kind: AlertKind) -> Self {
        match kind {
            AlertKind::Stuck => Self::Stuck,
            AlertKind::SiteDown | AlertKind::Dns | AlertKind::PublicUnit | AlertKind::Traffic => {
                Self::SiteDown
            }
            AlertKind::Component
            | AlertKind::Watch
            | AlertKind::Application
            | AlertKind::Unit
            | AlertKind::Disk
            | AlertKind::Vitals => Self::Members,
            AlertKind::RolledBack => Self::RolledBack,
            AlertKind::NodeAway => Self::NodeAway,
            AlertKind::BrokerAway => Self::BrokerAway,
            AlertKind::Drift => Self::Drift,
            AlertKind::Refused => Self::Refused,
            AlertKind::Certificate => Self::Certificate,
            AlertKind::DeadEvents => Self::DeadEvents,
            AlertKind::RepositoryAway | AlertKind::Follow => Self::RepositoryAway,
        }
    }

    pub(crate) fn covers(self, kind: AlertKind) -> bool {
        Self::of(kind) == self
    }

    pub(crate) fn covers_any<'a>(self, kinds: impl IntoIterator<Item = &'a AlertKind>) -> bool {
        kinds.into_iter().any(|kind| self.covers(*kind))
    }

    pub(crate) fn word(self) -> String {
        let word = serde_json::to_value(self).unwrap_or_default();
        word.as_str().unwrap_or_default().to_owned()
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Concern {
    pub kind: ConcernKind,
    /// The node, site, certificate, component or commit. With the kind it names the concern for as long
    /// as that lasts, whereas the sentences may change.
    pub subject: String,
    /// Holds no secret. Lines of logs are only in the steps' evidence.
    pub message: Message,
    /// The view that shows it, from the page's root: `/clusters/example/rolls/7`.
    pub path: String,
    /// It cannot wait for the morning.
    pub urgent: bool,
    /// Another concern is its cause: it is neither told nor counted, and not resolved either.
    pub silenced: bool,
}

/// All of one cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Concerns {
    /// The worst first.
    pub open: Vec<Concern>,
    /// Kinds of which nothing is known at the moment, as after a start or during a roll: that one is
    /// missing from `open` does not mean that it is resolved.
    pub unknown: BTreeSet<ConcernKind>,
}

#[derive(Debug, Clone)]
pub struct Overview {
    pub known: KnownCluster,
    pub concerns: Concerns,
}

/// Reads the database and the memory, and asks no node.
pub async fn concerns(api: &Api, cluster: &ClusterName) -> anyhow::Result<Concerns> {
    Ok(Overview::read(api, cluster).await?.concerns)
}

impl Overview {
    pub async fn read(api: &Api, cluster: &ClusterName) -> anyhow::Result<Self> {
        Ok(Self::new(KnownCluster::read(api, cluster).await?))
    }

    pub fn new(known: KnownCluster) -> Self {
        let ClusterOverview { known, alerts } = ClusterOverview::new(known);
        let open = alerts.open.into_iter().map(|alert| Concern {
            path: known.alert_path(&alert),
            kind: ConcernKind::of(alert.key.kind),
            subject: alert.key.subject,
            message: alert.message,
            urgent: alert.urgent,
            silenced: alert.silenced,
        });
        let concerns = Concerns {
            open: open.collect(),
            unknown: alerts.unknown.into_iter().map(ConcernKind::of).collect(),
        };
        Self { known, concerns }
    }

    /// What needs a person, each cause once; the worst first.
    pub fn needs(&self) -> impl Iterator<Item = &Concern> {
        self.concerns.open.iter().filter(|open| !open.silenced)
    }
}
