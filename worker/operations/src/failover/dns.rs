//! The part of `windlass failover enable` that takes a dead edge out of DNS.

use std::collections::BTreeSet;
use std::net::ToSocketAddrs as _;

use anyhow::Result;
use windlass_model::model::dns_failover::{DNS_FAILOVER, FailoverZone, FixedAddresses};
use windlass_model::model::names::is_under;
use windlass_model::model::record_set::relative;
use windlass_model::model::{Model, RecordType, address_of, derive, edge_networks, zone_of};
use windlass_model::pin::CLUSTER;
use windlass_report::report::message::Text;

use crate::checkout::Checkout;
use crate::pins;
use crate::setup::change::RepoChange;
use crate::setup::{dns_records, yaml_edit};

/// Gives the component to the public edges and name servers, unless the cluster has another DNS
/// failover or only one edge.
pub(super) fn enable(session: &Checkout, change: &mut RepoChange) -> Result<()> {
    let model = change.model()?;
    let edge = model.cluster.edge.role.as_str();
    let public = Vec::from_iter(model.nodes.iter().filter(|(_, node)| {
        !node.is_leaving() && edge_networks(&model).any(|it| address_of(node, it).is_some())
    }));
    let edges = public.iter().filter(|(_, node)| node.has_role(edge));
    if edges.count() < 2 || has_other_failover(&model) {
        return Ok(());
    }
    pins::add::add(session, change, vec![DNS_FAILOVER.to_owned()])?;
    for (name, node) in public {
        let is_name_server = model.zones.iter().any(|(domain, zone)| {
            let host = format!("{name}.{domain}");
            model.nodes_of(zone.answering()).contains(&name)
                || zone.nameservers.iter().any(|it| it.as_str() == host)
        });
        if is_name_server || node.has_role(edge) {
            change.edit(&node.file, |text| {
                yaml_edit::append(text, &["roles"], DNS_FAILOVER)
            })?;
        }
    }
    // At a provider, the owner changes the records after the roll.
    if model.zones.is_empty() {
        publish(change)?;
    }
    Ok(())
}

/// Makes the hosts aliases. In the repository's own zones, their targets must be served first.
pub(super) fn publish(change: &mut RepoChange) -> Result<()> {
    let model = change.model()?;
    let is_ours = |zone: &FailoverZone| {
        model
            .zones
            .keys()
            .any(|it| is_under(&zone.name, it.as_str()))
    };
    let is_ready = |zone: &FailoverZone| model.zones.is_empty() || is_ours(zone) || resolves(zone);
    let Some(zone) = FailoverZone::of(&model).filter(is_ready) else {
        return Ok(());
    };
    change.edit(CLUSTER, |text| {
        yaml_edit::set(text, &["edge", "aliases"], &zone.name)
    })
}

/// Whether the owner's resolver leads a name in the zone to one of its nodes.
fn resolves(zone: &FailoverZone) -> bool {
    let found = (format!("www.{}.", zone.name), 0).to_socket_addrs();
    let mut addresses = found.into_iter().flatten();
    addresses.any(|found| zone.servers.values().any(|own| own.contains(&found.ip())))
}

/// The records that the owner must change after `publish`, and the hosts that do not fail over.
pub(super) fn advice(session: &Checkout, model: &Model) -> String {
    let layout = session.console().layout();
    let paragraph = |words: &str| layout.paragraph(&Text::told(words));
    if has_other_failover(model) {
        return String::new();
    }
    if FailoverZone::of(model).is_none() {
        return paragraph("DNS failover needs two edge nodes with public addresses.");
    }
    let needed = dns_records::needed(model);
    let table = dns_records::changes(&layout, &dns_records::without_failover(model), &needed);
    let mut text = String::new();
    if !table.is_empty() {
        text += &paragraph("Make these changes at your DNS provider, in this order:");
        text += &table;
    }
    text += &paragraph("Verify DNS failover with `windlass doctor --dns`.");
    if model.cluster.edge.aliases.is_none() {
        return text
            + &paragraph("Then run `windlass failover enable` again, so that the hosts use it.");
    }
    let hosts = model.sites.values().flat_map(|site| site.held());
    let at_provider = hosts
        .map(|host| host.as_str())
        .filter(|host| needed.contains_key(&((*host).to_owned(), RecordType::A)));
    for (hosts, why) in [
        (
            BTreeSet::from_iter(at_provider),
            ": at a provider only a CNAME fails over, which neither a bare domain nor a site with `dns: { manage: false }` gets. Send visitors to a name such as www, or see `windlass help dns-failover`.",
        ),
        (
            fixed_hosts(model, FixedAddresses::Signed),
            ": in a zone with DNSSEC only a CNAME fails over.",
        ),
        (
            fixed_hosts(model, FixedAddresses::OtherServer),
            ": a name server without the role dns-failover answers with all addresses.",
        ),
    ] {
        if !hosts.is_empty() {
            let start = Text::from("No DNS failover for ").join(Text::list(hosts, usize::MAX));
            text += &layout.paragraph(&start.join(Text::told(why)));
        }
    }
    if !model.zones.is_empty() {
        text += &paragraph(
            "While a zone's primary is down, its hosts fail over, but new records wait.",
        );
    }
    text
}

fn has_other_failover(model: &Model) -> bool {
    model.nodes.values().any(|node| node.has_role("consul-dns"))
        || model.cluster.edge.aliases.is_some() && FailoverZone::of(model).is_none()
}

/// The hosts that are no aliases, in the zones that have this obstacle.
fn fixed_hosts(model: &Model, obstacle: FixedAddresses) -> BTreeSet<&str> {
    let records = derive::zones(model);
    let hosts = model.sites.values().flat_map(|site| site.held());
    let fixed = hosts.filter(|host| {
        zone_of(model, host).is_some_and(|(name, zone)| {
            let owner = relative(host.as_str(), name);
            let mut sets = records.get(name).into_iter().flatten();
            FixedAddresses::of(model, zone) == Some(obstacle)
                && !sets.any(|set| set.name == owner && set.kind == RecordType::Cname)
        })
    });
    fixed.map(|host| host.as_str()).collect()
}

#[cfg(test)]
#[path = "dns_tests.rs"]
mod tests;
