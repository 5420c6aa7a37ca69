//! `windlass node` and its options.

use std::net::IpAddr;

use clap::{Args, Subcommand};
use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_operations::node::{NodeAddition, NodeRemoval, add, remove};
use windlass_operations::setup::login::Destination;

use super::Exit;
use super::options::{Global, TrustArgs};
use super::rebuild::{self, RebuildArgs};
use super::session::Session;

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
    /// Sets up an empty machine in place of a lost node, and restores the data that was only there.
    ///
    /// It shows its plan and asks first. After an interruption or a failure, the same command continues.
    Replace(NodeReplaceArgs),
}

#[derive(Debug, Args)]
pub(crate) struct NodeReplaceArgs {
    /// The node's name.
    name: NodeName,
    /// The new machine's IPv4 or IPv6 address, if that has changed; may be given twice.
    #[arg(long = "public-address", value_name = "ADDRESS")]
    addresses: Vec<IpAddr>,
    #[command(flatten)]
    rebuild: RebuildArgs,
}

#[derive(Debug, Args)]
pub(crate) struct NodeAddArgs {
    /// The node's name (default: the machine's host name).
    name: Option<NodeName>,
    /// How you log in, as root or a user with sudo; also a host of ~/.ssh/config.
    #[arg(value_name = "USER@HOST[:PORT]")]
    destination: Destination,
    /// Its roles besides the mesh's (default: an edge node, if it can be one).
    #[arg(long = "role", value_name = "ROLE", value_delimiter = ',')]
    roles: Vec<Label>,
    /// Also give it the roles of the other nodes, such as swarm and galera, without asking.
    #[arg(long)]
    same_roles: bool,
    /// Its public IPv4 or IPv6 address, instead of all detected ones; may be given twice.
    #[arg(long = "public-address", value_name = "ADDRESS")]
    addresses: Vec<IpAddr>,
    #[command(flatten)]
    trust: TrustArgs,
    /// Write the files without committing them.
    #[arg(long)]
    pub(super) no_commit: bool,
}

#[derive(Debug, Args)]
pub(crate) struct NodeRemoveArgs {
    /// The node's name.
    name: NodeName,
    /// The machine no longer exists, or was never rolled to: take all steps at once.
    #[arg(long)]
    gone: bool,
    /// Write the files without committing them.
    #[arg(long)]
    pub(super) no_commit: bool,
}

impl From<NodeAddArgs> for NodeAddition {
    fn from(args: NodeAddArgs) -> Self {
        Self {
            name: args.name,
            destination: args.destination,
            roles: args.roles,
            same_roles: args.same_roles,
            addresses: args.addresses,
            trust: args.trust.into(),
            no_commit: args.no_commit,
        }
    }
}

impl From<NodeRemoveArgs> for NodeRemoval {
    fn from(args: NodeRemoveArgs) -> Self {
        Self {
            name: args.name,
            gone: args.gone,
            no_commit: args.no_commit,
        }
    }
}

pub(super) fn run(
    global: &Global,
    session: &Session<'_>,
    command: NodeCommand,
) -> anyhow::Result<Exit> {
    match command {
        NodeCommand::Add(args) => add::run(session, &args.into())?,
        NodeCommand::Remove(args) => remove::run(session, &args.into())?,
        NodeCommand::Replace(args) => {
            let mut options = args.rebuild.options()?;
            let addresses = args.addresses.iter();
            options.addresses = addresses.map(|it| (args.name.clone(), *it)).collect();
            options.only = Some(args.name);
            return rebuild::run(global, session, &options);
        }
    }
    Ok(Exit::Done)
}
