//! The nodes as the worker sees them: one multiplexed SSH session each, and the agent at its other
//! end.
//!
//! `Nodes` implements the ports `NodeReader` and `NodeWriter`. Below it, `session` guards against
//! nodes that hang, were replaced or vanish in the middle of an answer, `response` against taking
//! half an answer for a whole one, and `pool` against confirming over a connection that is older
//! than the change it confirms.

mod agent;
mod archive;
mod command_loop;
mod failover;
mod finding;
mod jump;
mod manifest;
mod master;
pub mod own_node;
mod pool;
mod refusal;
mod response;
mod script;
mod session;
mod shell;
mod ssh_config;
mod state;
mod task;
mod units;

use std::time::Duration;

pub use agent::Nodes;
pub use finding::finding;
pub use ssh_config::{SshLogin, SshTarget};
pub use task::{StartedTask, TaskCall};

/// How long the worker waits for a connection. Commands, for which a person waits, use the shorter
/// time of `SshLogin::default`.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
