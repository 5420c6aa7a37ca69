//! Puts the owner's machines in the places of the example's made-up nodes.

use std::net::IpAddr;

use anyhow::{Context as _, Result, bail, ensure};
use ipnet::IpNet;
use windlass_report::report::message::Text;

use super::cluster::{ACME_PORT, CLUSTER};
use crate::setup::addresses::{self, PublicAddress, is_global};
use crate::setup::change::RepoChange;
use crate::setup::enrol::NewMachine;
use crate::setup::yaml_edit;

/// In the order of `--node`.
pub(super) const NODES: [&str; 6] = ["vps1", "vps2", "vps3", "gateway", "homelab", "control"];
const VPS_COUNT: usize = 3;
/// As in the example's cluster.yaml.
const MADE_UP_LAN: &str = "192.168.50.0/24";
const TUNNELS: [&str; 3] = ["10.83.0.0/24", "10.84.0.0/16", "10.85.0.0/16"];
const ORDER: &str = "give --node for three VPSs, and then for gateway, homelab and control at home";

/// The machines at home may follow later.
pub(super) fn check_count(count: usize) -> Result<()> {
    ensure!(
        [0, VPS_COUNT, NODES.len()].contains(&count),
        "the example stack takes 3 or 6 machines, not {count}: {ORDER}. For any other number, omit --example"
    );
    Ok(())
}

/// Returns what the owner should know. `given`: the first machine's public addresses.
pub(super) fn enter(
    change: &mut RepoChange,
    machines: &[NewMachine],
    given: &[IpAddr],
) -> Result<Vec<Text>> {
    let Some((vpss, at_home)) = machines.split_at_checked(VPS_COUNT) else {
        return Ok(Vec::new());
    };
    refuse_twins(machines)?;
    let (mut notes, mut public) = (Vec::new(), Vec::new());
    for (name, machine) in NODES.iter().zip(vpss) {
        let given = if public.is_empty() { given } else { &[] };
        let address = addresses::choose(&machine.inspection, &machine.resolved, given)
            .into_iter()
            .find(|address| address.dialled.is_ipv4())
            .with_context(|| format!("{name} has no IPv4 address, which the example needs"))?;
        notes.extend(enter_node(change, name, machine, "public", address)?);
        public.push(IpNet::from(address.dialled));
    }
    change.edit(CLUSTER, |text| {
        let ranges = Vec::from_iter(public.iter().map(IpNet::to_string)).join(", ");
        yaml_edit::set(text, &["networks", "public"], &format!("[{ranges}]"))
    })?;
    if !at_home.is_empty() {
        notes.extend(enter_home(change, at_home, &public)?);
    }
    notes.push(Text::told(
        "The first roll enables a firewall, and disables SSH logins by password, and as root where you use sudo.",
    ));
    Ok(notes)
}

fn enter_home(
    change: &mut RepoChange,
    machines: &[NewMachine],
    public: &[IpNet],
) -> Result<Vec<Text>> {
    let home = ["networks", "home"];
    let mut cluster = yaml_edit::remove_item(&change.text(CLUSTER)?, &home, MADE_UP_LAN)?;
    let mut notes = Vec::new();
    for (name, machine) in NODES[VPS_COUNT..].iter().zip(machines) {
        let host = &machine.login.target.host;
        let (dialled, lan) = addresses::in_lan(&machine.inspection)
            .with_context(|| format!("{host} is in no private IPv4 network: {ORDER}"))?;
        ensure!(
            !public.iter().any(|vps| lan.contains(vps)),
            "{host} shares the network {lan} with a VPS: {ORDER}"
        );
        let address = PublicAddress {
            dialled,
            listen: None,
        };
        notes.extend(enter_node(change, name, machine, "home", address)?);
        cluster = yaml_edit::append(&cluster, &home, &lan.to_string())?;
        if *name == "control" {
            let key = ["components", "haproxy", "vars", "acme_server"];
            cluster = yaml_edit::set(&cluster, &key, &format!("[\"{dialled}:{ACME_PORT}\"]"))?;
        }
    }
    change.put(CLUSTER, cluster);
    Ok(notes)
}

fn refuse_twins(machines: &[NewMachine]) -> Result<()> {
    for (index, machine) in machines.iter().enumerate() {
        let target = &machine.login.target;
        let is_twin = |other: &NewMachine| other.login.target.host_keys == target.host_keys;
        if let Some(twin) = machines[..index].iter().position(is_twin) {
            let (host, name) = (&target.host, NODES[twin]);
            bail!("{host} is already the node {name}, or a clone with the same host key");
        }
    }
    Ok(())
}

fn enter_node(
    change: &mut RepoChange,
    name: &str,
    machine: &NewMachine,
    network: &str,
    address: PublicAddress,
) -> Result<Vec<Text>> {
    let (file, dialled) = (format!("nodes/{name}.yaml"), address.dialled);
    let mut text = yaml_edit::remove_key(&change.text(&file)?, &[], "ssh")?;
    text = yaml_edit::set(&text, &["addresses", network], &dialled.to_string())?;
    if let Some(held) = address.listen {
        text = yaml_edit::set(&text, &["listen", network], &held.to_string())?;
    }
    text += &machine.ssh_section(&[(network.to_owned(), address)])?;
    change.put(&file, &text);

    let mut notes = vec![format!("{name} is {dialled}.")];
    if network == "public" && !is_global(&dialled) {
        notes.push("Visitors on the internet cannot reach that address.".to_owned());
    }
    for tunnel in TUNNELS {
        let range: IpNet = tunnel.parse()?;
        let held = &machine.inspection.held;
        if held.iter().any(|address| range.contains(address)) {
            notes.push(format!(
                "It already uses {tunnel}: give the cluster another range before you push."
            ));
        }
    }
    let roles: Vec<String> =
        serde_json::from_value(yaml_edit::get(&text, &["roles"]).unwrap_or_default())?;
    let mut notes = vec![Text::told(&notes.join(" "))];
    notes.extend(machine.warnings(name, |role| roles.iter().any(|has| has == role)));
    Ok(notes)
}
