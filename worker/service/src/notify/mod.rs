//! Notifications: what needs a person, sent where that person reads.
//!
//! ```text
//! alerts and reports ─► line ─► failover ─► changes ─► claims ─► pacing ─► outbox ─► sender ─► targets/…
//! ```
//!
//! `notifier` takes these steps for each `audience`, and stores their state with the outbox in one
//! transaction. A dead worker is reported by others: see `heartbeat` and `silence`.

pub mod address;
pub mod attempt;
pub(crate) mod audience;
mod changes;
mod claims;
pub mod committed;
pub mod coverage;
mod failover;
pub mod heartbeat;
mod http;
pub mod keys;
mod line;
pub mod notification;
pub(crate) mod notifier;
mod pacing;
mod printed;
pub(crate) mod quiet_hours;
pub(crate) mod sender;
mod server;
pub(crate) mod silence;
mod silence_alarm;
pub(crate) mod target;
pub mod targets;
#[cfg(test)]
mod tests;
mod wording;
