//! The plan as a value. It is complete, so that a roll needs nothing else.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::codes::plan::NOT_PROBED;
use windlass_model::finding::Findings;
use windlass_model::gate::{Gate, Sources};
use windlass_model::ids::{ClusterName, ComponentName, Digest, NodeName, NodePath};
use windlass_model::model::{OnFailure, OnNewerCommit};
use windlass_model::release::{ApplicationRoll, Command, FormatVersion};

use super::traffic_gate::TrafficGate;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(remote = "Self")]
pub struct Plan {
    pub cluster: ClusterName,
    pub commit: String,
    pub subject: String,
    pub bundle: Digest,
    /// What a review of it can show: equal to the bundle of a preview that shows the same.
    #[serde(default)]
    pub reviewed: Option<Digest>,
    /// Nodes whose turns may run side by side, wave after wave.
    pub waves: Vec<Vec<NodeName>>,
    pub turns: BTreeMap<NodeName, Turn>,
    /// Nodes that hold their release already, with their gates of cluster scope.
    pub unchanged: BTreeMap<NodeName, Vec<Gate>>,
    #[serde(default, skip_serializing_if = "KnownGates::is_empty")]
    pub known: KnownGates,
    /// What the gates of the turns follow from: a failed one leads there.
    #[serde(default, skip_serializing_if = "Sources::is_empty")]
    pub sources: Sources,
    /// Unchanged nodes that still have the cluster's old name, and are told the new one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub renamed: Vec<NodeName>,
    /// Nothing is to be rolled, and some node remembers that another combination went back: the nodes are told that this
    /// counts no more.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub settles: bool,
    pub skipped: Vec<Skipped>,
    /// What the policy has against it; any error means that nothing is rolled.
    pub findings: Findings,
    pub timing: Timing,
    pub on_failure: OnFailure,
    #[serde(default)]
    pub on_newer_commit: OnNewerCommit,
    /// The first number of the generation after the highest that any node knows.
    pub fence: u64,
    /// The nodes whose actions may keep a second container, each with the program that ends its trials.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub trial_programs: BTreeMap<NodeName, String>,
    // `stored::plan` stores the skipped fields within others.
    #[serde(skip)]
    pub format: FormatVersion,
    /// The branch's newest commit, in a plan for an older one.
    #[serde(skip)]
    pub branch_head: Option<String>,
    #[serde(skip)]
    pub application_roll: Option<ApplicationRoll>,
    #[serde(skip)]
    pub postponed_soaks: PostponedSoaks,
    #[serde(skip)]
    pub traffic_gate: Option<TrafficGate>,
    /// The JSON of a `RollBaseline`. Its type is made from a plan, so a plan cannot name it.
    #[serde(skip)]
    pub baseline: Option<String>,
}

/// The turns that do not wait for `min_healthy_time` under `soak_turns: canary`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostponedSoaks {
    pub(crate) nodes: BTreeSet<NodeName>,
    /// The wave in which they soak instead.
    pub(crate) until: Vec<NodeName>,
}

impl Plan {
    /// The branch's newest commit when the plan was made. Only a later one overtakes the roll.
    pub fn head(&self) -> &str {
        self.branch_head.as_deref().unwrap_or(&self.commit)
    }

    /// Returns false for a node that is skipped. `is_known`: it is excused if it fails before the roll.
    pub(super) fn add_gate(&mut self, node: &NodeName, gate: Gate, is_known: bool) -> bool {
        let of_turn = self.turns.get_mut(node).map(|turn| &mut turn.gates);
        let Some(gates) = of_turn.or_else(|| self.unchanged.get_mut(node)) else {
            return false;
        };
        if is_known {
            self.known.add(node, &gate);
        }
        gates.push(gate);
        true
    }

    pub(crate) fn skips(&self, node: &NodeName) -> bool {
        self.skipped.iter().any(|skipped| skipped.node == *node)
    }

    /// A short secret could be guessed from the digest of its file, so these digests are for the
    /// worker alone.
    #[must_use]
    pub fn without_secret_digests(mut self) -> Self {
        let turns = self.turns.values_mut();
        for change in turns.flat_map(|turn| &mut turn.changes) {
            if change.secret {
                (change.before, change.after) = (None, None);
            }
        }
        self
    }

    /// Says which gates cannot be probed, because a node that they need is skipped.
    pub fn not_probed(&self) -> impl Iterator<Item = &str> {
        let findings = self.findings.iter().filter(|it| it.code == NOT_PROBED);
        findings.map(|finding| finding.message.as_str())
    }
}

/// Gates that nodes have already, word for word. One that fails before the first turn does not count.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Known")]
pub struct KnownGates {
    /// By their labels.
    pub gates: BTreeMap<NodeName, BTreeSet<String>>,
    /// A person wants the roll to begin even where most of them give no answer; these count then.
    #[serde(default)]
    pub insists: bool,
}

impl KnownGates {
    fn is_empty(&self) -> bool {
        self.gates.is_empty()
    }

    pub(super) fn add(&mut self, node: &NodeName, gate: &Gate) {
        let labels = self.gates.entry(node.clone()).or_default();
        labels.insert(gate.label.clone());
    }

    pub fn has(&self, node: &NodeName, gate: &Gate) -> bool {
        let labels = self.gates.get(node);
        !gate.before && labels.is_some_and(|labels| labels.contains(&gate.label))
    }
}

/// One node's part: complete, so that the agent needs to decide nothing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Turn {
    pub node: NodeName,
    pub base: Option<Digest>,
    pub target: Digest,
    /// Names what is rolled as a whole to the node, which notes it when it goes back: this is not tried again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub combination: Option<Digest>,
    pub changes: Vec<FileChange>,
    /// Packages of the node's components; the agent installs those that are missing.
    pub packages: Vec<String>,
    pub drain: Vec<Command>,
    pub undrain: Vec<Command>,
    /// After the files are in place, in order.
    pub forward: Vec<Command>,
    /// After the old files are back, in order.
    pub backward: Vec<Command>,
    pub gates: Vec<Gate>,
    /// systemd units of each component, whose logs explain a failure.
    pub units: BTreeMap<ComponentName, Vec<String>>,
    /// Files changed by hand, or not ours yet, that this turn may replace (a copy is kept).
    pub adopt: Vec<NodePath>,
    /// The serials that a zone's other servers hold, where its file is new on the node: it gets a higher one.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub serials: BTreeMap<NodePath, u32>,
    /// The other members of what this turn restarts. They must be in before it begins, and before it is taken back.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub company: Vec<(NodeName, Gate)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FileChange {
    pub path: NodePath,
    pub kind: ChangeKind,
    pub component: ComponentName,
    /// Absent where there was no file, and in what others read of a secret one.
    pub before: Option<Digest>,
    pub after: Option<Digest>,
    pub secret: bool,
    pub serial: bool,
    /// The repository files whose change is the reason, with "new", "changed" or "removed".
    pub because: Vec<(String, String)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ChangeKind {
    Create,
    Replace,
    /// Only mode or owner.
    Attributes,
    Remove,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Skipped {
    pub node: NodeName,
    pub why: String,
}

/// Seconds, all of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Timing {
    pub min_healthy_time: u32,
    pub healthy_deadline: u32,
    pub progress_deadline: u32,
    /// How long a node waits for a new connection after activation before it goes back by itself.
    pub reconnect_deadline: u32,
}
