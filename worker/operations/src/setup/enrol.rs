//! Turns an inspected machine into a node: its file, and its entries in cluster.yaml and the zone.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::{IpAddr, ToSocketAddrs as _};
use std::path::Path;

use anyhow::{Context as _, Result, bail};
use ipnet::IpNet;
use serde_json::Value;
use windlass_model::ids::NodeName;
use windlass_model::model::dns_failover::DNS_FAILOVER;
use windlass_model::model::{Cluster, Defined, Node};
use windlass_model::yaml;
use windlass_report::report::message::{Step, Text};

use super::addresses::{self, PublicAddress, is_global};
use super::change::RepoChange;
use super::host_key::HostKeyTrust;
use super::inspection::Inspection;
use super::login::{Destination, Login};
use super::suitability::{self, Suitability};
use super::worker_program::WorkerProgram;
use super::yaml_edit::{self, scalar};
use crate::checkout::Checkout;
use crate::shell_word::quoted;

const CLUSTER: &str = "cluster.yaml";
const MESH_ROLES: [&str; 2] = ["wireguard", "tinc"];
const WEB_PORTS: [u16; 2] = [80, 443];
/// That of the component `wireguard`.
const DEFAULT_MESH_MTU: u64 = 1420;
const SECONDARY: &str = "dns-secondary";

type Others = BTreeMap<NodeName, Defined<Node>>;

/// A machine that we have logged in to.
pub(crate) struct NewMachine {
    pub(crate) login: Login,
    pub(crate) inspection: Inspection,
    facts: Suitability,
    pub(crate) resolved: Vec<IpAddr>,
}

/// What the owner has chosen. What is empty follows from the machine and the other nodes.
#[derive(Default)]
pub(crate) struct NodeChoices {
    pub(crate) name: Option<NodeName>,
    pub(crate) roles: Vec<String>,
    pub(crate) addresses: Vec<IpAddr>,
}

pub(crate) struct EnrolledNode {
    pub(crate) name: NodeName,
    /// Where other nodes reach it.
    pub(crate) internal: Option<IpAddr>,
    /// What the owner should know about it.
    pub(crate) notes: Vec<Text>,
}

struct NodeDraft {
    name: NodeName,
    roles: Vec<String>,
    is_edge: bool,
    /// Each with its network.
    public: Vec<(String, PublicAddress)>,
    mesh: Option<(String, IpAddr)>,
}

impl NewMachine {
    pub(crate) fn inspect(
        session: &Checkout,
        to: &Destination,
        trust: &HostKeyTrust,
    ) -> Result<Self> {
        let login = Login::first_contact(session, to, trust)?;
        let sockets = (login.target.host.as_str(), login.target.port).to_socket_addrs()?;
        Ok(Self {
            resolved: sockets.map(|socket| socket.ip()).collect(),
            inspection: Inspection::of(&login)?,
            facts: Suitability::parse(
                &login.as_root(&suitability::script(session.built_in())?, &[])?,
            ),
            login,
        })
    }

    pub(crate) fn enrol(
        &self,
        change: &mut RepoChange,
        choices: &NodeChoices,
    ) -> Result<EnrolledNode> {
        let cluster = yaml::parse::<Cluster>(CLUSTER, change.text(CLUSTER)?.as_bytes())
            .map_err(|errors| change.refusal(&errors))?;
        let others = if cluster.order.is_empty() {
            Others::new()
        } else {
            change.model()?.nodes.clone()
        };
        self.refuse_known(&cluster, &others)?;
        let public = self.public_addresses(&cluster, &others, &choices.addresses);
        let roles = self.roles(change, &cluster, &others, choices, !public.is_empty());
        let mesh_role = roles
            .iter()
            .find(|role| MESH_ROLES.contains(&role.as_str()));
        let mesh = mesh_role.map(|role| free_mesh_address(&cluster, &others, role));
        let draft = NodeDraft {
            name: match &choices.name {
                Some(name) => name.clone(),
                None => self.free_name(&others)?,
            },
            is_edge: roles.iter().any(|role| role == cluster.edge.role.as_str()),
            mesh: mesh.transpose()?,
            roles,
            public,
        };
        change.put(&format!("nodes/{}.yaml", draft.name), self.file(&draft)?);
        change.edit(CLUSTER, |text| draft.listed(text, &cluster))?;
        let zone = format!("zones/{}.yaml", cluster.domain);
        let is_name_server = draft.is_edge && draft.roles.iter().any(|role| role == SECONDARY);
        if is_name_server && change.has(&zone) {
            let host = format!("{}.{}", draft.name, cluster.domain);
            change.edit(&zone, |text| with_name_server(text, &host))?;
        }
        let published = draft.public.first().map(|(_, address)| address.dialled);
        let mut notes = self.notes(&draft);
        if draft.roles.iter().any(|role| role == "wireguard") {
            notes.extend(self.fit_mesh(change, &draft.name)?);
        }
        Ok(EnrolledNode {
            notes: notes.iter().map(|note| Text::told(note)).collect(),
            internal: draft.mesh.map(|(_, address)| address).or(published),
            name: draft.name,
        })
    }

    /// What to do if `worker install` would find no program that runs there.
    pub(crate) fn program_step(&self) -> Option<Step> {
        let given = std::env::var_os("WINDLASS_WORKER_PROGRAM");
        let platform = self.inspection.platform.as_ref()?;
        let why = WorkerProgram::choose(given.as_deref().map(Path::new), platform).err()?;
        let host = &self.login.target.host;
        Some(Step::new(Text::told(&format!(
            "`windlass worker install` would fail on {host}: {why:#}."
        ))))
    }

    /// What will not work on the machine with these roles.
    pub(crate) fn warnings(&self, name: &str, has_role: impl Fn(&str) -> bool) -> Vec<Text> {
        let warnings = self.facts.warnings(name, has_role);
        warnings.iter().map(|warning| Text::told(warning)).collect()
    }

    /// Lowers the MTU of the whole mesh to what this machine's link carries. Larger packets would
    /// need fragments, which many networks lose.
    fn fit_mesh(&self, change: &mut RepoChange, name: &NodeName) -> Result<Option<String>> {
        let key = ["components", "wireguard", "vars", "mtu"];
        let set = yaml_edit::get(&change.text(CLUSTER)?, &key).and_then(|value| value.as_u64());
        let is_lower = |mtu: &u32| u64::from(*mtu) < set.unwrap_or(DEFAULT_MESH_MTU);
        let Some(mtu) = self.facts.mesh_mtu().filter(is_lower) else {
            return Ok(None);
        };
        change.edit(CLUSTER, |text| yaml_edit::set(text, &key, &mtu.to_string()))?;
        Ok(Some(format!(
            "The link of {name} carries only smaller packets, so cluster.yaml now gives the mesh an MTU of {mtu}."
        )))
    }

    /// What to do if the machine needs another SSH key than later commands will offer.
    pub(crate) fn key_step(&self, offered: Option<&Path>) -> Option<Step> {
        let (used, target) = (self.login.identity.as_deref(), &self.login.target);
        let word = |key: &Path| quoted(&key.display().to_string());
        if used == offered {
            return None;
        }
        let Some(offered) = offered else {
            let step = Step::new("Give your SSH agent this machine's key:");
            return Some(step.command(format!("ssh-add {}", word(used?))));
        };
        let login = used.map(|key| format!(" -o IdentityFile={}", word(key)));
        Some(
            Step::new("Authorize the key that you use for the other nodes:").command(format!(
                "ssh-copy-id -f -i {}{} -p {} {}@{}",
                word(offered),
                login.unwrap_or_default(),
                target.port,
                target.user,
                target.host
            )),
        )
    }

    fn roles(
        &self,
        change: &RepoChange,
        cluster: &Cluster,
        others: &Others,
        choices: &NodeChoices,
        is_public: bool,
    ) -> Vec<String> {
        let mut roles = choices.roles.clone();
        let is_common = |role: &&str| others.values().any(|node| node.has_role(role));
        if roles.is_empty() && is_public && self.web_ports().is_empty() {
            roles.push(cluster.edge.role.to_string());
            if is_common(&"web") && change.has("components/hello/component.yaml") {
                roles.push("web".to_owned());
            }
            if is_common(&"dns-primary") && !self.inspection.services.contains_key(&53) {
                roles.push(SECONDARY.to_owned());
            }
            if is_common(&DNS_FAILOVER) && !self.inspection.services.contains_key(&53) {
                roles.push(DNS_FAILOVER.to_owned());
            }
        }
        if !roles.iter().any(|role| MESH_ROLES.contains(&role.as_str())) {
            roles.extend(MESH_ROLES.into_iter().find(is_common).map(str::to_owned));
        }
        roles
    }

    fn refuse_known(&self, cluster: &Cluster, others: &Others) -> Result<()> {
        let host = &self.login.target.host;
        for (name, node) in others {
            let pinned = &node.ssh.host_keys;
            let mut shown = self.login.target.host_keys.iter();
            if shown.any(|key| pinned.iter().any(|known| known.starts_with(key.as_str()))) {
                bail!("{host} is already the node {name}, or a clone with the same host key");
            }
        }
        self.refuse_other_cluster(cluster.name.as_str())
    }

    pub(crate) fn refuse_other_cluster(&self, cluster: &str) -> Result<()> {
        let host = &self.login.target.host;
        match &self.inspection.cluster {
            Some(other) if other != cluster => bail!(
                "{host} belongs to the cluster {other}: `windlass explain WL409` shows how to move it"
            ),
            _ => Ok(()),
        }
    }

    fn public_addresses(
        &self,
        cluster: &Cluster,
        others: &Others,
        given: &[IpAddr],
    ) -> Vec<(String, PublicAddress)> {
        let edge = &cluster.edge;
        let published: Vec<IpAddr> = others
            .values()
            .filter_map(|node| Some(node.addresses.get(&edge.network.value)?.value))
            .collect();
        let mut chosen = addresses::choose(&self.inspection, &self.resolved, given);
        // A machine in a LAN joins a cluster on the internet through the mesh alone.
        let is_in_lan = chosen.iter().any(|address| !is_global(&address.dialled));
        if !given.is_empty() || (is_in_lan && published.iter().any(is_global)) {
            chosen.retain(|address| given.contains(&address.dialled));
        }
        let first_is_ipv6 = published.iter().any(IpAddr::is_ipv6);
        let with_network = |address: PublicAddress| {
            let network = match &edge.network6 {
                _ if address.dialled.is_ipv6() == first_is_ipv6 => edge.network.as_str(),
                _ if first_is_ipv6 => return None,
                Some(network) => network.as_str(),
                None => "public6",
            };
            Some((network.to_owned(), address))
        };
        chosen.into_iter().filter_map(with_network).collect()
    }

    /// Ports of HAProxy that something else has. An existing HAProxy can be adopted.
    fn web_ports(&self) -> Vec<u16> {
        let services = &self.inspection.services;
        let is_taken = |port: &u16| services.get(port).is_some_and(|name| name != "haproxy");
        WEB_PORTS.into_iter().filter(is_taken).collect()
    }

    fn free_name(&self, others: &Others) -> Result<NodeName> {
        let free = |name: &str| name.parse().ok().filter(|name| !others.contains_key(name));
        let numbered = (1..=others.len() + 1).find_map(|number| free(&format!("vps{number}")));
        let numbered: NodeName = numbered.context("no name is free for the node")?;
        let label = self.inspection.hostname.split('.').next();
        let telling =
            label.filter(|label| !["localhost", "debian", "ubuntu", "www"].contains(label));
        let console = self.login.console();
        let is_wanted = |own: &NodeName| {
            let question = format!(
                "The host name {own} would be in alerts and DNS records for good. Name the node {numbered} instead?"
            );
            !(suitability::is_generated(own.as_str())
                && console.is_interactive()
                && console.confirm(&question))
        };
        Ok(telling.and_then(free).filter(is_wanted).unwrap_or(numbered))
    }

    fn file(&self, draft: &NodeDraft) -> Result<String> {
        let entry =
            |network: &str, address: IpAddr| format!("{network}: {}", scalar(&address.to_string()));
        let (mut dialled, mut held) = (Vec::new(), Vec::new());
        for (network, address) in &draft.public {
            dialled.push(entry(network, address.dialled));
            held.extend(address.listen.map(|address| entry(network, address)));
        }
        dialled.extend(
            draft
                .mesh
                .iter()
                .map(|(network, address)| entry(network, *address)),
        );
        let mut text = "# `windlass help keys-node` explains every key.\n".to_owned();
        writeln!(text, "roles: [{}]", draft.roles.join(", "))?;
        writeln!(text, "addresses: {{ {} }}", dialled.join(", "))?;
        if !held.is_empty() {
            writeln!(text, "listen: {{ {} }}   # behind NAT", held.join(", "))?;
        }
        text += &self.ssh_section(&draft.public)?;
        let kept = self.web_ports();
        if !draft.is_edge && !kept.is_empty() {
            text += "vars:\n  # For the web server that the machine already had.\n";
            writeln!(text, "  firewall: {{ open+: {kept:?} }}")?;
        }
        Ok(text)
    }

    /// The key `ssh` of a node with these addresses, each with its network.
    pub(crate) fn ssh_section(&self, addresses: &[(String, PublicAddress)]) -> Result<String> {
        let mut text = String::new();
        let (target, arrival) = (&self.login.target, self.inspection.arrival);
        // `localhost` would mean another machine to a colleague or a second worker.
        let is_localhost = arrival.ip().is_loopback() && self.login.is_local();
        let used = addresses.iter().find(|(_, address)| {
            let was_dialled = address.dialled.is_ipv4() == arrival.is_ipv4()
                && self.resolved.contains(&address.dialled);
            was_dialled || (is_localhost && address.listen.is_none())
        });
        match used {
            Some((network, _)) => writeln!(text, "ssh:\n  network: {network}")?,
            None => writeln!(text, "ssh:\n  address: {}", scalar(&target.host))?,
        }
        writeln!(text, "  port: {}", target.port)?;
        if arrival.port() != target.port {
            writeln!(text, "  listen: {}", arrival.port())?;
        }
        writeln!(text, "  user: {}", scalar(&target.user))?;
        if target.sudo {
            text += "  sudo: true\n";
        }
        writeln!(text, "  host_keys: [{}]", target.host_keys.join(", "))?;
        Ok(text)
    }

    fn notes(&self, draft: &NodeDraft) -> Vec<String> {
        let name = &draft.name;
        let mut notes = vec![format!(
            "{name} has the roles [{}].",
            draft.roles.join(", ")
        )];
        for (_, PublicAddress { dialled, listen }) in &draft.public {
            if let Some(held) = listen {
                notes.push(format!("{name} is behind NAT: {dialled} leads to {held}."));
                notes.push(format!("If {dialled} is not a static address, attach one first: some providers give a stopped machine's address to another customer. See `windlass help providers`."));
            }
            if draft.is_edge && dialled.is_ipv6() && self.inspection.arrival.is_ipv4() {
                notes.push(format!("{dialled} was not tested from outside. If it is unreachable, remove it from nodes/{name}.yaml."));
            }
            if draft.is_edge && !is_global(dialled) {
                notes.push(format!("{dialled} is a private address, which visitors and certificate authorities on the internet cannot reach, unless your router forwards ports 80 and 443 to it."));
            }
        }
        if draft.public.is_empty() {
            notes.push(format!(
                "{name} has no public address; the worker must be able to reach {}.",
                self.login.target.host
            ));
        } else {
            let ports = draft.public_ports(self.login.target.port);
            notes.push(format!(
                "A provider's firewall or a router in front of {name} must let in {ports}."
            ));
        }
        for (port, program) in &self.inspection.services {
            let effect = match (self.web_ports().contains(port), draft.is_edge) {
                (true, true) => "HAProxy needs that port, so rolls are refused until it is free",
                (true, false) => "the port stays open, and the node is not an edge node",
                (false, _) => "`windlass plan` shows whether a roll would end that service",
            };
            notes.push(format!(
                "{program} listens on port {port} of {name}: {effect}."
            ));
        }
        let root = if self.login.target.sudo {
            " and as root"
        } else {
            ""
        };
        notes.push(format!("The first roll to {name} enables a firewall, and disables SSH logins by password{root}."));
        if self.login.is_local() {
            notes.push(format!(
                "Before that, make sure that your own computer logs in as {} with an SSH key.",
                self.login.target.user
            ));
        }
        notes
    }
}

impl NodeDraft {
    /// With the components' defaults.
    fn public_ports(&self, ssh: u16) -> String {
        let web = self.is_edge.then_some("80/tcp, 443/tcp");
        let of_roles = self.roles.iter().filter_map(|role| match role.as_str() {
            "dns-primary" | SECONDARY => Some("53/tcp, 53/udp"),
            DNS_FAILOVER if !self.roles.iter().any(|it| it == SECONDARY) => Some("53/tcp, 53/udp"),
            "wireguard" => Some("51820/udp"),
            "tinc" => Some("655/tcp, 655/udp"),
            _ => None,
        });
        let further = web.into_iter().chain(of_roles);
        let ports = further.fold(format!("{ssh}/tcp"), |all, ports| all + ", " + ports);
        match self.mesh {
            Some(_) => ports,
            None => ports + "; from other nodes also its sites' ports, and a worker's 8402/tcp",
        }
    }

    /// cluster.yaml with this node.
    fn listed(&self, text: &str, cluster: &Cluster) -> Result<String> {
        let mut text = yaml_edit::append(text, &["order"], &scalar(self.name.as_str()))?;
        for (network, address) in &self.public {
            if !ranges(cluster, network)
                .iter()
                .any(|range| range.contains(&address.dialled))
            {
                let range = scalar(&IpNet::from(address.dialled).to_string());
                text = yaml_edit::append(&text, &["networks", network], &range)?;
            }
            if network != cluster.edge.network.as_str() {
                text = yaml_edit::set(&text, &["edge", "network6"], network)?;
            }
        }
        Ok(text)
    }
}

fn ranges(cluster: &Cluster, network: &str) -> Vec<IpNet> {
    let listed = cluster.networks.get(network).into_iter();
    listed.flat_map(|ranges| ranges.iter()).copied().collect()
}

/// The mesh's network, and its first address that no node or device has.
fn free_mesh_address(
    cluster: &Cluster,
    others: &Others,
    component: &str,
) -> Result<(String, IpAddr)> {
    let variable = |name: &str| cluster.components.get(component)?.vars.get(name);
    let network = variable("network")
        .and_then(Value::as_str)
        .unwrap_or("mesh");
    let devices = variable("devices").and_then(Value::as_array);
    let of_devices = devices
        .into_iter()
        .flatten()
        .filter_map(|device| device["address"].as_str()?.parse::<IpAddr>().ok());
    let of_nodes = others.values().flat_map(|node| node.addresses.values());
    let taken: Vec<IpAddr> = of_nodes
        .map(|address| address.value)
        .chain(of_devices)
        .collect();
    let free = ranges(cluster, network).iter().find_map(|range| {
        range
            .hosts()
            .find(|address| *address != range.network() && !taken.contains(address))
    });
    let free = free.with_context(|| {
        format!("`networks.{network}` in cluster.yaml is missing or has no free address")
    })?;
    Ok((network.to_owned(), free))
}

/// A zone that chooses its secondaries in another way stays as it is.
fn with_name_server(zone: &str, host: &str) -> Result<String> {
    let zone = match yaml_edit::get(zone, &["secondaries"]) {
        None => yaml_edit::set(zone, &["secondaries", "role"], SECONDARY)?,
        Some(secondaries) if secondaries["role"] == SECONDARY => zone.to_owned(),
        Some(_) => return Ok(zone.to_owned()),
    };
    yaml_edit::append(&zone, &["nameservers"], host)
}
