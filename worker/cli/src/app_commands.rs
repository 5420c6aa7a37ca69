//! The subcommands of `windlass app` for everyday work on an application that exists.

use std::process::ExitCode;

use anyhow::{Result, ensure};
use clap::{Args, Subcommand};
use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_operations::app::env::{self, VariableChanges};
use windlass_operations::app::{AppEdit, list, remove, rollback, set, sync};
use windlass_operations::pull::PullNeed;
use windlass_operations::task::{self, TaskOptions};

use super::app_options::AppOptionArgs;
use super::app_variables::{pairs, variables};
use super::options::Global;
use super::session::Session;
use super::{BuiltInFiles, Exit, wait};

#[derive(Debug, Subcommand)]
pub(crate) enum EverydayCommand {
    /// Lists the applications, each with the version or commit that the nodes run.
    List,
    /// Shows an application's output on all nodes.
    Logs {
        #[command(flatten)]
        of: ContainerArgs,
        /// Keep printing new lines.
        #[arg(short, long)]
        follow: bool,
        /// The number of lines (default: 100).
        #[arg(short = 'n', long, value_name = "N")]
        tail: Option<u32>,
        /// Show the last failed build, start or job.
        #[arg(long, conflicts_with_all = ["follow", "tail"])]
        failed: bool,
    },
    /// Runs a command or a shell in an application's container, and ends with its exit code.
    Exec {
        #[command(flatten)]
        of: ContainerArgs,
        /// Use the container on this node.
        #[arg(long)]
        node: Option<NodeName>,
        /// The command (default: a shell).
        #[arg(last = true, value_name = "WORD")]
        words: Vec<String>,
    },
    /// Replaces an application's containers, one node at a time.
    Restart(ContainerArgs),
    /// Lists an application's variables, or commits changes to them.
    Env(EnvArgs),
    /// Commits a change to an application's host, port, health check, migration, volumes, database or Redis.
    ///
    /// Variables and health checks that name the former host or port change too. --host replaces all hosts. It refuses a second database, and a volume that would hide another.
    Set(Box<SetArgs>),
    /// Commits an application's previous version, and keeps its variables and data.
    ///
    /// Repeating it rolls back further.
    Rollback {
        #[command(flatten)]
        edit: EditArgs,
        /// Take the version in this commit of the cluster's repository.
        #[arg(long, value_name = "REV")]
        to: Option<String>,
    },
    /// Shows the changes to an application's own Compose file, and commits them with that commit's sources.
    Sync {
        #[command(flatten)]
        edit: EditArgs,
        /// Its checkout or Compose file, a branch, tag or commit, or URL#BRANCH (default: the followed branch, or HEAD of its repository).
        source: Option<String>,
        /// The application's commit whose Compose file the stack was made of (default: the recorded one).
        #[arg(long, value_name = "COMMIT")]
        base: Option<String>,
        /// Do not ask after showing the difference.
        #[arg(short, long)]
        yes: bool,
    },
    /// Commits the removal of an application with its sites and forwards; keeps volumes, databases and secrets.
    Remove {
        #[command(flatten)]
        edit: EditArgs,
        /// Do not ask before --push.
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
pub(crate) struct EditArgs {
    /// The application's name.
    name: Label,
    /// Push the commit.
    #[arg(long)]
    push: bool,
    /// Then follow the roll, with the exit codes of `status --wait`.
    #[arg(long, requires = "push")]
    wait: bool,
}

#[derive(Debug, Args)]
pub(crate) struct SetArgs {
    #[command(flatten)]
    edit: EditArgs,
    #[command(flatten)]
    options: AppOptionArgs,
}

#[derive(Debug, Args)]
pub(crate) struct EnvArgs {
    #[command(flatten)]
    edit: EditArgs,
    /// Variables to set. ${name} in a value stands for the secret of that name.
    #[arg(value_name = "VARIABLE=VALUE")]
    set: Vec<String>,
    /// Set an encrypted variable, from your environment or a prompt; may be repeated.
    #[arg(long, value_name = "VARIABLE")]
    secret: Vec<String>,
    /// Remove a variable; may be repeated.
    #[arg(long, value_name = "VARIABLE")]
    unset: Vec<String>,
    /// List only this service, or change all services with its image.
    #[arg(long)]
    service: Option<String>,
}

pub(super) fn run(
    global: &Global,
    session: &Session<'_>,
    files: &BuiltInFiles,
    command: EverydayCommand,
) -> Result<ExitCode> {
    match command {
        EverydayCommand::List => list::run(session).map(|()| Exit::Done.into()),
        EverydayCommand::Logs {
            of,
            follow,
            tail,
            failed,
        } => {
            let mut words = Vec::from_iter(tail.map(|lines| format!("--tail={lines}")));
            words.extend(follow.then(|| "--follow".to_owned()));
            words.extend(failed.then(|| "--failed".to_owned()));
            of.run(session, "logs", None, words)
        }
        EverydayCommand::Exec { of, node, words } => of.run(session, "exec", node, words),
        EverydayCommand::Restart(of) => of.run(session, "restart", None, Vec::new()),
        EverydayCommand::Env(args) => args
            .edit
            .run(global, session, |edit| args.run(session, edit, files)),
        EverydayCommand::Set(args) => args.run(global, session, files),
        EverydayCommand::Rollback { edit, to } => {
            edit.run(global, session, |edit| rollback::run(edit, to.as_deref()))
        }
        EverydayCommand::Sync {
            edit,
            source,
            base,
            yes,
        } => edit.run(global, session, |edit| {
            sync::run(edit, source.as_deref(), base.as_deref(), yes)
        }),
        EverydayCommand::Remove { edit, yes } => {
            edit.run(global, session, |edit| remove::run(edit, yes))
        }
    }
}

impl EverydayCommand {
    pub(super) fn is_task(&self) -> bool {
        matches!(
            self,
            Self::Logs { .. } | Self::Exec { .. } | Self::Restart(_)
        )
    }

    pub(super) fn pull_need(&self) -> Option<PullNeed> {
        match self {
            Self::Logs { .. } | Self::Exec { .. } | Self::Restart(_) => None,
            Self::Env(args) if args.only_lists() => None,
            Self::List => Some(PullNeed::Optional),
            // In an outdated checkout, the previous version is a wrong one.
            Self::Rollback { to: None, .. } => Some(PullNeed::Required),
            Self::Env(EnvArgs { edit, .. })
            | Self::Rollback { edit, .. }
            | Self::Sync { edit, .. }
            | Self::Remove { edit, .. } => Some(edit.pull_need()),
            Self::Set(args) => Some(args.edit.pull_need()),
        }
    }
}

impl SetArgs {
    fn run(self, global: &Global, session: &Session<'_>, files: &BuiltInFiles) -> Result<ExitCode> {
        let settings = self.options.read()?;
        (self.edit).run(global, session, |edit| set::run(edit, files, &settings))
    }
}

impl EnvArgs {
    fn run(&self, session: &Session<'_>, edit: &AppEdit<'_>, files: &BuiltInFiles) -> Result<()> {
        if self.only_lists() {
            ensure!(!edit.push, "--push needs a variable to set or unset");
            return env::list(session, edit.name, self.service.as_deref());
        }
        let plain = pairs(
            &self.set,
            "write VARIABLE=VALUE, --secret VARIABLE or --unset VARIABLE",
        )?;
        let changes = VariableChanges {
            service: self.service.clone(),
            set: variables(session.output, &plain, &self.secret, self.unset.iter())?,
            unset: self.unset.clone(),
        };
        env::change(edit, files, &changes)
    }

    fn only_lists(&self) -> bool {
        self.set.is_empty() && self.secret.is_empty() && self.unset.is_empty()
    }
}

impl ContainerArgs {
    fn run(
        self,
        session: &Session<'_>,
        task: &str,
        node: Option<NodeName>,
        words: Vec<String>,
    ) -> Result<ExitCode> {
        let mut arguments = vec![format!("stack={}", self.name)];
        arguments.extend(self.service.map(|name| format!("service={name}")));
        let options = TaskOptions {
            component: Some("stacks".parse()?),
            task: Some(task.to_owned()),
            arguments,
            node,
            yes: false,
            words,
        };
        task::run(session, &options, None)
    }
}

impl EditArgs {
    fn pull_need(&self) -> PullNeed {
        match self.push {
            true => PullNeed::Required,
            false => PullNeed::UnlessOffline,
        }
    }

    fn run(
        &self,
        global: &Global,
        session: &Session<'_>,
        command: impl FnOnce(&AppEdit<'_>) -> Result<()>,
    ) -> Result<ExitCode> {
        command(&AppEdit {
            session,
            name: self.name.as_str(),
            push: self.push,
        })?;
        if self.wait {
            return wait::run(global, session.output, None);
        }
        Ok(Exit::Done.into())
    }
}
