//! A TCP port that is open.

use windlass_model::finding::{Finding, Location};
use windlass_model::gate::Probe;
use windlass_model::model::names::Label;
use windlass_model::model::scalars::Port;
use windlass_model::yaml::At;

use super::kind::{GateKind, ResolvedProbe};
use super::node::GateNode;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TcpGate {
    pub port: At<Port>,
    pub on: Option<At<Label>>,
}

impl GateKind for TcpGate {
    fn place(&self, file: &str) -> Option<Location> {
        Some(self.port.location(file))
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
        let connect = node.socket(self.on.as_ref(), &self.port, self.port.get())?;
        let label = format!("{connect} is open");
        Ok(vec![ResolvedProbe::new(label, Probe::Tcp { connect })])
    }
}
