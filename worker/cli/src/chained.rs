//! What the commands share that install workers and roll as their steps.

use std::process::ExitCode;

use anyhow::{Context as _, Result};
use clap::{Args, Parser};
use windlass_operations::console::Console as _;
use windlass_operations::remote_worker::{InstallOptions, StepsLeft, WorkerRolls};
use windlass_operations::runtime::runtime;

use super::options::Global;
use super::remote_worker::args::InstallArgs;
use super::session::Session;
use super::{Exit, members, task, wait};

#[derive(Debug, Args)]
pub(super) struct WorkerArgs {
    /// Options for `windlass worker install`, such as --repository.
    #[arg(last = true, value_name = "OPTION")]
    worker: Vec<String>,
}

#[derive(Parser)]
#[command(
    name = "windlass worker install",
    no_binary_name = true,
    args_override_self = true
)]
struct WorkerOptions {
    #[command(flatten)]
    install: InstallArgs,
}

impl WorkerArgs {
    pub(super) fn options(&self) -> Result<InstallOptions> {
        let words = self.worker.iter().map(String::as_str).chain(["--yes"]);
        Ok(WorkerOptions::try_parse_from(words)?.install.into())
    }
}

pub(super) struct ChainedRolls<'a> {
    pub(super) global: &'a Global,
    pub(super) session: &'a Session<'a>,
}

impl WorkerRolls for ChainedRolls<'_> {
    fn follow(&self) -> Result<ExitCode> {
        let session = self.session;
        wait::run(self.global, session.output, session.built_in(), None)
    }

    fn retry(&self) -> Result<ExitCode> {
        let model = self
            .session
            .model()?
            .context("the definitions have errors")?;
        task::retry(self.session, self.global, model.cluster.name.as_str(), true)
    }

    fn settle(&self, left: StepsLeft) -> Result<Exit> {
        let session = self.session;
        let model = session.model()?.context("the definitions have errors")?;
        let wanted = session.defined_members(&model)?;
        let keeping = async {
            members::keep(session, (&session.nodes(&model)?, &model), wanted.as_ref()).await
        };
        let kept = runtime()?.block_on(Box::pin(keeping))?.before(Some(left));
        session.output.text(&kept.text(session.output));
        Ok(kept.exit())
    }
}
