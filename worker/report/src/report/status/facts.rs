//! What is known of a cluster when somebody asks how it is.

use std::collections::{BTreeMap, BTreeSet};

use windlass_engine::observed::{NodeObservation, Observed};
use windlass_model::ids::NodeName;

use super::held_commit::HeldCommit;
use super::node_stand::{NodeStand, NodeStands};
use crate::report::message::{Message, Step};
use crate::report::site_health::SiteHealth;

#[derive(Debug, Clone, Default)]
pub struct ClusterFacts {
    pub observed: Observed,
    /// All nodes, in the order of their turns.
    pub order: Vec<NodeName>,
    /// Nodes whose address is for documentation, each with what to do.
    pub examples: BTreeMap<NodeName, String>,
    /// What a person types to log in.
    pub logins: BTreeMap<NodeName, String>,
    /// `None` where it cannot be found out.
    pub held: Option<HeldCommit>,
    pub sites: SiteHealth,
    /// Commit and subject of a roll that was begun and is not over.
    pub unfinished: Option<(String, String)>,
    /// How the last roll ended, where the nodes are still as it left them and not as they should be.
    pub last: Option<LastRoll>,
    pub roller: RolledBy,
    /// What a person types to try again what went back.
    pub retry: String,
    /// The policy has rolls replace what was changed by hand.
    pub overwrites: bool,
    /// What else needs a person.
    pub steps: Vec<Step>,
}

/// An outcome in the words of the command that rolled.
#[derive(Debug, Clone)]
pub struct LastRoll {
    pub message: Message,
    /// The nodes for which it says what to do.
    pub nodes: BTreeSet<NodeName>,
}

/// Who rolls this cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum RolledBy {
    #[default]
    Person,
    /// It brings nodes up to date by itself.
    Worker,
}

impl RolledBy {
    /// What a person types to try again what went back.
    pub fn retry(self, cluster: &str) -> String {
        match self {
            Self::Person => "windlass roll --retry".to_owned(),
            Self::Worker => format!("windlass retry {cluster}"),
        }
    }
}

impl ClusterFacts {
    pub fn stands(&self) -> NodeStands<'_> {
        let nodes = self.order.iter().map(|node| {
            let seen = self.observed.nodes.get(node);
            (node, NodeStand::of(seen, self.examples.get(node)))
        });
        nodes.collect()
    }

    /// Whether a node holds the commit that the others hold, where that is known.
    pub fn is_current(&self, node: &NodeName) -> Option<bool> {
        self.held.as_ref().map(|held| held.nodes.contains(node))
    }

    /// Whether the machine does not answer, as opposed to refusing the login.
    pub fn is_dark(seen: &NodeObservation) -> bool {
        matches!(NodeStand::of(Some(seen), None), NodeStand::Away(_))
    }
}
