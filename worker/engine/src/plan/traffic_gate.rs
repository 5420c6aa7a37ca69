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
    /// Its stack has a job or an internal service, whose change may break the former version too.
    pub migrates: bool,
    /// Prints the last error in its stack's log.
    pub error_script: Option<String>,
}
