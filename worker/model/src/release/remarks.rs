//! What components have to say to the reader of a plan or preview: `offers.shows` and
//! `offers.cautions`. No release depends on it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::ids::NodeName;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Remarks {
    /// By `what`, over all nodes.
    pub shows: BTreeMap<String, ShownThing>,
    /// Node → path → texts.
    pub cautions: BTreeMap<NodeName, BTreeMap<String, BTreeSet<String>>>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownThing {
    /// Nodes may differ.
    pub values: BTreeSet<String>,
    /// What to say when it goes.
    pub removed: Option<String>,
}
