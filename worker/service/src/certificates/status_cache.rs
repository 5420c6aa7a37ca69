//! The last check of all clusters' certificates, for API and metrics. Kept in memory only, because
//! nothing is decided by it.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::ids::ClusterName;
use windlass_model::model::names::Label;

use super::view::CertificateView;

/// One cluster's certificates at one time.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[serde(rename = "Sighted")]
pub struct CertificateStatus {
    #[schemars(with = "String")]
    pub at: Timestamp,
    pub certificates: Vec<CertificateView>,
}

/// Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct StatusCache {
    statuses: Arc<Mutex<BTreeMap<ClusterName, CertificateStatus>>>,
    /// How many attempts to order each certificate have failed since one went well.
    failures: Arc<Mutex<BTreeMap<ClusterName, BTreeMap<Label, usize>>>>,
}

impl StatusCache {
    /// Stores the new status and returns the previous one.
    pub fn put(
        &self,
        cluster: &ClusterName,
        status: CertificateStatus,
    ) -> Option<CertificateStatus> {
        self.statuses.lock().insert(cluster.clone(), status)
    }

    pub fn get(&self, cluster: &ClusterName) -> Option<CertificateStatus> {
        self.statuses.lock().get(cluster).cloned()
    }

    /// When this cluster's certificates were checked last.
    pub fn time(&self, cluster: &ClusterName) -> Option<Timestamp> {
        Some(self.statuses.lock().get(cluster)?.at)
    }

    pub(super) fn put_failures(&self, cluster: &ClusterName, failures: BTreeMap<Label, usize>) {
        self.failures.lock().insert(cluster.clone(), failures);
    }

    pub(crate) fn failures(&self, cluster: &ClusterName, certificate: &Label) -> Option<usize> {
        self.failures.lock().get(cluster)?.get(certificate).copied()
    }

    pub fn all(&self) -> BTreeMap<ClusterName, CertificateStatus> {
        self.statuses.lock().clone()
    }
}
