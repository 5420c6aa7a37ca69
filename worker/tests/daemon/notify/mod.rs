//! Notifications of the real program, to servers on loopback.

mod committed;
mod email;
mod fixture;
mod ntfy;
mod receiver;
mod targets;
mod worker;
