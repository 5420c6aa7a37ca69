//! Simulated nodes behind the worker's ports, with the agent's rules: the fence, one turn at a
//! time, verbs that may be repeated, a rollback timer that reverts by its own clock. Tests choose
//! a fault by the number of the call.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::{Duration, Instant, sleep};
use windlass_adapters::ports::{CheckOutput, Claimed, Fence, NodeError, NodeReader, NodeWriter};
use windlass_engine::members::MembershipStep;
use windlass_engine::observed::{
    DueMark, Found, NodeState, StateReply, TurnRecord, TurnRecordPhase,
};
use windlass_engine::plan::Turn;
use windlass_model::ids::{ComponentName, Digest, NodeName, NodePath};
use windlass_model::release::{ApplicationRoll, Questions, Release, ReleaseComponent};

use super::no_connections::no_connections;
use super::node::{Fault, Node, failed, fenced, mine, refused, unreachable};
use crate::roll::outage_watch::UPTIME;

#[derive(Default)]
struct Inside {
    nodes: BTreeMap<NodeName, Node>,
    calls: usize,
    fault: Option<(usize, Fault)>,
    /// Most nodes that were out of rotation at the same time.
    widest: usize,
    /// Each changing call, in order.
    log: Vec<String>,
    /// What `run` was given, in order.
    scripts: Vec<String>,
    /// A machine with another host key answers for these.
    reinstalled: BTreeSet<NodeName>,
    /// The checks that were staged, on all nodes.
    checkers: usize,
}

#[derive(Default)]
pub(super) struct Fleet {
    inside: Mutex<Inside>,
    hung: Notify,
    wake: Notify,
}

impl Fleet {
    pub(super) fn of(states: impl IntoIterator<Item = (NodeName, NodeState)>) -> Self {
        let node = |(name, state)| {
            let node = Node {
                state,
                drained: false,
                activations: 0,
                target: None,
                base: None,
                rollback_timer: None,
                cut_until: None,
            };
            (name, node)
        };
        let inside = Inside {
            nodes: states.into_iter().map(node).collect(),
            ..Inside::default()
        };
        Self {
            inside: Mutex::new(inside),
            ..Self::default()
        }
    }

    fn inside(&self) -> MutexGuard<'_, Inside> {
        self.inside.lock()
    }

    pub(super) fn set_fault(&self, call: usize, fault: Fault) {
        self.inside().fault = Some((call, fault));
    }

    pub(super) fn cut(&self, name: &NodeName, time: Duration) {
        self.inside().nodes.get_mut(name).unwrap().cut_until = Some(Instant::now() + time);
    }

    pub(super) fn reinstall(&self, name: &NodeName) {
        self.inside().reinstalled.insert(name.clone());
    }

    /// Waits until a worker hangs, as the fault says.
    pub(super) async fn hung(&self) {
        self.hung.notified().await;
    }

    pub(super) fn wake(&self) {
        self.wake.notify_one();
    }

    async fn hang(&self) {
        self.hung.notify_one();
        self.wake.notified().await;
    }

    pub(super) fn calls(&self) -> usize {
        self.inside().calls
    }

    pub(super) fn widest(&self) -> usize {
        self.inside().widest
    }

    pub(super) fn log(&self) -> Vec<String> {
        self.inside().log.clone()
    }

    pub(super) fn scripts(&self) -> Vec<String> {
        self.inside().scripts.clone()
    }

    pub(super) fn checkers(&self) -> usize {
        self.inside().checkers
    }

    /// Another worker has rolled in the meantime.
    pub(super) fn overtake(&self, fence: u64) {
        for node in self.inside().nodes.values_mut() {
            node.state.fence = fence;
        }
    }

    /// Marks the component's actions on the node as deferred.
    pub(super) fn defer(&self, name: &NodeName, component: &str) {
        let mut inside = self.inside();
        let marks = &mut inside.nodes.get_mut(name).unwrap().state.components;
        let own = marks.entry(component.parse().unwrap()).or_default();
        own.due.insert(DueMark::Apply);
    }

    pub(super) fn look<T>(&self, look: impl FnOnce(&BTreeMap<NodeName, Node>) -> T) -> T {
        let mut inside = self.inside();
        inside.nodes.values_mut().for_each(Node::tick);
        look(&inside.nodes)
    }

    /// One call of a verb, with the fault that the test chose.
    async fn call(
        &self,
        verb: &str,
        fence: &Fence,
        name: &NodeName,
        act: impl Fn(&mut Node) -> Result<(), String> + Send,
    ) -> Result<(), NodeError> {
        // A call over the network takes time, in which other tasks run.
        sleep(Duration::from_millis(20)).await;
        let fault = self.count();
        if fault == Some(Fault::HangBefore) {
            self.hang().await;
        }
        let done = self.carry_out(verb, fence, name, fault, act);
        if fault == Some(Fault::HangAfter) {
            self.hang().await;
        }
        done
    }

    fn count(&self) -> Option<Fault> {
        let mut inside = self.inside();
        let number = inside.calls;
        inside.calls += 1;
        inside
            .fault
            .filter(|(call, _)| *call == number)
            .map(|(_, fault)| fault)
    }

    fn carry_out(
        &self,
        verb: &str,
        fence: &Fence,
        name: &NodeName,
        fault: Option<Fault>,
        act: impl Fn(&mut Node) -> Result<(), String>,
    ) -> Result<(), NodeError> {
        let mut inside = self.inside();
        inside.log.push(format!("{verb} {name}"));
        if inside.reinstalled.contains(name) {
            let (node, why) = (name.clone(), "another key".into());
            return Err(NodeError::HostKey { node, why });
        }
        let node = inside.nodes.get_mut(name).unwrap();
        node.tick();
        if fault == Some(Fault::Cut) {
            node.cut_until = Some(Instant::now() + Duration::from_secs(300));
        }
        let cut = node.cut_until.is_some_and(|until| Instant::now() < until);
        if cut || fault == Some(Fault::LostBefore) {
            return Err(unreachable(name));
        }
        fenced(node, fence, name)?;
        match fault {
            Some(Fault::Refuses) => return Err(refused(name, "asked to")),
            Some(Fault::Fails) => {
                if verb == "activate" {
                    node.go_back("a step failed");
                }
                return Err(failed(name, verb));
            }
            Some(Fault::Twice) => act(node).map_err(|why| refused(name, &why))?,
            _ => {}
        }
        let done = act(node).map_err(|why| refused(name, &why));
        let between = inside
            .nodes
            .values()
            .filter(|node| node.is_between())
            .count();
        inside.widest = inside.widest.max(between);
        if fault == Some(Fault::LostAfter) {
            return Err(unreachable(name));
        }
        done
    }
}

impl NodeReader for Fleet {
    async fn status(&self, name: &NodeName) -> Result<NodeState, NodeError> {
        sleep(Duration::from_millis(20)).await;
        let mut inside = self.inside();
        let node = inside.nodes.get_mut(name).unwrap();
        node.tick();
        if node.cut_until.is_some_and(|until| Instant::now() < until) {
            return Err(unreachable(name));
        }
        Ok(node.state.clone())
    }

    async fn read_files(
        &self,
        _: &NodeName,
        _: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        Ok(BTreeMap::new())
    }

    async fn logs(&self, _: &NodeName, unit: &str, _: u32) -> Result<Vec<String>, NodeError> {
        Ok(vec![format!("{unit}: last words")])
    }

    async fn listening(&self, _: &NodeName) -> Result<BTreeSet<u16>, NodeError> {
        Ok(BTreeSet::new())
    }

    async fn glance(&self, name: &NodeName) -> Result<NodeState, NodeError> {
        self.status(name).await
    }
}

impl NodeWriter for Fleet {
    async fn read_secrets(
        &self,
        _: &NodeName,
        _: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        Ok(BTreeMap::new())
    }

    async fn inspect(&self, _: &NodeName, _: &Questions) -> Result<Found, NodeError> {
        Ok(Found::Answers {
            files: BTreeMap::new(),
            texts: BTreeMap::new(),
            said: Vec::new(),
        })
    }

    async fn claim(&self, fence: &Fence, name: &NodeName) -> Result<Claimed, NodeError> {
        let held = |nodes: &BTreeMap<NodeName, Node>| nodes[name].state.clone();
        let before = self.look(held);
        self.call("claim", fence, name, |_| Ok(())).await?;
        Ok(Claimed {
            before: (before.fence, before.holder),
            state: self.look(held),
        })
    }

    async fn stage(
        &self,
        fence: &Fence,
        token: &str,
        release: &Release,
        turn: &Turn,
    ) -> Result<(), NodeError> {
        self.inside().checkers += ApplicationRoll::node_checks(&release.meta).count();
        self.call("stage", fence, &turn.node, |node| {
            if mine(node, token).is_ok() {
                return Ok(());
            }
            node.base = node.state.current.clone();
            node.target = Some(release.meta.clone());
            node.state.latest_turn = Some(TurnRecord {
                token: token.to_owned(),
                fence: fence.number,
                base: turn.base,
                target: turn.target,
                phase: TurnRecordPhase::Staged,
                reason: String::new(),
            });
            Ok(())
        })
        .await
    }

    async fn check(
        &self,
        fence: &Fence,
        token: &str,
        name: &NodeName,
    ) -> Result<Vec<CheckOutput>, NodeError> {
        let checked = self.call("check", fence, name, |node| mine(node, token).map(drop));
        checked.await.map(|()| Vec::new())
    }

    async fn drain(&self, fence: &Fence, token: &str, name: &NodeName) -> Result<(), NodeError> {
        self.call("drain", fence, name, |node| {
            mine(node, token)?;
            node.drained = true;
            Ok(())
        })
        .await
    }

    async fn undrain(&self, fence: &Fence, token: &str, name: &NodeName) -> Result<(), NodeError> {
        self.call("undrain", fence, name, |node| {
            mine(node, token)?;
            node.drained = false;
            Ok(())
        })
        .await
    }

    async fn activate(
        &self,
        fence: &Fence,
        token: &str,
        name: &NodeName,
        seconds: u32,
    ) -> Result<(), NodeError> {
        self.call("activate", fence, name, |node| match mine(node, token)? {
            TurnRecordPhase::Staged => {
                node.activations += 1;
                node.enter(TurnRecordPhase::Activated);
                node.rollback_timer =
                    Some(Instant::now() + Duration::from_secs(u64::from(seconds)));
                Ok(())
            }
            TurnRecordPhase::Activated | TurnRecordPhase::Confirmed => Ok(()),
            phase => Err(format!("{phase:?}")),
        })
        .await
    }

    async fn extend(
        &self,
        fence: &Fence,
        token: &str,
        name: &NodeName,
        seconds: u32,
    ) -> Result<(), NodeError> {
        self.call("extend", fence, name, |node| match mine(node, token)? {
            TurnRecordPhase::Activated => {
                node.rollback_timer =
                    Some(Instant::now() + Duration::from_secs(u64::from(seconds)));
                Ok(())
            }
            TurnRecordPhase::Confirmed => Ok(()),
            phase => Err(format!("{phase:?}")),
        })
        .await
    }

    async fn confirm(&self, fence: &Fence, token: &str, name: &NodeName) -> Result<(), NodeError> {
        self.call("confirm", fence, name, |node| match mine(node, token)? {
            TurnRecordPhase::Activated => {
                node.enter(TurnRecordPhase::Confirmed);
                node.state.current = node.target.clone();
                Ok(())
            }
            TurnRecordPhase::Confirmed => Ok(()),
            phase => Err(format!("{phase:?}")),
        })
        .await
    }

    async fn rollback(
        &self,
        fence: &Fence,
        token: &str,
        name: &NodeName,
        reason: &str,
    ) -> Result<(), NodeError> {
        self.call("rollback", fence, name, |node| {
            mine(node, token)?;
            node.go_back(reason);
            Ok(())
        })
        .await
    }

    async fn run(
        &self,
        name: &NodeName,
        script: &str,
        limit: u32,
    ) -> Result<(Option<i32>, String), NodeError> {
        if script == UPTIME {
            self.status(name).await?;
            return Ok((Some(0), "864000\n".to_owned()));
        }
        let (variables, script) = script.split_once("; ").unwrap_or(("", script));
        self.inside().scripts.push(script.to_owned());
        let count = |call: &str| self.log().iter().filter(|it| *it == call).count();
        let has_b_begun = count("activate b") > 0;
        if script == "crash" && has_b_begun && variables.contains("WINDLASS_ROLL_SECONDS=") {
            return Ok((Some(1), "fatal: shop crashed; cause: it did\n".to_owned()));
        }
        if script == "ping" && has_b_begun {
            return Ok((Some(1), String::new()));
        }
        if let Some(times) = script.strip_prefix("hang ")
            && has_b_begun
            && count("hang") < times.parse::<usize>().unwrap()
        {
            self.inside.lock().log.push("hang".to_owned());
            sleep(Duration::from_secs(limit.into())).await;
            return Ok((None, String::new()));
        }
        let Some(seconds) = script.strip_prefix("! sleep ") else {
            return Ok((Some(0), String::new()));
        };
        let seconds: u32 = seconds.parse().unwrap();
        sleep(Duration::from_secs(seconds.min(limit).into())).await;
        Ok(((seconds < limit).then_some(1), String::new()))
    }

    no_connections!();

    async fn member_state(
        &self,
        name: &NodeName,
        _: &ReleaseComponent,
    ) -> Result<StateReply, NodeError> {
        Err(unreachable(name))
    }

    async fn write_record(
        &self,
        name: &NodeName,
        _: &ComponentName,
        _: (Option<Digest>, &[u8]),
    ) -> Result<(), NodeError> {
        Err(unreachable(name))
    }

    async fn carry_out(&self, step: &MembershipStep, _: &[u8]) -> Result<Vec<u8>, NodeError> {
        Err(unreachable(&step.node))
    }
}
