//! What a keeper remembers from check to check. Losing it costs only time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use tokio::sync::Mutex;
use tokio::time::Instant;
use windlass_engine::members::{ComponentMemory, DueStep};
use windlass_model::ids::{ComponentName, Digest, NodeName};

/// A step that begins later would be blamed for whatever has broken meanwhile.
const GATES_INHERITED_FOR: Duration = Duration::from_secs(60);

#[derive(Debug, Default)]
pub struct Memory {
    /// A step that failed is tried again; otherwise only by the next command.
    retries: bool,
    /// Shared with a health monitor, which then also probes `watch`. A member that answers one query
    /// is busy for another, and its answers would never settle.
    pub(super) querying: Option<Arc<Mutex<()>>>,
    components: BTreeMap<ComponentName, ComponentMemory>,
    /// The gates that have passed once after each node's latest deferred step, and when.
    passed_once: BTreeMap<NodeName, (Instant, BTreeSet<Digest>)>,
}

impl Memory {
    pub fn of_worker() -> Self {
        Self {
            retries: true,
            ..Self::default()
        }
    }

    pub(crate) fn beside_health_monitor(querying: Arc<Mutex<()>>) -> Self {
        Self {
            querying: Some(querying),
            ..Self::of_worker()
        }
    }

    pub(super) fn of(&mut self, component: &ComponentName) -> &mut ComponentMemory {
        self.components
            .entry(component.clone())
            .or_insert_with(|| ComponentMemory::new(self.retries))
    }

    pub(super) fn succeeded(&mut self, component: &ComponentName, step: DueStep, now: Timestamp) {
        self.of(component).succeeded(step, now);
        for memory in self.components.values_mut() {
            memory.retry_waiting(now);
        }
    }

    pub(super) fn leave_gates(&mut self, node: &NodeName, gates: BTreeSet<Digest>) {
        self.passed_once
            .insert(node.clone(), (Instant::now(), gates));
    }

    /// The gates that the node's previous deferred step has left to the next.
    pub(super) fn left_gates(&self, node: &NodeName) -> BTreeSet<Digest> {
        let left = self.passed_once.get(node);
        let recent = left.filter(|(at, _)| at.elapsed() < GATES_INHERITED_FOR);
        recent.map(|(_, gates)| gates.clone()).unwrap_or_default()
    }

    /// A roll may have mended what failed.
    pub(crate) fn forget_failures(&mut self) {
        self.components
            .values_mut()
            .for_each(ComponentMemory::forget_failures);
        self.passed_once.clear();
    }
}
