//! Finds the hosts that still resolve to an edge after it has died.

use std::collections::BTreeSet;

use windlass_model::ids::NodeName;
use windlass_model::model::dns_failover::{FailoverZone, FixedAddresses, is_bare_domain};
use windlass_model::model::http_routing::{Routing, Zones, reach};
use windlass_model::model::names::{HostName, is_under};
use windlass_model::model::{Model, RecordType, derive, zone_of};

use super::plan::with_role;

/// For the loss of any edge, or of `only` that node. Records at a DNS provider are taken to be
/// those that `doctor --dns` expects.
pub(super) fn hosts<'a>(model: &'a Model, only: Option<&NodeName>) -> BTreeSet<&'a str> {
    let edges = with_role(model, model.cluster.edge.role.as_str());
    // The loss of the only edge is an outage, whatever DNS answers.
    if edges.len() < 2 || only.is_some_and(|node| !edges.contains(&node)) {
        return BTreeSet::new();
    }
    let has_aliases = model.cluster.edge.aliases.is_some() && FailoverZone::of(model).is_some();
    let zones = derive::zones(model);
    let aliased = aliased(model, &zones);
    let mut found = BTreeSet::new();
    let sites = model.sites.values();
    for (site, host) in sites.flat_map(|site| site.held().map(move |host| (site, host))) {
        let Ok(example) = host.example().parse::<HostName>() else {
            continue;
        };
        let name = host.as_str();
        let stays = match reach(model, &zones, &example) {
            Routing::Ways(ways) => {
                let mut nodes = ways.iter().filter_map(|way| way.node.as_ref());
                let is_probed = zone_of(model, &example)
                    .is_some_and(|(_, zone)| FixedAddresses::of(model, zone).is_none());
                !is_probed
                    && !aliased.contains(name)
                    && nodes.any(|node| only.is_none_or(|only| only == node))
            }
            Routing::Elsewhere => {
                name.contains('.') && (!has_aliases || !site.dns.manage || is_bare(model, name))
            }
            Routing::Nowhere => false,
        };
        found.extend(stays.then_some(name));
    }
    found
}

/// The names that the cluster's zones make CNAMEs into `edge.aliases`.
fn aliased(model: &Model, zones: &Zones<'_>) -> BTreeSet<String> {
    let Some(domain) = &model.cluster.edge.aliases else {
        return BTreeSet::new();
    };
    let is_alias = |target: &String| is_under(target.trim_end_matches('.'), domain.as_str());
    zones
        .iter()
        .flat_map(|(zone, sets)| sets.iter().map(move |set| (zone, set)))
        .filter(|(_, set)| set.kind == RecordType::Cname && set.values.iter().any(is_alias))
        .map(|(zone, set)| format!("{}.{zone}", set.name))
        .collect()
}

/// Whether the host is the apex of its zone, which cannot be a CNAME.
fn is_bare(model: &Model, host: &str) -> bool {
    is_under(model.cluster.domain.as_str(), host) || is_bare_domain(host)
}
