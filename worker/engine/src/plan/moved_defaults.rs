//! Finds fallbacks that an added definition takes from other clients.

use std::collections::BTreeSet;

use serde_json::Value;
use windlass_model::codes::plan::DEFAULT_MOVES;
use windlass_model::finding::Finding;
use windlass_model::model::http_routing::{Routing, reach};
use windlass_model::model::names::Label;
use windlass_model::model::record_set::{RecordSet, upwards};
use windlass_model::model::{Defined, Model, RecordType, Site, derive};

/// A name with one of these needs no wildcard.
const ANSWERING: [RecordType; 4] = [
    RecordType::A,
    RecordType::Aaaa,
    RecordType::Cname,
    RecordType::Ns,
];

pub(super) fn find(old: &Model, new: &Model) -> Vec<Finding> {
    let mut found = hidden_wildcards(old, new);
    found.extend(default_certificate(old, new));
    found
}

fn secure_sites(model: &Model) -> impl Iterator<Item = (&Label, &Defined<Site>)> {
    let sites = model.sites.iter();
    sites.filter(|(_, site)| site.certificate().is_some() && site.held().next().is_some())
}

/// haproxy's variable, as the cluster or any node sets it.
fn default_site(model: &Model) -> Option<&str> {
    let of_cluster = model.cluster.components.get("haproxy").map(|it| &it.vars);
    let of_nodes = model
        .nodes
        .values()
        .filter_map(|node| node.vars.get("haproxy")?.as_object());
    let name = of_nodes
        .chain(of_cluster)
        .find_map(|vars| vars.get("default_site")?.as_str());
    name.filter(|name| !name.is_empty())
}

/// The certificate, and options such as `verify required`.
fn handshake(site: &Site) -> (Option<&Label>, Option<&Value>) {
    let options = site.vars.get("haproxy").and_then(|it| it.get("crt_list"));
    (
        site.certificate().map(|it| &it.value),
        options.map(|it| &it.value),
    )
}

/// HAProxy falls back on the first line of its crt-list, which is sorted by the sites' names.
fn default_certificate(old: &Model, new: &Model) -> Option<Finding> {
    let chosen = default_site(old);
    let (former_name, _) =
        secure_sites(old).find(|(name, _)| chosen.is_none_or(|it| it == name.as_str()))?;
    let (_, former) = secure_sites(new).find(|(name, _)| *name == former_name)?;
    let (name, site) = secure_sites(new).next()?;
    if default_site(new).is_some() || handshake(site) == handshake(former) {
        return None;
    }
    let message = format!(
        "the default certificate, for clients without a known server name (SNI), moves from the site {former_name} to {name}"
    );
    let hint = format!(
        "to keep it, set `components: {{ haproxy: {{ vars: {{ default_site: {former_name} }} }} }}` in cluster.yaml"
    );
    let at = site.place(site.tls.as_ref()?);
    Some(Finding::warning(DEFAULT_MOVES, message).at(at).hint(hint))
}

/// A wildcard stops answering for a name that gets any record, or a name below it (RFC 4592).
fn hidden_wildcards(old: &Model, new: &Model) -> Vec<Finding> {
    let mut records = new.zones.values().flat_map(|zone| &zone.records);
    if !records.any(|record| record.name.starts_with('*')) {
        return Vec::new();
    }
    let (before, after) = (derive::zones(old), derive::zones(new));
    let mut found = Vec::new();
    for (zone, sets) in &after {
        let Some(old_sets) = before.get(zone) else {
            continue;
        };
        found.extend(hidden_mail_routes(zone.as_str(), old_sets, sets));
        let mut known = BTreeSet::from_iter(old_sets.iter().flat_map(|set| upwards(&set.name)));
        for set in sets {
            for owner in upwards(&set.name).filter(|owner| !owner.contains(['_', '*'])) {
                if known.insert(owner)
                    && let Ok(host) = format!("{owner}.{zone}").parse()
                    && !sets
                        .iter()
                        .any(|it| it.name == owner && ANSWERING.contains(&it.kind))
                    && reach(new, &after, &host) != Routing::Elsewhere
                    && reach(old, &before, &host) != Routing::Nowhere
                {
                    let message =
                        format!("this hides the wildcard from {host}, which loses its address");
                    let finding = Finding::warning(DEFAULT_MOVES, message).at(set.from.clone());
                    found.push(finding.hint("if the name is in use, give it address records"));
                }
            }
        }
    }
    found
}

/// A new name no longer gets the MX records of the wildcard at its closest existing ancestor.
fn hidden_mail_routes(zone: &str, old: &[RecordSet], new: &[RecordSet]) -> Vec<Finding> {
    let routed = |sets: &[RecordSet]| -> BTreeSet<String> {
        let sets = sets.iter().filter(|set| set.kind == RecordType::Mx);
        sets.map(|set| set.name.clone()).collect()
    };
    let (routed_before, mut settled) = (routed(old), routed(new));
    let known = BTreeSet::from_iter(old.iter().flat_map(|set| upwards(&set.name)));
    let mut found = Vec::new();
    for set in new {
        let name = set.name.as_str();
        if known.contains(name) || name.contains(['_', '*']) || set.kind == RecordType::Ns {
            continue;
        }
        let ancestor = upwards(name).find(|it| *it != "@" && known.contains(it));
        let wildcard = ancestor.map_or_else(|| "*".to_owned(), |it| format!("*.{it}"));
        if routed_before.contains(&wildcard) && settled.insert(name.to_owned()) {
            let message = format!("this hides the wildcard's MX records from {name}.{zone}");
            let finding = Finding::warning(DEFAULT_MOVES, message).at(set.from.clone());
            found.push(finding.hint("if the name receives mail, give it MX records"));
        }
    }
    found
}
