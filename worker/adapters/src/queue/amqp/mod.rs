//! The queue through RabbitMQ: several workers on several machines share the work on their
//! clusters.
//!
//! What the broker has confirmed it keeps; the rest is in the worker's own database, so an
//! unreachable broker loses nothing. `topology` declares exchanges and queues, `session` is a
//! connection with its consumers, `reconnect` keeps one open, `deliveries` buffers events until a
//! handler is free, and `replication` exchanges rows between the workers' databases. docs/queue.md
//! has the drawing.

mod broadcast;
mod connection;
mod dead_letters;
mod deliveries;
mod message;
mod metrics;
mod outbox_sender;
mod outbox_table;
mod queue;
mod reader_lock;
mod reconnect;
mod replication;
mod session;
mod settings;
mod shared_store;
mod state;
mod topology;

pub use broadcast::exchange_reports;
pub use queue::AmqpQueue;
pub use settings::Settings;
pub use shared_store::BrokerSharedStore;
