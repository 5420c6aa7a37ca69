//! The Windlass worker: all I/O of the program. See ARCHITECTURE.md for a walk through one push.

// What only the broker needs of the other modules stays in them.
#![cfg_attr(
    not(feature = "rabbitmq"),
    allow(dead_code, irrefutable_let_patterns, unused_variables)
)]

pub mod acme;
pub mod certificates;
pub mod check;
pub mod cli;
pub mod config;
mod copies;
pub mod daemon;
pub mod deploy;
mod dns_client;
pub mod forge;
pub mod git;
mod health;
pub mod http01_tokens;
pub mod inbound;
mod json_output;
pub mod members;
pub mod node;
pub mod notify;
pub mod overview;
mod periodic;
pub mod pipeline;
pub mod ports;
pub mod preview;
pub mod probe;
pub mod pull_request;
pub mod queue;
pub mod roll;
pub mod schema;
pub mod secrets;
pub mod store;
pub mod telemetry;
mod tls_client;
pub mod web;
mod worker_state;
