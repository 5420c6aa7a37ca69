//! Finds the uses of container addresses that a file fixes. Swarm assigns others, so nothing would answer.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;

use super::reader::{StackReader, items, short};
use super::units::addresses_in;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Location};
use crate::yaml::{At, Written};

/// Each address in the stack is compared with each subnet.
const MOST_SUBNETS: usize = 64;

pub(super) fn check(reader: &mut StackReader<'_>, document: &Written) {
    let (fixed, subnets) = (fixed(reader, document), subnets(reader, document));
    if fixed.is_empty() && subnets.is_empty() {
        return;
    }
    let mut uses = std::mem::take(&mut reader.state.addresses);
    for path in &reader.state.inputs {
        let text = String::from_utf8_lossy(reader.snapshot.file(path).unwrap_or_default());
        for (number, line) in (1..)
            .zip(text.lines())
            .filter(|(_, line)| !line.trim_start().starts_with('#'))
        {
            uses.extend(
                addresses_in(line).map(|address| (Location::new(path, number, 1), address)),
            );
        }
    }
    let services = entries(document, "services").iter().take(8);
    let services: Vec<_> = services
        .map(|(name, _)| format!("`{}`", short(name)))
        .collect();
    for (at, address) in uses {
        let edit = match (
            fixed.get(&address),
            subnets.iter().find(|subnet| subnet.contains(&address)),
        ) {
            (Some(service), _) => format!("write `{service}` instead"),
            (None, Some(subnet)) if subnet.network() == address => {
                let message =
                    format!("the containers will not be in {subnet}, because `ipam` has no effect");
                let hint = "write `overlay_pool` of the component `swarm` instead, by default 10.85.0.0/16";
                reader.report(
                    Finding::warning(codes::STACK_IGNORED, message)
                        .at(at)
                        .hint(hint),
                );
                continue;
            }
            (None, Some(_)) => {
                format!("write the service's name instead ({})", services.join(", "))
            }
            (None, None) => continue,
        };
        let message = format!(
            "no service will have the address {address}, because Swarm chooses the addresses"
        );
        let hint = format!(
            "{edit}; where only an address will do, publish that service's port, write its node's internal address, and `allow` both in container-firewall"
        );
        reader.report(
            Finding::warning(codes::STACK_IGNORED, message)
                .at(at)
                .hint(hint),
        );
    }
}

fn entries<'n>(map: &'n Written, key: &str) -> &'n [(At<String>, Written)] {
    map.get(key).map_or(&[], |below| below.entries())
}

/// The service of each fixed address.
fn fixed(reader: &mut StackReader<'_>, document: &Written) -> BTreeMap<IpAddr, String> {
    let mut found = BTreeMap::new();
    for (name, service) in entries(document, "services") {
        for (_, attachment) in entries(service, "networks") {
            for key in ["ipv4_address", "ipv6_address"] {
                let address = reader
                    .ignored(attachment, key)
                    .and_then(|text| text.parse::<IpAddr>().ok());
                found.extend(address.map(|address| (address, short(name))));
            }
        }
    }
    found
}

fn subnets(reader: &mut StackReader<'_>, document: &Written) -> Vec<IpNet> {
    let ipams = entries(document, "networks")
        .iter()
        .filter_map(|(_, network)| network.get("ipam"));
    let pools = ipams
        .flat_map(|ipam| items(ipam, "config"))
        .take(MOST_SUBNETS);
    pools
        .filter_map(|pool| reader.ignored(pool, "subnet")?.parse().ok())
        .collect()
}
