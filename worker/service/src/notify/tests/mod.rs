//! The parts that decide, with made-up alerts and times. `tests/daemon/notify` has the targets.

mod changes;
mod claims;
mod config;
mod fixture;
mod keys;
mod line;
mod outbox;
mod pacing;
