//! One thing that changes for the outside, as data.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::finding::Location;
use windlass_model::ids::NodeName;

/// Something that the outside sees, and that a commit adds or takes away. Something that changes is
/// both.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct PublicChange {
    pub added: bool,
    pub what: PublicThing,
    /// The nodes that have it; empty for records, which the whole cluster serves.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<NodeName>,
    /// The owner's line that it follows from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Location>,
    #[serde(flatten)]
    pub extent: Extent,
}

/// What one change alone does not show: how much of the thing it concerns.
#[derive(
    Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(default)]
pub struct Extent {
    /// Something of it is the same before and after: another value of the record, the port on another node.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub partial: bool,
    /// The record is one of the zone itself.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub apex: bool,
    /// How many nodes the cluster has, where `nodes` says which of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub of: Option<usize>,
    /// For how many seconds resolvers remember that there is no such record, where one side has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unknown_for: Option<u32>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum PublicThing {
    /// A host of a site: "https://blog.example.org/".
    Site {
        url: String,
    },
    /// One value of a DNS record.
    Record {
        rtype: String,
        /// Without the dot at its end.
        name: String,
        value: String,
        ttl: u32,
    },
    /// A port that everyone may connect to: "5432/tcp", "6000:6010/udp".
    Port {
        port: String,
    },
    Certificate {
        name: String,
        hosts: Vec<String>,
    },
    /// `allow` or `auth` of a site or forward that is there before and after.
    Guard {
        /// "blog.example.org/admin", "port 25/tcp".
        of: String,
    },
    /// A preview's JSON has these in a list of their own.
    #[schemars(skip)]
    Shown(ShownChange),
}

/// Something that a component shows, such as an application's version.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct ShownChange {
    /// "stack shop".
    pub what: String,
    pub change: ShownChangeKind,
    /// "1.4.2", "1.4.1 → 1.4.2", "(its data stays)"; may be empty.
    pub detail: String,
}

#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
pub enum ShownChangeKind {
    Removed,
    Changed,
    Added,
}

impl PublicChange {
    pub fn shown(&self) -> Option<&ShownChange> {
        match &self.what {
            PublicThing::Shown(shown) => Some(shown),
            _ => None,
        }
    }
}

impl From<ShownChange> for PublicChange {
    fn from(shown: ShownChange) -> Self {
        Self {
            added: shown.change != ShownChangeKind::Removed,
            what: PublicThing::Shown(shown),
            nodes: Vec::new(),
            at: None,
            extent: Extent::default(),
        }
    }
}

impl ShownChange {
    pub fn among(changes: &[PublicChange]) -> Vec<Self> {
        changes
            .iter()
            .filter_map(PublicChange::shown)
            .cloned()
            .collect()
    }

    /// "stack shop 1.4.1 → 1.4.2"
    pub fn text(&self) -> String {
        let text = format!("{} {}", self.what, self.detail);
        text.trim_end().to_owned()
    }
}

/// Where a site's application must listen.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SitePort {
    pub site: String,
    pub port: u16,
    pub nodes: Vec<NodeName>,
}
