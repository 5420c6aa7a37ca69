//! The commands that install a worker on another machine, or run there.

pub(super) mod args;
mod forward;

use std::process::ExitCode;

use windlass_operations::remote_worker::{WorkerLink, install};

use super::session::Session;
use args::WorkerCommand;
pub(super) use forward::forward;

pub(super) fn run(session: &Session<'_>, command: WorkerCommand) -> anyhow::Result<ExitCode> {
    let status = match command {
        WorkerCommand::Install(args) => {
            return install::run(session, &(*args).into()).map(ExitCode::from);
        }
        WorkerCommand::Ui { port, show_token } => {
            WorkerLink::open(session)?.serve_ui(session.output, port, show_token)?
        }
        WorkerCommand::Exec { command } => WorkerLink::open(session)?.windlass(&command)?,
        WorkerCommand::Repair => WorkerLink::open(session)?.repair_replicas(session.repo())?,
        WorkerCommand::Git { service } => WorkerLink::open(session)?.git(&service)?,
    };
    Ok(status.into())
}
