//! The worker, and the pipeline that it shares with the commands.

// What only the broker needs of the other modules stays in them.
#![cfg_attr(
    not(feature = "rabbitmq"),
    allow(dead_code, irrefutable_let_patterns, unused_variables)
)]

pub mod acme;
mod announced_pushes;
pub mod app_history;
pub mod certificates;
pub mod config;
pub mod daemon;
pub mod deploy;
pub mod health;
mod http01_tokens;
pub mod inbound;
pub mod json_output;
pub mod members;
pub mod notify;
pub mod overview;
mod periodic;
pub mod pipeline;
pub mod preview;
pub mod pull_request;
pub mod roll;
pub mod schema;
pub mod telemetry;
pub mod traffic;
pub mod web;
mod worker_state;
