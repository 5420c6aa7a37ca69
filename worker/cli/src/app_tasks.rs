//! The subcommands of `windlass app` that run a task of the component stacks, and commit nothing.

use std::process::ExitCode;

use anyhow::{Result, ensure};
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, Subcommand};
use jiff::Timestamp;
use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_operations::task::{self, TaskOptions};

use super::session::Session;
use super::time_argument::TimeArgument;

#[derive(Debug, Subcommand)]
pub(crate) enum AppTaskCommand {
    /// Shows or searches an application's output on all nodes, also that of earlier releases.
    Logs(LogsArgs),
    /// Shows each container's processor time, memory, limits and restarts.
    Top {
        /// The application's name (default: all).
        name: Option<Label>,
    },
    /// Runs a command or a shell in an application's container, and ends with its exit code.
    Exec(CommandArgs),
    /// Runs a command or a shell in a new container, with the application's image, variables and volumes.
    ///
    /// It also works while the application is down, and ends with the command's exit code.
    Run {
        #[command(flatten)]
        command: CommandArgs,
        /// Leave it running; `windlass app logs NAME run` shows its output.
        #[arg(short, long, requires = "words")]
        detach: bool,
    },
    /// Replaces an application's containers, one node at a time.
    Restart {
        #[command(flatten)]
        of: ContainerArgs,
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ContainerArgs {
    /// The application's name.
    name: Label,
    /// One of its services.
    service: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct CommandArgs {
    #[command(flatten)]
    of: ContainerArgs,
    /// Use this node.
    #[arg(long)]
    node: Option<NodeName>,
    /// The command (default: a shell).
    #[arg(last = true, value_name = "WORD")]
    words: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct LogsArgs {
    #[command(flatten)]
    of: ContainerArgs,
    /// Keep printing new lines.
    #[arg(short, long)]
    follow: bool,
    /// The number of lines (default: 100, or all with --since or --grep).
    #[arg(short = 'n', long, value_name = "N")]
    tail: Option<u32>,
    /// The start: a time ago, such as `30m` or `7d`, or a date and time in UTC, such as `2027-01-04 12:00`.
    #[arg(long, value_name = "TIME", value_parser = TimeArgument::parse)]
    since: Option<TimeArgument>,
    /// The end, in the same forms.
    #[arg(long, value_name = "TIME", value_parser = TimeArgument::parse, conflicts_with = "follow")]
    until: Option<TimeArgument>,
    /// Only lines with this text, in any case; may be repeated for alternatives. It is no pattern.
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true, value_parser = NonEmptyStringValueParser::new())]
    grep: Vec<String>,
    /// Leave out the requests of health checks.
    #[arg(long)]
    hide_probes: bool,
    /// Only this node's lines.
    #[arg(long)]
    node: Option<NodeName>,
    /// Show the last failed build, start or job.
    #[arg(long, conflicts_with_all = ["follow", "tail", "since", "until", "grep", "hide_probes"])]
    failed: bool,
}

impl LogsArgs {
    fn words(&self, now: Timestamp) -> Result<Vec<String>> {
        let at = |moment: TimeArgument| moment.at(now).max(Timestamp::UNIX_EPOCH);
        let (since, until) = (self.since.map(at), self.until.map(at));
        ensure!(
            since.zip(until).is_none_or(|(since, until)| since < until),
            "--since must be before --until"
        );
        let mut words = Vec::from_iter(self.tail.map(|lines| format!("--tail={lines}")));
        words.extend(since.map(|time| format!("--since={time}")));
        words.extend(until.map(|time| format!("--until={time}")));
        words.extend(self.grep.iter().map(|text| format!("--grep={text}")));
        let flags = [
            ("--follow", self.follow),
            ("--hide-probes", self.hide_probes),
            ("--local", self.node.is_some()),
            ("--failed", self.failed),
        ];
        let given = flags.into_iter().filter(|(_, is_given)| *is_given);
        words.extend(given.map(|(flag, _)| flag.to_owned()));
        Ok(words)
    }
}

impl ContainerArgs {
    fn task(&self, name: &str) -> Result<TaskOptions> {
        let mut arguments = vec![format!("stack={}", self.name)];
        arguments.extend(self.service.iter().map(|it| format!("service={it}")));
        stacks_task(name, arguments)
    }
}

impl CommandArgs {
    fn task(self, name: &str) -> Result<TaskOptions> {
        Ok(TaskOptions {
            node: self.node,
            words: self.words,
            ..self.of.task(name)?
        })
    }
}

fn stacks_task(name: &str, arguments: Vec<String>) -> Result<TaskOptions> {
    Ok(TaskOptions {
        component: Some("stacks".parse()?),
        task: Some(name.to_owned()),
        arguments,
        ..TaskOptions::default()
    })
}

pub(super) fn run(session: &Session<'_>, command: AppTaskCommand) -> Result<ExitCode> {
    let options = match command {
        AppTaskCommand::Logs(args) => TaskOptions {
            words: args.words(Timestamp::now())?,
            node: args.node,
            ..args.of.task("logs")?
        },
        AppTaskCommand::Top { name } => {
            stacks_task("top", Vec::from_iter(name.map(|it| format!("stack={it}"))))?
        }
        AppTaskCommand::Exec(command) => command.task("exec")?,
        AppTaskCommand::Restart { of, yes } => TaskOptions {
            yes,
            ..of.task("restart")?
        },
        AppTaskCommand::Run { command, detach } => {
            let (locator, mut options) = (command.of.task("locate-run")?, command.task("run")?);
            options.arguments.push(format!("detach={detach}"));
            return task::run_located(session, &locator, &options);
        }
    };
    task::run(session, &options)
}
