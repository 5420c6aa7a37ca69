//! What a keeper remembers from look to look. Losing it costs only time.

use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::sync::Mutex;
use windlass_engine::members::ComponentMemory;
use windlass_model::ids::ComponentName;

#[derive(Debug, Default)]
pub struct Memory {
    /// A step that failed is tried again; otherwise only by the next command.
    retries: bool,
    /// Shared with a health monitor, which then also probes `watch`. A member that answers one query
    /// is busy for another, and its answers would never settle.
    pub(super) querying: Option<Arc<Mutex<()>>>,
    components: BTreeMap<ComponentName, ComponentMemory>,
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

    /// A roll may have mended what failed.
    pub fn forget_failures(&mut self) {
        self.components
            .values_mut()
            .for_each(ComponentMemory::forget_failures);
    }
}
