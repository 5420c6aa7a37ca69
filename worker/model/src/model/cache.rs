//! Parsed files by the digest of their content, so that a one-line change parses one file. The
//! cache holds values only: findings name a file and are made for each load. Several snapshots
//! (previews, main) share it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{Certificate, Cluster, Defined, Forward, Node, Site, Zone};
use crate::finding::Findings;
use crate::ids::Digest;

/// Files that were not used in this many loads are dropped.
const KEPT_LOADS: u64 = 16;

#[derive(Debug, Default)]
pub struct ModelCache {
    loads: AtomicU64,
    pub(super) clusters: ParsedFiles<Cluster>,
    pub(super) nodes: ParsedFiles<Node>,
    pub(super) sites: ParsedFiles<Site>,
    pub(super) zones: ParsedFiles<Zone>,
    pub(super) forwards: ParsedFiles<Forward>,
    pub(super) certificates: ParsedFiles<Certificate>,
    pub(super) own: ParsedFiles<Value>,
}

impl ModelCache {
    /// Begins a load, and drops files that were not used for long.
    pub(super) fn begin(&self) {
        let load = self.loads.fetch_add(1, Ordering::Relaxed) + 1;
        self.clusters.begin(load);
        self.nodes.begin(load);
        self.sites.begin(load);
        self.zones.begin(load);
        self.forwards.begin(load);
        self.certificates.begin(load);
        self.own.begin(load);
    }

    /// The number of cached files.
    pub fn len(&self) -> usize {
        self.clusters.len()
            + self.nodes.len()
            + self.sites.len()
            + self.zones.len()
            + self.forwards.len()
            + self.certificates.len()
            + self.own.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// The parsed files of one kind, each with the load that used it last.
#[derive(Debug)]
pub(super) struct ParsedFiles<T>(Mutex<Kept<T>>);

#[derive(Debug)]
struct Kept<T> {
    load: u64,
    values: BTreeMap<Digest, (Defined<T>, u64)>,
}

impl<T> Default for ParsedFiles<T> {
    fn default() -> Self {
        Self(Mutex::new(Kept {
            load: 0,
            values: BTreeMap::new(),
        }))
    }
}

impl<T: Clone + DeserializeOwned + JsonSchema> ParsedFiles<T> {
    pub(super) fn parse(&self, file: &str, bytes: &[u8]) -> Result<Defined<T>, Findings> {
        let digest = Digest::of(bytes);
        if let Some(mut value) = self.find(&digest) {
            // Another file may have had the same content.
            value.file = Arc::from(file);
            return Ok(value);
        }
        let value = Defined::<T>::parse(file, bytes)?;
        let mut kept = self.0.lock();
        let load = kept.load;
        kept.values.insert(digest, (value.clone(), load));
        Ok(value)
    }

    fn find(&self, digest: &Digest) -> Option<Defined<T>> {
        let mut kept = self.0.lock();
        let load = kept.load;
        let (value, used) = kept.values.get_mut(digest)?;
        *used = load;
        Some(value.clone())
    }

    fn begin(&self, load: u64) {
        let mut kept = self.0.lock();
        kept.load = load;
        kept.values.retain(|_, (_, used)| *used + KEPT_LOADS > load);
    }

    fn len(&self) -> usize {
        self.0.lock().values.len()
    }
}
