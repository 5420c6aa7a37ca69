//! Notifications of the real program, to servers on loopback.

mod committed;
mod email;
mod fixture;
mod receiver;
mod targets;
mod worker;
