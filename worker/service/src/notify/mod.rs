//! Notifications: what needs a person, sent where that person reads.
//!
//! ```text
//! alerts and reports ─► changes ─► claims ─► pacing ─► outbox ─► sender ─► targets/…
//! ```
//!
//! `notifier` takes these steps and stores their state with the outbox in one transaction.

mod address;
pub mod attempt;
mod changes;
mod claims;
pub mod heartbeat;
mod http;
pub mod notification;
pub(crate) mod notifier;
mod pacing;
mod printed;
pub mod quiet_hours;
pub(crate) mod sender;
pub(crate) mod target;
pub mod targets;
#[cfg(test)]
mod tests;
mod wording;
