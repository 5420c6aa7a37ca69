//! Addresses in a mesh that are no node's: each device has its own, and each target has a machine.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use tera::Value;
use windlass_model::codes::components as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::model::Model;

use super::inputs::Inputs;
use super::offer_rules::field;

/// Entries have `name`, `network` and `address`.
pub(super) const LIST: &str = "devices";

/// By address: the name of the node or device that has it.
type Holders = BTreeMap<IpAddr, String>;

pub(super) fn check(inputs: &Inputs<'_>, meshes: &[Value], devices: &[Value]) -> Vec<Finding> {
    let model = inputs.model;
    let mut holders = Holders::new();
    for (name, node) in &model.nodes {
        holders.extend(
            node.addresses
                .values()
                .map(|it| (it.value, name.to_string())),
        );
    }
    let networks: BTreeSet<String> = meshes
        .iter()
        .filter_map(|it| field(it, "network"))
        .collect();
    let mut seen = BTreeSet::new();
    let mut findings = Vec::new();
    for device in devices {
        let [Some(name), Some(network), Some(address)] =
            ["name", "network", "address"].map(|key| field(device, key))
        else {
            continue;
        };
        // Every node of the mesh lists it.
        if !networks.contains(&network) || !seen.insert((name.clone(), address.clone())) {
            continue;
        }
        let ip = address
            .parse()
            .ok()
            .filter(|ip| is_in(model, &network, *ip));
        let message = match ip.map(|ip| holders.insert(ip, name.clone())) {
            Some(None) => continue,
            Some(Some(holder)) => format!("{name} cannot have {address}: {holder} has it"),
            None => format!("{name} has {address}, which is not in the network `{network}`"),
        };
        let hint = format!("give it a free address of `networks.{network}` in cluster.yaml");
        let finding = Finding::error(codes::MESH_DEVICE, message).hint(hint);
        findings.push(finding.at(place(inputs, device, &address)));
    }
    findings.extend(targets_without_machine(model, &networks, &holders));
    findings
}

fn is_in(model: &Model, network: &str, ip: IpAddr) -> bool {
    let ranges = model.cluster.networks.get(network);
    ranges.is_some_and(|ranges| ranges.iter().any(|range| range.contains(&ip)))
}

/// The last line that names the address in the node's file, or else in cluster.yaml. The model has
/// the variables merged, without their places.
fn place(inputs: &Inputs<'_>, device: &Value, address: &str) -> Location {
    let model = inputs.model;
    let node = field(device, "node").and_then(|node| model.nodes.get(node.as_str()));
    // A node's file also has its own addresses.
    let node = node.filter(|it| {
        it.addresses
            .values()
            .all(|it| it.value.to_string() != address)
    });
    let files = node
        .map(|it| &it.file)
        .into_iter()
        .chain([&model.cluster.file]);
    let mut found = files.filter_map(|file| {
        let text = std::str::from_utf8(inputs.snapshot.file(file)?).ok()?;
        let names_it = |line: &str| {
            line.split([' ', ',', '}', '"', '\''])
                .any(|it| it == address)
        };
        let lines = (1..).zip(text.lines()).filter(|(_, line)| names_it(line));
        Some(Location::new(file.to_string(), lines.last()?.0, 1))
    });
    found.next().unwrap_or_else(|| model.cluster.whole())
}

fn targets_without_machine(
    model: &Model,
    meshes: &BTreeSet<String>,
    holders: &Holders,
) -> Vec<Finding> {
    let sites = model.sites.values().flat_map(|site| {
        let hosts = site.addresses().iter();
        hosts.map(|host| (host.ip(), site.place(host)))
    });
    let forwards = model.forwards.values().filter_map(|forward| {
        let host = forward.to.address.as_ref()?;
        Some((host.ip(), forward.place(host)))
    });
    let findings = sites.chain(forwards).filter_map(|(ip, place)| {
        let ip = ip.filter(|ip| !holders.contains_key(ip))?;
        let mesh = meshes.iter().find(|network| is_in(model, network, ip))?;
        let message = format!("no node and no device has {ip} in the network `{mesh}`");
        let hint = "correct the address, or add the machine to the variable `devices` of wireguard";
        Some(
            Finding::warning(codes::NOBODY_IN_MESH, message)
                .at(place)
                .hint(hint),
        )
    });
    findings.collect()
}
