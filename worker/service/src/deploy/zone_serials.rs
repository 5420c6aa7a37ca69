//! Reads a zone's serial from its other servers before a node serves the zone for the first time.
//! Those servers ignore every smaller serial, so the new node must continue from theirs.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use futures_util::future::join_all;
use windlass_adapters::ports::Prober;
use windlass_engine::plan::{ChangeKind, Plan};
use windlass_model::collect::CollectMap as _;
use windlass_model::gate::Probe;
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::model::names::DomainName;
use windlass_model::release::{Bundle, FileMeta};

/// Adds to each turn the served serials of the zone files that are new on its node.
pub async fn add_known_serials(plan: &mut Plan, bundle: &Bundle, prober: &impl Prober) {
    let mut found: BTreeMap<NodeName, BTreeMap<NodePath, u32>> = BTreeMap::new();
    for (node, turn) in &plan.turns {
        let Some(release) = bundle.releases.get(node) else {
            continue;
        };
        let is_new = |kind| kind == ChangeKind::Create;
        let new = turn
            .changes
            .iter()
            .filter(|it| it.serial && is_new(it.kind));
        let queries = new.filter_map(|change| {
            let zone = zone(&change.path, release.meta.files.get(&change.path)?)?;
            let servers = servers(plan, bundle, node, &zone);
            Some(async move {
                let serials = servers
                    .into_iter()
                    .map(|server| prober.serial(server, &zone));
                let serials = join_all(serials).await.into_iter().flatten();
                Some((change.path.clone(), serials.reduce(later)?))
            })
        });
        let serials = join_all(queries).await.into_iter().flatten().collect_map();
        found.insert(node.clone(), serials);
    }
    for (node, serials) in found {
        if let Some(turn) = plan.turns.get_mut(&node) {
            turn.serials = serials;
        }
    }
}

/// The zone definition that the file was rendered from. With several, the one that its path names.
fn zone(path: &NodePath, file: &FileMeta) -> Option<String> {
    let inputs = file.inputs.iter();
    let zones = inputs.filter_map(|input| input.strip_prefix("zones/")?.strip_suffix(".yaml"));
    // A file may have another spelling of its zone's name.
    let names = zones.filter_map(|zone| zone.parse::<DomainName>().ok());
    let mut zones: Vec<String> = names.map(String::from).collect();
    if zones.len() > 1 {
        zones.retain(|zone| path.as_str().contains(zone));
    }
    zones.into_iter().max_by_key(String::len)
}

/// The name servers that other nodes' gates query for the zone. A node without a release serves
/// nothing yet.
fn servers(plan: &Plan, bundle: &Bundle, own: &NodeName, zone: &str) -> BTreeSet<SocketAddr> {
    let is_empty = |node| plan.turns.get(node).is_some_and(|turn| turn.base.is_none());
    let others = bundle.releases.iter();
    let others = others.filter(|(node, _)| *node != own && !is_empty(*node));
    let gates = others.flat_map(|(_, release)| &release.meta.gates);
    let servers = gates.filter_map(|gate| match &gate.probe {
        Probe::Dns {
            server,
            name,
            rtype,
            ..
        } if name == zone && rtype == "SOA" => Some(*server),
        _ => None,
    });
    servers.collect()
}

/// Serials wrap around (RFC 1982).
fn later(one: u32, other: u32) -> u32 {
    if other.wrapping_sub(one) < 1 << 31 {
        other
    } else {
        one
    }
}

#[cfg(test)]
mod tests {
    use super::later;

    #[test]
    fn the_later_serial_may_be_the_smaller_number() {
        assert_eq!(later(2_026_122_203, 2_026_122_201), 2_026_122_203);
        assert_eq!(later(2_026_122_201, 2_026_122_203), 2_026_122_203);
        assert_eq!(later(u32::MAX, 3), 3);
        assert_eq!(later(3, u32::MAX), 3);
    }
}
