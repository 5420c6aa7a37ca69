//! The state that nodes report. Plans are made against it and not against the worker's records,
//! which may be out of date or lost.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::gate::Probe;
use windlass_model::ids::{ClusterName, ComponentName, Digest, NodeName, NodePath};
use windlass_model::release::{NewerFormat, ReleaseComponent, ReleaseMeta};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeState {
    /// Changes with every boot.
    pub boot_id: String,
    /// Seconds since 1970 by the node's clock.
    pub clock: i64,
    /// `None` on a node that Windlass never touched.
    pub cluster: Option<ClusterName>,
    /// The highest fence that the agent has accepted, and who holds it; 0 where none.
    pub fence: u64,
    pub holder: String,
    /// The release last confirmed.
    pub current: Option<ReleaseMeta>,
    pub previous: Option<Digest>,
    /// The latest turn, finished or not.
    #[serde(rename = "attempt")]
    pub latest_turn: Option<TurnRecord>,
    /// The one confirmed last, where the latest turn has changed nothing and so left it standing.
    #[serde(default)]
    pub standing: Option<TurnRecord>,
    /// Owned files that are not as the confirmed release says.
    pub drift: BTreeMap<NodePath, DriftKind>,
    /// Digests of releases that were rolled back on this node, newest last.
    pub rolled_back: Vec<Digest>,
    /// The rolls that went back on this node, as its turns named them (`Turn::combination`), newest last.
    #[serde(default)]
    pub failed: Vec<Digest>,
    #[serde(skip)]
    pub addresses: HeldAddresses,
    #[serde(skip)]
    pub components: BTreeMap<ComponentName, ComponentState>,
    /// The rolling task that is under way in the cluster, as `COMPONENT.TASK`.
    #[serde(skip)]
    pub rolling_task: Option<String>,
}

/// What a node keeps and says of a component between rolls.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ComponentState {
    /// Its copy of the membership record.
    pub record: Option<Vec<u8>>,
    pub due: BTreeSet<DueMark>,
    /// `None` where it was not asked.
    pub reply: Option<StateReply>,
}

/// What a turn had to leave for a later membership check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DueMark {
    Apply,
    Once,
}

impl DueMark {
    pub fn word(self) -> &'static str {
        match self {
            Self::Apply => "apply",
            Self::Once => "once",
        }
    }
}

/// What `members.state` gave.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StateReply {
    /// Its last line, or why there is none.
    pub said: Result<String, String>,
    /// All of the component's units run or are starting.
    pub runs: bool,
    /// A person stopped one of them since the boot.
    pub by_hand: bool,
    /// It is silent because a membership step runs there.
    pub busy: bool,
    /// A roll has staged a release there, whose turn is still to come.
    pub awaits_turn: bool,
}

/// The addresses of a machine's interfaces; empty where it could not list them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HeldAddresses {
    pub all: Vec<IpAddr>,
    /// Those from which it sends to the internet, one for each family at most.
    pub outbound: Vec<IpAddr>,
}

impl NodeState {
    /// As its confirmed release has it.
    pub fn component(&self, name: &ComponentName) -> Option<&ReleaseComponent> {
        self.current.as_ref()?.component(name)
    }

    /// The components whose actions are deferred. A clustered service's marks only ask for its member to be started.
    pub fn deferred_components(&self) -> impl Iterator<Item = &ComponentName> {
        let marked = self.components.iter().filter(|(_, it)| !it.due.is_empty());
        marked
            .map(|(name, _)| name)
            .filter(|name| self.component(name).is_some_and(|it| it.members.is_none()))
    }

    /// The fence of the turn that it confirmed last; `None` after that turn was rolled back.
    pub(crate) fn confirmed_fence(&self) -> Option<u64> {
        let turn = self.standing.as_ref().or(self.latest_turn.as_ref())?;
        (turn.phase == TurnRecordPhase::Confirmed).then_some(turn.fence)
    }

    /// Whether a turn is changing its files and services right now.
    pub fn is_changing(&self) -> bool {
        use TurnRecordPhase::{Activated, Activating, RollingBack};
        let phase = self.latest_turn.as_ref().map(|turn| turn.phase);
        matches!(phase, Some(Activating | Activated | RollingBack))
    }

    /// The hosts that its release serves over TLS, according to its gates.
    pub fn over_tls(&self) -> impl Iterator<Item = &String> {
        let gates = self.current.iter().flat_map(|current| &current.gates);
        gates.filter_map(|gate| match &gate.probe {
            Probe::Tls { name, .. } => Some(name),
            _ => None,
        })
    }
}

/// A turn as the node records it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Attempt")]
pub struct TurnRecord {
    /// Unguessable, one per turn.
    pub token: String,
    pub fence: u64,
    pub base: Option<Digest>,
    pub target: Digest,
    pub phase: TurnRecordPhase,
    /// Why it went back, in words; empty otherwise.
    pub reason: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "AttemptPhase", rename_all = "kebab-case")]
pub enum TurnRecordPhase {
    /// On the node, nothing live touched.
    Staged,
    /// Files and services are being changed; the rollback timer is armed.
    Activating,
    /// Changed; the rollback timer waits for the confirmation.
    Activated,
    Confirmed,
    RollingBack,
    RolledBack,
    /// Going back failed half way: a person must act.
    Stuck,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DriftKind {
    Modified,
    Missing,
    /// Mode or owner differ.
    Attributes,
}

/// A file that is not as its node's release says.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Drifted {
    pub node: NodeName,
    pub path: NodePath,
    pub kind: DriftKind,
}

/// The nodes as they were seen at one time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Observed {
    pub nodes: BTreeMap<NodeName, NodeObservation>,
    /// What a node already has and does, for each one to which a release brings something new
    /// (`release::Questions`).
    #[serde(skip)]
    pub found: BTreeMap<NodeName, Found>,
}

/// What a node already has and does, as it answered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Found {
    Answers {
        /// Files that Windlass did not write, at paths where the release has one.
        files: BTreeMap<NodePath, InPlace>,
        /// The content of those that can be read, where ours is not secret.
        texts: BTreeMap<NodePath, Vec<u8>>,
        /// For each question, in order: the exit status, absent where the command was killed, and
        /// the output.
        said: Vec<(Option<i32>, String)>,
    },
    /// Why it did not answer.
    Nothing(String),
}

/// What is already at a path where a release has a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InPlace {
    /// A file, or a link to one: it may be replaced once the operator adopts it.
    File,
    /// A directory, a socket or the like: Windlass never replaces it.
    Else,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[serde(rename = "Seen")]
pub enum NodeObservation {
    State(Box<NodeState>),
    /// Why it could not be reached.
    Unreachable(String),
    /// It answers, and is not as its file says: another host key, no root. Why, in words.
    Refused(String),
}

/// A node whose release this version must not act on.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}{node} cannot be used: {why}", Self::OPENING)]
pub struct UnusableRelease {
    node: NodeName,
    why: NewerFormat,
}

impl UnusableRelease {
    const OPENING: &str = "the release on ";

    pub fn of(state: &NodeState) -> Option<Self> {
        let release = state.current.as_ref()?;
        let why = release.format.check().err()?;
        let node = release.node.clone();
        Some(Self { node, why })
    }

    /// The refusal of the first such node. `NodeObservation` holds only text, so this type
    /// both writes and recognises it.
    pub fn among(observed: &Observed) -> Option<&str> {
        observed.nodes.values().find_map(|seen| match seen {
            NodeObservation::Refused(why) if why.starts_with(Self::OPENING) => Some(why.as_str()),
            _ => None,
        })
    }
}

impl Found {
    pub fn in_place(&self) -> impl Iterator<Item = (&NodePath, InPlace)> {
        let files = match self {
            Self::Answers { files, .. } => Some(files),
            Self::Nothing(_) => None,
        };
        files.into_iter().flatten().map(|(path, own)| (path, *own))
    }
}

impl Observed {
    /// The nodes that answered.
    pub fn states(&self) -> impl Iterator<Item = &NodeState> {
        self.nodes.values().filter_map(|seen| match seen {
            NodeObservation::State(state) => Some(state.as_ref()),
            NodeObservation::Unreachable(_) | NodeObservation::Refused(_) => None,
        })
    }

    pub fn state(&self, node: &NodeName) -> Option<&NodeState> {
        match self.nodes.get(node)? {
            NodeObservation::State(state) => Some(state),
            NodeObservation::Unreachable(_) | NodeObservation::Refused(_) => None,
        }
    }

    pub fn rolling_task(&self) -> Option<&str> {
        self.states()
            .find_map(|state| state.rolling_task.as_deref())
    }

    pub fn highest_fence(&self) -> u64 {
        self.states().map(|state| state.fence).max().unwrap_or(0)
    }
}
