//! Why a roll ended without an outcome.

use windlass_engine::roll::IllegalEvent;
use windlass_model::ids::ClusterName;

use super::journal::JournalError;

#[derive(Debug, thiserror::Error)]
pub enum RollError {
    #[error(transparent)]
    Journal(#[from] JournalError),
    #[error("the roll's journal is inconsistent")]
    Illegal(#[from] IllegalEvent),
    #[error("a step of the roll crashed")]
    Task(#[from] tokio::task::JoinError),
    #[error("the permit is for the cluster {permit}, the plan for {plan}")]
    Permit {
        permit: ClusterName,
        plan: ClusterName,
    },
}
