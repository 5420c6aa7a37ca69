//! Sites and forwards as templates see them: `routes`, in which everything is spelt out. `sites` and
//! `forwards` have only what their few fields can say, so that no template that reads them meets a
//! site without a port, or serves one openly that has `allow`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use rayon::prelude::*;
use tera::{Map, Value};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::model::definitions::{Client, Redirect};
use windlass_model::model::names::{Host, HostPattern, Label};
use windlass_model::model::ports::{PortRange, Protocol};
use windlass_model::model::scalars::Several;
use windlass_model::model::{
    Backend, Defined, Forward, Maintenance, Model, Site, address_of, held_address, peer_address,
    peer_network, published_address,
};
use windlass_model::yaml::At;

use super::forward_carriers::{carries, chosen};
use super::inputs::Inputs;
use super::values::{Files, Named, digest, named, object, own_vars, text, texts};
use crate::component::Folder;

/// What all nodes share of a list.
pub(super) struct RouteValues<'a> {
    model: &'a Model,
    entries: Vec<Entry<'a>>,
    /// Of the entries' values and sites' `on.address`: with the peers, all that `instances` reads.
    digests: Vec<Digest>,
    /// For each node, the index of its viewpoint.
    viewpoint_of: BTreeMap<&'a NodeName, usize>,
    viewpoints: Vec<Viewpoint<'a>>,
}

/// Every node's name, and the address at which one node asks it.
type Peers<'a> = BTreeMap<&'a NodeName, (Value, Option<Value>)>;

/// Nodes that reach their peers at the same addresses share the values of sites. Otherwise there
/// would be a map for each node, site and instance.
struct Viewpoint<'a> {
    peers: Peers<'a>,
    digest: Digest,
    /// One for each entry.
    sites: Vec<SharedSite>,
}

/// A site as a node without an instance of it sees it.
#[derive(Clone, Default)]
struct SharedSite {
    servers: OnceLock<Vec<Value>>,
    route: OnceLock<(Value, Digest)>,
}

struct Entry<'a> {
    /// Without what depends on the node.
    value: Map,
    files: Files,
    /// The nodes on which `here` is true.
    on: Vec<&'a NodeName>,
    servers: Servers<'a>,
    /// Only of a forward.
    carriage: Option<Carriage<'a>>,
}

/// The components that carry one protocol of a forward, by the node that listens.
struct Carriage<'a> {
    protocol: Protocol,
    carriers: Vec<(&'a NodeName, Vec<&'a ComponentName>)>,
}

impl<'a> Carriage<'a> {
    fn new(inputs: &Inputs<'a>, forward: &'a Defined<Forward>, ports: PortRange) -> Self {
        let protocol = ports.protocol;
        let listening = inputs.model.nodes_of(&forward.placement()).into_iter();
        let carriers = listening.map(|node| {
            if forward.is_direct(ports, node) {
                (node, Vec::new())
            } else {
                (node, chosen(inputs, forward, protocol, node))
            }
        });
        Self {
            protocol,
            carriers: carriers.collect(),
        }
    }
}

impl Entry<'_> {
    fn with(&self, here: bool, key: &'static str, servers: Option<Value>) -> Value {
        let mut value = self.value.clone();
        value.insert("here".into(), Value::from(here));
        value.extend(servers.map(|servers| (key.into(), servers)));
        Value::from(value)
    }

    /// Whether the component could carry it on this node, and another does.
    fn is_ceded(&self, node: &NodeName, folder: &Folder) -> bool {
        self.carriage.as_ref().is_some_and(|carriage| {
            let mut all = carriage.carriers.iter();
            carries(folder, carriage.protocol)
                && all.any(|(name, chosen)| *name == node && !chosen.contains(&folder.name()))
        })
    }
}

enum Servers<'a> {
    None,
    OfSite(&'a Site),
    OfForward(&'a Defined<Forward>),
    /// The only one, as `target_address`.
    Target(&'a Defined<Forward>),
}

impl<'a> RouteValues<'a> {
    /// `routes`: sites by name, each followed by the names that lead to it, then forwards by name.
    pub(super) fn routes(inputs: &Inputs<'a>) -> Self {
        let model = inputs.model;
        let mut entries = Vec::with_capacity(model.sites.len());
        let parts = model.sites.values().filter(|site| !site.is_whole());
        let split: BTreeSet<&str> = parts
            .flat_map(|site| &site.hosts)
            .map(|host| host.as_str())
            .collect();
        for (name, site) in &model.sites {
            // A name that only leads elsewhere does so in one step, unless it has paths that need https.
            let is_split =
                |hosts: &[At<HostPattern>]| hosts.iter().any(|host| split.contains(host.as_str()));
            let to_https =
                |hosts| site.redirect.value != Redirect::ToHttps(false) && is_split(hosts);
            entries.push(site_route(
                inputs,
                name,
                site,
                site.redirect.to_https() || to_https(&site.hosts),
            ));
            entries.extend(redirect_route(
                inputs,
                name,
                site,
                to_https(site.redirected()),
            ));
        }
        for (name, forward) in &model.forwards {
            let ports = forward.listen.iter();
            entries.extend(ports.map(|ports| forward_route(inputs, name, forward, ports.value)));
        }
        Self::new(model, entries)
    }

    pub(super) fn sites(inputs: &Inputs<'a>) -> Self {
        let model = inputs.model;
        let sites = model.sites.iter();
        let plain = sites.filter(|(_, site)| beyond_sites(site).is_none());
        let entries = plain.map(|(name, site)| {
            let on = model.instances(site);
            let value = site_value(inputs, name, site, &on, site.redirect.to_https());
            let files = Arc::from([Arc::clone(&site.file)]);
            Entry {
                value,
                files,
                on,
                servers: Servers::OfSite(site),
                carriage: None,
            }
        });
        Self::new(model, entries.collect())
    }

    pub(super) fn forwards(inputs: &Inputs<'a>) -> Self {
        let model = inputs.model;
        let forwards = model.forwards.iter();
        let plain = forwards.filter(|(_, forward)| beyond_forwards(forward).is_none());
        let entries = plain.filter_map(|(name, forward)| {
            let listen = forward.listen.first()?.first;
            let target = forward.to.port.map_or(listen, |port| port.get());
            Some(Entry {
                value: object([
                    ("name", text(name)),
                    ("listen", Value::from(listen)),
                    // Keeps its place among the keys.
                    ("here", Value::from(false)),
                    ("target_port", Value::from(target)),
                ]),
                files: Arc::from([Arc::clone(&forward.file)]),
                on: model.nodes_of(&forward.placement()),
                servers: Servers::Target(forward),
                carriage: Some(Carriage::new(inputs, forward, PortRange::tcp(listen))),
            })
        });
        Self::new(model, entries.collect())
    }

    fn new(model: &'a Model, entries: Vec<Entry<'a>>) -> Self {
        let digests = entries
            .par_iter()
            .map(|entry| {
                let machines = match entry.servers {
                    Servers::OfSite(site) => Some(texts(site.addresses())),
                    _ => None,
                };
                digest(&(Vec::from_iter(&entry.value), machines))
            })
            .collect();
        let mut viewpoints: Vec<Viewpoint<'a>> = Vec::new();
        let mut viewpoint_of = BTreeMap::new();
        for node in model.nodes.keys() {
            let peers: Peers<'a> = model
                .nodes
                .keys()
                .map(|name| {
                    (
                        name,
                        (text(name), peer_address(model, node, name).map(text)),
                    )
                })
                .collect_map();
            let digest = digest(&peers);
            let known = viewpoints.iter().position(|other| other.digest == digest);
            viewpoint_of.insert(node, known.unwrap_or(viewpoints.len()));
            if known.is_none() {
                let sites = vec![SharedSite::default(); entries.len()];
                viewpoints.push(Viewpoint {
                    peers,
                    digest,
                    sites,
                });
            }
        }
        Self {
            model,
            entries,
            digests,
            viewpoint_of,
            viewpoints,
        }
    }

    pub(super) fn differs_for(&self, node: &NodeName, carrier: &Folder) -> bool {
        self.entries
            .iter()
            .any(|entry| entry.is_ceded(node, carrier))
    }

    /// With a `carrier`, `here` is false for the forwards that it leaves to another.
    pub(super) fn on(&self, node: &NodeName, carrier: Option<&Folder>) -> Arc<Named> {
        let viewpoint = &self.viewpoints[self.viewpoint_of[node]];
        let items = self.entries.par_iter().enumerate().map(|(index, entry)| {
            let (key, servers) = match entry.servers {
                Servers::OfSite(site) => return self.site_on(index, site, node, viewpoint),
                Servers::None => ("servers", Some(Value::from(Vec::<Value>::new()))),
                Servers::OfForward(forward) => {
                    let target = self.target(forward, node).map(Value::from);
                    ("servers", Some(Value::from(Vec::from_iter(target))))
                }
                Servers::Target(forward) => (
                    "target_address",
                    self.target_address(forward, node).map(text),
                ),
            };
            let here = entry.on.contains(&node)
                && !carrier.is_some_and(|folder| entry.is_ceded(node, folder));
            let whole = digest(&(self.digests[index], here, &servers));
            (entry.with(here, key, servers), whole)
        });
        let (values, digests) = items.unzip();
        let files = self.entries.iter().map(|entry| Arc::clone(&entry.files));
        Named::digested(values, files.collect(), digests)
    }

    /// The node's own instance is the first of the servers.
    fn site_on(
        &self,
        index: usize,
        site: &Site,
        node: &NodeName,
        viewpoint: &Viewpoint<'_>,
    ) -> (Value, Digest) {
        let (entry, shared) = (&self.entries[index], &viewpoint.sites[index]);
        let remote = shared
            .servers
            .get_or_init(|| instances(site, &entry.on, &viewpoint.peers));
        let route = |local: Option<&NodeName>, servers: Vec<Value>| {
            let parts: [&[u8]; 3] = [
                self.digests[index].as_bytes(),
                viewpoint.digest.as_bytes(),
                local.map_or("", |name| name.as_str()).as_bytes(),
            ];
            let value = entry.with(local.is_some(), "servers", Some(Value::from(servers)));
            (value, Digest::of_parts(parts))
        };
        let Some(place) = entry.on.iter().position(|name| *name == node) else {
            return shared
                .route
                .get_or_init(|| route(None, remote.clone()))
                .clone();
        };
        let mut servers = remote.clone();
        servers[place] = instance(site, node, &viewpoint.peers, true);
        servers[..=place].rotate_right(1);
        route(Some(node), servers)
    }

    fn target(&self, forward: &Defined<Forward>, node: &NodeName) -> Option<Map> {
        let to = &forward.to;
        let mut server = match &to.address {
            Some(address) => machine(address),
            None => object([
                ("node", text(forward.target_of(node)?)),
                ("local", Value::from(false)),
                ("address", text(self.target_address(forward, node)?)),
            ]),
        };
        server.extend(to.port.map(|port| ("port".into(), Value::from(port.get()))));
        Some(server)
    }

    fn target_address(&self, forward: &Defined<Forward>, node: &NodeName) -> Option<IpAddr> {
        if forward.instances.contains(node) {
            // Not the loopback address, to which the kernel forwards nothing, nor one before NAT.
            let (machine, published) = (
                self.model.nodes.get(node)?,
                published_address(self.model, node)?,
            );
            return held_address(machine, peer_network(self.model, machine, published)?);
        }
        let to = &forward.to;
        match (&to.address, &to.node, &to.network) {
            (Some(address), ..) => address.ip(),
            (None, Some(target), Some(network)) => {
                address_of(self.model.nodes.get(&target.value)?, network)
            }
            (None, Some(target), None) => peer_address(self.model, node, target),
            (None, None, _) => None,
        }
    }
}

/// In the cluster's order; then machines that are no nodes, as they are written.
fn instances(site: &Site, on: &[&NodeName], peers: &Peers<'_>) -> Vec<Value> {
    let nodes = on.iter().map(|name| instance(site, name, peers, false));
    let machines = site.addresses().iter().map(|address| {
        let mut server = machine(address);
        server.insert("port".into(), port_of(site));
        Value::from(server)
    });
    nodes.chain(machines).collect()
}

fn instance(site: &Site, node: &NodeName, peers: &Peers<'_>, is_local: bool) -> Value {
    let (name, address) = peers[node].clone();
    let mut server = object([
        ("node", name),
        ("port", port_of(site)),
        ("local", Value::from(is_local)),
    ]);
    server.extend(address.map(|address| ("address".into(), address)));
    Value::from(server)
}

fn port_of(site: &Site) -> Value {
    site.port
        .map_or_else(Value::none, |port| Value::from(port.get()))
}

/// A server that is no node.
fn machine(address: &Host) -> Map {
    let mut server = object([("local", Value::from(false))]);
    match address.ip() {
        Some(ip) => server.insert("address".into(), text(ip)),
        None => {
            server.insert("by_name".into(), Value::from(true));
            server.insert("address".into(), text(address))
        }
    };
    server
}

/// The first key of the site that `sites` cannot say, with its line.
pub(super) fn beyond_sites(site: &Defined<Site>) -> Option<At<&'static str>> {
    fn key<T>(name: &'static str, at: Option<&At<T>>) -> Option<At<&'static str>> {
        at.map(|at| at.with(name))
    }
    let keys = [
        key("allow", site.allow.as_ref().and_then(|all| all.first())),
        key("auth", site.auth.as_ref().map(|auth| &auth.users)),
        key("path", site.paths().next()),
        key("*.", site.hosts.iter().find(|host| host.is_wildcard())),
        key("redirect_from", site.redirected().first()),
        key("redirect", site.redirect.url().map(|_| &site.redirect)),
        key("address", site.addresses().first()),
        key(
            "scheme",
            (site.scheme.as_str() != "http").then_some(&site.scheme),
        ),
        key("timeout", site.timeout.as_ref()),
        key(
            "sticky",
            (site.backend.value == Backend::Sticky).then_some(&site.backend),
        ),
    ];
    keys.into_iter().flatten().next()
}

/// The same for `forwards`, which has one TCP port and an IP address.
pub(super) fn beyond_forwards(forward: &Defined<Forward>) -> Option<At<&'static str>> {
    let to = &forward.to;
    let mut listen = forward.listen.iter().enumerate();
    let unusual = listen.find(|(index, own)| *index > 0 || own.value != PortRange::tcp(own.first));
    let name = to.address.as_ref().filter(|own| own.ip().is_none());
    let keys = [
        forward
            .allow
            .as_ref()
            .and_then(|all| all.first())
            .map(|at| at.with("allow")),
        to.proxy_protocol.map(|at| at.with("proxy_protocol")),
        unusual.map(|(_, at)| at.with("listen")),
        name.map(|at| at.with("address")),
        forward.by.as_ref().map(|at| at.with("by")),
        forward.stack().map(|_| to.with("stack")),
    ];
    keys.into_iter().flatten().next()
}

/// The fields of `sites`.
fn site_value(
    inputs: &Inputs<'_>,
    name: &Label,
    site: &Site,
    on: &[&NodeName],
    to_https: bool,
) -> Map {
    let status = match site.takes_any_answer() {
        true => vec![text("100-499")],
        false => site
            .health
            .status
            .iter()
            .map(|own| Value::from(own.value))
            .collect(),
    };
    let health = object([
        ("path", text(site.health_path())),
        ("status", Value::from(status)),
    ]);
    let mut value = Map::with_capacity(18);
    value.extend(object([
        ("name", text(name)),
        ("hosts", texts(&site.hosts)),
        ("on_nodes", texts(on)),
    ]));
    value.extend(
        site.port
            .map(|port| ("port".into(), Value::from(port.get()))),
    );
    value.insert("health".into(), Value::from(health));
    let certificate = add_tls(&mut value, inputs, site, &site.hosts, to_https);
    value.insert("backend".into(), text(site.backend.as_str()));
    value.extend(certificate.map(|own| ("certificate".into(), text(own))));
    let maintenance = site.maintenance.as_ref().and_then(|own| match own {
        Maintenance::Text(words) => Some(object([("text", text(words))])),
        Maintenance::Page(path) => {
            let page = String::from_utf8_lossy(inputs.snapshot.file(path)?);
            Some(object([("page", text(page)), ("file", text(path))]))
        }
    });
    value.extend(maintenance.map(|own| ("maintenance".into(), Value::from(own))));
    value
}

/// Adds `tls`, `secure` and `redirect` for those of the hosts that the site holds, and returns the
/// certificate of the first.
fn add_tls<'a>(
    value: &mut Map,
    inputs: &Inputs<'a>,
    site: &'a Site,
    hosts: &[At<HostPattern>],
    redirect: bool,
) -> Option<&'a str> {
    let held = hosts.iter().filter(|host| site.holds(host));
    let secure: Vec<_> = held
        .filter_map(|host| Some((host, inputs.certificate(site, host)?)))
        .collect();
    let entries = secure.iter().map(|(host, certificate)| {
        Value::from(object([
            ("host", text(host)),
            ("certificate", text(certificate)),
        ]))
    });
    value.insert("tls".into(), Value::from(!secure.is_empty()));
    value.insert(
        "secure".into(),
        Value::from(entries.collect::<Vec<Value>>()),
    );
    value.insert(
        "redirect".into(),
        Value::from(redirect && !secure.is_empty()),
    );
    secure.first().map(|(_, certificate)| *certificate)
}

fn optional_values(site: &Defined<Site>) -> impl Iterator<Item = (&'static str, Value)> {
    let bypass = site.active_bypass().map(|digest| digest.value.to_string());
    let values = [
        ("closed", site.is_closed().then(|| Value::from(true))),
        ("bypass", bypass.map(Value::from)),
        ("stack", site.stack().map(str::to_owned).map(Value::from)),
    ];
    values
        .into_iter()
        .filter_map(|(key, value)| Some((key, value?)))
}

fn site_route<'a>(
    inputs: &Inputs<'a>,
    name: &Label,
    site: &'a Defined<Site>,
    to_https: bool,
) -> Entry<'a> {
    let model = inputs.model;
    let on = model.instances(site);
    let mut value = site_value(inputs, name, site, &on, to_https);
    let mut set = |key: &'static str, own: Value| drop(value.insert(key.into(), own));
    set("id", Value::from(format!("site-{name}")));
    set("protocol", Value::from("http"));
    set(
        "held",
        texts(site.hosts.iter().filter(|host| site.holds(host))),
    );
    if let Some(host) = site.main_host().or_else(|| site.hosts.first()) {
        set("check_host", text(host.example()));
        if model.holder(site, host).tls.is_some() {
            set("check_https", Value::from(true));
        }
    }
    if !site.is_whole() {
        let mut paths: Vec<&str> = site.paths().map(|path| path.as_str()).collect();
        paths.sort_by_key(|path| std::cmp::Reverse(path.len()));
        set("paths", texts(paths));
    }
    if site.hosts.iter().any(|host| host.is_wildcard()) {
        set("wildcard", Value::from(true));
    }
    if site.addresses().iter().any(|own| own.ip().is_none()) {
        set("by_name", Value::from(true));
    }
    for (key, own) in optional_values(site) {
        set(key, own);
    }
    if site.strip_path.value {
        set("strip_path", Value::from(true));
    }
    if let Some(url) = site.redirect.url() {
        set("location", location(url, url.path.is_none()));
    }
    if site.scheme.as_str() != "http" {
        set("scheme", text(site.scheme.as_str()));
    }
    if let Some(timeout) = site.timeout {
        set("timeout", Value::from(timeout.get()));
    }
    if let Some(auth) = &site.auth {
        set("auth", Value::from(object([("users", text(&auth.users))])));
    }
    if let Some(allow) = &site.allow {
        set("allow", clients(model, allow));
    }
    if !site.vars.is_empty() {
        set("vars", own_vars(&site.vars));
    }
    let files = files(model, &site.file, site.allow.as_ref());
    Entry {
        value,
        files,
        on,
        servers: Servers::OfSite(site),
        carriage: None,
    }
}

/// The names of `redirect_from`. They lead where the site does, in one step.
fn redirect_route<'a>(
    inputs: &Inputs<'a>,
    name: &Label,
    site: &'a Defined<Site>,
    to_https: bool,
) -> Option<Entry<'a>> {
    let hosts = Some(site.redirected()).filter(|hosts| !hosts.is_empty())?;
    let mut value = object([
        ("name", text(name)),
        ("id", Value::from(format!("redirect-{name}"))),
        ("protocol", Value::from("http")),
        ("hosts", texts(hosts)),
        ("held", texts(hosts)),
    ]);
    add_tls(&mut value, inputs, site, hosts, to_https);
    if hosts.iter().any(|host| host.is_wildcard()) {
        value.insert("wildcard".into(), Value::from(true));
    }
    let main = site.main_host()?;
    let scheme = if inputs.certificate(site, main).is_some() {
        "https"
    } else {
        "http"
    };
    value.insert(
        "location".into(),
        location(format!("{scheme}://{main}"), true),
    );
    if !site.vars.is_empty() {
        value.insert("site_vars".into(), own_vars(&site.vars));
    }
    let files = Arc::from([Arc::clone(&site.file)]);
    Some(Entry {
        value,
        files,
        on: Vec::new(),
        servers: Servers::None,
        carriage: None,
    })
}

fn location(url: impl ToString, keeps_path: bool) -> Value {
    Value::from(object([
        ("url", text(url)),
        ("keeps_path", Value::from(keeps_path)),
    ]))
}

fn forward_route<'a>(
    inputs: &Inputs<'a>,
    name: &Label,
    forward: &'a Defined<Forward>,
    ports: PortRange,
) -> Entry<'a> {
    let model = inputs.model;
    // No name of a file has a dot.
    let id = match forward.listen.len() {
        1 => format!("forward-{name}"),
        _ => format!("forward-{name}.{}.{}", ports.protocol.as_str(), ports.first),
    };
    let listen = match ports.first == ports.last {
        true => Value::from(ports.first),
        false => text(ports.numbers()),
    };
    let mut value = object([
        ("name", text(name)),
        ("id", Value::from(id)),
        ("protocol", text(ports.protocol.as_str())),
        ("listen", listen),
    ]);
    if forward
        .to
        .address
        .as_ref()
        .is_some_and(|own| own.ip().is_none())
    {
        value.insert("by_name".into(), Value::from(true));
    }
    if forward.is_stopped {
        value.insert("closed".into(), Value::from(true));
    }
    let proxy = forward.to.proxy_protocol;
    value.extend(proxy.map(|own| ("proxy_protocol".into(), text(own.as_str()))));
    let allow = forward.allow.as_ref();
    value.extend(allow.map(|own| ("allow".into(), clients(model, own))));
    if !forward.vars.is_empty() {
        value.insert("vars".into(), own_vars(&forward.vars));
    }
    let by = forward.by.as_ref();
    value.extend(by.map(|name| ("by".into(), text(name))));
    let on = model.nodes_of(&forward.placement());
    value.insert("on_nodes".into(), texts(&on));
    let carriage = Carriage::new(inputs, forward, ports);
    let carriers = carriage.carriers.iter();
    let carriers = carriers.filter_map(|(node, chosen)| Some((node, text(chosen.first()?))));
    value.insert("carriers".into(), named(carriers));
    Entry {
        value,
        files: files(model, &forward.file, allow),
        on,
        carriage: Some(carriage),
        servers: Servers::OfForward(forward),
    }
}

/// CIDRs, with those of networks for their names.
fn clients(model: &Model, allow: &Several<Client>) -> Value {
    let all = allow.iter().flat_map(|client| match &client.value {
        Client::Addresses(addresses) => vec![*addresses],
        Client::Network(name) => {
            let network = model.cluster.networks.get(name).into_iter();
            network
                .flat_map(|own| own.iter().map(ipnet::IpNet::trunc))
                .collect()
        }
    });
    texts(all)
}

fn files(model: &Model, own: &Arc<str>, allow: Option<&Several<Client>>) -> Files {
    let mut clients = allow.into_iter().flat_map(|all| all.iter());
    let has_network = clients.any(|client| matches!(client.value, Client::Network(_)));
    let cluster = has_network.then_some(&model.cluster.file);
    std::iter::once(own).chain(cluster).cloned().collect()
}
