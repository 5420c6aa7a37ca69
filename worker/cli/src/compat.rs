//! The released types of the command line, for outside programs. They can be matched exhaustively,
//! so they stay as they are: Windlass itself parses into `program::ProgramCommand`.

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use windlass_model::ids::{ComponentName, NodeName};

use super::args::{AFTER_HELP, EventCommand, RollArgs, TOPIC_COMMAND};
use super::cert::CertCommand;
use super::forge::ForgeCommand;
use super::notify::NotifyCommand;
use super::options::{ConfigArg, Global};
use super::secret::SecretCommand;

/// Deploys applications, databases and sites from Git to a few Linux servers, one node at a time:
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outside_program_parses_the_released_commands() {
        let cli = Cli::try_parse_from(["windlass", "-q", "doctor", "--nodes"]).unwrap();
        assert!(cli.global.quiet);
        assert!(matches!(cli.command, CliCommand::Doctor { nodes: true }));
    }
}
