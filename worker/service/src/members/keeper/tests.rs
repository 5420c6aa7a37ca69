//! Rounds over two new nodes in memory, on which the bootstrap of `broker` hangs. In `deferred`,
//! the nodes have deferred actions instead of members.

mod deferred;

use std::collections::BTreeSet;
use std::net::SocketAddr;

use futures_util::future::BoxFuture;
use tokio::sync::Notify;
use windlass_adapters::ports::{CheckOutput, Claimed, Fence, NodeError, NodeReader};
use windlass_engine::members::MembershipStep;
use windlass_engine::observed::{Found, NodeState, StateReply};
use windlass_engine::plan::Turn;
use windlass_engine::plan::fixtures::{self, member, node};
use windlass_engine::regression::{ProbeAnswer, ProbeQuery};
use windlass_model::gate::{Gate, ProbeResult};
use windlass_model::ids::{Digest, NodePath};
use windlass_model::release::{Questions, Release, ReleaseComponent};

use super::*;
use crate::roll::tests::no_connections::no_connections;

/// `index` needs `broker`.
const COMPONENTS: [&str; 3] = ["broker", "cache", "index"];
const TIMEOUT_SECONDS: u64 = 300;

type Member = (NodeName, ComponentName);

#[derive(Default)]
struct Recorded {
    records: BTreeMap<Member, Vec<u8>>,
    inside: BTreeSet<Member>,
    steps: Vec<String>,
    shown: Vec<String>,
    measurements: u64,
    /// The deferred actions that are not done.
    due: BTreeSet<Member>,
    probed: Vec<String>,
}

#[derive(Default)]
struct World {
    recorded: parking_lot::Mutex<Recorded>,
    interrupted: Notify,
    join_seconds: u64,
    bytes_per_measurement: u64,
    /// A newer commit, and its roll, wait.
    has_commit: bool,
    deferred: Option<deferred::Behaviour>,
}

impl World {
    /// Returns how many seconds the round took.
    async fn round(&self, host: Option<&dyn StepHost>) -> u64 {
        let began = Instant::now();
        self.round_with(host, &mut Memory::of_worker()).await;
        began.elapsed().as_secs()
    }

    async fn round_with(&self, host: Option<&dyn StepHost>, memory: &mut Memory) -> Round {
        let order = vec![node("a"), node("b")];
        let nodes = COMPONENTS.map(|name| (name.parse().unwrap(), order.clone()));
        let wanted = Wanted {
            nodes: nodes.into(),
            rolled_out: Timestamp::now(),
        };
        let keeper = Keeper {
            probes: Probes {
                nodes: self,
                prober: self,
            },
            machines: &Machines {
                cluster: vec![fixtures::cluster()],
                order,
                ..Machines::default()
            },
            wanted: Some(&wanted),
            rolling: &Mutex::new(()),
            listener: self,
        };
        Box::pin(keeper.round_in(host, memory)).await
    }

    fn steps(&self) -> String {
        self.recorded.lock().steps.join(", ")
    }
}

#[tokio::test(start_paused = true)]
async fn other_services_go_on_beside_a_hung_step_and_progress_names_it() {
    for is_worker in [true, false] {
        let world = World::default();
        let host = is_worker.then_some::<&dyn StepHost>(&world);
        assert_eq!(world.round(host).await, TIMEOUT_SECONDS);
        assert_eq!(
            world.steps(),
            "broker: a bootstraps, cache: a bootstraps, cache: b joins"
        );
        let shown = &world.recorded.lock().shown;
        let mut later = shown.iter().skip_while(|it| *it != "cache is done");
        assert_eq!(later.nth(1).unwrap(), "broker: a bootstraps");
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_stalled_step_gives_way_to_a_newer_commit() {
    for (has_commit, bytes_per_measurement, seconds) in [
        (true, 0, 105),
        (true, 1 << 20, TIMEOUT_SECONDS),
        (false, 0, TIMEOUT_SECONDS),
    ] {
        let world = World {
            has_commit,
            bytes_per_measurement,
            ..World::default()
        };
        assert_eq!(world.round(Some(&world)).await, seconds);
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_step_is_retried_beside_a_transfer_unless_a_roll_waits() {
    for (has_commit, attempts) in [(false, 2), (true, 1)] {
        let world = World {
            has_commit,
            join_seconds: 400,
            bytes_per_measurement: 1 << 30,
            ..World::default()
        };
        world.round(Some(&world)).await;
        assert_eq!(world.steps().matches("broker").count(), attempts);
        assert_eq!(world.steps().matches("cache: b joins").count(), 1);
    }
}

impl Listener for World {
    fn begins(&self, component: &ComponentName, step: &str) {
        let shown = &mut self.recorded.lock().shown;
        shown.push(format!("{component}: {step}"));
    }

    fn done(&self, component: &ComponentName, _: &str) {
        let shown = &mut self.recorded.lock().shown;
        shown.push(format!("{component} is done"));
    }

    fn failed(&self, component: &ComponentName, why: &str) {
        if self.deferred.is_some() {
            let shown = &mut self.recorded.lock().shown;
            shown.push(format!("{component} has failed: {why}"));
        }
    }
}

impl StepHost for World {
    fn is_roll_waiting(&self) -> bool {
        self.has_commit
    }

    fn gives_way<'a>(&'a self, _: &'a ComponentName) -> BoxFuture<'a, bool> {
        Box::pin(async { self.has_commit })
    }

    fn show_running(&self, steps: &[String]) {
        self.recorded.lock().shown.push(steps.join("; "));
    }
}

impl Prober for World {
    async fn probe(&self, _: &Gate) -> ProbeResult {
        unreachable!()
    }

    fn vantage(&self) -> Option<String> {
        None
    }

    async fn observe(&self, _: &ProbeQuery, _: Duration) -> ProbeAnswer {
        ProbeAnswer::NoRoute
    }

    async fn serial(&self, _: SocketAddr, _: &str) -> Option<u32> {
        None
    }
}

impl NodeReader for World {
    async fn status(&self, name: &NodeName) -> Result<NodeState, NodeError> {
        if self.deferred.is_some() {
            return Ok(deferred::status(name, &self.recorded.lock()));
        }
        let mut components = COMPONENTS.map(member);
        components[2].needs = vec![components[0].name.clone()];
        for members in components.iter_mut().filter_map(|it| it.members.as_mut()) {
            members.state.directives.parallel = true;
            members.state.directives.parallel_bootstrap = true;
            members.settle = 0;
        }
        let release = fixtures::release(name.as_str(), "c", &[], components.into(), Vec::new());
        let mut state = fixtures::state(Some(&release));
        state.clock = Timestamp::now().as_second();
        for ((node, component), record) in &self.recorded.lock().records {
            if node == name {
                state
                    .components
                    .entry(component.clone())
                    .or_default()
                    .record = Some(record.clone());
            }
        }
        Ok(state)
    }

    async fn read_files(
        &self,
        _: &NodeName,
        _: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        unreachable!()
    }

    async fn logs(&self, _: &NodeName, _: &str, _: u32) -> Result<Vec<String>, NodeError> {
        unreachable!()
    }

    async fn listening(&self, _: &NodeName) -> Result<BTreeSet<u16>, NodeError> {
        unreachable!()
    }

    async fn glance(&self, name: &NodeName) -> Result<NodeState, NodeError> {
        self.status(name).await
    }
}

impl NodeWriter for World {
    async fn member_state(
        &self,
        node: &NodeName,
        of: &ReleaseComponent,
    ) -> Result<StateReply, NodeError> {
        let member = (node.clone(), of.name.clone());
        let is_in = self.recorded.lock().inside.contains(&member);
        Ok(fixtures::says(if is_in { "in id=x" } else { "none" }))
    }

    async fn write_record(
        &self,
        node: &NodeName,
        of: &ComponentName,
        (_, record): (Option<Digest>, &[u8]),
    ) -> Result<(), NodeError> {
        let records = &mut self.recorded.lock().records;
        records.insert((node.clone(), of.clone()), record.to_vec());
        Ok(())
    }

    async fn carry_out(&self, step: &MembershipStep, _: &[u8]) -> Result<Vec<u8>, NodeError> {
        if let Some(behaviour) = &self.deferred {
            return behaviour.carry_out(step, &mut self.recorded.lock());
        }
        let words = format!("{}: {}", step.component, step.kind.words(&step.node));
        self.recorded.lock().steps.push(words);
        if step.component.as_str() == "broker" {
            let limit = Duration::from_secs(TIMEOUT_SECONDS);
            _ = tokio::time::timeout(limit, self.interrupted.notified()).await;
            return Err(NodeError::Unreachable {
                node: step.node.clone(),
                why: "it hung".to_owned(),
            });
        }
        let is_join = step.kind == StepKind::Join;
        let seconds = if is_join { self.join_seconds } else { 0 };
        tokio::time::sleep(Duration::from_secs(seconds)).await;
        let member = (step.node.clone(), step.component.clone());
        let mut recorded = self.recorded.lock();
        recorded.inside.insert(member.clone());
        recorded.records.insert(member, step.after.clone().unwrap());
        Ok(Vec::new())
    }

    async fn run(
        &self,
        _: &NodeName,
        script: &str,
        _: u32,
    ) -> Result<(Option<i32>, String), NodeError> {
        if let (Some(behaviour), Some(name)) = (&self.deferred, script.strip_prefix("probe ")) {
            return Ok(behaviour.probe(name, &mut self.recorded.lock()));
        }
        if script.ends_with(include_str!("../interrupt.sh")) {
            self.interrupted.notify_waiters();
        }
        let mut recorded = self.recorded.lock();
        recorded.measurements += 1;
        let bytes = recorded.measurements * self.bytes_per_measurement;
        Ok((Some(0), format!("{bytes}\n")))
    }

    async fn read_secrets(
        &self,
        _: &NodeName,
        _: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        unreachable!()
    }

    async fn inspect(&self, _: &NodeName, _: &Questions) -> Result<Found, NodeError> {
        unreachable!()
    }

    async fn claim(&self, _: &Fence, _: &NodeName) -> Result<Claimed, NodeError> {
        unreachable!()
    }

    async fn stage(&self, _: &Fence, _: &str, _: &Release, _: &Turn) -> Result<(), NodeError> {
        unreachable!()
    }

    async fn check(&self, _: &Fence, _: &str, _: &NodeName) -> Result<Vec<CheckOutput>, NodeError> {
        unreachable!()
    }

    async fn drain(&self, _: &Fence, _: &str, _: &NodeName) -> Result<(), NodeError> {
        unreachable!()
    }

    async fn undrain(&self, _: &Fence, _: &str, _: &NodeName) -> Result<(), NodeError> {
        unreachable!()
    }

    async fn activate(&self, _: &Fence, _: &str, _: &NodeName, _: u32) -> Result<(), NodeError> {
        unreachable!()
    }

    async fn extend(&self, _: &Fence, _: &str, _: &NodeName, _: u32) -> Result<(), NodeError> {
        unreachable!()
    }

    async fn confirm(&self, _: &Fence, _: &str, _: &NodeName) -> Result<(), NodeError> {
        unreachable!()
    }

    async fn rollback(&self, _: &Fence, _: &str, _: &NodeName, _: &str) -> Result<(), NodeError> {
        unreachable!()
    }

    no_connections!();
}
