//! Backups and restores on real machines.

mod fixture;
mod galera;
mod nat;
mod stacks;
mod store;
