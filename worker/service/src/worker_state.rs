//! What the worker's tasks and HTTP handlers share.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use windlass_adapters::queue::QueueBackend;
use windlass_adapters::store::Store;
use windlass_model::ids::ClusterName;

use crate::certificates::StatusCache;
use crate::roll::live_status::LiveStatus;

#[derive(Debug)]
pub struct Api {
    pub store: Store,
    pub queue: QueueBackend,
    pub clusters: BTreeSet<ClusterName>,
    pub live: LiveStatus,
    pub status_cache: StatusCache,
    /// Set when rolls that were under way at the last stop have been finished.
    pub ready: AtomicBool,
}
