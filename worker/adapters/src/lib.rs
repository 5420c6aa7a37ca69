//! One adapter for each outside system, and the traits that they implement.

// What only the broker needs of the other modules stays in them.
#![cfg_attr(
    not(feature = "rabbitmq"),
    allow(dead_code, irrefutable_let_patterns, unused_variables)
)]

pub mod check;
pub mod dns_client;
pub mod forge;
pub mod git;
pub mod node;
pub mod ports;
pub mod probe;
pub mod queue;
pub mod registry;
pub mod s3;
pub mod secrets;
pub mod store;
pub mod tls_client;
