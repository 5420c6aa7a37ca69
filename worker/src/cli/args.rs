//! The command line: every command and option, with the words that `--help` shows.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};
use windlass_core::ids::{ComponentName, NodeName};

use super::cert::CertCommand;
use super::forge::ForgeCommand;
use super::notify::NotifyCommand;
use super::options::{ConfigArg, Global};
use super::secret::SecretCommand;

/// What `help` becomes where a topic follows it.
pub(super) const TOPIC_COMMAND: &str = "help-topic";

pub(super) const AFTER_HELP: &str =
    "The manual: `windlass help guide` is the first day, `windlass help topics` lists all pages.

Exit codes:
  0  done, or nothing to do
  1  findings, drift, or rolled back
  2  used wrongly
  3  stuck: a person must act";

/// Rolls a Git repository of cluster definitions out to plain Linux machines, node by node over SSH:
/// checked before, proven after, or nothing has changed.
#[derive(Debug, Parser)]
#[command(name = "windlass", version, after_help = AFTER_HELP, max_term_width = 100)]
pub struct Cli {
    #[command(flatten)]
    pub global: Global,
    #[command(subcommand)]
    pub command: CliCommand,
}

#[derive(Debug, Subcommand)]
pub enum CliCommand {
    /// Writes a starter cluster repository that passes `windlass check` at once.
    Init {
        /// An empty or new folder.
        dir: PathBuf,
    },
    /// Says whether the definitions are right and the real programs accept the files; touches no node.
    Check {
        /// A revision (default: the working tree as it is, committed or not).
        rev: Option<String>,
    },
    /// Writes what every node would hold to a folder, one subfolder a node.
    Render {
        /// Written anew; must be empty or from an earlier render.
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
        /// Only this node.
        #[arg(long)]
        node: Option<String>,
        /// Write real secrets instead of leaving secret files out.
        #[arg(long)]
        with_secrets: bool,
        /// A revision (default: the working tree).
        rev: Option<String>,
    },
    /// Says what merging HEAD into BASE does, like the comment under a request, and shows the differences; asks no node.
    ///
    /// Without BASE: what the working tree changes against HEAD. With BASE: the working tree merged into BASE.
    Diff {
        /// The revision that it would be merged into (default: HEAD).
        base: Option<String>,
        /// The revision that would be merged (default: the working tree).
        head: Option<String>,
    },
    /// Shows what a roll would do to every node, or why it cannot be rolled out and what to type.
    Plan {
        #[command(flatten)]
        what: RollArgs,
        /// Show the differences of the files as well.
        #[arg(long)]
        diff: bool,
    },
    /// Rolls a commit out, node by node; goes back when a gate fails.
    ///
    /// Ctrl-C finishes or takes back the current node's turn, so that every node is left at its old or its
    /// new release.
    Roll {
        #[command(flatten)]
        what: RollArgs,
        /// Do not ask before the first node is touched.
        #[arg(short, long)]
        yes: bool,
    },
    /// Puts the previous release back on nodes.
    Rollback {
        /// Nodes (default: all that the latest roll changed, in reverse order).
        nodes: Vec<String>,
        /// Do not ask before the first node is touched.
        #[arg(short, long)]
        yes: bool,
    },
    /// Restarts a clustered service from the data on one node, without waiting for the others.
    ///
    /// Writes that only other nodes have are lost. It asks first, and is refused while others serve without NODE. For one broken member, use `resync`.
    Bootstrap {
        /// A component with `members`.
        component: ComponentName,
        /// The node whose data counts, even if it has none.
        node: NodeName,
        /// The component's name once more, in the place of typing it.
        #[arg(long, value_name = "COMPONENT")]
        confirm: Option<String>,
    },
    /// Says which commit the nodes hold, whether a site is down, and what needs you.
    Status,
    /// Shows what was changed by hand on the nodes.
    Drift,
    /// Rolls HEAD out and lets it replace files that were changed by hand or are not ours yet; copies are kept on the node.
    Adopt {
        /// The node whose files may be replaced.
        #[arg(required_unless_present = "all")]
        node: Option<String>,
        /// Further nodes, and paths on them (default: every file that stands in the way).
        #[arg(value_name = "NODE|PATH")]
        paths: Vec<String>,
        /// Every node.
        #[arg(long)]
        all: bool,
        /// What a machine serves now and may serve no more, by the name that `windlass plan` has for it; may be given again.
        #[arg(long, value_name = "NAME")]
        end: Vec<String>,
        /// Do not ask before the first node is touched.
        #[arg(short, long)]
        yes: bool,
    },
    /// Writes and looks after the encrypted secrets of the repository (`secrets/*.age`).
    #[command(subcommand)]
    Secret(SecretCommand),
    /// Prints or writes the JSON Schemas of definitions, components and results.
    Schema {
        /// Write all schemas to this folder.
        #[arg(long, value_name = "DIR")]
        out: Option<PathBuf>,
        /// Print this one.
        name: Option<String>,
    },
    /// Says whether this machine can check and roll, and what to do if not.
    Doctor {
        /// Ask the nodes as well.
        #[arg(long)]
        nodes: bool,
    },
    /// Explains a finding's code, e.g. WL101; without one, lists all.
    Explain {
        /// As it stands in brackets behind `error` or `warning`.
        code: Option<String>,
    },
    /// Prints a page of the manual.
    #[command(name = TOPIC_COMMAND, hide = true)]
    HelpTopic {
        /// As `windlass help topics` lists it.
        topic: String,
    },
    /// Writes a man page for each command.
    Man {
        /// For yourself: ~/.local/share/man/man1.
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Prints completions for a shell.
    Completions {
        /// For bash: `windlass completions bash > /etc/bash_completion.d/windlass`.
        shell: clap_complete::Shell,
    },
    /// Watches Git repositories and rolls what is pushed; the long-running service.
    Worker {
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Asks the worker of this machine whether it is ready; exit code 0 if it is.
    ///
    /// Meant for the health check of a container or a monitoring agent. It asks the address that the configuration
    /// names as `listen`, and gives up after five seconds.
    Health {
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Renders the snapshot that comes in as an archive, within the limits of this process, and keeps nothing.
    #[command(name = crate::pipeline::render_guard::COMMAND, hide = true)]
    RenderTrial,
    /// Sets up what the worker needs at a Git server, and checks its token; see `windlass help forges`.
    #[command(subcommand)]
    Forge(ForgeCommand),
    /// Tests the worker's notifications; see `windlass help notifications`.
    #[command(subcommand)]
    Notify(NotifyCommand),
    /// Looks after the certificates that the worker of this machine keeps; see `windlass help certificates`.
    #[command(subcommand)]
    Cert(CertCommand),
    /// Renders a stranger's snapshot inside of the sandbox, and writes what it came to.
    #[command(name = crate::preview::sandbox_child::COMMAND, hide = true)]
    RenderRequest,
    /// Looks into the worker's queue: what waits, what is worked on, what was given up; see `windlass help queue`.
    #[command(subcommand)]
    Event(EventCommand),
    /// Lets the worker try a bundle of this cluster again that was rolled back.
    Retry {
        /// Its name in the worker's configuration.
        cluster: String,
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Lets the worker roll a commit that does not contain the one rolled out last (a rewound branch).
    AcceptRewind {
        /// Its name in the worker's configuration.
        cluster: String,
        /// The full id of the commit that the branch points at.
        commit: String,
        #[command(flatten)]
        config: ConfigArg,
    },
}

#[derive(Debug, Clone, Subcommand)]
pub enum EventCommand {
    /// Lists the events that failed, wait or are worked on.
    List {
        /// The newest events, at most so many, with those that are done.
        #[arg(long)]
        limit: Option<u32>,
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Shows one event as a whole.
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
    /// Events that were given up and wait for a person.
    #[command(subcommand)]
    Dead(DeadCommand),
}

#[derive(Debug, Clone, Subcommand)]
pub enum DeadCommand {
    /// Lists them, with the reason.
    List {
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Gives events out once more, with their attempts counted from the beginning.
    Replay {
        /// As `windlass event dead list` prints them.
        #[arg(required_unless_present = "all")]
        ids: Vec<String>,
        /// All that are there.
        #[arg(long, conflicts_with = "ids")]
        all: bool,
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Forgets events.
    Drop {
        /// As `windlass event dead list` prints them.
        #[arg(required_unless_present = "all")]
        ids: Vec<String>,
        /// All that are there.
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
pub enum WakeKind {
    Moved,
    Sweep,
}

#[derive(Debug, Clone, Args)]
pub struct RollArgs {
    /// A revision.
    #[arg(default_value = "HEAD")]
    pub rev: String,
    /// Try a bundle again that was rolled back before.
    #[arg(long)]
    pub retry: bool,
}

#[cfg(test)]
mod tests {
    use crate::cli::program::command_line;

    #[test]
    fn the_command_line_is_consistent() {
        command_line().debug_assert();
    }

    /// `--help` teaches: no command, argument or option is there without a word about it.
    #[test]
    fn everything_on_the_command_line_is_explained() {
        let mut commands: Vec<_> = command_line().get_subcommands().cloned().collect();
        while let Some(command) = commands.pop() {
            let name = command.get_name();
            assert!(command.get_about().is_some(), "{name}");
            for argument in command.get_arguments() {
                let help = argument.get_help();
                assert!(help.is_some(), "{name} {}", argument.get_id());
            }
            commands.extend(command.get_subcommands().cloned());
        }
    }
}
