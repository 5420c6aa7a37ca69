//! The event queue: it brings what wakes the worker to the handlers that do the work. Events only
//! wake, so a lost, repeated or reordered one does no harm. Still none is lost: an event is on disk
//! before it counts as published, and stays until its handler is done.

mod admin;
#[cfg(feature = "rabbitmq")]
pub mod amqp;
mod backend;
pub mod consumer;
pub mod embedded;
mod embedded_sql;
pub(crate) mod event;
pub mod job_pool;
pub(crate) mod port;
pub(crate) mod replication_event;

#[cfg(feature = "rabbitmq")]
pub(crate) use admin::RejectedEvent;
pub use admin::{BulkResult, Content, QueueEntry, QueueState, Selection, Unreadable};
pub use backend::QueueBackend;
pub use event::{
    CertificateDue, CertificatesIssued, Event, EventKind, Lane, OperatorRequest,
    PullRequestChanged, RollEnded, RollbackRequest,
};
pub use port::{EventQueue, Figures, Lease, Published, QueueError, QueueFigures};
pub use replication_event::ReplicationEvent;
