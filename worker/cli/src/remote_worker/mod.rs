//! Workers on other machines: installs them, and reaches them from the owner's checkout over SSH.

pub(super) mod args;
mod definitions;
mod forward;
mod git_remote;
mod install;
mod link;
mod machine;
mod payload;
mod public_keys;
mod workers;

use std::process::ExitCode;

use super::BuiltInFiles;
use super::session::Checkout;
use args::WorkerCommand;
pub(super) use forward::{forward, has_worker};
pub(super) use git_remote::push;
use link::WorkerLink;

pub(super) fn run(
    session: &Checkout<'_>,
    files: &BuiltInFiles,
    command: &WorkerCommand,
) -> anyhow::Result<ExitCode> {
    let status = match command {
        WorkerCommand::Install(args) => {
            return install::run(session, files, args).map(ExitCode::from);
        }
        WorkerCommand::Ui { port, show_token } => {
            WorkerLink::open(session)?.serve_ui(session.output, *port, *show_token)?
        }
        WorkerCommand::Exec { command } => WorkerLink::open(session)?.windlass(command)?,
        WorkerCommand::Git { service } => WorkerLink::open(session)?.git(service)?,
    };
    Ok(status.into())
}
