//! The orders that several workers share, and the lock that lets one worker at a time order.

use std::sync::Arc;

use tokio::sync::Mutex;
use windlass_adapters::ports::{LockedStore, SharedStore};

use super::certificate_files::CertificateFiles;

type Held = Arc<Mutex<Option<Box<dyn LockedStore>>>>;

/// Makes an order journal a shared one.
#[derive(Clone)]
pub struct SharedOrders {
    pub store: Arc<dyn SharedStore>,
    /// Where this worker stores its copy of the certificates.
    pub files: CertificateFiles,
    /// Open while this worker has the order lock.
    pub(super) held: Held,
}

impl std::fmt::Debug for SharedOrders {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Common({:?})", self.store)
    }
}

impl SharedOrders {
    pub fn new(store: Arc<dyn SharedStore>, files: CertificateFiles) -> Self {
        Self {
            store,
            files,
            held: Held::default(),
        }
    }

    /// Keeps the opened store until the lock is released.
    pub(super) async fn lock(&self, open: Box<dyn LockedStore>) -> OrderLock {
        *self.held.lock().await = Some(open);
        OrderLock(Some(Arc::clone(&self.held)))
    }
}

/// The order lock: no other worker orders while this lives.
#[derive(Default)]
pub struct OrderLock(Option<Held>);

impl OrderLock {
    /// Releases the lock at once, so that the next worker need not wait.
    pub async fn release(mut self) {
        let Some(held) = self.0.take() else { return };
        let open = held.lock().await.take();
        if let Some(open) = open {
            open.close().await;
        }
    }
}

impl Drop for OrderLock {
    fn drop(&mut self) {
        // A writer that held it was part of the same task, and was dropped before.
        let Some(held) = self.0.take() else { return };
        if let Ok(mut open) = held.try_lock() {
            open.take();
        };
    }
}
