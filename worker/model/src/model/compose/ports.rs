//! A service's `ports`.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::RangeInclusive;

use super::keys;
use super::reader::{StackReader, items};
use super::stack::{PublishedPort, Service};
use super::units::Unit;
use crate::codes::definitions as codes;
use crate::yaml::Written;

/// Each costs a proxy process and firewall rules on the node.
const MOST_PORTS: usize = 256;

struct Mapping {
    has_address: bool,
    published: Option<RangeInclusive<u16>>,
    target: RangeInclusive<u16>,
    protocol: &'static str,
}

const MAPPING: Unit<Mapping> = Unit {
    parse: mapping,
    hint: "write `\"9001:80\"`, `\"9001:53/udp\"`, or two ranges of equal length: `\"9001-9003:81-83\"`",
};

fn range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let (first, last) = (first.parse().ok()?, last.parse().ok()?);
    (0 < first && first <= last).then_some(first..=last)
}

fn mapping(text: &str) -> Option<Mapping> {
    let (numbers, protocol) = text.split_once('/').unwrap_or((text, "tcp"));
    let mut protocols = ["tcp", "udp"].into_iter();
    let mut parts = numbers.rsplitn(3, ':');
    let target = range(parts.next()?)?;
    let published = match parts.next() {
        None | Some("" | "0") => None,
        Some(ports) => Some(range(ports).filter(|ports| ports.len() == target.len())?),
    };
    let address = parts.next().filter(|address| !address.is_empty());
    if let Some(address) = address {
        address.trim_matches(['[', ']']).parse::<IpAddr>().ok()?;
    }
    Some(Mapping {
        has_address: address.is_some(),
        published,
        target,
        protocol: protocols.find(|known| known.eq_ignore_ascii_case(protocol))?,
    })
}

fn entry(reader: &mut StackReader<'_>, item: &Written) -> Option<Mapping> {
    if !item.is_map() {
        let text = reader.text(item)?;
        return reader.parse(&text, &MAPPING);
    }
    reader.check_keys(item, &keys::PORT);
    let [address, published, protocol] = ["host_ip", "published", "protocol"]
        .map(|key| reader.field(item, key).map(|text| text.value));
    let text = format!(
        "{}{}:{}/{}",
        address.map(|address| address + ":").unwrap_or_default(),
        published.unwrap_or_default(),
        reader.required(item, "target")?,
        protocol.as_deref().unwrap_or("tcp")
    );
    reader.parse(&item.with(text), &MAPPING)
}

pub(super) fn read(reader: &mut StackReader<'_>, node: &Written, service: &mut Service) {
    for item in items(node, "ports") {
        let Some(mapping) = entry(reader, item) else {
            continue;
        };
        let Some(published) = mapping.published else {
            let message = "this port is not published, because no port of the node is named";
            let hint = format!(
                "write `\"9001:{}\"` if a site should use it",
                mapping.target.start()
            );
            reader.warn(codes::STACK_IGNORED, item, message, &hint);
            continue;
        };
        if mapping.has_address && !std::mem::replace(&mut reader.state.told_of_address, true) {
            let message = "addresses in `ports` have no effect: the firewall closes every published port to the outside";
            let hint = "remove the address; a site or a forward lets clients in";
            reader.warn(codes::STACK_IGNORED, item, message, hint);
        }
        reader.state.ports += published.len();
        if reader.state.ports > MOST_PORTS {
            let message = format!("the stack publishes more than {MOST_PORTS} ports");
            let hint = "narrow the range, or replace `ports` with `network_mode: host`";
            return reader.error(codes::STACK_LIMIT, item, &message, hint);
        }
        for (published, target) in published.zip(mapping.target) {
            let port = item.with(PublishedPort {
                published,
                target,
                protocol: mapping.protocol,
            });
            if !service.ports.contains(&port) {
                service.ports.push(port);
            }
        }
    }
    check_repeated(reader, service);
}

/// In host mode, Docker keeps one binding for each port of a task's container.
fn check_repeated(reader: &mut StackReader<'_>, service: &Service) {
    let mut seen = BTreeSet::new();
    for port in &service.ports {
        if !seen.insert((port.target, port.protocol)) {
            let message = "this container port is published twice, and Swarm opens only one";
            let hint = "keep one entry; a forward can lead several public ports to it";
            reader.warn(codes::STACK_IGNORED, port, message, hint);
        }
    }
}
