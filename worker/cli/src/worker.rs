//! `windlass worker`, and the commands that query it or leave it a request: `health`, `retry`,
//! `accept` and `accept-rewind`.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context as _;
use windlass_adapters::git::built_in::BuiltInComponents;
use windlass_operations::console::Console as _;
use windlass_operations::runtime::runtime;
use windlass_report::report::message::Message;
use windlass_service::config::{self, Config};
use windlass_service::daemon;
use windlass_service::telemetry;

use super::output::Output;
use super::{BuiltInFiles, Exit};

/// In a shell, the service's configuration is read with the service's credentials.
pub(super) fn read(path: &Path) -> anyhow::Result<Config> {
    require_worker(path)?;
    let given = std::env::var_os("CREDENTIALS_DIRECTORY").map(PathBuf::from);
    let of_service = Some(Path::new(config::SERVICE_CREDENTIALS))
        .filter(|folder| path == Path::new(config::SERVICE_CONFIG) && folder.is_dir());
    Ok(config::read(path, given.as_deref().or(of_service))?)
}

/// For commands that only use the worker's database. They need no key, and an operator's shell has
/// no credentials directory.
pub(super) fn read_without_keys(path: &Path) -> anyhow::Result<Config> {
    require_worker(path)?;
    Ok(config::read(path, Some(Path::new(config::CREDENTIALS)))?)
}

/// The components with which the worker's mirrors are read.
pub(super) fn built_in(files: &BuiltInFiles, config: &Config) -> Arc<dyn BuiltInComponents> {
    Arc::new(files.for_worker(&config.state))
}

fn require_worker(path: &Path) -> anyhow::Result<()> {
    anyhow::ensure!(
        path != Path::new(config::SERVICE_CONFIG) || path.try_exists().unwrap_or(true),
        "this command works on the worker's machine, and this machine has no {}: run it there, or give --config FILE",
        path.display()
    );
    Ok(())
}

pub(super) fn worker(path: &Path, files: &BuiltInFiles) -> anyhow::Result<Exit> {
    let config = read(path)?;
    telemetry::init(&config.log)?;
    let built_in = built_in(files, &config);
    runtime()?.block_on(daemon::run(config, built_in))?;
    Ok(Exit::Done)
}

pub(super) fn health(output: &Output, path: &Path) -> anyhow::Result<Exit> {
    let config = read_without_keys(path)?;
    Ok(match runtime()?.block_on(daemon::health::query(&config))? {
        Ok(reply) => {
            output.text(&format!("{reply}\n"));
            Exit::Done
        }
        Err(why) => {
            output.error(&why);
            Exit::Findings
        }
    })
}

pub(super) fn retry(output: &Output, path: &Path, cluster: Option<&str>) -> anyhow::Result<Exit> {
    output.text(&output.layout().message(&request_retry(path, cluster)?));
    Ok(Exit::Done)
}

pub(super) fn request_retry(path: &Path, cluster: Option<&str>) -> anyhow::Result<Message> {
    let config = read_without_keys(path)?;
    let cluster = match (cluster, config.clusters.as_slice()) {
        (Some(name), _) => name.parse()?,
        (None, [only]) => only.name.as_str().parse()?,
        (None, several) => {
            let names = Vec::from_iter(several.iter().map(|cluster| cluster.name.as_str()));
            anyhow::bail!("name one of the worker's clusters: {}", names.join(", "))
        }
    };
    runtime()?.block_on(daemon::operator_requests::retry(&config, &cluster))
}

pub(super) fn accept(output: &Output, path: &Path, commit: Option<String>) -> anyhow::Result<Exit> {
    require_worker(path).context("after a manual roll, use `windlass roll --accept`")?;
    let (config, commit) = (read_without_keys(path)?, commit.unwrap_or_default());
    let reply = runtime()?.block_on(daemon::operator_requests::accept(&config, &commit))?;
    output.text(&output.layout().message(&reply));
    Ok(Exit::Done)
}

pub(super) fn accept_rewind(
    output: &Output,
    path: &Path,
    cluster: &str,
    commit: &str,
) -> anyhow::Result<Exit> {
    let (config, cluster) = (read_without_keys(path)?, cluster.parse()?);
    let reply = runtime()?.block_on(daemon::operator_requests::accept_rewind(
        &config, &cluster, commit,
    ))?;
    output.text(&output.layout().message(&reply));
    Ok(Exit::Done)
}
