//! The ports through which rolls, plans and previews reach the outside world. Reading and writing
//! are separate traits, so that a preview or a plan gets nothing that can change a node.

pub mod forge;
mod shared_store;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::future::Future;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::io::DuplexStream;
use windlass_engine::members::MembershipStep;
use windlass_engine::observed::{Found, NodeState, StateReply};
use windlass_engine::plan::Turn;
use windlass_engine::regression::{ProbeAnswer, ProbeQuery};
use windlass_model::gate::{Gate, ProbeResult};
use windlass_model::ids::{ClusterName, ComponentName, Digest, NodeName, NodePath};
use windlass_model::model::JumpedAddress;
use windlass_model::release::{Questions, Release, ReleaseComponent};

pub use shared_store::{LockedStore, SharedStore};

/// Identifies the roll that acts: the agent refuses a smaller fence, and the same fence with
/// another holder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fence {
    pub cluster: ClusterName,
    pub number: u64,
    pub holder: String,
}

/// A node's reply to a claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claimed {
    /// The fence that the node held before, and its holder.
    pub before: (u64, String),
    pub state: NodeState,
}

/// Why a request to a node failed.
#[derive(Debug, Clone, thiserror::Error)]
pub enum NodeError {
    /// No connection, a lost one or an incomplete reply: what happened on the node is unknown.
    #[error("{node} cannot be reached: {why}")]
    Unreachable { node: NodeName, why: String },
    /// The host key is not the one pinned in the repository.
    #[error("{node} presents an SSH host key that is not pinned: {why}")]
    HostKey { node: NodeName, why: String },
    /// The node refused before changing anything.
    #[error("{node} refused: {why}")]
    Refused {
        node: NodeName,
        why: String,
        drift: Vec<NodePath>,
    },
    /// A step failed on the node; after a failed `activate` the node has restored the old release
    /// already.
    #[error("{node}: {step} failed: {why}")]
    Failed {
        node: NodeName,
        step: String,
        why: String,
        log: Vec<String>,
    },
    /// Another roll holds a higher fence.
    #[error("{node} was taken over by a newer roll: {why}")]
    Fenced { node: NodeName, why: String },
    /// The node could not restore its old release.
    #[error("{node} is stuck: {why}")]
    Stuck { node: NodeName, why: String },
}

/// What a check on the node printed; judged by `windlass_render::check`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckOutput {
    /// Index into the turn's checks, in the order of the release's components.
    pub index: usize,
    /// `None` when it ran into its timeout.
    pub exit: Option<i32>,
    pub output: String,
}

pub trait NodeReader: Send + Sync {
    fn status(&self, node: &NodeName) -> impl Future<Output = Result<NodeState, NodeError>> + Send;
    /// The same, but it may leave out the drift, for which every file is read.
    fn glance(&self, node: &NodeName) -> impl Future<Output = Result<NodeState, NodeError>> + Send;
    /// The stored contents (serials not bound) of these files of the current release, without the
    /// secret ones.
    fn read_files(
        &self,
        node: &NodeName,
        paths: &[NodePath],
    ) -> impl Future<Output = Result<BTreeMap<NodePath, Vec<u8>>, NodeError>> + Send;
    /// The last lines of a unit's log.
    fn logs(
        &self,
        node: &NodeName,
        unit: &str,
        lines: u32,
    ) -> impl Future<Output = Result<Vec<String>, NodeError>> + Send;
    /// The TCP ports on which something listens.
    fn listening(
        &self,
        node: &NodeName,
    ) -> impl Future<Output = Result<BTreeSet<u16>, NodeError>> + Send;
}

pub trait NodeWriter: NodeReader {
    /// Whose address this is, if that node is reached through another.
    fn jumped(&self, address: IpAddr) -> Option<&JumpedAddress>;
    /// Connects ahead of the first call, which reports any error.
    fn log_in(&self, node: &NodeName) -> impl Future<Output = ()> + Send;
    /// Drops the connection to the node, so that the next call logs in again.
    fn disconnect(&self, node: &NodeName) -> impl Future<Output = ()> + Send;
    /// Runs a shell text as root with the file as its input, and returns its output. It has no time limit.
    fn feed(
        &self,
        node: &NodeName,
        script: &str,
        arguments: &[&str],
        input: Option<File>,
    ) -> impl Future<Output = io::Result<String>> + Send;
    /// A TCP connection that the node itself makes, for gates that the worker cannot reach.
    fn connect(
        &self,
        node: &NodeName,
        address: SocketAddr,
    ) -> impl Future<Output = Result<DuplexStream, String>> + Send;
    /// The stored contents of these files of the current release, only the secret ones. Not for
    /// readers: a preview gets nothing that can see a secret.
    fn read_secrets(
        &self,
        node: &NodeName,
        paths: &[NodePath],
    ) -> impl Future<Output = Result<BTreeMap<NodePath, Vec<u8>>, NodeError>> + Send;
    /// Which existing files are in the way, and what the components' own questions find: commands
    /// that run as root.
    fn inspect(
        &self,
        node: &NodeName,
        asked: &Questions,
    ) -> impl Future<Output = Result<Found, NodeError>> + Send;
    /// Runs the component's `members.state`.
    fn member_state(
        &self,
        node: &NodeName,
        component: &ReleaseComponent,
    ) -> impl Future<Output = Result<StateReply, NodeError>> + Send;
    /// Replaces the component's membership record, unless that is no longer the one with this digest.
    fn write_record(
        &self,
        node: &NodeName,
        component: &ComponentName,
        record: (Option<Digest>, &[u8]),
    ) -> impl Future<Output = Result<(), NodeError>> + Send;
    /// Runs a membership step with this input. Returns what an invitation printed.
    fn carry_out(
        &self,
        step: &MembershipStep,
        input: &[u8],
    ) -> impl Future<Output = Result<Vec<u8>, NodeError>> + Send;
    /// Makes the node refuse every smaller fence; returns the one that it held before.
    fn claim(
        &self,
        fence: &Fence,
        node: &NodeName,
    ) -> impl Future<Output = Result<Claimed, NodeError>> + Send;
    /// Copies the release and the turn to the node and installs missing packages. Nothing live
    /// changes.
    fn stage(
        &self,
        fence: &Fence,
        token: &str,
        release: &Release,
        turn: &Turn,
    ) -> impl Future<Output = Result<(), NodeError>> + Send;
    fn check(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
    ) -> impl Future<Output = Result<Vec<CheckOutput>, NodeError>> + Send;
    fn drain(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
    ) -> impl Future<Output = Result<(), NodeError>> + Send;
    fn undrain(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
    ) -> impl Future<Output = Result<(), NodeError>> + Send;
    /// Arms the rollback timer for `seconds`, changes the files, runs the actions. If a step fails,
    /// the node has restored the old release already.
    fn activate(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
        seconds: u32,
    ) -> impl Future<Output = Result<(), NodeError>> + Send;
    /// Over a new connection, which proves that the node is reachable: gives it `seconds` more.
    fn extend(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
        seconds: u32,
    ) -> impl Future<Output = Result<(), NodeError>> + Send;
    fn confirm(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
    ) -> impl Future<Output = Result<(), NodeError>> + Send;
    /// Restores the release from before this turn. Succeeds if the node has done so already.
    fn rollback(
        &self,
        fence: &Fence,
        token: &str,
        node: &NodeName,
        reason: &str,
    ) -> impl Future<Output = Result<(), NodeError>> + Send;
    /// Runs a shell script on the node (command gates); returns exit status and output.
    fn run(
        &self,
        node: &NodeName,
        script: &str,
        timeout: u32,
    ) -> impl Future<Output = Result<(Option<i32>, String), NodeError>> + Send;
}

pub trait Prober: Send + Sync {
    /// Probes once. A gate with `Probe::Command` is run on `node` by the caller instead.
    fn probe(&self, gate: &Gate) -> impl Future<Output = ProbeResult> + Send;
    /// Names the place from which it sees the cluster. Without one, turns are not compared.
    fn vantage(&self) -> Option<String>;
    fn observe(
        &self,
        query: &ProbeQuery,
        timeout: Duration,
    ) -> impl Future<Output = ProbeAnswer> + Send;
    /// The serial with which this server answers for the zone; `None` if it does not answer.
    fn serial(&self, server: SocketAddr, zone: &str) -> impl Future<Output = Option<u32>> + Send;
}

/// Reaches a site the way a roll does, also behind a jump node.
pub trait SiteProber: Sync {
    fn probe_site(&self, gate: &Gate) -> impl Future<Output = ProbeResult> + Send;
}
