//! The command line: every command and option, with the words that `--help` shows.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand};
use windlass_model::ids::{ComponentName, NodeName};

use super::app::AppCommand;
use super::args::{AFTER_HELP, EventCommand, RollArgs, TOPIC_COMMAND};
use super::backup::BackupCommand;
use super::cert::CertCommand;
use super::clean::CleanArgs;
use super::component::ComponentCommand;
use super::db::DbCommand;
use super::doctor_dns::DnsCheckArgs;
use super::drill::DrillArgs;
use super::failover::FailoverCommand;
use super::forge::ForgeCommand;
use super::import::ImportArgs;
use super::init::InitArgs;
use super::node::NodeCommand;
use super::notify::NotifyAction;
use super::options::{ConfigArg, Global, ResyncArgs};
use super::overview;
use super::rebuild::ClusterRebuildArgs;
use super::remote_worker::args::WorkerCommand;
use super::revoke::RevokeArgs;
use super::secret::SecretCommand;
use super::status::StatusArgs;
use super::task::RunArgs;
use super::traffic::TrafficArgs;
use super::worker_checkout::MirrorUse;

/// Deploys applications, databases and sites from Git to a few Linux servers, one node at a time:
/// validated first, health-checked after, and rolled back on failure.
#[derive(Debug, Parser)]
#[command(name = "windlass", version, after_help = AFTER_HELP, max_term_width = 100)]
pub(super) struct CommandLine {
    #[command(flatten)]
    pub(super) global: Global,
    #[command(subcommand)]
    pub(super) command: ProgramCommand,
}

impl CommandLine {
    pub(super) fn read(words: &[OsString]) -> Result<Self, clap::Error> {
        Self::from_arg_matches(&command_line().try_get_matches_from(words)?)
    }
}

#[derive(Debug, Subcommand)]
pub(super) enum ProgramCommand {
    /// Creates a cluster repository: for your machines with --domain and --node, otherwise with examples.
    Init(Box<InitArgs>),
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
        /// Also show the programs and commands that only an update of Windlass' components changes.
        #[arg(long)]
        full: bool,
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
        /// Accept the regressions and harmful warnings that the last roll of this commit reported.
        #[arg(long)]
        accept: bool,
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
    Status(StatusArgs),
    /// Shows visitors' requests, failures and response times; see `windlass help traffic.md`.
    Traffic(TrafficArgs),
    /// Shows what was changed by hand on the nodes.
    Drift,
    /// Rolls out over manually edited and unmanaged files; copies are kept on the node.
    ///
    /// It rolls HEAD. If the worker has ordered certificates, it runs there, with the deployed commit or the push that these files blocked.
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
        #[command(flatten)]
        dns_check: DnsCheckArgs,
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
        #[command(subcommand)]
        command: Option<WorkerCommand>,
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
    /// Adds, removes and tests notification targets; see `windlass help notifications`.
    #[command(subcommand)]
    Notify(NotifyAction),
    /// Manages the certificates of the worker on this machine; see `windlass help certificates`.
    #[command(subcommand)]
    Cert(CertCommand),
    /// Renders an untrusted snapshot inside the sandbox, and writes the result.
    #[command(name = windlass_service::preview::sandbox_child::COMMAND, hide = true)]
    RenderRequest,
    /// Commits and pushes a release for the worker.
    #[command(name = windlass_service::daemon::app_follow::order::COMMAND, hide = true)]
    ReleaseFollowed {
        /// The file that describes it.
        order: PathBuf,
    },
    /// Inspects the worker's queue and its dead letters; see `windlass help queue`.
    #[command(subcommand)]
    Event(EventCommand),
    /// Lifts the quarantine, so that the worker retries a release that was rolled back.
    Retry {
        /// Its name in the worker's configuration (default: the checkout's cluster, or the only one).
        cluster: Option<String>,
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Accepts the regressions and harmful warnings reported for one commit, and has the worker roll it.
    ///
    /// Without a worker, use `windlass roll --accept`.
    Accept {
        /// The commit's id, as its report shows it (default: the latest commit).
        commit: Option<String>,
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
    /// Lists, adds, updates, ejects and pins Windlass' components; see `windlass help upgrading`.
    #[command(subcommand, display_order = 4)]
    Component(ComponentCommand),
    /// Adds, releases and operates applications; see `windlass help app-add` and `app-commands`.
    #[command(subcommand, display_order = 0)]
    App(AppCommand),
    /// Opens a SQL shell or a tunnel to a database, dumps it, or shows its slow queries; see `windlass help database-access`.
    #[command(subcommand, display_order = 0)]
    Db(DbCommand),
    /// Sets up, takes, verifies and restores backups; see `windlass help backups`.
    #[command(subcommand, display_order = 0)]
    Backup(BackupCommand),
    /// Adds, replaces or removes a machine; see `windlass help machines`.
    #[command(subcommand, display_order = 0)]
    Node(NodeCommand),
    /// Lets the cluster survive the loss of any one node; see `windlass help failover`.
    #[command(subcommand, display_order = 0)]
    Failover(FailoverCommand),
    /// Turns zone files or an haproxy.cfg into definitions, and lists what it leaves out; see `windlass help import.md`.
    #[command(display_order = 1)]
    Import(ImportArgs),
    /// Erases one broken member's data, and copies it again from the members that serve.
    ///
    /// It shows each member's state and asks first. It is refused if NODE is healthy, or no other member is.
    #[command(display_order = 8)]
    Resync(ResyncArgs),
    /// Rebuilds a lost cluster on empty machines, and restores its data; see `windlass help disaster-recovery`.
    ///
    /// It shows its plan and asks first. After an interruption or a failure, the same command continues.
    #[command(display_order = 8)]
    Rebuild(ClusterRebuildArgs),
    /// Removes a person's SSH and age keys everywhere, and renews the secrets; see `windlass help stolen-laptop`.
    ///
    /// It shows its plan and asks first. After an interruption or a failure, the same command continues.
    #[command(display_order = 8)]
    Revoke(RevokeArgs),
    /// Runs a task of a component on its nodes, or lists the tasks.
    ///
    /// The task's text is that of the release which the node has confirmed. The exit code is the task's.
    #[command(display_order = 9)]
    Run(RunArgs),
    /// Lists what Windlass has left on the nodes' disks, and removes what you choose; see `windlass help disk-space`.
    ///
    /// It never offers an only copy, or what a rollback needs. It asks before it removes anything.
    #[command(display_order = 9)]
    Clean(CleanArgs),
    /// Isolates a node for a limited time, and reports what failed; see `windlass help drills`.
    ///
    /// It asks first, and is refused unless the cluster is healthy and keeps its quorum. A timer on the node ends the isolation.
    #[command(display_order = 9)]
    Drill(DrillArgs),
    /// Fetches the worker's releases and other new commits, and puts your unpushed commits after them.
    ///
    /// Unlike `git pull`, it resolves conflicts with releases. Every command that commits does this first.
    #[command(display_order = 9)]
    Pull,
}

impl ProgramCommand {
    /// What the command does with a worker's mirror, if it can use one.
    pub(super) fn mirror_purpose(&self) -> Option<MirrorUse> {
        match self {
            Self::Backup(BackupCommand::Enable { .. } | BackupCommand::Kit { .. }) => None,
            Self::Status(_)
            | Self::Traffic(_)
            | Self::Db(_)
            | Self::Backup(_)
            | Self::Clean(_)
            | Self::Drift
            | Self::Bootstrap { .. }
            | Self::Rollback { .. }
            | Self::Drill(_)
            | Self::Resync(_)
            | Self::Run(_) => Some(MirrorUse::Operate),
            Self::App(AppCommand::Everyday(command)) if command.needs_no_checkout() => {
                Some(MirrorUse::Operate)
            }
            Self::Adopt { .. } | Self::Plan { .. } => Some(MirrorUse::Adopt),
            _ => None,
        }
    }
}

/// Every command and option, for help, man pages and completions.
pub fn command_line() -> clap::Command {
    // Completions and usage errors list these last, which is where `mut_subcommand` puts them.
    ["doctor", "worker", "init"]
        .into_iter()
        .fold(overview::grouped(CommandLine::command()), |line, name| {
            line.mut_subcommand(name, std::convert::identity)
        })
}

#[cfg(test)]
mod tests {
    use super::*;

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

    #[test]
    fn the_help_lists_every_command_once_on_a_short_line() {
        let mut program = command_line();
        let help = program.render_long_help().to_string();
        let (groups, _) = help.split_once("\nOptions:").unwrap();
        let lines = || groups.lines().filter(|line| line.starts_with("  "));
        assert!(lines().all(|line| line.len() <= 72), "{help}");
        let mut listed: Vec<_> = lines()
            .filter_map(|line| line.split_whitespace().next())
            .collect();
        let visible = program
            .get_subcommands()
            .filter(|command| !command.is_hide_set());
        let mut commands: Vec<_> = visible.map(clap::Command::get_name).collect();
        listed.sort_unstable();
        commands.sort_unstable();
        assert_eq!(listed, commands);
        assert!(
            help.contains("--age-identity") && help.contains("Exit codes"),
            "{help}"
        );
    }

    fn parse(line: &str) -> Option<ProgramCommand> {
        let words = Vec::from_iter(line.split(' ').map(OsString::from));
        CommandLine::read(&words).ok().map(|cli| cli.command)
    }

    #[test]
    fn init_needs_a_folder_or_a_domain() {
        assert!(parse("windlass init").is_none());
        assert!(parse("windlass init cluster").is_some());
        assert!(parse("windlass init --domain example.org --node root@vps").is_some());
    }

    #[test]
    fn the_worker_has_optional_subcommands() {
        let has_subcommand = |line| match parse(line) {
            Some(ProgramCommand::Worker { command, .. }) => command.is_some(),
            other => panic!("{other:?}"),
        };
        assert!(!has_subcommand("windlass worker --config worker.yaml"));
        assert!(has_subcommand("windlass worker install"));
    }
}
