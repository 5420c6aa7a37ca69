//! `windlass forge`: checks and sets up what the worker needs at a Git server.

use clap::Subcommand;
use windlass_operations::console::Console as _;
use windlass_operations::runtime::runtime;
use windlass_report::report::message::{Level, Text};
use windlass_service::daemon::forge_setup::{self, Use};

use super::Exit;
use super::options::ConfigArg;
use super::output::Output;
use super::worker::read;

#[derive(Debug, Subcommand)]
pub(crate) enum ForgeCommand {
    /// Checks the token for missing and excess permissions. Changes nothing, and has the forge
    /// send a test delivery to the webhook.
    Check {
        /// A cluster of the worker's configuration.
        cluster: String,
        #[command(flatten)]
        config: ConfigArg,
    },
    /// Creates or updates the webhook with the last secret of `hook.secret_files`, then checks it.
    Setup {
        /// A cluster of the worker's configuration.
        cluster: String,
        /// Where the forge reaches the worker: `https://windlass.example.org`.
        #[arg(long, value_name = "URL")]
        address: String,
        #[command(flatten)]
        config: ConfigArg,
    },
}

pub(super) fn run(output: &Output, command: &ForgeCommand) -> anyhow::Result<Exit> {
    let (cluster, config) = match command {
        ForgeCommand::Check { cluster, config }
        | ForgeCommand::Setup {
            cluster, config, ..
        } => (cluster.parse()?, read(&config.config)?),
    };
    let layout = output.layout();
    runtime()?.block_on(async {
        if let ForgeCommand::Setup { address, .. } = command {
            let url = forge_setup::set_hook(&config, &cluster, address).await?;
            let words = Text::fill("The forge reports pushes and comments to {}.", [url]);
            output.text(&layout.paragraph(&words));
        }
        let wanted = match command {
            ForgeCommand::Check { .. } => Use::Work,
            ForgeCommand::Setup { .. } => Use::SetUp,
        };
        let message = forge_setup::check(&config, &cluster, wanted).await?;
        output.text(&layout.message(&message));
        Ok(match message.level {
            Level::Fine => Exit::Done,
            _ => Exit::Findings,
        })
    })
}
