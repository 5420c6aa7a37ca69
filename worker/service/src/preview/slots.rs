//! Limits how many previews run at once. A newer preview of a pull request cancels the older one,
//! whose result would be out of date.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio_util::sync::CancellationToken;

/// A newer preview of the same pull request has begun, or the worker is stopping. Nothing is
/// published.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("superseded by a newer preview of the same pull request")]
pub struct Superseded;

#[derive(Debug)]
pub(super) struct PreviewSlots {
    looks: Mutex<BTreeMap<u64, CancellationToken>>,
    permits: Semaphore,
}

impl PreviewSlots {
    pub(super) fn new(side_by_side: usize) -> Self {
        Self {
            looks: Mutex::default(),
            permits: Semaphore::new(side_by_side),
        }
    }

    /// Cancels an older preview of this pull request.
    pub(super) fn begin(&self, pull_request: u64, stop: &CancellationToken) -> CancellationToken {
        let token = stop.child_token();
        let mut running = self.looks.lock();
        running.retain(|_, token| !token.is_cancelled());
        if let Some(older) = running.insert(pull_request, token.clone()) {
            older.cancel();
        }
        token
    }

    /// Waits until fewer previews run than the limit.
    pub(super) async fn place(
        &self,
        cancel: &CancellationToken,
    ) -> Result<SemaphorePermit<'_>, Superseded> {
        tokio::select! {
            () = cancel.cancelled() => Err(Superseded),
            place = self.permits.acquire() => place.map_err(|_| Superseded),
        }
    }
}
