//! What each kind of gate says of itself.

use windlass_model::finding::{Finding, Location};
use windlass_model::gate::Probe;
use windlass_model::ids::NodeName;
use windlass_model::yaml::At;

use super::node::GateNode;

/// A kind of gate, in the form in which components write it.
pub(crate) trait GateKind {
    /// Where it says what it asks.
    fn place(&self, file: &str) -> Option<Location>;

    /// The rule for its keys that it breaks.
    fn broken_rule(&self) -> Option<&'static str>;

    /// Its texts that may hold template expressions, with their keys.
    fn templates(&self) -> Vec<(&'static str, &At<String>)>;

    /// The texts that it looks for in an answer, with their keys. They have the place of the gate.
    fn expectations(&self) -> Vec<(String, At<String>)>;

    /// What it asks of a node; nothing where the node serves nothing of the kind.
    fn resolve(&self, node: &GateNode<'_>) -> Result<Vec<ResolvedProbe>, Finding>;
}

/// A probe with all that its gate says besides.
pub(crate) struct ResolvedProbe {
    /// Without the component and the node.
    pub(crate) label: String,
    pub(crate) probe: Probe,
    /// Nodes that must be ready first.
    pub(crate) needs: Vec<NodeName>,
    /// Seconds for which it must hold at least, whatever the gate says.
    pub(crate) hold: u32,
}

impl ResolvedProbe {
    pub(super) fn new(label: String, probe: Probe) -> Self {
        Self {
            label,
            probe,
            needs: Vec::new(),
            hold: 0,
        }
    }
}
