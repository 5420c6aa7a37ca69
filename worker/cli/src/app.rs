//! `windlass app` and its options.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Result, bail};
use clap::{Args, Subcommand};
use windlass_model::model::names::Label;
use windlass_operations::app::{
    AddOptions, AppRelease, GeneratedVariable, SourceOptions, add, own_checkout, release,
};

use super::app_commands::{self, EverydayCommand};
use super::app_options::AppOptionArgs;
use super::app_variables::{pairs, secret, variables};
use super::options::Global;
use super::output::Output;
use super::session::Session;
use super::{Exit, wait};

/// The original answers these options, and `app set` changes a copy afterwards.
const NOT_FOR_A_COPY: [&str; 15] = [
    "source",
    "file",
    "context",
    "build_arg",
    "no_guess",
    "registry_user",
    "share_storage",
    "port",
    "health",
    "database",
    "redis",
    "valkey",
    "migrate",
    "volume",
    "node",
];

#[derive(Debug, Subcommand)]
pub(crate) enum AppCommand {
    /// Commits an application with its site, database and secrets, and the components and roles for it.
    ///
    /// It guesses from the application's files what no option gives. It contacts no node, and changes nothing after an error. The next roll deploys the application.
    Add(Box<AppAddArgs>),
    /// Commits a new version of an application, for all services that share its image.
    ///
    /// In the application's own checkout, NAME and VERSION are optional. Give -C with the cluster's checkout the first time.
    Release(AppReleaseArgs),
    #[command(flatten)]
    Everyday(EverydayCommand),
}

#[derive(Debug, Args)]
pub(crate) struct AppAddArgs {
    /// An application's folder, a Compose file, a Dockerfile, a Git URL[#BRANCH[:FOLDER]], an image, or `example:shop`.
    #[arg(required_unless_present = "like")]
    source: Option<String>,
    /// Copy this application instead, with its own storage and secrets, and without its outside servers and keys; see `windlass help staging`.
    #[arg(long, value_name = "NAME", requires_all = ["name", "hosts"], conflicts_with_all = NOT_FOR_A_COPY)]
    like: Option<Label>,
    #[command(flatten)]
    options: AppOptionArgs,
    /// The name of its stack, site and database (default: that of the folder, repository or image).
    #[arg(long)]
    name: Option<Label>,
    /// The Compose file or Dockerfile within the folder or repository. With `Procfile`, or a file such as `Gemfile`, a Dockerfile is written.
    #[arg(long, visible_alias = "dockerfile", value_name = "PATH")]
    file: Option<String>,
    /// The Dockerfile's build context there (default: the folder that has what it copies).
    #[arg(long, value_name = "PATH")]
    context: Option<String>,
    /// Set an argument of the build; may be repeated.
    #[arg(long, value_name = "NAME=VALUE")]
    build_arg: Vec<String>,
    /// Add no database, migration, volume or variable that no option gives, and keep all services.
    #[arg(long)]
    no_guess: bool,
    /// Set a variable; may be repeated.
    #[arg(short, long, value_name = "NAME=VALUE")]
    env: Vec<String>,
    /// Set the variables of this env file, or of an export from Heroku, Dokku or Fly, and encrypt those that may be secret.
    #[arg(long, value_name = "FILE")]
    env_file: Option<PathBuf>,
    /// Set an encrypted variable, from your environment or a prompt; may be repeated.
    #[arg(long, value_name = "NAME")]
    secret: Vec<String>,
    /// Set an encrypted variable to 32 random letters and digits, or with NAME:64 to 64 hexadecimal digits; may be repeated.
    #[arg(long, value_name = "NAME")]
    generate: Vec<String>,
    /// Log in to the image's registry, with the password from REGISTRY_PASSWORD or a prompt.
    #[arg(long, value_name = "USER")]
    registry_user: Option<String>,
    /// Keep background workers and cron jobs off until `windlass app start`, as a move needs.
    #[arg(long)]
    stop_workers: bool,
    /// Keep the volumes, folders, networks, databases and keys that another stack uses too.
    #[arg(long)]
    share_storage: bool,
    #[command(flatten)]
    following: super::app_follow::AppFollowArgs,
    /// Write the files without committing them.
    #[arg(long)]
    pub(super) no_commit: bool,
}

#[derive(Debug, Args)]
pub(crate) struct AppReleaseArgs {
    /// The application's name.
    name: Option<Label>,
    /// For an image: a tag, digest or full name. For sources: their folder or Compose file, or a commit, branch or tag.
    #[arg(value_name = "VERSION")]
    to: Option<String>,
    /// A service with the image to change, if there are several candidates.
    #[arg(long)]
    service: Option<String>,
    /// Replace the stack's copy of the sources with the folder's commit.
    #[arg(long)]
    pin: bool,
    /// Push the commit.
    #[arg(long)]
    pub(super) push: bool,
    /// Then follow the roll, with the exit codes of `status --wait`.
    #[arg(long, requires = "push")]
    wait: bool,
    /// Write the files without committing them.
    #[arg(long, conflicts_with = "push")]
    pub(super) no_commit: bool,
}

pub(super) fn run(global: &Global, session: &Session<'_>, command: AppCommand) -> Result<ExitCode> {
    match command {
        AppCommand::Add(args) => add::run(session, &addition(session.output, *args)?)?,
        AppCommand::Everyday(command) => return app_commands::run(global, session, command),
        AppCommand::Release(args) => {
            let is_own_checkout = args.to.is_none();
            let (name, version) = match (args.name, args.to) {
                (Some(name), Some(version)) => (name, version),
                (name, _) => own_checkout::application(session, name)?,
            };
            let options = AppRelease {
                name,
                version,
                service: args.service,
                pin: args.pin,
                push: args.push,
                no_commit: args.no_commit,
            };
            release::run(session, &options)?;
            if is_own_checkout {
                own_checkout::remember_cluster(session, Path::new("."))?;
            }
            if args.wait {
                return wait::run(global, session.output, session.built_in(), None);
            }
        }
    }
    Ok(Exit::Done.into())
}

fn addition(output: &Output, args: AppAddArgs) -> Result<AddOptions> {
    const USAGE: &str = "write NAME=VALUE after --env and --build-arg";
    let plain = pairs(&args.env, USAGE)?;
    let generated = args.generate.iter().map(|text| {
        let (name, length) = text.split_once(':').unwrap_or((text, "32"));
        match length {
            "32" | "64" => Ok(GeneratedVariable {
                name: name.to_owned(),
                is_long: length == "64",
            }),
            _ => bail!("write --generate NAME or NAME:64"),
        }
    });
    let generated: Vec<_> = generated.collect::<Result<_>>()?;
    let settings = args.options.read()?;
    let others = generated
        .iter()
        .map(|it| &it.name)
        .chain(&settings.database_password);
    let variables = variables(output, &plain, &args.secret, others)?;
    let login = |user| secret(output, "REGISTRY_PASSWORD").map(|password| (user, password));
    let typed = std::env::args_os().skip(1);
    Ok(AddOptions {
        typed: typed
            .map(|word| word.to_string_lossy().into_owned())
            .collect(),
        name: args.name,
        like: args.like,
        source: SourceOptions {
            location: args.source.unwrap_or_default(),
            file: args.file,
            context: args.context,
            registry_login: args.registry_user.map(login).transpose()?,
            build_arguments: pairs(&args.build_arg, USAGE)?,
            follow: args.following.read(|name| secret(output, name))?,
        },
        settings,
        variables,
        generated,
        env_file: args.env_file,
        guesses: !args.no_guess,
        stops_workers: args.stop_workers,
        shares_storage: args.share_storage,
        no_commit: args.no_commit,
    })
}
