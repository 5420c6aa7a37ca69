//! The command line: one file per command, one module that prints.

mod adopt;
mod app;
mod app_commands;
mod app_follow;
mod app_options;
mod app_tasks;
mod app_variables;
mod args;
mod backup;
mod candidate;
mod cert;
mod chained;
mod check;
mod clean;
mod command_help;
mod component;
mod db;
mod diff;
mod diff_update;
mod doctor;
mod doctor_delegation;
mod doctor_dns;
mod doctor_failover;
mod doctor_proxy;
mod drift;
mod drill;
mod event;
mod event_list;
mod explain;
mod failover;
mod forge;
mod formats;
mod history;
mod import;
mod init;
mod manual;
mod manual_search;
mod members;
mod node;
mod notify;
mod options;
mod outdated;
mod outlook;
mod output;
mod overview;
mod owner_line;
mod plan;
mod program;
mod progress;
mod pull;
mod rebuild;
mod recovery;
mod recovery_text;
mod remote_worker;
mod render;
mod revoke;
mod roll;
mod roll_driver;
mod rollback;
mod schema;
mod screen;
mod secret;
mod session;
mod silent_ports;
mod stack_warnings;
mod status;
mod stop;
mod taken_commit;
mod task;
mod time_argument;
mod traffic;
mod typed;
mod wait;
mod worker;
mod worker_checkout;

pub use program::command_line;
pub use windlass_operations::BuiltInFiles;
pub(crate) use windlass_operations::Exit;

use std::path::PathBuf;
use std::process::ExitCode;

use windlass_operations as operations;
use windlass_operations::app::release::followed;
use windlass_operations::console::Console as _;
use windlass_operations::setup::owner_keys;
use windlass_report::report::escape::clean_lines;
use windlass_service::pipeline::render_guard;
use windlass_service::preview::sandbox_child;

use adopt::Allowed;
use options::Global;
use output::Output;
use program::{CommandLine, ProgramCommand};
use session::Session;
use worker_checkout::WorkerCheckout;

/// Runs the program as the command line says.
pub fn main(files: &BuiltInFiles) -> ExitCode {
    // One TLS provider for the whole program. An error only means that it is installed already.
    drop(windlass_adapters::tls_client::crypto_provider().install_default());
    let words = manual::with_topic(std::env::args_os().collect());
    let mut cli = match command_help::read(&words).and_then(formats::accept) {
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
    let remembered = remembered_cluster(&cli);
    if !matches!(
        cli.command,
        ProgramCommand::RenderTrial | ProgramCommand::RenderRequest
    ) {
        if let Some(cluster) = &remembered {
            cli.global.repo.clone_from(cluster);
        }
        let Global { repo, access, .. } = &mut cli.global;
        owner_keys::add_defaults(repo, &mut access.identity, &mut access.age_identities);
    }
    let output = Output::new(&cli.global);
    let result = match &cli.command {
        ProgramCommand::Status(args) if args.wait => {
            wait::for_status(&cli.global, &output, files, args, remembered.is_some())
        }
        _ => run(cli, &output, files),
    };
    match result {
        Ok(code) => code,
        Err(error) => {
            // It may quote a node, a forge or a file.
            output.error(&clean_lines(&format!("error: {error:#}")));
            Exit::Usage.into()
        }
    }
}

/// The cluster that an application's checkout names, for the commands that a developer types there.
fn remembered_cluster(cli: &CommandLine) -> Option<PathBuf> {
    use ProgramCommand::{Accept, App, Db, Retry, Status, Traffic};
    let global = &cli.global;
    let is_wanted = match &cli.command {
        App(_) => global.repo.as_os_str() == "." && !global.repo.join("cluster.yaml").exists(),
        Status(args) if args.wait => !worker_checkout::has_checkout(global),
        // On a worker's machine, these need no checkout.
        Status(_) | Traffic(_) | Db(_) | Retry { .. } | Accept { .. } => {
            !worker_checkout::has_checkout(global) && worker_checkout::config_path(global).is_none()
        }
        _ => false,
    };
    is_wanted.then(operations::app::own_checkout::remembered_cluster)?
}

fn run(mut cli: CommandLine, output: &Output, files: &BuiltInFiles) -> anyhow::Result<ExitCode> {
    if let ProgramCommand::Status(args) = &cli.command
        && let Some(exit) = status::from_worker(&cli.global, output, files, args)?
    {
        return Ok(exit.into());
    }
    let mirror = WorkerCheckout::find(&cli.global, cli.command.mirror_purpose(), output)?;
    let session = &match &mirror {
        Some(mirror) => Session::of_worker(mirror, output, files),
        None => Session::new(&cli.global, output, files),
    };
    pull::before(session, &mut cli.command)?;
    match remote_worker::forward(session, &cli.command)? {
        Some(exit) => Ok(exit),
        None => run_here(cli.command, &cli.global, session),
    }
}

fn run_here(
    command: ProgramCommand,
    global: &Global,
    session: &Session<'_>,
) -> anyhow::Result<ExitCode> {
    let output = session.output;
    let exit = match command {
        ProgramCommand::Init(args) => operations::init::run(session, &(*args).into()),
        ProgramCommand::App(command) => return app::run(global, session, command),
        ProgramCommand::Db(command) => return db::run(session, command),
        ProgramCommand::Backup(command) => return backup::run(session, command),
        ProgramCommand::Node(command) => node::run(global, session, command),
        ProgramCommand::Failover(command) => failover::run(global, session, command),
        ProgramCommand::Pull => operations::pull::run(session).map(|()| Exit::Done),
        ProgramCommand::Clean(args) => return operations::task::clean::run(session, &args.into()),
        ProgramCommand::Drill(args) => drill::run(session, &args),
        ProgramCommand::Import(args) => import::run(session, &args),
        ProgramCommand::Rebuild(args) => rebuild::cluster(global, session, args),
        ProgramCommand::Revoke(args) => revoke::run(global, session, args),
        ProgramCommand::Resync(args) => recovery::resync(session, &args),
        ProgramCommand::Component(command) => component::run(session, &command),
        ProgramCommand::Run(args) => return task::run(session, global, args),
        ProgramCommand::Doctor { dns_check, .. } if dns_check.dns => {
            doctor_dns::run(session, &dns_check)
        }
        ProgramCommand::Schema { out, name } => {
            let schemas = schema::with_variables(output, &global.repo, session.built_in())?;
            schema::run(output, &schemas, out.as_deref(), name.as_deref())
        }
        ProgramCommand::Explain { code } => explain::run(output, code.as_deref()),
        ProgramCommand::HelpTopic { topic } => {
            Ok(manual::topic(output, session.built_in(), &topic))
        }
        ProgramCommand::Man { out } => manual::man(output, &out),
        ProgramCommand::Completions { shell } => Ok(manual::completions(output, shell)),
        ProgramCommand::Worker { config, command } => match command {
            Some(command) => return remote_worker::run(session, command),
            None => worker::worker(&config.config, session.built_in()),
        },
        ProgramCommand::Health { config } => worker::health(output, &config.config),
        ProgramCommand::RenderTrial => {
            render_guard::render(std::io::stdin().lock())?;
            Ok(Exit::Done)
        }
        ProgramCommand::ReleaseFollowed { order } => followed::run(session, &order),
        ProgramCommand::Forge(command) => forge::run(output, &command),
        ProgramCommand::Notify(command) => notify::run(session, command),
        ProgramCommand::Cert(command) => cert::run(output, session.built_in(), &command),
        ProgramCommand::RenderRequest => {
            sandbox_child::run(std::io::stdin().lock(), std::io::stdout().lock())?;
            Ok(Exit::Done)
        }
        ProgramCommand::Event(command) => event::run(output, &command),
        ProgramCommand::Retry { cluster, config } => {
            worker::retry(output, &config.config, cluster.as_deref())
        }
        ProgramCommand::Accept { commit, config } => worker::accept(output, &config.config, commit),
        ProgramCommand::AcceptRewind {
            cluster,
            commit,
            config,
        } => worker::accept_rewind(output, &config.config, &cluster, &commit),
        command => on_checkout(&command, session),
    };
    exit.map(ExitCode::from)
}

/// The commands that read a cluster repository; they need the asynchronous runtime.
#[tokio::main]
async fn on_checkout(command: &ProgramCommand, session: &Session<'_>) -> anyhow::Result<Exit> {
    if !changes_something(command) {
        stop::at_once(session.output.clone());
    }
    match command {
        ProgramCommand::Check { rev } => check::run(session, rev.as_deref()).await,
        ProgramCommand::Render {
            out,
            node,
            with_secrets,
            rev,
        } => render::run(session, out, node.as_deref(), *with_secrets, rev.as_deref()),
        ProgramCommand::Diff { base, head, full } => {
            diff::run(session, base.as_deref(), head.as_deref(), *full).await
        }
        ProgramCommand::Plan { what, diff } => plan::plan(session, what, *diff).await,
        ProgramCommand::Roll { what, accept, yes } => {
            roll::roll(session, what, *accept, *yes).await
        }
        ProgramCommand::Rollback { nodes, yes } => rollback::run(session, nodes, *yes).await,
        ProgramCommand::Bootstrap {
            component,
            node,
            confirm,
        } => recovery::bootstrap(session, component, node, confirm.as_deref()).await,
        ProgramCommand::Status(args) => status::run(session, args).await,
        ProgramCommand::Traffic(args) => traffic::run(session, args).await,
        ProgramCommand::Drift => drift::run(session).await,
        ProgramCommand::Adopt {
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
        ProgramCommand::Secret(command) => secret::run(session, command).await,
        ProgramCommand::Doctor { nodes, .. } => doctor::run(session, *nodes).await,
        other => anyhow::bail!("{other:?} does not work on a checkout"),
    }
}

/// Those have their own answer to Ctrl-C.
fn changes_something(command: &ProgramCommand) -> bool {
    matches!(
        command,
        ProgramCommand::Roll { .. }
            | ProgramCommand::Rollback { .. }
            | ProgramCommand::Bootstrap { .. }
            | ProgramCommand::Adopt { .. }
            | ProgramCommand::Secret(_)
    )
}
