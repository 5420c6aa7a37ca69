//! Ports that a component opens for something else, because a variable of the owner says so. An older
//! copy of the component opened them too, and did not say it: that it begins to is no change.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::Model;
use windlass_model::model::ports::PortRange;
use windlass_model::release::OfferedPort;

#[derive(Debug, Clone)]
pub(super) struct Permissions {
    /// By node and port.
    given: BTreeMap<(NodeName, String), ComponentName>,
    /// Components that say what they offer.
    telling: BTreeSet<ComponentName>,
    /// The owner's variables of components, for all nodes and for each.
    of_cluster: BTreeMap<ComponentName, Map<String, Value>>,
    of_nodes: BTreeMap<NodeName, Map<String, Value>>,
}

impl Permissions {
    pub(super) fn new(model: &Model, offered: &[OfferedPort]) -> Self {
        let is_given = |port: &&OfferedPort| {
            let file = port.at.file.as_str();
            !port.listens && (file == "cluster.yaml" || file.starts_with("nodes/"))
        };
        let given = offered.iter().filter(is_given);
        let given = given.map(|port| ((port.node.clone(), port.port()), port.component.clone()));
        let components = model.cluster.components.iter();
        let nodes = model.nodes.iter();
        Self {
            given: given.collect_map(),
            telling: offered.iter().map(|port| port.component.clone()).collect(),
            of_cluster: components
                .map(|(name, own)| (name.clone(), own.vars.clone()))
                .collect_map(),
            of_nodes: nodes
                .map(|(name, node)| (name.clone(), node.vars.clone()))
                .collect_map(),
        }
    }

    /// Whether the same variables open the port on the other side, where the component does not say
    /// what it offers. `there` is the node's name on that side.
    pub(super) fn is_untold_in(
        &self,
        other: &Self,
        node: &NodeName,
        there: &NodeName,
        port: PortRange,
    ) -> bool {
        let Some(component) = self.given.get(&(node.clone(), port.to_string())) else {
            return false;
        };
        !other.telling.contains(component)
            && self.variables(node, component) == other.variables(there, component)
    }

    fn variables(
        &self,
        node: &NodeName,
        component: &ComponentName,
    ) -> (Option<&Map<String, Value>>, Option<&Value>) {
        let of_node = self.of_nodes.get(node);
        let of_node = of_node.and_then(|own| own.get(component.as_str()));
        (self.of_cluster.get(component), of_node)
    }
}
