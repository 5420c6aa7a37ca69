//! A TCP port that must not be reachable from the worker.

use windlass_model::finding::{Finding, Location};
use windlass_model::gate::Probe;
use windlass_model::model::names::Label;
use windlass_model::model::scalars::Port;
use windlass_model::yaml::At;

use super::kind::{GateKind, ResolvedProbe};
use super::node::GateNode;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ClosedGate {
    pub tcp: At<Port>,
    pub on: Option<At<Label>>,
}

impl GateKind for ClosedGate {
    fn place(&self, file: &str) -> Option<Location> {
        Some(self.tcp.location(file))
    }

    fn broken_rule(&self) -> Option<&'static str> {
        None
    }

    fn templates(&self) -> Vec<(&'static str, &At<String>)> {
        Vec::new()
    }

    fn expectations(&self) -> Vec<(String, At<String>)> {
        Vec::new()
    }

    fn resolve(&self, node: &GateNode<'_>) -> Result<Vec<ResolvedProbe>, Finding> {
        let connect = node.socket(self.on.as_ref(), &self.tcp, self.tcp.get())?;
        let label = format!("{connect} is closed");
        Ok(vec![ResolvedProbe::new(label, Probe::Closed { connect })])
    }
}
