//! Nodes in memory that accept every step. A command gate passes if its text contains `good`, or
//! `slow` once the test says that the service has started.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};
use windlass_adapters::ports::{
    CheckOutput, Claimed, Fence, NodeError, NodeReader, NodeWriter, Prober,
};
use windlass_engine::members::MembershipStep;
use windlass_engine::observed::{
    ComponentState, Found, NodeState, StateReply, TurnRecord, TurnRecordPhase,
};
use windlass_engine::plan::Turn;
use windlass_engine::regression::{ProbeAnswer, ProbeQuery};
use windlass_model::gate::{Gate, ProbeResult};
use windlass_model::ids::{ComponentName, Digest, NodeName, NodePath};
use windlass_model::model::Model;
use windlass_model::release::{Questions, Release, ReleaseComponent, ReleaseMeta};

use crate::deploy::fleet::Fleet;
use crate::roll::tests::no_connections::no_connections;

#[derive(Default)]
struct Node {
    fence: u64,
    holder: String,
    current: Option<ReleaseMeta>,
    base: Option<ReleaseMeta>,
    target: Option<ReleaseMeta>,
    latest_turn: Option<TurnRecord>,
    combination: Option<Digest>,
    rolled_back: Vec<Digest>,
    failed: Vec<Digest>,
    components: BTreeMap<ComponentName, ComponentState>,
    contents: BTreeMap<Digest, BTreeMap<NodePath, Arc<[u8]>>>,
}

#[derive(Default)]
struct Inside {
    nodes: BTreeMap<NodeName, Node>,
    away: BTreeSet<NodeName>,
    activations: Vec<String>,
    /// After this many activations, gates with `frail` in their text fail.
    ails: Option<usize>,
    has_started: bool,
}

/// Cheap to clone: all clones are the same nodes.
#[derive(Clone, Default)]
pub(super) struct Memory {
    inside: Arc<Mutex<Inside>>,
}

impl Memory {
    fn inside(&self) -> MutexGuard<'_, Inside> {
        self.inside.lock()
    }

    pub(super) fn set_away(&self, node: &str, away: bool) {
        let node: NodeName = node.parse().unwrap();
        let mut inside = self.inside();
        if away {
            inside.away.insert(node);
        } else {
            inside.away.remove(&node);
        }
    }

    /// The commit whose release each node holds.
    pub(super) fn commits(&self) -> BTreeMap<String, String> {
        let inside = self.inside();
        let held = inside.nodes.iter().filter_map(|(name, node)| {
            let current = node.current.as_ref()?;
            Some((name.to_string(), current.commit.clone()))
        });
        held.collect()
    }

    /// What each node has in this file.
    pub(super) fn texts(&self, path: &str) -> Vec<String> {
        let (inside, path): (_, NodePath) = (self.inside(), path.parse().unwrap());
        let texts = inside.nodes.values().map(|node| {
            let files = &node.contents[&node.current.as_ref().unwrap().digest];
            String::from_utf8_lossy(&files[&path]).trim().to_owned()
        });
        texts.collect()
    }

    pub(super) fn lose_records(&self) {
        for node in self.inside().nodes.values_mut() {
            node.components.clear();
        }
    }

    /// As 0.5.0 has left its releases.
    pub(super) fn lose_rolled_files(&self) {
        for node in self.inside().nodes.values_mut() {
            node.current.as_mut().unwrap().rolled_files = None;
        }
    }

    /// As a manual roll would, which writes no record.
    pub(super) fn confirm_rejected(&self) {
        for node in self.inside().nodes.values_mut() {
            node.current = node.target.clone();
            node.fence += 1000;
            let record = node.latest_turn.as_mut().unwrap();
            (record.phase, record.fence) = (TurnRecordPhase::Confirmed, node.fence);
        }
    }

    /// Gates with `frail` in their text fail once this many turns have begun.
    pub(super) fn ail_after(&self, activations: usize) {
        self.inside().ails = Some(activations);
    }

    /// Lets gates with `slow` in their text pass.
    pub(super) fn finish_starting(&self) {
        self.inside().has_started = true;
    }

    /// As if the last roll had ended without releasing its nodes.
    pub(super) fn hold_again(&self) {
        for node in self.inside().nodes.values_mut() {
            node.holder = node.holder.trim_end_matches('!').to_owned();
        }
    }

    /// As if the nodes had been rolled by a version that stored no combinations.
    pub(super) fn forget_combinations(&self) {
        for node in self.inside().nodes.values_mut() {
            node.failed.clear();
        }
    }

    /// As if one node were in the turn of a roll that began since.
    pub(super) fn lend_one_to(&self, roll: &str) {
        let mut inside = self.inside();
        if let Some(node) = inside.nodes.values_mut().next() {
            node.fence += 1000;
            node.holder = format!("another#1@{}/{roll}", node.fence);
        }
    }

    /// As if a roll by hand had left the node half way.
    pub(super) fn leave_stuck(&self, node: &str) {
        let mut inside = self.inside();
        let node = inside.nodes.get_mut(node).unwrap();
        node.base = node.current.clone();
        let record = node.latest_turn.as_mut().unwrap();
        (record.base, record.phase) = (Some(record.target), TurnRecordPhase::Stuck);
    }

    /// As if a later version had rolled the node's release.
    pub(super) fn edit_release(&self, node: &str, edit: impl FnOnce(&mut ReleaseMeta)) {
        let mut inside = self.inside();
        let release = inside.nodes.get_mut(node).unwrap().current.as_mut();
        edit(release.unwrap());
    }

    /// Restores earlier holders at the same fence.
    pub(super) fn take_again(&self, holders: &[String]) {
        for (node, holder) in self.inside().nodes.values_mut().zip(holders) {
            node.holder.clone_from(holder);
        }
    }

    /// As if the same holder had claimed the nodes this many times more.
    pub(super) fn raise(&self, by: u64) {
        for node in self.inside().nodes.values_mut() {
            node.fence += by;
        }
    }

    pub(super) fn fences(&self) -> Vec<u64> {
        let inside = self.inside();
        inside.nodes.values().map(|node| node.fence).collect()
    }

    pub(super) fn holders(&self) -> Vec<String> {
        let inside = self.inside();
        inside.nodes.values().map(|it| it.holder.clone()).collect()
    }

    pub(super) fn activations(&self) -> Vec<String> {
        self.inside().activations.clone()
    }

    fn on<T>(&self, name: &NodeName, act: impl FnOnce(&mut Node) -> T) -> Result<T, NodeError> {
        let mut inside = self.inside();
        if inside.away.contains(name) {
            return Err(NodeError::Unreachable {
                node: name.clone(),
                why: "away".to_owned(),
            });
        }
        Ok(act(inside.nodes.entry(name.clone()).or_default()))
    }

    /// Refuses an old fence, as the agent does.
    fn guard(&self, name: &NodeName, fence: &Fence) -> Result<(), NodeError> {
        let behind = self.on(name, |node| {
            let behind = fence.number < node.fence
                || (fence.number == node.fence && fence.holder != node.holder);
            if !behind {
                node.fence = fence.number;
                node.holder.clone_from(&fence.holder);
            }
            behind.then(|| format!("fence {} of {}", node.fence, node.holder))
        })?;
        behind.map_or(Ok(()), |why| {
            let node = name.clone();
            Err(NodeError::Fenced { node, why })
        })
    }

    fn enter(
        &self,
        name: &NodeName,
        fence: &Fence,
        phase: TurnRecordPhase,
    ) -> Result<(), NodeError> {
        self.guard(name, fence)?;
        self.on(name, |node| {
            if let Some(record) = &mut node.latest_turn {
                record.phase = phase;
            }
        })
    }
}

impl NodeReader for Memory {
    async fn status(&self, name: &NodeName) -> Result<NodeState, NodeError> {
        self.on(name, |node| NodeState {
            boot_id: "boot".to_owned(),
            clock: jiff::Timestamp::now().as_second(),
            fence: node.fence,
            holder: node.holder.clone(),
            current: node.current.clone(),
            latest_turn: node.latest_turn.clone(),
            rolled_back: node.rolled_back.clone(),
            components: node.components.clone(),
            failed: node.failed.clone(),
            ..NodeState::default()
        })
    }

    async fn read_files(
        &self,
        _: &NodeName,
        _: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        Ok(BTreeMap::new())
    }

    async fn logs(&self, _: &NodeName, _: &str, _: u32) -> Result<Vec<String>, NodeError> {
        Ok(Vec::new())
    }

    async fn listening(&self, _: &NodeName) -> Result<BTreeSet<u16>, NodeError> {
        Ok(BTreeSet::new())
    }

    async fn glance(&self, name: &NodeName) -> Result<NodeState, NodeError> {
        self.status(name).await
    }
}

fn no_members(node: &NodeName) -> NodeError {
    NodeError::Unreachable {
        node: node.clone(),
        why: "these nodes have no members".to_owned(),
    }
}

impl NodeWriter for Memory {
    async fn read_secrets(
        &self,
        name: &NodeName,
        paths: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        self.on(name, |node| {
            let Some(current) = &node.current else {
                return BTreeMap::new();
            };
            let held = node.contents.get(&current.digest).into_iter().flatten();
            let secret = |path: &NodePath| current.files[path].secret && paths.contains(path);
            let held = held.filter(|(path, _)| secret(path));
            held.map(|(path, content)| (path.clone(), content.to_vec()))
                .collect()
        })
    }

    async fn inspect(&self, _: &NodeName, _: &Questions) -> Result<Found, NodeError> {
        Ok(Found::Answers {
            files: BTreeMap::new(),
            texts: BTreeMap::new(),
            said: Vec::new(),
        })
    }

    async fn write_record(
        &self,
        name: &NodeName,
        of: &ComponentName,
        (seen, record): (Option<Digest>, &[u8]),
    ) -> Result<(), NodeError> {
        self.on(name, |node| {
            let stored = &mut node.components.entry(of.clone()).or_default().record;
            assert_eq!(stored.as_deref().map(Digest::of), seen);
            *stored = Some(record.to_vec());
        })
    }

    async fn claim(&self, fence: &Fence, name: &NodeName) -> Result<Claimed, NodeError> {
        let before = self.status(name).await?;
        self.guard(name, fence)?;
        Ok(Claimed {
            before: (before.fence, before.holder),
            state: self.status(name).await?,
        })
    }

    async fn stage(
        &self,
        fence: &Fence,
        token: &str,
        release: &Release,
        turn: &Turn,
    ) -> Result<(), NodeError> {
        let record = TurnRecord {
            token: token.to_owned(),
            fence: fence.number,
            base: turn.base,
            target: turn.target,
            phase: TurnRecordPhase::Staged,
            reason: String::new(),
        };
        self.guard(&turn.node, fence)?;
        self.on(&turn.node, |node| {
            node.base = node.current.clone();
            node.target = Some(release.meta.clone());
            let contents = release.contents.clone();
            node.contents.insert(release.meta.digest, contents);
            node.latest_turn = Some(record);
            node.combination = turn.combination;
        })?;
        self.enter(&turn.node, fence, TurnRecordPhase::Staged)
    }

    async fn check(&self, _: &Fence, _: &str, _: &NodeName) -> Result<Vec<CheckOutput>, NodeError> {
        Ok(Vec::new())
    }

    async fn drain(&self, _: &Fence, _: &str, _: &NodeName) -> Result<(), NodeError> {
        Ok(())
    }

    async fn undrain(&self, _: &Fence, _: &str, _: &NodeName) -> Result<(), NodeError> {
        Ok(())
    }

    async fn activate(
        &self,
        fence: &Fence,
        _: &str,
        name: &NodeName,
        _: u32,
    ) -> Result<(), NodeError> {
        self.enter(name, fence, TurnRecordPhase::Activated)?;
        self.inside().activations.push(name.to_string());
        Ok(())
    }

    async fn extend(&self, _: &Fence, _: &str, name: &NodeName, _: u32) -> Result<(), NodeError> {
        self.on(name, |_| ())
    }

    async fn confirm(&self, fence: &Fence, _: &str, name: &NodeName) -> Result<(), NodeError> {
        self.guard(name, fence)?;
        self.on(name, |node| {
            node.current = node.target.clone();
            let confirmed = node.combination;
            node.failed.retain(|failed| Some(*failed) != confirmed);
        })?;
        self.enter(name, fence, TurnRecordPhase::Confirmed)
    }

    async fn rollback(
        &self,
        fence: &Fence,
        _: &str,
        name: &NodeName,
        reason: &str,
    ) -> Result<(), NodeError> {
        self.on(name, |node| {
            node.current = node.base.clone();
            if !reason.starts_with("cancelled") {
                let target = node.target.as_ref().map(|target| target.digest);
                node.rolled_back.extend(target);
                node.failed.extend(node.combination);
            }
            if let Some(record) = &mut node.latest_turn {
                record.reason = reason.to_owned();
            }
        })?;
        self.enter(name, fence, TurnRecordPhase::RolledBack)
    }

    async fn run(
        &self,
        name: &NodeName,
        script: &str,
        _: u32,
    ) -> Result<(Option<i32>, String), NodeError> {
        let has_started = self.inside().has_started;
        let ails = {
            let inside = self.inside();
            let ails = inside
                .ails
                .is_some_and(|after| inside.activations.len() >= after);
            ails && script.contains("frail")
        };
        self.on(name, |_| {
            let up = script.contains("slow") && has_started;
            let good = (script.contains("good") && !ails) || up;
            (Some(i32::from(!good)), script.to_owned())
        })
    }

    no_connections!();

    async fn member_state(
        &self,
        name: &NodeName,
        _: &ReleaseComponent,
    ) -> Result<StateReply, NodeError> {
        Err(no_members(name))
    }

    async fn carry_out(&self, step: &MembershipStep, _: &[u8]) -> Result<Vec<u8>, NodeError> {
        Err(no_members(&step.node))
    }
}

impl Prober for Memory {
    async fn probe(&self, _: &Gate) -> ProbeResult {
        ProbeResult {
            ok: true,
            seen: "fine".to_owned(),
        }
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

impl Fleet for Memory {
    type Nodes = Self;
    type Prober = Self;

    fn nodes(&self, _: &Model) -> std::io::Result<Self> {
        Ok(self.clone())
    }

    fn prober(&self) -> Arc<Self> {
        Arc::new(self.clone())
    }
}
