//! The sites whose visitors may fail a roll, as `traffic::gate` has chosen them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_model::model::traffic::TrafficPolicy;
use windlass_model::release::RequestCounter;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrafficGate {
    pub edges: BTreeMap<NodeName, RequestCounter>,
    pub sites: BTreeMap<Label, GatedSite>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GatedSite {
    pub policy: TrafficPolicy,
    pub stack: Option<String>,
    /// Its stack changes, so a request meets the release at its instance.
    pub at_instances: bool,
    /// Its definition changes, so a request meets the release at its edge.
    pub at_edges: bool,
    /// Its stack runs a job in the first turn, which may break the former version too.
    pub migrates: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared: Option<SharedPart>,
    /// Prints the last error in its stack's log.
    pub error_script: Option<String>,
}

/// What the old and the new container of a trial have in common, so that a release can break both.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SharedPart {
    /// A database, or any other service that they may use.
    State,
    /// A service of the application that they are declared to call.
    Code,
}
