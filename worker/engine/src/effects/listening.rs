//! Finds where the applications of sites must begin to listen.

use std::collections::BTreeSet;

use windlass_model::ids::NodeName;
use windlass_model::model::{Model, host_keys};

use super::change::SitePort;

/// Sites whose application must listen where none had to before: new sites, another port, another
/// node.
pub fn new_ports(base: &Model, result: &Model) -> Vec<SitePort> {
    let renamed = base.renamed_in(result);
    let mut before: BTreeSet<(&NodeName, u16)> = BTreeSet::new();
    for site in base.sites.values().filter(|site| !site.is_closed()) {
        let Some(port) = site.port else { continue };
        let nodes = base.instances(site).into_iter();
        let nodes = nodes.filter(|name| !is_replaced(base, result, name));
        let nodes = nodes.map(|name| renamed.get(name).unwrap_or(name));
        before.extend(nodes.map(|name| (name, port.get())));
    }
    let sites = result.sites.iter().filter_map(|(name, site)| {
        let port = site.port.filter(|_| !site.is_closed())?.get();
        let nodes = result.instances(site).into_iter();
        let new = nodes.filter(|node| !before.contains(&(*node, port)));
        let nodes: Vec<NodeName> = new.cloned().collect();
        (!nodes.is_empty()).then(|| SitePort {
            site: name.to_string(),
            port,
            nodes,
        })
    });
    sites.collect()
}

/// Whether another machine has taken the node's name: no host key is the same.
fn is_replaced(base: &Model, result: &Model, name: &NodeName) -> bool {
    let (Some(old), Some(new)) = (base.nodes.get(name), result.nodes.get(name)) else {
        return false;
    };
    host_keys(old).is_disjoint(&host_keys(new))
}
