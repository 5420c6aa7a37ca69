//! The subcommands of `windlass app` for everyday work on an application that exists.

use std::process::ExitCode;

use anyhow::{Result, ensure};
use clap::{Args, Subcommand};
use windlass_model::model::names::Label;
use windlass_operations::app::env::{self, VariableChanges};
use windlass_operations::app::instances::{self, ServiceScale};
use windlass_operations::app::{AppEdit, list, maintenance, releases, remove, rollback, set, sync};
use windlass_operations::console::Console as _;
use windlass_operations::pull::PullNeed;

use super::app_options::AppOptionArgs;
use super::app_tasks::{self, AppTaskCommand};
use super::app_variables::{pairs, variables};
use super::options::Global;
use super::session::Session;
use super::{Exit, wait};

#[derive(Debug, Subcommand)]
pub(crate) enum EverydayCommand {
    /// Lists the applications, each with the version or commit that the nodes run.
    List,
    /// Lists an application's releases, with their outcomes and when they served.
    Releases {
        /// The application's name.
        name: Label,
        /// Print this machine's rolls as JSON; for the command on the worker's machine.
        #[arg(long, hide = true)]
        rolls: bool,
    },
    #[command(flatten)]
    Task(AppTaskCommand),
    /// Commits that an application or some of its services stop; its sites show the maintenance page.
    ///
    /// Without SERVICE, databases and caches keep running.
    Stop(ServicesArgs),
    /// Commits that a stopped application, or some of its services, run again.
    Start(ServicesArgs),
    /// Commits a background worker's number of replicas, or a web service's nodes.
    Scale {
        #[command(flatten)]
        edit: EditArgs,
        /// Such as worker=3, web=2, web=vps1,vps3 or web=all. 0 stops the service.
        #[arg(required = true, value_name = "SERVICE=AMOUNT")]
        scales: Vec<ServiceScale>,
    },
    /// Commits that an application's sites are closed to all but you, or open again.
    Maintenance {
        #[command(flatten)]
        edit: EditArgs,
        /// `on` prints a new link that opens the site in your browser.
        #[arg(value_name = "on|off", value_parser = ["on", "off"], hide_possible_values = true)]
        switch: String,
    },
    /// Lists an application's variables, or commits changes to them.
    Env(EnvArgs),
    /// Commits a change to an application's host, port, health check, migration, volumes, database or Redis.
    ///
    /// Variables and health checks that name the former host or port change too. --host replaces all hosts. It refuses a second database, and a volume that would hide another.
    Set(Box<SetArgs>),
    /// Commits the version that served before the running one, and keeps its variables and data.
    ///
    /// Repeating it rolls back further. It skips versions that failed or were rolled back.
    Rollback {
        #[command(flatten)]
        edit: EditArgs,
        /// Take the version in this commit of the cluster's repository.
        #[arg(long, value_name = "REV")]
        to: Option<String>,
        /// Do not ask, as right after a failed release.
        #[arg(short, long)]
        yes: bool,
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
pub(crate) struct ServicesArgs {
    #[command(flatten)]
    edit: EditArgs,
    /// Only these services.
    #[arg(value_name = "SERVICE")]
    services: Vec<String>,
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
    command: EverydayCommand,
) -> Result<ExitCode> {
    match command {
        EverydayCommand::List => list::run(session).map(|()| Exit::Done.into()),
        EverydayCommand::Releases { name, rolls } => {
            print_releases(session, name.as_str(), rolls).map(|()| Exit::Done.into())
        }
        EverydayCommand::Task(command) => app_tasks::run(session, command),
        EverydayCommand::Stop(ServicesArgs { edit, services }) => {
            edit.run(global, session, |edit| {
                instances::stop_or_start(edit, &services, true)
            })
        }
        EverydayCommand::Start(ServicesArgs { edit, services }) => {
            edit.run(global, session, |edit| {
                instances::stop_or_start(edit, &services, false)
            })
        }
        EverydayCommand::Scale { edit, scales } => {
            edit.run(global, session, |edit| instances::scale(edit, &scales))
        }
        EverydayCommand::Maintenance { edit, switch } => edit.run(global, session, |edit| {
            maintenance::run(edit, switch == "on")
        }),
        EverydayCommand::Env(args) => args
            .edit
            .run(global, session, |edit| args.run(session, edit)),
        EverydayCommand::Set(args) => args.run(global, session),
        EverydayCommand::Rollback { edit, to, yes } => edit.run(global, session, |edit| {
            rollback::run(edit, to.as_deref(), yes)
        }),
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

fn print_releases(session: &Session<'_>, name: &str, as_rolls: bool) -> Result<()> {
    if as_rolls {
        let json = serde_json::to_string(&releases::rolls(session, name)?)?;
        session.output.text(&json);
        return Ok(());
    }
    let (listed, text) = releases::list(session, name)?;
    session.output.result(&listed, || text)
}

impl EverydayCommand {
    /// Whether it works on a worker's machine, without a checkout.
    pub(super) fn needs_no_checkout(&self) -> bool {
        matches!(self, Self::Task(_) | Self::Releases { .. })
    }

    pub(super) fn pull_need(&self) -> Option<PullNeed> {
        match self {
            Self::Task(_) => None,
            Self::Env(args) if args.only_lists() => None,
            Self::List | Self::Releases { .. } => Some(PullNeed::Optional),
            // An outdated checkout lacks the commits that have served.
            Self::Rollback { to: None, .. } => Some(PullNeed::Required),
            Self::Env(EnvArgs { edit, .. })
            | Self::Stop(ServicesArgs { edit, .. })
            | Self::Start(ServicesArgs { edit, .. })
            | Self::Scale { edit, .. }
            | Self::Maintenance { edit, .. }
            | Self::Rollback { edit, .. }
            | Self::Sync { edit, .. }
            | Self::Remove { edit, .. } => Some(edit.pull_need()),
            Self::Set(args) => Some(args.edit.pull_need()),
        }
    }
}

impl SetArgs {
    fn run(self, global: &Global, session: &Session<'_>) -> Result<ExitCode> {
        let settings = self.options.read()?;
        (self.edit).run(global, session, |edit| set::run(edit, &settings))
    }
}

impl EnvArgs {
    fn run(&self, session: &Session<'_>, edit: &AppEdit<'_>) -> Result<()> {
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
        env::change(edit, &changes)
    }

    fn only_lists(&self) -> bool {
        self.set.is_empty() && self.secret.is_empty() && self.unset.is_empty()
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
            return wait::run(global, session.output, session.built_in(), None);
        }
        Ok(Exit::Done.into())
    }
}
