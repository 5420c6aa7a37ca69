//! Opens a run on the nodes, and drives it from their records. Dropping the driver at any point is
//! safe: the turn goes on on its node, and the next driver continues from there.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, sleep};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::observed::UnusableRelease;
use windlass_engine::plan::rolling_task::{
    Obstacle, RollingPhase, RollingRecord, RollingRequest, RollingStep, TurnConditions, next_step,
};
use windlass_model::ids::NodeName;

use super::client::RollingClient;
use super::outcome::{RollingError, RollingProgress, RollingSupervisor};
use super::waiting::{PAUSE, TurnWaiter};
use crate::roll::jumped_gates::Probes;
use crate::roll::observe;

/// The lease in rolling-task.sh lasts 45 seconds.
const HEARTBEAT: Duration = Duration::from_secs(10);
/// A Docker container has its host's.
pub const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";

pub struct RollingDriver<'a, N, P, S> {
    pub client: RollingClient<'a, N>,
    pub prober: &'a P,
    pub conditions: &'a TurnConditions,
    pub supervisor: &'a S,
}

impl<N: NodeWriter, P: Prober, S: RollingSupervisor> RollingDriver<'_, N, P, S> {
    /// Takes the lease on all nodes or on none. Returns the run's id.
    pub async fn open(&self, request: &RollingRequest) -> Result<String, RollingError> {
        self.may_go_on().await?;
        let observed = observe::glance(self.client.nodes, &self.conditions.nodes).await;
        let mut prepared = Vec::new();
        for node in &self.conditions.nodes {
            let state = match self.conditions.state(&observed, node) {
                Ok(state) => state,
                Err(_) if request.only.as_ref().is_some_and(|only| only != node) => continue,
                Err(obstacle) => return Err(RollingError::Failed(node.clone(), obstacle)),
            };
            let Some(files) = request.files(node, state.current.as_ref()) else {
                let why = "its release has no such rolling task".to_owned();
                return Err(RollingError::Failed(node.clone(), Obstacle::Step(why)));
            };
            prepared.push((node, files));
        }
        let run = uuid::Uuid::new_v4().simple().to_string();
        // In order, so that of two drivers one gets all nodes.
        for (node, files) in prepared {
            if let Err(error) = self.client.open(node, &run, &files).await {
                self.close(&run, "withdrawn").await;
                return Err(error);
            }
        }
        Ok(run)
    }

    /// Drives an abandoned run to its end, or leaves it untouched for a version that can.
    pub async fn resume(&self, run: &str) -> Result<(), RollingError> {
        self.understands_releases().await?;
        self.drive(run).await
    }

    async fn understands_releases(&self) -> Result<(), RollingError> {
        let nodes = self.conditions.nodes.iter();
        let states = join_all(nodes.map(|node| self.client.nodes.glance(node))).await;
        if let Some(unusable) = states.iter().flatten().find_map(UnusableRelease::of) {
            return Err(RollingError::Stopped(Obstacle::Release(unusable)));
        }
        Ok(())
    }

    /// Drives an open run to its end.
    pub async fn drive(&self, run: &str) -> Result<(), RollingError> {
        let mut records = Vec::new();
        // In order, as in `open`.
        for node in &self.conditions.nodes {
            match self.client.call(node, "renew", run, &[]).await {
                Err(busy @ RollingError::Busy(..)) => return Err(busy),
                reply => records.extend(reply.ok().flatten().filter(|it| it.run == run)),
            }
        }
        let heartbeats = join_all(
            self.conditions
                .nodes
                .iter()
                .map(|it| self.heartbeat(it, run)),
        );
        let result = tokio::select! {
            result = Box::pin(self.turns(run, &mut records)) => result,
            _ = heartbeats => Ok(()),
        };
        let mut ending = "ended";
        match &result {
            Err(RollingError::Busy(..)) => return result,
            Err(error @ (RollingError::Failed(node, _) | RollingError::NotReady(node, _))) => {
                // A node that was rebooting when the run was resumed has not been checked yet.
                self.understands_releases().await?;
                ending = "failed";
                // Before the run is closed, so that a crash cannot lose the alert.
                self.report(&records, node, error).await;
            }
            _ => {}
        }
        self.close(run, ending).await;
        for record in records
            .iter()
            .filter(|it| it.phase == RollingPhase::Waiting)
        {
            self.supervisor
                .progress(&record.node, RollingProgress::Skipped);
        }
        result
    }

    async fn turns(&self, run: &str, records: &mut Vec<RollingRecord>) -> Result<(), RollingError> {
        let boot_id = std::fs::read_to_string(BOOT_ID).unwrap_or_default();
        // Whether the cluster was found ready since the last turn, and before `records` were read.
        let mut is_ready = false;
        loop {
            *records = self.records(run).await?;
            match next_step(records, boot_id.trim()) {
                RollingStep::Continue(record) => {
                    self.finish_turn(record.clone()).await?;
                    is_ready = false;
                }
                RollingStep::Start(record) if is_ready => {
                    self.may_go_on().await?;
                    let node = record.node.clone();
                    self.supervisor.progress(&node, RollingProgress::Running);
                    for started in records.iter_mut().filter(|it| it.node == node) {
                        started.phase = RollingPhase::Running;
                    }
                    if let Some(started) = self.call(&node, "start", run).await? {
                        self.finish_turn(started).await?;
                    }
                    is_ready = false;
                }
                RollingStep::Start(record) => {
                    self.may_go_on().await?;
                    self.await_readiness(record).await?;
                    is_ready = true;
                }
                RollingStep::Fail(node, why) => {
                    return Err(RollingError::Failed(
                        node.clone(),
                        Obstacle::Step(why.to_owned()),
                    ));
                }
                RollingStep::CleanUp => return Err(RollingError::EndedElsewhere),
                RollingStep::Finish => return self.check_after_last_turn(records).await,
            }
        }
    }

    /// All nodes, members and gates, before `node` is taken out of service.
    pub async fn await_health(&self, node: &NodeName) -> Result<(), Obstacle> {
        self.waiter(node).cluster_is_healthy().await
    }

    async fn await_readiness(&self, record: &RollingRecord) -> Result<(), RollingError> {
        let waiter = self.waiter(&record.node);
        let ready = match record.only {
            Some(_) => waiter.node_can_be_spared().await,
            None => waiter.cluster_is_healthy().await,
        };
        ready.map_err(|obstacle| RollingError::NotReady(record.node.clone(), obstacle))
    }

    /// The last turn may have broken something that only another node's gate shows.
    async fn check_after_last_turn(&self, records: &[RollingRecord]) -> Result<(), RollingError> {
        let last = records.iter().rfind(|it| it.phase == RollingPhase::Done);
        let Some(last) = last.filter(|it| it.only.is_none()) else {
            return Ok(());
        };
        let healthy = self.waiter(&last.node).cluster_is_healthy().await;
        healthy.map_err(|obstacle| RollingError::Failed(last.node.clone(), obstacle))
    }

    async fn finish_turn(&self, mut record: RollingRecord) -> Result<(), RollingError> {
        let (node, run) = (record.node.clone(), record.run.clone());
        let mut reboot_deadline = None;
        loop {
            let mut verb = "renew";
            match record.phase {
                RollingPhase::Running | RollingPhase::Undraining => sleep(PAUSE).await,
                RollingPhase::Rebooting => {
                    if reboot_deadline.is_none() {
                        self.supervisor.progress(&node, RollingProgress::Rebooting);
                    }
                    if Instant::now() > *reboot_deadline.get_or_insert_with(|| self.deadline()) {
                        return Err(RollingError::Failed(node.clone(), Obstacle::NoReboot(node)));
                    }
                    sleep(PAUSE).await;
                }
                // Also after a failed task: a node that is healthy goes back into service.
                RollingPhase::Ran => {
                    self.supervisor.progress(&node, RollingProgress::Gates);
                    let healthy = self.waiter(&node).node_is_healthy().await;
                    if let Err(obstacle) = healthy {
                        let cause = record.failure.map_or(obstacle, Obstacle::Step);
                        return Err(RollingError::Failed(node, cause));
                    }
                    verb = "undrain";
                }
                RollingPhase::Done if record.failure.is_none() => {
                    self.supervisor
                        .progress(&node, RollingProgress::Done(&record.result));
                    return Ok(());
                }
                _ => return Ok(()),
            }
            record = self
                .call(&node, verb, &run)
                .await?
                .ok_or(RollingError::EndedElsewhere)?;
        }
    }

    /// Waits for nodes that do not answer, because one of them may be rebooting in its turn.
    async fn records(&self, run: &str) -> Result<Vec<RollingRecord>, RollingError> {
        let (nodes, deadline) = (&self.conditions.nodes, self.deadline());
        loop {
            let calls = nodes
                .iter()
                .map(|node| self.client.call(node, "renew", run, &[]));
            let (mut records, mut missing) = (Vec::new(), None);
            for reply in join_all(calls).await {
                match reply {
                    Ok(record) => records.extend(record.filter(|it| it.run == run)),
                    Err(RollingError::Failed(node, obstacle)) => missing = Some((node, obstacle)),
                    Err(error) => return Err(error),
                }
            }
            let is_enough = records.iter().any(RollingRecord::decides_alone);
            match missing.filter(|_| !is_enough) {
                None if records.is_empty() => return Err(RollingError::EndedElsewhere),
                None => return Ok(records),
                Some((node, obstacle)) => self.pause(&node, obstacle, deadline).await?,
            }
        }
    }

    /// Repeats the call while the node does not answer.
    async fn call(
        &self,
        node: &NodeName,
        verb: &str,
        run: &str,
    ) -> Result<Option<RollingRecord>, RollingError> {
        let deadline = self.deadline();
        loop {
            match self.client.call(node, verb, run, &[]).await {
                Err(RollingError::Failed(_, obstacle)) => {
                    self.pause(node, obstacle, deadline).await?
                }
                reply => return Ok(reply?.filter(|record| record.run == run)),
            }
        }
    }

    async fn pause(
        &self,
        node: &NodeName,
        obstacle: Obstacle,
        deadline: Instant,
    ) -> Result<(), RollingError> {
        if Instant::now() > deadline {
            return Err(RollingError::Failed(node.clone(), obstacle));
        }
        self.supervisor
            .progress(node, RollingProgress::Waiting(&obstacle));
        sleep(2 * PAUSE).await;
        Ok(())
    }

    /// A lost lease shows in the next call that would change something.
    pub async fn heartbeat(&self, node: &NodeName, run: &str) {
        loop {
            sleep(HEARTBEAT).await;
            drop(self.client.call(node, "renew", run, &[]).await);
        }
    }

    /// Only nodes that have the task watch for its failures.
    async fn report(&self, records: &[RollingRecord], culprit: &NodeName, error: &RollingError) {
        let mut records = records.to_vec();
        records.sort_by_key(|it| (it.phase == RollingPhase::Idle, it.node != *culprit));
        let nodes = Vec::from_iter(records.iter().map(|it| it.node.clone()));
        if let Some(first) = records.first() {
            self.client.report(&nodes, &first.task, error).await;
        }
    }

    /// A node that misses this is cleaned up by the next driver.
    pub async fn close(&self, run: &str, ending: &str) {
        let (nodes, arguments) = (&self.conditions.nodes, [ending]);
        join_all(
            nodes
                .iter()
                .map(|node| self.client.call(node, "close", run, &arguments)),
        )
        .await;
    }

    async fn may_go_on(&self) -> Result<(), RollingError> {
        let objection = self.supervisor.objection().await;
        objection.map(RollingError::Stopped).map_or(Ok(()), Err)
    }

    fn deadline(&self) -> Instant {
        let seconds = self.conditions.policy().progress_deadline.get();
        Instant::now() + Duration::from_secs(seconds.into())
    }

    fn waiter<'w>(&'w self, node: &'w NodeName) -> TurnWaiter<'w, N, P, S> {
        TurnWaiter {
            probes: Probes {
                nodes: self.client.nodes,
                prober: self.prober,
            },
            conditions: self.conditions,
            supervisor: self.supervisor,
            node,
        }
    }
}
