//! The command line: every command and option, with the words that `--help` shows.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};
use windlass_model::ids::{ComponentName, NodeName};

use super::cert::CertCommand;
use super::forge::ForgeCommand;
use super::notify::NotifyCommand;
use super::options::{ConfigArg, Global};
use super::secret::SecretCommand;

/// What `help` becomes where a topic follows it.
pub(super) const TOPIC_COMMAND: &str = "help-topic";

pub(super) const AFTER_HELP: &str =
    "The manual: `windlass help guide` gets you started, `windlass help topics` lists all pages.

Exit codes:
  0  done, or nothing to do
  1  findings, drift, or rolled back
  2  usage error
  3  stuck: needs manual repair";

/// Rolls a Git repository of cluster definitions out to plain Linux machines, node by node over SSH:
/// validated first, health-checked after, and rolled back on failure.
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
    /// Creates a cluster repository: for your machines with --domain and --node, otherwise with examples.
    Init {
        /// An empty or new folder (default with --domain: this one).
        dir: PathBuf,
    },
    /// Validates the definitions and checks the rendered files with the real programs; touches no node.
    Check {
        /// A revision (default: the working tree as it is, committed or not).
        rev: Option<String>,
    },
    /// Renders every node's files to a folder, with one subfolder per node.
    Render {
        /// The output folder; must be empty or from an earlier render, which is replaced.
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
    /// Shows what merging HEAD into BASE changes, like a pull request preview; contacts no node.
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
    /// Rolls a commit out, node by node; rolls back when a gate fails.
    ///
    /// Ctrl-C finishes or rolls back the current node's turn, so that every node is left at its old or its
    /// new release.
    Roll {
        #[command(flatten)]
        what: RollArgs,
        /// Do not ask before the first node is touched.
        #[arg(short, long)]
        yes: bool,
    },
    /// Rolls nodes back to their previous release.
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
        /// The node whose data is kept, even if it has none.
        node: NodeName,
        /// The component's name again, to skip the confirmation prompt.
        #[arg(long, value_name = "COMPONENT")]
        confirm: Option<String>,
    },
    /// Shows which commit the nodes run, whether a site is down, and what needs attention.
    Status,
    /// Shows what was changed by hand on the nodes.
    Drift,
    /// Rolls HEAD out, overwriting manually edited and unmanaged files; copies are kept on the node.
    Adopt {
        /// The node whose files may be replaced.
        #[arg(required_unless_present = "all")]
        node: Option<String>,
        /// Further nodes, and paths on them (default: every conflicting file).
        #[arg(value_name = "NODE|PATH")]
        paths: Vec<String>,
        /// Every node.
        #[arg(long)]
        all: bool,
        /// Accept that the machine stops serving this, as `windlass plan` names it; may be repeated.
        #[arg(long, value_name = "NAME")]
        end: Vec<String>,
        /// Do not ask before the first node is touched.
        #[arg(short, long)]
        yes: bool,
    },
    /// Manages the repository's encrypted secrets (`secrets/*.age`).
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
    /// Reports whether this machine can check and roll, and what to do if not.
    Doctor {
        /// Check the nodes as well.
        #[arg(long)]
        nodes: bool,
    },
    /// Explains a finding's code, e.g. WL101; without one, lists all.
    Explain {
        /// The code in brackets after `error` or `warning`.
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
    /// Checks whether the worker on this machine is ready; exit code 0 if it is.
    ///
    /// Meant for the health check of a container or a monitoring agent. It queries the address that the configuration
    /// names as `listen`, and times out after five seconds.
    Health {
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Renders the snapshot that comes in as an archive, within the limits of this process, and keeps nothing.
    #[command(name = windlass_service::pipeline::render_guard::COMMAND, hide = true)]
    RenderTrial,
    /// Sets up what the worker needs at a Git server, and checks its token; see `windlass help forges`.
    #[command(subcommand)]
    Forge(ForgeCommand),
    /// Tests the worker's notifications; see `windlass help notifications`.
    #[command(subcommand)]
    Notify(NotifyCommand),
    /// Manages the certificates of the worker on this machine; see `windlass help certificates`.
    #[command(subcommand)]
    Cert(CertCommand),
    /// Renders an untrusted snapshot inside the sandbox, and writes the result.
    #[command(name = windlass_service::preview::sandbox_child::COMMAND, hide = true)]
    RenderRequest,
    /// Inspects the worker's queue and its dead letters; see `windlass help queue`.
    #[command(subcommand)]
    Event(EventCommand),
    /// Lifts the quarantine, so that the worker retries a release that was rolled back.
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
pub enum DeadCommand {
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
pub enum WakeKind {
    Moved,
    Sweep,
}

#[derive(Debug, Clone, Args)]
pub struct RollArgs {
    /// A revision.
    #[arg(default_value = "HEAD")]
    pub rev: String,
    /// Retry a release that was rolled back before.
    #[arg(long)]
    pub retry: bool,
}

#[cfg(test)]
mod tests {
    use crate::program::command_line;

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
