//! The worker's queue against real brokers.

mod composed;
mod conforms;
mod contract;
mod dead_letters;
mod faults;
mod fixture;
mod outbox;
mod refusals;
mod replication;
mod service;
mod shared_store;
mod workers;
