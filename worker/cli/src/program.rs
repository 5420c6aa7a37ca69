//! The whole command line. `args::CliCommand` is public and can be matched exhaustively, so commands
//! that are newer than that enum are added here.

use std::ffi::OsString;

use clap::builder::ArgPredicate;
use clap::{Args as _, CommandFactory as _, FromArgMatches as _, Parser, Subcommand};

use super::args::{AFTER_HELP, CliCommand};
use super::component::ComponentCommand;
use super::doctor_dns::DnsCheckArgs;
use super::drill::DrillArgs;
use super::import::ImportArgs;
use super::init::InitArgs;
use super::node::NodeCommand;
use super::options::{Global, ResyncArgs};
use super::rebuild::RebuildArgs;
use super::remote_worker::args::WorkerCommand;
use super::task::RunArgs;
use super::worker_checkout::MirrorUse;

/// Rolls a Git repository of cluster definitions out to plain Linux machines, node by node over SSH:
/// validated first, health-checked after, and rolled back on failure.
#[derive(Debug, Parser)]
#[command(name = "windlass", version, after_help = AFTER_HELP, max_term_width = 100)]
pub(super) struct CommandLine {
    #[command(flatten)]
    pub(super) global: Global,
    #[command(subcommand)]
    pub(super) command: AnyCommand,
    #[arg(skip)]
    pub(super) init: InitArgs,
    #[arg(skip)]
    pub(super) doctor: DnsCheckArgs,
    #[arg(skip)]
    pub(super) worker: Option<WorkerCommand>,
}

impl CommandLine {
    /// Also reads the options that are newer than their command's public variant.
    pub(super) fn read(words: Vec<OsString>) -> Result<Self, clap::Error> {
        let matches = command_line().try_get_matches_from(words)?;
        let mut cli = Self::from_arg_matches(&matches)?;
        match matches.subcommand() {
            Some(("init", given)) => cli.init = InitArgs::from_arg_matches(given)?,
            Some(("doctor", given)) => cli.doctor = DnsCheckArgs::from_arg_matches(given)?,
            Some(("worker", given)) if given.subcommand().is_some() => {
                cli.worker = Some(WorkerCommand::from_arg_matches(given)?);
            }
            _ => {}
        }
        Ok(cli)
    }
}

#[derive(Debug, Subcommand)]
pub(super) enum AnyCommand {
    #[command(flatten)]
    Public(CliCommand),
    /// Lists, adds and updates the repository's copies of Windlass' components; see `windlass help updating`.
    #[command(subcommand, display_order = 4)]
    Component(ComponentCommand),
    /// Adds a machine to the cluster, or removes one; see `windlass help machines`.
    #[command(subcommand, display_order = 0)]
    Node(NodeCommand),
    /// Turns zone files or an haproxy.cfg into definitions, and lists what it leaves out; see `windlass help import.md`.
    #[command(display_order = 1)]
    Import(ImportArgs),
    /// Erases one broken member's data, and copies it again from the members that serve.
    ///
    /// It shows each member's state and asks first. It is refused if NODE is healthy, or no other member is.
    #[command(display_order = 8)]
    Resync(ResyncArgs),
    /// Rebuilds a lost cluster on empty machines, and restores its data; see `windlass help restore`.
    ///
    /// It shows its plan and asks first. After an interruption or a failure, the same command continues.
    #[command(display_order = 8)]
    Rebuild(RebuildArgs),
    /// Runs a task of a component on its nodes, or lists the tasks.
    ///
    /// The task's text is that of the release which the node has confirmed. The exit code is the task's.
    #[command(display_order = 9)]
    Run(RunArgs),
    /// Isolates a node for a limited time, and reports what failed; see `windlass help failover`.
    ///
    /// It asks first, and is refused unless the cluster is healthy and keeps its quorum. A timer on the node ends the isolation.
    #[command(display_order = 9)]
    Drill(DrillArgs),
}

impl AnyCommand {
    /// What the command does with a worker's mirror, if it can use one.
    pub(super) fn mirror_purpose(&self) -> Option<MirrorUse> {
        use CliCommand::{Adopt, Bootstrap, Drift, Plan, Rollback, Status};
        match self {
            Self::Public(Status | Drift | Bootstrap { .. } | Rollback { .. })
            | Self::Drill(_)
            | Self::Resync(_)
            | Self::Run(_) => Some(MirrorUse::Operate),
            Self::Public(Adopt { .. } | Plan { .. }) => Some(MirrorUse::Adopt),
            _ => None,
        }
    }
}

/// Every command and option, for help, man pages and completions.
pub fn command_line() -> clap::Command {
    CommandLine::command()
        .mut_subcommand("doctor", DnsCheckArgs::augment_args)
        .mut_subcommand("worker", WorkerCommand::augment_subcommands)
        .mut_subcommand("init", |init| {
            InitArgs::augment_args(init).mut_arg("dir", |dir| {
                dir.required(false)
                    .required_unless_present("domain")
                    .default_value_if("domain", ArgPredicate::IsPresent, ".")
            })
        })
}
