//! What the caller of a rolling task hears, and is asked.

use std::fmt;

use windlass_engine::plan::rolling_task::Obstacle;
use windlass_model::ids::NodeName;

#[derive(Debug, thiserror::Error)]
pub enum RollingError {
    /// A roll or another driver has the node.
    #[error("{0} is busy: {1}")]
    Busy(NodeName, String),
    /// By the policy or a person, which raises no alert.
    #[error("stopped, because {0}")]
    Stopped(Obstacle),
    #[error("stopped before the turn of {0}: {1}")]
    NotReady(NodeName, Obstacle),
    #[error("stopped at {0}: {1}")]
    Failed(NodeName, Obstacle),
    #[error("the run was ended elsewhere; `windlass status` shows whether it failed")]
    EndedElsewhere,
}

#[derive(Debug, Clone, Copy)]
pub enum RollingProgress<'a> {
    Waiting(&'a Obstacle),
    Running,
    Rebooting,
    Gates,
    /// With the task's last line.
    Done(&'a str),
    Skipped,
}

impl fmt::Display for RollingProgress<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Waiting(obstacle) => write!(f, "waiting: {obstacle}"),
            Self::Running => f.write_str("draining, then running the task"),
            Self::Rebooting => f.write_str("rebooting"),
            Self::Gates => f.write_str("probing the gates"),
            Self::Done("") => f.write_str("done"),
            Self::Done(result) => write!(f, "done: {result}"),
            Self::Skipped => f.write_str("skipped"),
        }
    }
}

pub trait RollingSupervisor: Sync {
    fn progress(&self, node: &NodeName, progress: RollingProgress<'_>);
    /// Why no further turn may begin.
    fn objection(&self) -> impl Future<Output = Option<Obstacle>> + Send;
}
