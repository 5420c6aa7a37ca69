//! `windlass app` and its options.

use std::io::IsTerminal as _;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context as _, Result, bail, ensure};
use clap::{Args, Subcommand, ValueEnum};
use windlass_model::ids::NodeName;
use windlass_model::model::names::{HostName, Label};
use windlass_model::secrets::SecretText;
use windlass_operations::app::{AppAddition, AppDatabase, AppRelease, add, release};

use super::options::Global;
use super::output::Output;
use super::session::Session;
use super::{BuiltInFiles, Exit, wait};

#[derive(Debug, Subcommand)]
pub(crate) enum AppCommand {
    /// Commits an application with its site, database and secrets, and the components and roles for it.
    ///
    /// It guesses from the application's files what no option gives. It contacts no node, and changes nothing after an error. The next roll deploys the application.
    Add(Box<AppAddArgs>),
    /// Commits a new version of an application, for all services that share its image.
    Release(AppReleaseArgs),
}

#[derive(Debug, Args)]
pub(crate) struct AppAddArgs {
    /// A Compose file, a Dockerfile, a folder with either, a Git URL[#BRANCH[:FOLDER]], an image, or `example:shop`.
    source: String,
    /// The host name of its site; may be repeated.
    #[arg(long = "host", value_name = "NAME", value_delimiter = ',')]
    hosts: Vec<HostName>,
    /// The name of its stack, site and database (default: that of the folder, repository or image).
    #[arg(long)]
    name: Option<Label>,
    /// The Compose file or Dockerfile within the folder or repository.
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
    /// The container's HTTP port.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// The application's service, if a Compose file has several candidates.
    #[arg(long)]
    service: Option<String>,
    /// A path that responds with status 200 while the application is healthy.
    #[arg(long, value_name = "PATH")]
    health: Option<String>,
    /// Create a database (default: mariadb), and pass it in DATABASE_URL. `postgres` is a container in the stack; `postgres-cluster` can fail over.
    #[arg(long, value_name = "KIND", num_args = 0..=1, default_missing_value = "mariadb")]
    database: Option<DatabaseChoice>,
    /// Also pass the database's password in this variable.
    #[arg(long, value_name = "NAME", requires = "database")]
    database_password: Option<String>,
    /// Run this in the new image before each release.
    #[arg(long, value_name = "COMMAND", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    migrate: Option<String>,
    /// Set a variable; may be repeated.
    #[arg(short, long, value_name = "NAME=VALUE")]
    env: Vec<String>,
    /// Set the variables of this file, and encrypt those that may be secret.
    #[arg(long, value_name = "FILE")]
    env_file: Option<PathBuf>,
    /// Set an encrypted variable, from your environment or a prompt; may be repeated.
    #[arg(long, value_name = "NAME")]
    secret: Vec<String>,
    /// Set an encrypted variable to 32 random letters and digits, or with NAME:64 to 64 hexadecimal digits; may be repeated.
    #[arg(long, value_name = "NAME")]
    generate: Vec<String>,
    /// Keep this folder of the container in a volume; may be repeated.
    #[arg(long, value_name = "NAME:PATH", value_parser = volume)]
    volume: Vec<(String, String)>,
    /// Log in to the image's registry, with the password from REGISTRY_PASSWORD or a prompt.
    #[arg(long, value_name = "USER")]
    registry_user: Option<String>,
    /// The node for its volumes (default: the first that runs stacks).
    #[arg(long)]
    node: Option<NodeName>,
    #[command(flatten)]
    following: super::app_follow::AppFollowArgs,
    /// Write the files without committing them.
    #[arg(long)]
    no_commit: bool,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum DatabaseChoice {
    #[value(alias = "mysql")]
    Mariadb,
    #[value(alias = "postgresql")]
    Postgres,
    #[value(alias = "postgresql-cluster")]
    PostgresCluster,
    None,
}

impl DatabaseChoice {
    fn kind(self) -> Option<AppDatabase> {
        match self {
            Self::Mariadb => Some(AppDatabase::MariaDb),
            Self::Postgres => Some(AppDatabase::Postgres),
            Self::PostgresCluster => Some(AppDatabase::PostgresCluster),
            Self::None => None,
        }
    }
}

#[derive(Debug, Args)]
pub(crate) struct AppReleaseArgs {
    /// The application's name.
    name: Label,
    /// For an image: a tag, digest or full name. For sources: their folder or Compose file, or a commit, branch or tag.
    #[arg(value_name = "VERSION")]
    to: String,
    /// A service with the image to change, if there are several candidates.
    #[arg(long)]
    service: Option<String>,
    /// Replace the stack's copy of the sources with the folder's commit.
    #[arg(long)]
    pin: bool,
    /// Push the commit.
    #[arg(long)]
    push: bool,
    /// Then follow the roll, with the exit codes of `status --wait`.
    #[arg(long, requires = "push")]
    wait: bool,
    /// Write the files without committing them.
    #[arg(long, conflicts_with = "push")]
    no_commit: bool,
}

pub(super) fn run(
    global: &Global,
    session: &Session<'_>,
    files: &BuiltInFiles,
    command: AppCommand,
) -> Result<ExitCode> {
    match command {
        AppCommand::Add(args) => add::run(session, files, &addition(session.output, *args)?)?,
        AppCommand::Release(args) => {
            let options = AppRelease {
                name: args.name,
                version: args.to,
                service: args.service,
                pin: args.pin,
                push: args.push,
                no_commit: args.no_commit,
            };
            release::run(session, &options)?;
            if args.wait {
                return wait::run(global, session.output, None);
            }
        }
    }
    Ok(Exit::Done.into())
}

fn addition(output: &Output, args: AppAddArgs) -> Result<AppAddition> {
    let pair = |text: &String| {
        let (name, value) = text
            .split_once('=')
            .context("write NAME=VALUE after --env and --build-arg")?;
        Ok((name.to_owned(), value.to_owned()))
    };
    let environment: Vec<_> = args.env.iter().map(pair).collect::<Result<_>>()?;
    let generated = args.generate.iter().map(|text| match text.split_once(':') {
        None => Ok((text.clone(), false)),
        Some((name, length @ ("32" | "64"))) => Ok((name.to_owned(), length == "64")),
        Some(_) => bail!("write --generate NAME or NAME:64"),
    });
    let generated: Vec<_> = generated.collect::<Result<_>>()?;
    let names = environment.iter().map(|(name, _)| name);
    check_names(
        names
            .chain(&args.secret)
            .chain(generated.iter().map(|(name, _)| name))
            .chain(&args.database_password),
    )?;
    let secrets = args
        .secret
        .iter()
        .map(|name| Ok((name.clone(), secret(output, name)?)));
    let login = |user| secret(output, "REGISTRY_PASSWORD").map(|password| (user, password));
    Ok(AppAddition {
        secrets: secrets.collect::<Result<_>>()?,
        registry_login: args.registry_user.map(login).transpose()?,
        database: args.database.and_then(DatabaseChoice::kind),
        wants_no_database: matches!(args.database, Some(DatabaseChoice::None)),
        build_arguments: args.build_arg.iter().map(pair).collect::<Result<_>>()?,
        typed: std::env::args_os()
            .skip(1)
            .map(|word| word.to_string_lossy().into_owned())
            .collect(),
        file: args.file,
        context: args.context,
        guesses: !args.no_guess,
        source: args.source,
        name: args.name,
        hosts: args.hosts,
        service: args.service,
        port: args.port,
        health: args.health,
        database_password: args.database_password,
        migrate: args.migrate,
        environment,
        env_file: args.env_file,
        generated,
        volumes: args.volume,
        node: args.node,
        follow: args.following.read(|name| secret(output, name))?,
        no_commit: args.no_commit,
    })
}

/// Not left to clap, whose error would repeat a secret that was typed as `NAME=VALUE`.
fn check_names<'a>(names: impl Iterator<Item = &'a String>) -> Result<()> {
    let mut seen = Vec::new();
    for name in names {
        ensure!(
            !name.is_empty()
                && name
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c)),
            "a variable's name has only letters, digits, `_`, `.` and `-`. Only --env takes a value"
        );
        ensure!(!seen.contains(&name), "{name} is set twice");
        seen.push(name);
    }
    Ok(())
}

/// Never an argument, which other users could read.
fn secret(output: &Output, name: &str) -> Result<SecretText> {
    let text = match std::env::var(name) {
        Ok(text) => text,
        Err(_) if std::io::stdin().is_terminal() => {
            let line = output.ask_unseen(&format!("Type or paste {name}; it is not shown:"))?;
            ensure!(
                !line.starts_with("-----BEGIN "),
                "this is the first of several lines: export {name} instead"
            );
            line
        }
        Err(_) => bail!("{name} is not in the environment, and there is no terminal to ask for it"),
    };
    ensure!(!text.trim().is_empty(), "{name} is empty");
    Ok(SecretText::new(&text))
}

fn volume(text: &str) -> Result<(String, String)> {
    const FILE_ENDINGS: &str =
        "cfg conf db duckdb env ini json log sqlite sqlite3 toml txt xml yaml yml";
    let ending = text.rsplit_once('.').map(|(_, ending)| ending);
    ensure!(
        !FILE_ENDINGS.split(' ').any(|known| ending == Some(known)),
        "a volume is a folder, and this looks like a file: give the folder that holds it, or end the path with `/`"
    );
    let split = text
        .split_once(':')
        .filter(|(_, path)| path.starts_with('/'));
    split
        .and_then(|(name, path)| {
            Some((
                name.parse::<Label>().ok()?.to_string(),
                path.trim_end_matches('/').to_owned(),
            ))
        })
        .context("write a name of a-z, 0-9 and `-`, and the container's path: uploads:/app/uploads")
}
