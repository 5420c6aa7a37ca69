//! `windlass run`: lists the tasks of components, or runs one. The checkout only says where the
//! nodes are; each task's text comes from the release that its node has confirmed.

mod calls;
mod catalog;
mod chain;
pub mod clean;
mod input;
mod options;
mod peers;
mod planned;
mod rolling;
mod rolls;
mod runner;
mod staged;
mod stream;

use std::process::ExitCode;

use anyhow::bail;
use windlass_model::ids::ComponentName;
use windlass_model::model::Model;
use windlass_render::component;
use windlass_report::report::escape::clean;

use super::Exit;
use super::checkout::Checkout;
use calls::{call, is_confirmed};
use catalog::{NodeTask, TaskCatalog};
pub(super) use chain::TaskChain;
use input::ReplayedInput;
pub use options::TaskOptions;
pub(crate) use planned::RetryRoll;
pub(super) use runner::cancel_on_signals;
pub use stream::run_located;
pub(super) use stream::{TaskStream, candidates};

/// Who has chosen the task.
#[derive(Clone, Copy)]
enum TaskCaller<'a> {
    /// The owner, who may have mistyped its name.
    Owner(RetryRoll<'a>),
    /// A command of this program, for which the component may be too old.
    Command,
}

impl<'a> TaskCaller<'a> {
    fn retry(self) -> Option<RetryRoll<'a>> {
        match self {
            Self::Owner(retry) => Some(retry),
            Self::Command => None,
        }
    }

    /// The reason why the nodes lack the task or an argument: an outdated component, or else `error`.
    fn explain(
        self,
        session: &Checkout,
        args: &TaskOptions,
        error: anyhow::Error,
    ) -> anyhow::Error {
        match self {
            Self::Owner(_) => error,
            Self::Command => args.require_declared(session).err().unwrap_or(error),
        }
    }
}

/// `windlass run`.
#[tokio::main]
pub async fn run_for_owner(
    session: &Checkout,
    args: &TaskOptions,
    retry: RetryRoll<'_>,
) -> anyhow::Result<ExitCode> {
    let (caller, input) = (TaskCaller::Owner(retry), ReplayedInput::default());
    Box::pin(run_with_input(session, args, caller, input)).await
}

/// Runs the task that a command needs.
#[tokio::main]
pub async fn run(session: &Checkout, args: &TaskOptions) -> anyhow::Result<ExitCode> {
    Box::pin(run_in_runtime(session, args)).await
}

/// The task gets these bytes instead of the owner's standard input.
#[tokio::main]
pub(crate) async fn run_as_step(
    session: &Checkout,
    args: &TaskOptions,
    input: &[u8],
) -> anyhow::Result<ExitCode> {
    let input = ReplayedInput::of_bytes(input);
    Box::pin(run_with_input(session, args, TaskCaller::Command, input)).await
}

pub(super) async fn run_in_runtime(
    session: &Checkout,
    args: &TaskOptions,
) -> anyhow::Result<ExitCode> {
    let input = ReplayedInput::default();
    Box::pin(run_with_input(session, args, TaskCaller::Command, input)).await
}

async fn run_with_input(
    session: &Checkout,
    args: &TaskOptions,
    caller: TaskCaller<'_>,
    input: ReplayedInput,
) -> anyhow::Result<ExitCode> {
    let Some((model, _)) = session.nodes_despite_errors()? else {
        return Ok(Exit::Findings.into());
    };
    let machines = candidates(&model, args.node.as_ref())?;
    session.ssh_key().map_err(anyhow::Error::msg)?;
    let nodes = session.nodes(&model)?;
    let catalog = TaskCatalog::read(&nodes, &machines).await;
    for (_, why) in &catalog.unreachable {
        session.console().error(&clean(why));
    }
    if catalog.unreachable.len() == machines.order.len() {
        return Ok(Exit::Findings.into());
    }
    let (Some(component), Some(name)) = (&args.component, &args.task) else {
        session
            .console()
            .text(&list(&catalog, args.component.as_ref())?);
        return Ok(Exit::Done.into());
    };
    let explain = |error| caller.explain(session, args, error);
    let found = find(&catalog, component, name).map_err(explain)?;
    let calls = found.iter().map(|found| call(session, found, args));
    let calls = calls.collect::<anyhow::Result<Vec<_>>>().map_err(explain)?;
    if found.iter().any(|it| it.task.turn) {
        if !args.yes && !is_confirmed(session, &calls, true).await {
            session.console().error("Nothing was run.");
            return Ok(Exit::Findings.into());
        }
        let exit = Box::pin(rolling::run(session, &model, &nodes, &calls, args)).await?;
        return Ok(exit.into());
    }
    let on_each = found.iter().all(|it| it.task.on_each);
    if let Some(busy) = found.iter().find(|it| on_each && it.is_in_turn) {
        bail!("{} is in a roll: try again when it has ended", busy.node);
    }
    cancel_on_signals(session)?;
    if found.iter().any(|it| staged::has_stages(&catalog, it)) {
        let retry = caller.retry();
        let running = planned::run(session, &nodes, &model, &catalog, &found, args, retry);
        return Box::pin(running).await;
    }
    if !args.yes && !is_confirmed(session, &calls, on_each).await {
        session.console().error("Nothing was run.");
        return Ok(Exit::Findings.into());
    }
    let (status, _) = runner::run(session, &nodes, &calls, on_each, input).await?;
    if status == 0 && on_each && report_skipped(session, &model, component, &catalog)? {
        return Ok(Exit::Findings.into());
    }
    Ok(status.into())
}

fn list(catalog: &TaskCatalog, component: Option<&ComponentName>) -> anyhow::Result<String> {
    let text = catalog.list(component);
    match component {
        _ if !text.is_empty() => Ok(text),
        None => Ok("No task is rolled out.\n".to_owned()),
        Some(name) => bail!("no task of {name} is rolled out; `windlass run` lists all tasks"),
    }
}

fn find<'c>(
    catalog: &'c TaskCatalog,
    component: &ComponentName,
    name: &str,
) -> anyhow::Result<Vec<&'c NodeTask>> {
    let found = catalog.named(component.as_str(), name);
    if found.is_empty() {
        let others = list(catalog, Some(component))?;
        let others = others.trim_end();
        bail!("no task `{name}` of {component} is rolled out there. These are:\n{others}");
    }
    Ok(found)
}

/// Whether a node that should have the component was unreachable.
fn report_skipped(
    session: &Checkout,
    model: &Model,
    component: &ComponentName,
    catalog: &TaskCatalog,
) -> anyhow::Result<bool> {
    if catalog.unreachable.is_empty() {
        return Ok(false);
    }
    let (components, _) = component::load(&*session.snapshot(None)?);
    let expected = components.get(component.as_str()).map(|it| it.nodes(model));
    let unreachable = catalog.unreachable.iter().map(|(node, _)| node);
    let skipped: Vec<&str> = unreachable
        .filter(|node| expected.as_ref().is_none_or(|nodes| nodes.contains(node)))
        .map(|node| node.as_str())
        .collect();
    if !skipped.is_empty() {
        let text = format!("It did not run on {}: unreachable.", skipped.join(", "));
        session.console().error(&text);
    }
    Ok(!skipped.is_empty())
}
