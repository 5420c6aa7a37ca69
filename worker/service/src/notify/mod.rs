//! Notifications: what needs a person, sent where that person reads.
//!
//! ```text
//! alerts and reports ─► line ─► failover ─► changes ─► claims ─► pacing ─► outbox ─► sender ─► targets/…
//! ```
//!
//! `notifier` takes these steps for each `audience`, and stores their state with the outbox in one
//! transaction.

pub mod address;
pub mod attempt;
pub(crate) mod audience;
mod changes;
mod claims;
pub mod committed;
mod failover;
pub mod heartbeat;
mod http;
pub mod keys;
mod line;
pub mod notification;
pub(crate) mod notifier;
mod pacing;
mod printed;
pub mod quiet_hours;
pub(crate) mod sender;
mod server;
pub(crate) mod target;
pub mod targets;
#[cfg(test)]
mod tests;
mod wording;
