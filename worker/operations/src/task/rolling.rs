//! `windlass run` for a task with `turn`.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use jiff::Timestamp;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;
use windlass_adapters::node::{Nodes, TaskCall};
use windlass_adapters::probe::NetProber;
use windlass_engine::members::Machines;
use windlass_engine::plan::rolling_task::{
    Obstacle, RollingRequest, TurnConditions, policy_obstacle,
};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::{Model, Policy};
use windlass_render::component;
use windlass_report::report::escape::clean;
use windlass_report::report::message::Text;
use windlass_service::members::{Keeper, Listener, Memory, Wanted};
use windlass_service::roll::Probes;
use windlass_service::roll::rolling_task::{
    RollingClient, RollingDriver, RollingError, RollingProgress, RollingSupervisor,
};

use super::options::TaskOptions;
use crate::Exit;
use crate::checkout::Checkout;
use crate::console::Console;

const MEMBERSHIP_INTERVAL: Duration = Duration::from_secs(15);

struct RollingConsole<'a> {
    output: &'a dyn Console,
    policy: &'a Policy,
    cancel: &'a CancellationToken,
}

pub(super) async fn run(
    session: &Checkout,
    model: &Model,
    nodes: &Nodes,
    calls: &[TaskCall<'_>],
    args: &TaskOptions,
) -> anyhow::Result<Exit> {
    let (components, _) = component::load(&*session.snapshot(None)?);
    let (conditions, prober) = (TurnConditions::new(model, &components), session.prober()?);
    let request = RollingRequest {
        task: calls.first().context("no node has the task")?.task.id(),
        nodes: calls.iter().map(|call| call.node.clone()).collect(),
        only: args.node.clone(),
        arguments: args.arguments.clone(),
        words: args.words.clone(),
    };
    let has_turns = request.nodes.iter().any(|it| conditions.nodes.contains(it));
    ensure!(has_turns, "a rolling task does not run on retired nodes");
    let console = RollingConsole {
        output: session.console(),
        policy: &model.cluster.policy,
        cancel: &session.cancel,
    };
    let holder = format!("command-{}", uuid::Uuid::new_v4().simple());
    let driver = RollingDriver {
        client: RollingClient {
            nodes,
            holder: &holder,
        },
        prober: &prober,
        conditions: &conditions,
        supervisor: &console,
    };
    let wanted = Wanted::new(model, &components, Timestamp::UNIX_EPOCH);
    let keeper = Keeper {
        probes: Probes {
            nodes,
            prober: &prober,
        },
        machines: &Machines::from_model(model),
        wanted: wanted.as_ref(),
        rolling: &Mutex::new(()),
        listener: &console,
    };
    let result = tokio::select! {
        result = Box::pin(open_or_resume(&driver, &request)) => result,
        exit = Box::pin(keep_members(&keeper)) => Ok(exit),
        exit = console.second_interrupt() => Ok(exit?),
    };
    session.console().settle();
    Ok(result.unwrap_or_else(|error| {
        session
            .console()
            .error(&clean(&format!("{}: {error}", request.task)));
        Exit::Findings
    }))
}

async fn open_or_resume(
    driver: &RollingDriver<'_, Nodes, NetProber, RollingConsole<'_>>,
    request: &RollingRequest,
) -> Result<Exit, RollingError> {
    let output = driver.supervisor.output;
    let open = driver.client.open_run(&driver.conditions.nodes).await;
    if let Some(open) = open.filter(|it| !it.is_driven) {
        output.error(&format!("Resuming the interrupted run of {}.", open.task));
        match driver.resume(&open.run).await {
            Ok(()) if open.task == request.task && open.only == request.only => {
                return Ok(Exit::Done);
            }
            Ok(()) | Err(RollingError::EndedElsewhere) => {}
            Err(error) => return Err(error),
        }
    }
    let run = driver.open(request).await?;
    driver.drive(&run).await?;
    output.text(&format!("{} is done.\n", request.task));
    Ok(Exit::Done)
}

/// There may be no worker, and the only member of a service needs a bootstrap after its reboot.
async fn keep_members(keeper: &Keeper<'_, Nodes, NetProber>) -> Exit {
    let mut memory = Memory::default();
    loop {
        tokio::time::sleep(MEMBERSHIP_INTERVAL).await;
        keeper.round(&mut memory).await;
    }
}

impl RollingConsole<'_> {
    async fn second_interrupt(&self) -> std::io::Result<Exit> {
        let mut interrupts = signal(SignalKind::interrupt())?;
        interrupts.recv().await;
        self.cancel.cancel();
        self.output
            .error("Stopping before the next node. Press Ctrl-C again to detach instead.");
        interrupts.recv().await;
        self.output
            .error("Detached. A worker, or this command, resumes the run on all remaining nodes.");
        Ok(Exit::Findings)
    }
}

impl RollingSupervisor for RollingConsole<'_> {
    fn progress(&self, node: &NodeName, progress: RollingProgress<'_>) {
        if let RollingProgress::Waiting(_) = progress {
            self.output.wait_for(&format!("{node}: {progress}"));
        } else {
            self.output.settle();
            self.output
                .step("", &Text::told(&format!("{node}: {progress}")));
        }
    }

    async fn objection(&self) -> Option<Obstacle> {
        let cancelled = self.cancel.is_cancelled().then_some(Obstacle::Cancelled);
        cancelled.or_else(|| policy_obstacle(self.policy, Timestamp::now()))
    }
}

impl Listener for RollingConsole<'_> {
    fn begins(&self, _: &ComponentName, _: &str) {}

    fn done(&self, component: &ComponentName, step: &str) {
        self.output
            .step("", &Text::told(&format!("{component}: {step}")));
    }

    fn failed(&self, component: &ComponentName, words: &str) {
        self.done(component, words);
    }
}
