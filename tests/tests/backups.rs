//! Backups and restores on real machines.

pub mod fixture;
mod galera;
mod nat;
mod postgresql;
mod rebuild;
mod stacks;
mod store;
