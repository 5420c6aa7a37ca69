//! Reports to systemd when the worker is ready, alive or stopping. Without systemd this does
//! nothing. The watchdog restarts a worker that hangs.

use std::time::Duration;

use sd_notify::NotifyState;
use windlass_adapters::store::Store;

pub(super) fn notify(state: &[NotifyState<'_>]) {
    if let Err(error) = sd_notify::notify(state) {
        tracing::debug!(%error, "cannot notify systemd");
    }
}

/// Sends the keep-alive only after the database has answered, because a worker whose database hangs
/// can do nothing. Runs until the process ends: systemd also watches a stopping worker, whose last
/// turn may take long.
pub(super) async fn watchdog(store: Store) {
    let Some(limit) = sd_notify::watchdog_enabled() else {
        return;
    };
    let mut ticks = tokio::time::interval((limit / 3).max(Duration::from_millis(100)));
    loop {
        ticks.tick().await;
        let alive = store.call(|connection| connection.query_row("SELECT 1", [], |_| Ok(())));
        if alive.await.is_ok() {
            notify(&[NotifyState::Watchdog]);
        }
    }
}
