//! Stops the worker's tasks: on a signal, or when one of them ends too early.

use anyhow::Context as _;
use sd_notify::NotifyState;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::systemd::notify;

/// A token that SIGTERM and SIGINT cancel. The handlers stay installed, so that a second signal does
/// not interrupt a node's turn.
pub(super) fn on_signal() -> anyhow::Result<CancellationToken> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let stop = CancellationToken::new();
    let own = stop.clone();
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => begin(&own),
            _ = interrupt.recv() => begin(&own),
            () = own.cancelled() => {}
        }
    });
    Ok(stop)
}

/// Waits for the stop, and then for all tasks. A task that ends before it stops the others.
pub(super) async fn join(
    tasks: &mut JoinSet<anyhow::Result<()>>,
    stop: &CancellationToken,
) -> anyhow::Result<()> {
    let mut result = Ok(());
    while let Some(ended) = tasks.join_next().await {
        let ended = ended.context("a worker task crashed").flatten();
        result = result.and(ended);
        if !stop.is_cancelled() {
            result = result.and_then(|()| Err(anyhow::anyhow!("a worker task ended too early")));
            begin(stop);
        }
    }
    tracing::info!("stopped");
    result
}

fn begin(stop: &CancellationToken) {
    tracing::info!("stopping; the active turn ends or is rolled back first");
    notify(&[
        NotifyState::Stopping,
        NotifyState::Status("ending the turn in progress"),
    ]);
    stop.cancel();
}
