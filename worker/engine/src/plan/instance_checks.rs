//! How the edges and the nodes themselves probe each instance of a site.

use std::collections::BTreeMap;
use std::net::IpAddr;

use serde_json::Value;
use windlass_model::collect::CollectMap as _;
use windlass_model::gate::HealthRequest;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::{Model, Node, Site, held_address, peer_address};
use windlass_render::component::Components;

/// The variable in which an edge's component says where its node's own instances listen.
const LOCAL_ADDRESS: &str = "local_address";

/// With the default, a plan probes no single instances.
#[derive(Debug, Clone, Default)]
pub struct InstanceChecks {
    /// By the name of the site.
    pub(super) health: BTreeMap<String, SiteCheck>,
    /// (edge node, serving node) → where the first reaches the second.
    pub(super) routes: BTreeMap<(NodeName, NodeName), IpAddr>,
    /// Where each node reaches its own instances.
    pub(super) local: BTreeMap<NodeName, IpAddr>,
}

#[derive(Debug, Clone)]
pub(super) struct SiteCheck {
    pub(super) request: HealthRequest,
    /// The site has proxy lines of its own, such as `send-proxy`, so a plain request may fail
    /// although the instance is healthy.
    pub(super) is_custom: bool,
}

impl InstanceChecks {
    /// Without `components`, their variables' defaults are not known, and neither are shims.
    pub fn new(model: &Model, components: Option<&Components>) -> Self {
        let edges = components.map_or_else(
            || Components::default().proxies(model),
            |components| components.proxies(model),
        );
        let mut checks = Self::default();
        for (name, node) in &model.nodes {
            let routes: Vec<(&NodeName, IpAddr)> = edges
                .iter()
                .filter_map(|edge| Some((*edge, peer_address(model, edge, name)?)))
                .collect();
            let local = if edges.contains(&name) {
                local_address(model, node, components)
            } else {
                routes.first().map(|(_, dialled)| held(node, *dialled))
            };
            checks.local.extend(local.map(|ip| (name.clone(), ip)));
            let pair = |(edge, ip): (&NodeName, IpAddr)| ((edge.clone(), name.clone()), ip);
            checks.routes.extend(routes.into_iter().map(pair));
        }
        checks.health = model
            .sites
            .iter()
            .filter(|(_, site)| !site.is_closed())
            .filter_map(|(name, site)| Some((name.to_string(), site_check(model, site)?)))
            .collect_map();
        checks
    }

    /// Whether `from` asks the instance on `node` at another address or for another answer than
    /// in `base`. If that fails before the roll, it does not show that the instance was down.
    pub(super) fn changes_probe(
        &self,
        base: &Self,
        site: &str,
        from: &NodeName,
        node: &NodeName,
    ) -> bool {
        let probe = |checks: &Self| {
            let request = &checks.health.get(site)?.request;
            let address = if from == node {
                checks.local.get(node)
            } else {
                checks.routes.get(&(from.clone(), node.clone()))
            };
            Some((*address?, request.scheme, request.statuses.clone()))
        };
        probe(base).is_some_and(|before| Some(before) != probe(self))
    }
}

/// The address before NAT.
fn held(node: &Node, dialled: IpAddr) -> IpAddr {
    node.addresses
        .iter()
        .find(|(_, address)| address.value == dialled)
        .and_then(|(network, _)| held_address(node, network))
        .unwrap_or(dialled)
}

/// `None` where the variable is set to something else than an IP address.
fn local_address(model: &Model, node: &Node, components: Option<&Components>) -> Option<IpAddr> {
    let is_carrier = |name: &str| {
        let folder = components.and_then(|components| components.get(name));
        folder.is_none_or(|folder| !folder.definition.carries.is_empty())
    };
    let of_node = node
        .vars
        .iter()
        .filter_map(|(name, vars)| Some((name.as_str(), vars.as_object()?)));
    let of_cluster = model.cluster.components.iter();
    let of_cluster = of_cluster.map(|(name, entry)| (ComponentName::as_str(name), &entry.vars));
    let defaults = components
        .into_iter()
        .flat_map(Components::iter)
        .map(|folder| (folder.name().as_str(), &folder.definition.vars));
    let written = of_node
        .chain(of_cluster)
        .chain(defaults)
        .filter(|(name, _)| is_carrier(name))
        .find_map(|(_, vars)| vars.get(LOCAL_ADDRESS).and_then(Value::as_str));
    let text = written.unwrap_or("127.0.0.1");
    text.trim_matches(['[', ']']).parse().ok()
}

/// As `routes` describes the check to the edge.
fn site_check(model: &Model, site: &Site) -> Option<SiteCheck> {
    let host = site.main_host().or_else(|| site.hosts.first())?;
    let written = site.health.status.iter().map(|status| status.value);
    let request = HealthRequest {
        scheme: site.scheme.value,
        host: host.example().to_string(),
        path: site.health_path().to_owned(),
        forwarded_https: model.holder(site, host).tls.is_some(),
        statuses: written.filter(|_| !site.takes_any_answer()).collect(),
    };
    Some(SiteCheck {
        request,
        is_custom: !site.vars.is_empty(),
    })
}

#[cfg(test)]
mod tests {
    use windlass_model::model::example;

    use super::*;

    #[test]
    fn a_shim_asks_instances_like_an_edge_node() {
        let on = "components: { proxy: { on: all } }\norder:";
        let mut snapshot = example::edited("cluster.yaml", "order:", on);
        let proxy = "name: proxy\non: { role: edge }\ncarries: [http]\n";
        example::put(&mut snapshot, "components/proxy/component.yaml", proxy);
        let model = windlass_model::model::load(&snapshot).model.unwrap();
        let components = windlass_render::component::load(&snapshot).0;
        let pair: (NodeName, NodeName) = ("homelab".parse().unwrap(), "vps1".parse().unwrap());
        let checks = InstanceChecks::new(&model, Some(&components));
        assert!(checks.routes.contains_key(&pair));
        assert!(checks.local[&pair.0].is_loopback());
        assert!(!InstanceChecks::new(&model, None).routes.contains_key(&pair));
    }
}
