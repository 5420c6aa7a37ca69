//! Backups and restores on real machines.

pub mod fixture;
mod galera;
mod nat;
mod stacks;
mod store;
