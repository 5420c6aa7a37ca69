//! The command line: one file per command, one module that prints.
//!
//! Internal to Windlass: only what `windlass` re-exports is stable.

mod adopt;
pub mod args;
mod built_in;
mod candidate;
pub mod cert;
mod check;
#[cfg(any(test, feature = "checkout-files"))]
pub mod checkout_files;
mod component;
mod diff;
mod doctor;
mod doctor_dns;
mod drift;
mod drill;
mod event;
mod event_list;
mod examples;
mod exit;
mod explain;
mod forge;
mod formats;
mod held;
mod history;
mod import;
mod init;
mod manual;
mod members;
mod node;
mod notify;
mod options;
mod outdated;
mod outlook;
mod output;
mod owner_line;
mod plan;
mod program;
mod progress;
mod rebuild;
mod recovery;
mod recovery_text;
mod remote_worker;
mod render;
mod roll;
mod roll_driver;
mod rollback;
mod schema;
mod screen;
mod secret;
mod session;
mod setup;
mod silent_ports;
mod stack_warnings;
mod status;
mod stop;
mod taken_commit;
mod task;
mod typed;
mod worker;
mod worker_checkout;

pub use built_in::BuiltInFiles;
pub use exit::Exit;
pub use program::command_line;

use std::process::ExitCode;

use windlass_adapters::git::libgit2;
use windlass_report::report::escape::clean_lines;
use windlass_service::pipeline::render_guard;
use windlass_service::preview::sandbox_child;

use adopt::Allowed;
use args::CliCommand;
use output::Output;
use program::{AnyCommand, CommandLine};
use session::Checkout;
use worker_checkout::WorkerCheckout;

/// Runs the program as the command line says.
pub fn main_with(files: &BuiltInFiles) -> ExitCode {
    // One TLS provider for the whole program. An error only means that it is installed already.
    drop(rustls::crypto::ring::default_provider().install_default());
    let words = manual::with_topic(std::env::args_os().collect());
    let mut cli = match CommandLine::read(words).and_then(formats::accept) {
        Ok(cli) => cli,
        Err(error) => {
            let usage = error.use_stderr();
            drop(error.print());
            return if usage {
                Exit::Usage.into()
            } else {
                Exit::Done.into()
            };
        }
    };
    if !matches!(
        cli.command,
        AnyCommand::Public(CliCommand::RenderTrial | CliCommand::RenderRequest)
    ) {
        libgit2::start_without_ca_bundle();
        setup::owner_keys::add_defaults(&mut cli.global);
    }
    let output = Output::new(&cli.global);
    match run(&cli, &output, files) {
        Ok(code) => code,
        Err(error) => {
            // It may quote a node, a forge or a file.
            output.error(&clean_lines(&format!("error: {error:#}")));
            Exit::Usage.into()
        }
    }
}

fn run(cli: &CommandLine, output: &Output, files: &BuiltInFiles) -> anyhow::Result<ExitCode> {
    let mirror = WorkerCheckout::find(&cli.global, cli.command.mirror_purpose(), output)?;
    let session = &match &mirror {
        Some(mirror) => Checkout::of_worker(mirror, output),
        None => Checkout::new(&cli.global, output),
    };
    if let Some(command) = &cli.worker {
        return remote_worker::run(session, files, command);
    }
    if let AnyCommand::Public(command) = &cli.command
        && let Some(exit) = remote_worker::forward(session, command)?
    {
        return Ok(exit);
    }
    let exit = match &cli.command {
        AnyCommand::Public(command) => run_public(cli, command, session, files),
        AnyCommand::Node(command) => node::run(session, command),
        AnyCommand::Drill(args) => drill::run(session, args),
        AnyCommand::Import(args) => import::run(session, args),
        AnyCommand::Rebuild(args) => rebuild::run(session, files, args),
        AnyCommand::Resync(args) => recovery::resync(session, args),
        AnyCommand::Component(command) => component::run(output, files, &cli.global.repo, command),
        AnyCommand::Run(args) => return task::run(session, args),
    };
    exit.map(ExitCode::from)
}

fn run_public(
    cli: &CommandLine,
    command: &CliCommand,
    session: &Checkout<'_>,
    files: &BuiltInFiles,
) -> anyhow::Result<Exit> {
    let output = session.output;
    match command {
        CliCommand::Init { dir } => init::run(session, files, dir, &cli.init),
        CliCommand::Doctor { .. } if cli.doctor.dns => doctor_dns::run(session, &cli.doctor),
        CliCommand::Schema { out, name } => {
            let schemas = schema::with_variables(output, &cli.global.repo, &files.starter)?;
            schema::run(output, &schemas, out.as_deref(), name.as_deref())
        }
        CliCommand::Explain { code } => explain::run(output, code.as_deref()),
        CliCommand::HelpTopic { topic } => Ok(manual::topic(output, files, topic)),
        CliCommand::Man { out } => manual::man(output, out),
        CliCommand::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut command_line(), "windlass", &mut script);
            output.text(&String::from_utf8_lossy(&script));
            Ok(Exit::Done)
        }
        CliCommand::Worker { config } => worker::worker(&config.config),
        CliCommand::Health { config } => worker::health(output, &config.config),
        CliCommand::RenderTrial => {
            render_guard::render(std::io::stdin().lock(), &cli.global.access.directories())?;
            Ok(Exit::Done)
        }
        CliCommand::Forge(command) => forge::run(output, command),
        CliCommand::Notify(command) => notify::run(output, command),
        CliCommand::Cert(command) => cert::run(output, command),
        CliCommand::RenderRequest => {
            sandbox_child::run(std::io::stdin().lock(), std::io::stdout().lock())?;
            Ok(Exit::Done)
        }
        CliCommand::Event(command) => event::run(output, command),
        CliCommand::Retry { cluster, config } => worker::retry(output, &config.config, cluster),
        CliCommand::AcceptRewind {
            cluster,
            commit,
            config,
        } => worker::accept_rewind(output, &config.config, cluster, commit),
        command => on_checkout(command, session, files),
    }
}

/// The commands that read a cluster repository; they need the asynchronous runtime.
#[tokio::main]
async fn on_checkout(
    command: &CliCommand,
    session: &Checkout<'_>,
    files: &BuiltInFiles,
) -> anyhow::Result<Exit> {
    if !changes_something(command) {
        stop::at_once(session.output.clone());
    }
    match command {
        CliCommand::Check { rev } => check::run(session, files, rev.as_deref()).await,
        CliCommand::Render {
            out,
            node,
            with_secrets,
            rev,
        } => render::run(session, out, node.as_deref(), *with_secrets, rev.as_deref()),
        CliCommand::Diff { base, head } => {
            diff::run(session, files, base.as_deref(), head.as_deref()).await
        }
        CliCommand::Plan { what, diff } => plan::plan(session, what, *diff).await,
        CliCommand::Roll { what, yes } => roll::roll(session, what, *yes).await,
        CliCommand::Rollback { nodes, yes } => rollback::run(session, nodes, *yes).await,
        CliCommand::Bootstrap {
            component,
            node,
            confirm,
        } => recovery::bootstrap(session, component, node, confirm.as_deref()).await,
        CliCommand::Status => status::run(session, files).await,
        CliCommand::Drift => drift::run(session).await,
        CliCommand::Adopt {
            node,
            paths,
            all,
            end,
            yes,
        } => {
            let what: Vec<String> = node.iter().chain(paths).cloned().collect();
            let (what, all) = (&what, *all);
            adopt::adopt(session, &Allowed { what, all, end }, *yes).await
        }
        CliCommand::Secret(command) => secret::run(session, command).await,
        CliCommand::Doctor { nodes } => doctor::run(session, *nodes).await,
        other => anyhow::bail!("{other:?} does not work on a checkout"),
    }
}

/// Those have their own answer to Ctrl-C.
fn changes_something(command: &CliCommand) -> bool {
    matches!(
        command,
        CliCommand::Roll { .. }
            | CliCommand::Rollback { .. }
            | CliCommand::Bootstrap { .. }
            | CliCommand::Adopt { .. }
            | CliCommand::Secret(_)
    )
}
