//! A command on the node that succeeds.

use windlass_model::finding::{Finding, Location};
use windlass_model::gate::Probe;
use windlass_model::yaml::At;

use super::kind::{GateKind, ResolvedProbe};
use super::node::GateNode;

/// A command that has not ended after so many seconds has failed.
const TIMEOUT: u32 = 30;

impl GateKind for At<String> {
    fn place(&self, file: &str) -> Option<Location> {
        Some(self.location(file))
    }

    fn templates(&self) -> Vec<(&'static str, &At<String>)> {
        vec![("command", self)]
    }

    fn broken_rule(&self) -> Option<&'static str> {
        None
    }

    fn expectations(&self) -> Vec<(String, Self)> {
        Vec::new()
    }

    fn resolve(&self, node: &GateNode<'_>) -> Result<Vec<ResolvedProbe>, Finding> {
        let run = node.rendering.text("command")?;
        let line = run.lines().map(str::trim).find(|line| !line.is_empty());
        let label = line.unwrap_or_default().chars().take(60).collect();
        let command = Probe::Command {
            run,
            timeout: TIMEOUT,
        };
        Ok(vec![ResolvedProbe::new(label, command)])
    }
}
