//! Sets up the log on standard error: one line for each outcome, readable alone; details only on
//! request.

use anyhow::Context as _;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt;

use crate::config::{LogConfig, LogFormat};

/// lapin logs an error for each closed channel, also when a new worker asks whether its queue exists.
const DEFAULT: &str = "info,lapin::channel=off";

/// Starts logging. May be called once per process.
pub fn init(config: &LogConfig) -> anyhow::Result<()> {
    let filter = config.filter.as_deref().unwrap_or(DEFAULT);
    let filter = EnvFilter::try_new(filter)
        .with_context(|| format!("`log.filter` is not a valid filter: {filter:?}"))?;
    let writer = fmt().with_env_filter(filter).with_writer(std::io::stderr);
    let started = match config.format {
        LogFormat::Json => writer.json().flatten_event(true).try_init(),
        LogFormat::Text => writer.with_ansi(false).with_target(false).try_init(),
    };
    started.map_err(|error| anyhow::anyhow!("cannot start logging: {error}"))
}
