//! Arguments and texts that several modules of the command line share.

use clap::{Args, Subcommand, ValueEnum};

use super::options::ConfigArg;

/// What `help` becomes where a topic follows it.
pub(super) const TOPIC_COMMAND: &str = "help-topic";

pub(super) const AFTER_HELP: &str =
    "The manual: `windlass help guide` gets you started, `windlass help topics` lists all pages.

Exit codes:
  0  done, or nothing to do
  1  findings, drift, or rolled back
  2  usage error
  3  stuck: needs manual repair";

#[derive(Debug, Clone, Subcommand)]
pub(crate) enum EventCommand {
    /// Lists failed, waiting and running events.
    List {
        /// List up to this many of the newest events, including finished ones.
        #[arg(long)]
        limit: Option<u32>,
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Shows one event in full.
    Show {
        /// As `windlass event list` prints it.
        id: String,
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Wakes a cluster's worker, now or when it runs again; prints the event's id.
    Send {
        /// Its name in the worker's configuration.
        cluster: String,
        /// `moved` looks for a newer commit; `sweep` compares the nodes with the newest commit, moved or not.
        #[arg(long, value_enum, default_value_t = WakeKind::Moved)]
        why: WakeKind,
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Manages dead letters: events that failed and are no longer retried.
    #[command(subcommand)]
    Dead(DeadCommand),
}

#[derive(Debug, Clone, Subcommand)]
pub(crate) enum DeadCommand {
    /// Lists the dead letters, with the reason for each.
    List {
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Requeues dead letters and resets their attempt count.
    Replay {
        /// As `windlass event dead list` prints them.
        #[arg(required_unless_present = "all")]
        ids: Vec<String>,
        /// All dead letters.
        #[arg(long, conflicts_with = "ids")]
        all: bool,
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Deletes dead letters.
    Drop {
        /// As `windlass event dead list` prints them.
        #[arg(required_unless_present = "all")]
        ids: Vec<String>,
        /// All dead letters.
        #[arg(long, conflicts_with = "ids")]
        all: bool,
        #[command(flatten)]
        config: ConfigArg,
    },
}

impl EventCommand {
    pub(super) fn config(&self) -> &ConfigArg {
        match self {
            Self::List { config, .. }
            | Self::Show { config, .. }
            | Self::Send { config, .. }
            | Self::Dead(
                DeadCommand::List { config }
                | DeadCommand::Replay { config, .. }
                | DeadCommand::Drop { config, .. },
            ) => config,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum WakeKind {
    Moved,
    Sweep,
}

#[derive(Debug, Clone, Args)]
pub(crate) struct RollArgs {
    /// A revision.
    #[arg(default_value = "HEAD")]
    pub(crate) rev: String,
    /// Retry a release that was rolled back before.
    #[arg(long)]
    pub(crate) retry: bool,
}
