//! What the repository defines: where each component runs, and what it depends on.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::http_routing::{Routing, reach};
use windlass_model::model::names::HostName;
use windlass_model::model::{Model, address_of, derive, published_address};
use windlass_render::component::Components;

use super::backup_layout::awaiting_backups;
use crate::report::site_health::SiteAnswer;

/// The sites' hosts for which the cluster's own zones have addresses.
pub type PublishedHosts = BTreeMap<String, BTreeSet<IpAddr>>;

#[derive(Debug)]
pub struct HealthTopology {
    pub model: Arc<Model>,
    pub order: Vec<NodeName>,
    /// What an operator types to log in.
    pub(super) logins: BTreeMap<NodeName, String>,
    pub published: PublishedHosts,
    /// Of the components that have something to monitor.
    pub(super) placement: BTreeMap<ComponentName, Vec<NodeName>>,
    /// Clustered services that need the majority of another, and none of their own.
    pub(super) elected: BTreeSet<ComponentName>,
    /// The names of a new cluster's data that has no backups yet.
    pub(super) awaiting_backups: BTreeSet<String>,
    /// Pairs of a component and one that it depends on.
    dependencies: BTreeSet<(ComponentName, ComponentName)>,
}

impl HealthTopology {
    pub fn new(
        model: Arc<Model>,
        components: &Components,
        logins: BTreeMap<NodeName, String>,
    ) -> Self {
        let (mut placement, mut dependencies) = (BTreeMap::new(), BTreeSet::new());
        for folder in components.iter() {
            let (name, definition) = (folder.name(), &folder.definition);
            if folder.needs_membership_checks() || !definition.units.is_empty() {
                placement.insert(name.clone(), folder.nodes(&model));
            }
            for earlier in &definition.after {
                dependencies.insert((name.clone(), earlier.value.clone()));
            }
            for later in &definition.precedes {
                dependencies.insert((later.value.clone(), name.clone()));
            }
        }
        // Nearly everything comes after the firewall, which says nothing about causes.
        for folder in components.iter() {
            if folder.is_on_all(&model) && folder.definition.members.is_none() {
                dependencies.retain(|(_, earlier)| earlier != folder.name());
            }
        }
        Self {
            order: model.in_order().map(|(name, _)| name.clone()).collect(),
            published: published_hosts(&model),
            awaiting_backups: awaiting_backups(&model, components),
            model,
            logins,
            placement,
            elected: components
                .iter()
                .filter(|folder| folder.elector().is_some())
                .map(|folder| folder.name().clone())
                .collect(),
            dependencies,
        }
    }

    /// Where visitors with IPv6 reach a site that works at its edge's other address.
    pub fn ipv6_socket(&self, answer: &SiteAnswer) -> Option<SocketAddr> {
        let (edge, node) = (
            &self.model.cluster.edge,
            self.model.nodes.get(&answer.node)?,
        );
        let ip = address_of(node, edge.network6.as_ref()?)?;
        let (scheme, rest) = answer.url.split_once("://")?;
        let host = rest.split('/').next().filter(|host| !host.contains(':'))?;
        let is_visited = answer.result.as_ref()?.ok
            && ip.is_ipv6()
            && node.has_role(edge.role.as_str())
            && published_address(&self.model, &answer.node) != Some(ip)
            && self.published.get(host).is_none_or(|all| all.contains(&ip));
        is_visited.then(|| SocketAddr::new(ip, if scheme == "https" { 443 } else { 80 }))
    }

    /// Also true for the component itself.
    pub(super) fn relies_on(&self, component: &ComponentName, other: &ComponentName) -> bool {
        component == other
            || self
                .dependencies
                .contains(&(component.clone(), other.clone()))
    }

    /// A line that runs `command` as root on the node.
    pub(super) fn remote(&self, node: &NodeName, command: &str) -> String {
        let login = self.logins.get(node).cloned();
        let login = login.unwrap_or_else(|| format!("ssh root@{node}"));
        let is_root = login
            .rsplit(' ')
            .next()
            .is_some_and(|to| to.starts_with("root@"));
        format!("{login} {}{command}", if is_root { "" } else { "sudo " })
    }
}

pub fn published_hosts(model: &Model) -> PublishedHosts {
    let zones = derive::zones(model);
    model
        .sites
        .values()
        .flat_map(|site| site.names())
        .filter_map(|name| name.example().parse::<HostName>().ok())
        .filter_map(|host| match reach(model, &zones, &host) {
            Routing::Ways(ways) => Some((
                host.as_str().to_owned(),
                ways.iter().map(|way| way.address).collect(),
            )),
            Routing::Elsewhere | Routing::Nowhere => None,
        })
        .collect_map()
}
