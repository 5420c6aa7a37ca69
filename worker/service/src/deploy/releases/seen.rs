//! What this worker last read on the nodes, for statuses and previews. A plan reads them again.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use windlass_adapters::git::source::GitSource;
use windlass_adapters::store::{Store, StoreError};
use windlass_engine::releases::ReleaseState;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ClusterName, Digest, NodeName};

use super::reading::ReleaseReading;
use crate::roll::cluster_observation::ObservedNodes;

const FILE: &str = "releases";

/// Changes whenever any worker's roll has ended.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::deploy) struct RollStamp {
    report: Option<i64>,
    pub(super) commit: Option<String>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct SeenReleases {
    pub(crate) state: ReleaseState,
    pub(super) serial: u64,
    /// As it was before the nodes were queried.
    pub(super) after: RollStamp,
    at: Timestamp,
    running: BTreeMap<NodeName, Digest>,
    /// When to query the nodes again, if they gave no usable answer.
    pub(super) retry_at: Option<Timestamp>,
}

impl RollStamp {
    pub(super) async fn read(store: &Store, cluster: &ClusterName) -> Result<Self, StoreError> {
        Ok(Self {
            report: store.report_stored_last(cluster).await?,
            commit: store.cluster(cluster).await?.rolled,
        })
    }
}

impl SeenReleases {
    pub(crate) fn load(source: &GitSource) -> Self {
        source.cached(FILE)
    }

    /// `None` if a roll has ended since the nodes last answered.
    pub(crate) async fn current_state(
        store: &Store,
        source: &GitSource,
        cluster: &ClusterName,
    ) -> Result<Option<ReleaseState>, StoreError> {
        let seen = Self::load(source);
        let last = RollStamp::read(store, cluster).await?;
        Ok((seen.after == last && seen.retry_at.is_none()).then_some(seen.state))
    }

    pub(super) fn of(reading: &ReleaseReading, after: RollStamp) -> Self {
        let nodes = reading.nodes.iter();
        Self {
            state: reading.state(),
            serial: reading.record.serial,
            after,
            at: Timestamp::now(),
            running: nodes.map(|it| (it.name.clone(), it.release)).collect_map(),
            retry_at: None,
        }
    }

    pub(super) fn save(&self, source: &GitSource) {
        source.cache(FILE, self);
    }

    /// A manual roll or rollback has no report, but the next health check shows it.
    pub(super) fn is_outdated(
        &self,
        last: &RollStamp,
        observation: Option<&ObservedNodes>,
    ) -> bool {
        if self.after != *last {
            return true;
        }
        if let Some(at) = self.retry_at {
            return at <= Timestamp::now();
        }
        let newer = observation
            .into_iter()
            .filter(|observation| observation.at > self.at);
        let states = newer.flat_map(|observation| observation.facts.observed.states());
        let mut releases = states.filter_map(|state| state.current.as_ref());
        releases.any(|now| {
            self.running
                .get(&now.node)
                .is_some_and(|it| *it != now.digest)
        })
    }
}
