//! `windlass backup now`, `list`, `verify` and `restore`. Each chains the tasks that the nodes have.

use std::process::ExitCode;

use anyhow::{Result, bail, ensure};
use windlass_model::ids::NodeName;

use super::layout::{BACKUPS, OFFSITE, STORE};
use crate::checkout::Checkout;
use crate::task::{self, TaskChain, TaskOptions};

/// The names of data that is never in Galera begin with one of these, and a slash.
const WITHOUT_GALERA: [&str; 6] = [
    "postgresql",
    "postgres",
    "mariadb",
    "mysql",
    "volume",
    "folder",
];

pub struct RestoreRequest {
    pub what: String,
    /// A time, or a word such as `latest`.
    pub until: Option<String>,
    /// The name that gets the data, instead of `what`.
    pub destination: Option<String>,
    pub from: Option<NodeName>,
    pub node: Option<NodeName>,
    pub yes: bool,
}

#[tokio::main]
pub async fn now(session: &Checkout) -> Result<ExitCode> {
    let mut chain = open(session).await?;
    back_up(&mut chain).await;
    chain.run_recorded(OFFSITE, "copy").await;
    Ok(chain.finish(BACKUPS))
}

#[tokio::main]
pub async fn verify(session: &Checkout) -> Result<ExitCode> {
    let mut chain = open(session).await?;
    chain.run(BACKUPS, "checksums", None).await;
    back_up(&mut chain).await;
    chain.run_recorded(STORE, "drill").await;
    chain.run(STORE, "differences", None).await;
    Ok(chain.finish(BACKUPS))
}

#[tokio::main]
pub async fn list(session: &Checkout, pattern: Option<&str>) -> Result<ExitCode> {
    let mut chain = open(session).await?;
    let argument = pattern.map(|pattern| format!("name={pattern}"));
    chain.run(STORE, "list", argument).await;
    Ok(chain.finish(STORE))
}

#[tokio::main]
pub async fn restore(session: &Checkout, request: RestoreRequest) -> Result<ExitCode> {
    let mut chain = open(session).await?;
    let name = match request.destination {
        Some(_) => "restore-as",
        None => "restore",
    };
    // A failure here is no obstacle, because the store may cover the time already.
    if needs_newest_logs(&request) && chain.has(BACKUPS, "logs") {
        chain.await_rolls(BACKUPS, name).await?;
        chain.run(BACKUPS, "logs", None).await;
        chain.run(STORE, "pull", Some("galera/*".into())).await;
    }
    if session.cancel.is_cancelled() {
        return Ok(chain.finish(STORE));
    }
    let mut arguments = vec![format!("what={}", request.what)];
    arguments.extend(request.destination.map(|name| format!("as={name}")));
    arguments.extend(request.until.map(|until| format!("until={until}")));
    arguments.extend(request.from.map(|node| format!("from={node}")));
    let options = TaskOptions {
        component: Some(BACKUPS.parse()?),
        task: Some(name.to_owned()),
        arguments,
        node: request.node,
        yes: request.yes,
        words: Vec::new(),
    };
    Box::pin(task::run_in_runtime(session, &options)).await
}

/// Without a time, the newest logs would bring the damage with them. The store pulls PostgreSQL's itself.
fn needs_newest_logs(request: &RestoreRequest) -> bool {
    let until = request.until.as_deref().unwrap_or_default();
    let (kind, _) = request.what.split_once('/').unwrap_or_default();
    until.starts_with(|c: char| c.is_ascii_digit()) && !WITHOUT_GALERA.contains(&kind)
}

async fn back_up(chain: &mut TaskChain<'_>) {
    chain.run(BACKUPS, "logs", None).await;
    chain.run(BACKUPS, "dump-postgres", None).await;
    chain.run(STORE, "pull", None).await;
}

/// Fails unless a store is reachable.
async fn open(session: &Checkout) -> Result<TaskChain<'_>> {
    let chain = Box::pin(TaskChain::open(session)).await?;
    if chain.has(STORE, "pull") {
        return Ok(chain);
    }
    ensure!(
        !chain.defined_on(STORE).is_empty(),
        "backups are not set up: run `windlass backup enable`"
    );
    match chain.unreachable(STORE).first() {
        Some(why) => bail!("no backup store is reachable: {why}"),
        None => bail!("backups are not rolled out yet: run `git push`, or `windlass roll`"),
    }
}
