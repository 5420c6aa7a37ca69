//! Keeps the connections of a shared roll for its next turn, which often comes to the same worker.
//! Otherwise every turn would log in to every node. Each roll still begins with new logins.

use std::any::Any;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use parking_lot::Mutex;
use windlass_engine::roll::TurnMessage;

/// The public types that contain it are unwind safe, and not generic over the nodes.
#[derive(Debug, Default)]
pub(super) struct RollConnections(AssertUnwindSafe<Mutex<Option<NextTurn>>>);

#[derive(Debug)]
struct NextTurn {
    roll: String,
    turn: u32,
    nodes: Arc<dyn Any + Send + Sync>,
}

impl RollConnections {
    pub(super) fn keep<N: Any + Send + Sync>(&self, next: &TurnMessage, nodes: Arc<N>) {
        let (roll, turn) = (next.roll.clone(), next.turn);
        *self.0.lock() = Some(NextTurn { roll, turn, nodes });
    }

    /// `None` if another worker had a turn in between, which may have changed the way to a node.
    pub(super) fn take<N: Any + Send + Sync>(&self, message: &TurnMessage) -> Option<Arc<N>> {
        let kept = self.0.lock().take()?;
        let is_next = kept.roll == message.roll && kept.turn == message.turn;
        kept.nodes.downcast().ok().filter(|_| is_next)
    }
}
