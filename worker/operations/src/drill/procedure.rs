//! The steps of a drill. It holds the lease of a rolling task in which no node has a turn, which
//! keeps out rolls, disruptive tasks and other drills.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures_util::future::join_all;
use jiff::Timestamp;
use tokio::time::{Instant, sleep, timeout};
use windlass_adapters::node::Nodes;
use windlass_adapters::probe::NetProber;
use windlass_engine::plan::rolling_task::{
    Obstacle, RollingRequest, TurnConditions, policy_obstacle,
};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_report::health::HealthFacts;
use windlass_report::health::drill::{DrillOutcome, DrillRefusal, DrillReport};
use windlass_report::report::message::Text;
use windlass_service::health::HealthCheck;
use windlass_service::roll::observe;
use windlass_service::roll::rolling_task::{
    BOOT_ID, RollingDriver, RollingProgress, RollingSupervisor,
};

use super::isolation::{Isolation, LEAD};
use super::sampling::DrillSampler;
use crate::checkout::Checkout;
use crate::console::Console;

/// Has no dot, unlike the tasks of components.
const TASK: &str = "failover-drill";

pub(super) struct DrillConsole<'a> {
    pub(super) output: &'a dyn Console,
    pub(super) conditions: &'a TurnConditions,
}

pub(super) struct DrillProcedure<'a> {
    pub(super) session: &'a Checkout,
    pub(super) driver: RollingDriver<'a, Nodes, NetProber, DrillConsole<'a>>,
    pub(super) check: HealthCheck<'a>,
    pub(super) rolled: &'a Model,
    pub(super) node: &'a NodeName,
    pub(super) duration: Duration,
}

impl DrillProcedure<'_> {
    /// Fails only if the node was not isolated. `question`: `None` with `--yes`.
    pub(super) async fn run(
        &self,
        question: Option<String>,
        report: &mut DrillReport,
    ) -> Result<()> {
        self.unless_cancelled(Box::pin(self.preflight())).await?;
        self.unless_cancelled(Box::pin(self.baseline())).await?;
        if let Some(question) = question {
            ensure!(
                self.session.agrees(question).await,
                "the drill was not confirmed"
            );
        }
        // The answer may have taken hours, so the checks that count come after it.
        let gates = async { anyhow::Ok(self.driver.await_health(self.node).await?) };
        self.unless_cancelled(Box::pin(gates)).await?;
        let before = self.unless_cancelled(Box::pin(self.baseline())).await?;
        let request = RollingRequest {
            task: TASK.to_owned(),
            ..RollingRequest::default()
        };
        let run = Box::pin(self.driver.open(&request)).await?;
        let nodes = &self.driver.conditions.nodes;
        let heartbeats = join_all(nodes.iter().map(|node| self.driver.heartbeat(node, &run)));
        let is_over = tokio::select! {
            result = Box::pin(self.isolate(&run, &before, report)) => result,
            _ = heartbeats => Ok(false),
        };
        // While the node may be isolated, the nodes keep the lease.
        if !matches!(is_over, Ok(false)) {
            self.driver.close(&run, "withdrawn").await;
        }
        is_over.map(drop)
    }

    async fn preflight(&self) -> Result<()> {
        let driver = &self.driver;
        if let Some(open) = driver.client.open_run(&driver.conditions.nodes).await {
            ensure!(
                open.task == TASK && !open.is_driven,
                "the rolling task {} is in progress",
                open.task
            );
            // Its command was killed, and a reboot kept the node from returning the lease.
            driver.close(&open.run, "withdrawn").await;
        }
        let boot_id = self.isolation("none").inspect().await?;
        let is_here = std::fs::read_to_string(BOOT_ID).is_ok_and(|id| id.trim() == boot_id);
        ensure!(!is_here, DrillRefusal::OwnMachine(self.node.clone()));
        Ok(())
    }

    async fn baseline(&self) -> Result<HealthFacts> {
        self.session
            .console()
            .wait_for("checking the cluster's health");
        let observed = observe::releases(self.check.probes.nodes, &self.check.topology.order).await;
        let facts = Box::pin(self.check.run(observed)).await;
        let refusals = Vec::from_iter(
            DrillRefusal::all(&facts, self.rolled, self.node)
                .iter()
                .map(ToString::to_string),
        );
        ensure!(refusals.is_empty(), "{}", refusals.join("\n"));
        self.driver.conditions.all_are_up(&facts.observed)?;
        Ok(facts)
    }

    /// Returns whether the isolation is known to be over.
    async fn isolate(
        &self,
        run: &str,
        before: &HealthFacts,
        report: &mut DrillReport,
    ) -> Result<bool> {
        let (isolation, node) = (self.isolation(run), self.node);
        isolation.prepare(&self.driver.conditions.nodes).await?;
        // Never later than on the node, so no probe of a reconnected node counts as one without it.
        let began = Instant::now() + LEAD;
        let sampler = DrillSampler::new(&self.check, before, node, began, self.duration);
        let measured = self
            .unless_cancelled(Box::pin(self.measure(&isolation, &sampler)))
            .await;
        let (end, mut is_over) = (began.elapsed(), true);
        sampler.end_isolation();
        let failure = match measured {
            Ok(true) => None,
            Ok(false) => {
                report.problems.append(&mut sampler.alerts.lock());
                Some(DrillOutcome::NotRecovered)
            }
            Err(error) => {
                self.session.console().wait_for("ending the isolation");
                is_over = isolation.stop().await;
                let left = self.duration.saturating_sub(began.elapsed()) + LEAD;
                let state = if is_over {
                    format!("{node} is connected; `windlass status` shows the cluster's health")
                } else {
                    format!(
                        "{node} is unreachable; its timer ends the isolation in about {} s",
                        left.as_secs()
                    )
                };
                report.problems.extend([format!("{error:#}"), state]);
                Some(DrillOutcome::Interrupted)
            }
        };
        report.conclude(
            &sampler.timeline.lock(),
            *sampler.isolation.lock(),
            end,
            failure,
        );
        Ok(is_over)
    }

    /// Returns whether the cluster has recovered.
    async fn measure(&self, isolation: &Isolation<'_>, sampler: &DrillSampler<'_>) -> Result<bool> {
        let (output, node) = (self.session.console(), self.node);
        isolation.start().await?;
        sleep(LEAD).await;
        output.step(
            "",
            &Text::told(&format!(
                "{node} is isolated for {} s",
                self.duration.as_secs()
            )),
        );
        output.wait_for("probing sites and services");
        let ended = async {
            let is_complete = isolation.ended().await;
            sampler.end_isolation();
            output.step("", &Text::told(&format!("{node} is connected again")));
            output.wait_for("waiting for the cluster to recover");
            is_complete
        };
        let recovery = self.driver.conditions.policy().progress_deadline.get();
        let limit = self.duration + Duration::from_secs(recovery.into());
        let both = Box::pin(async { tokio::join!(ended, sampler.until_recovered()) });
        let Ok((is_complete, ())) = timeout(limit, both).await else {
            return Ok(false);
        };
        ensure!(
            is_complete,
            "the isolation ended early: {node} has rebooted, or `journalctl -u windlass-drill` there has the reason"
        );
        Ok(true)
    }

    fn isolation<'i>(&'i self, run: &'i str) -> Isolation<'i> {
        Isolation {
            nodes: self.driver.client.nodes,
            node: self.node,
            run,
            duration: self.duration,
        }
    }

    async fn unless_cancelled<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let result = self.session.cancel.run_until_cancelled(work).await;
        result.context(Obstacle::Cancelled)?
    }
}

impl RollingSupervisor for DrillConsole<'_> {
    fn progress(&self, _: &NodeName, progress: RollingProgress<'_>) {
        self.output.wait_for(&progress.to_string());
    }

    async fn objection(&self) -> Option<Obstacle> {
        policy_obstacle(self.conditions.policy(), Timestamp::now())
    }
}
