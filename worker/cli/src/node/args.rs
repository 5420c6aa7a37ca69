//! The options of `windlass node`.

use std::net::IpAddr;

use clap::{Args, Subcommand};
use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_report::report::message::Step;

use crate::setup::login::{Destination, TrustArgs};

pub(super) const WORKER_ROLE: &str = "windlass-worker";

#[derive(Debug, Subcommand)]
pub(crate) enum NodeCommand {
    /// Inspects a machine over SSH, and commits its definition, mesh address and keys.
    ///
    /// On the machine it only authorizes the worker's SSH key. The next roll sets it up.
    #[command(allow_missing_positional = true)]
    Add(NodeAddArgs),
    /// Commits the next step of retiring a node: out of DNS, services stopped, files deleted.
    ///
    /// Roll each step out, then run the command again.
    Remove(NodeRemoveArgs),
}

#[derive(Debug, Args)]
pub(crate) struct NodeAddArgs {
    /// The node's name (default: the machine's host name).
    pub(super) name: Option<NodeName>,
    /// How you log in, as root or a user with sudo; also a host of ~/.ssh/config.
    #[arg(value_name = "USER@HOST[:PORT]")]
    pub(super) destination: Destination,
    /// Its roles besides the mesh's (default: an edge node, if it can be one).
    #[arg(long = "role", value_name = "ROLE", value_delimiter = ',')]
    pub(super) roles: Vec<Label>,
    /// Its public IPv4 or IPv6 address, instead of all detected ones; may be given twice.
    #[arg(long = "public-address", value_name = "ADDRESS")]
    pub(super) addresses: Vec<IpAddr>,
    #[command(flatten)]
    pub(super) trust: TrustArgs,
    /// Write the files without committing them.
    #[arg(long)]
    pub(super) no_commit: bool,
}

#[derive(Debug, Args)]
pub(crate) struct NodeRemoveArgs {
    /// The node's name.
    pub(super) name: NodeName,
    /// The machine no longer exists, or was never rolled to: take all steps at once.
    #[arg(long)]
    pub(super) gone: bool,
    /// Write the files without committing them.
    #[arg(long)]
    pub(super) no_commit: bool,
}

/// What follows either command.
pub(super) fn roll_step(no_commit: bool) -> Step {
    let verb = if no_commit { "Commit and roll" } else { "Roll" };
    Step::new(format!(
        "{verb} it out (without a worker: `windlass roll`):"
    ))
    .command("git push")
}
