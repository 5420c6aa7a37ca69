//! Warns of a name that a zone delegates to its own nodes, where neither the repository nor a
//! component has a zone of that name: the nodes would refer resolvers to themselves.

use std::collections::BTreeSet;

use windlass_model::codes::definitions as codes;
use windlass_model::finding::Finding;
use windlass_model::model::record_set::relative;
use windlass_model::model::{Model, RecordType, rdata, spelling};

/// Entries have `name`.
pub(super) const LIVE_ZONES: &str = "live_zones";

/// `live`: the zones that components keep on the name servers.
pub fn without_zone(model: &Model, live: impl Iterator<Item = String>) -> Vec<Finding> {
    let live: BTreeSet<String> = live.filter_map(|name| spelling::absolute(&name)).collect();
    let mut findings = Vec::new();
    for (name, zone) in &model.zones {
        let is_node = |value: &str| {
            let server = rdata::rdata(RecordType::Ns, value, name).ok();
            server
                .and_then(|server| server.target)
                .is_some_and(|server| {
                    zone.nameservers.iter().any(|it| it.as_str() == server.name)
                        && model.nodes.contains_key(&*relative(&server.name, name))
                })
        };
        for record in zone.records_of(RecordType::Ns) {
            let Ok(below) = rdata::owner(&record.name, RecordType::Ns, name) else {
                continue;
            };
            let is_served = model.zones.contains_key(&*below) || live.contains(&below);
            if is_served || !record.values().all(|value| is_node(value)) {
                continue;
            }
            let message = format!("{below} is delegated to nodes that have no such zone");
            let finding = Finding::warning(codes::DELEGATION, message).at(zone.place(&record.name));
            findings.push(finding.hint(format!("add zones/{below}.yaml, or remove the record")));
        }
    }
    findings
}
