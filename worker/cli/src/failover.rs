//! `windlass failover` and its options.

use anyhow::Result;
use clap::{Args, Subcommand};
use windlass_operations::failover::{self, FailoverOptions};

use super::Exit;
use super::chained::{ChainedRolls, WorkerArgs};
use super::options::Global;
use super::session::Session;

#[derive(Debug, Subcommand)]
pub(crate) enum FailoverCommand {
    /// Spreads the worker, the Git repository, backups, uploads and DNS over three nodes.
    ///
    /// It shows its plan and asks first. After an interruption or a failure, the same command continues.
    Enable(FailoverArgs),
}

#[derive(Debug, Args)]
pub(crate) struct FailoverArgs {
    /// Also move this volume to shared storage; may be repeated.
    #[arg(long, value_name = "STACK_VOLUME")]
    share: Vec<String>,
    /// Leave all volumes on their nodes.
    #[arg(long, conflicts_with = "share")]
    no_share: bool,
    /// Run no name servers, as behind a load balancer.
    #[arg(long)]
    no_dns: bool,
    /// Do not ask after showing the plan.
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    worker: WorkerArgs,
}

pub(super) fn run(
    global: &Global,
    session: &Session<'_>,
    command: FailoverCommand,
) -> Result<Exit> {
    let FailoverCommand::Enable(args) = command;
    let options = FailoverOptions {
        install: args.worker.options()?,
        share: args.share,
        no_share: args.no_share,
        no_dns: args.no_dns,
        yes: args.yes,
    };
    failover::enable(session, options, &ChainedRolls { global, session })
}
