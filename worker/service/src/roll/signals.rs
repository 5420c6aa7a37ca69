//! Signals that reach a roll from outside while it runs.

use std::sync::Arc;

use tokio::sync::SetOnce;
use tokio_util::sync::CancellationToken;

#[derive(Debug, Clone, Default)]
pub struct RollSignals {
    /// Reverts the node whose turn it is, and of the others those that the policy names.
    pub call_off: CancellationToken,
    /// A newer commit of the watched branch that contains the plan's.
    pub newer: Arc<SetOnce<String>>,
    /// Leaves to another worker what only waits. It works only for rolls that move in messages.
    pub pause: CancellationToken,
}
