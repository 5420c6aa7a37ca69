//! What the worker's tasks and HTTP handlers share.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use windlass_core::ids::ClusterName;

use crate::certificates::StatusCache;
use crate::queue::QueueBackend;
use crate::roll::live_status::LiveStatus;
use crate::store::Store;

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
