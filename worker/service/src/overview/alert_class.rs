//! The few names under which alerts are stored and published. Owners filter by them, so several
//! kinds of alerts share one.

use serde::{Deserialize, Serialize};
use windlass_report::report::alert::AlertKind;

/// The worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum AlertClass {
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

impl AlertClass {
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
