//! The cluster and its nodes as templates see them.

use std::sync::Arc;

use tera::{Map, Value};
use windlass_model::codes::components as codes;
use windlass_model::finding::Finding;
use windlass_model::ids::NodeName;
use windlass_model::model::trusted_proxies::CLOUDFLARE_NETWORKS;
use windlass_model::model::{
    Defined, Model, Node, address_of, internal_networks, peer_address, peer_network,
};

use super::inputs::Inputs;
use super::values::{Files, Named, from_json, named, object, text, texts};
use crate::component::Folder;

pub(super) fn cluster(inputs: &Inputs<'_>) -> Arc<Named> {
    let model = inputs.model;
    let cluster = &model.cluster;
    let mut edge = object([
        ("role", text(&cluster.edge.role)),
        ("network", text(&cluster.edge.network)),
    ]);
    if let Some(network) = &cluster.edge.network6 {
        edge.insert("network6".into(), text(network));
    }
    if let Some(domain) = &cluster.edge.aliases {
        edge.insert("aliases".into(), text(domain));
    }
    let networks = cluster.networks.iter();
    let mut value = object([
        ("name", text(&cluster.name)),
        ("domain", text(&cluster.domain)),
        (
            "networks",
            named(networks.map(|(name, nets)| (name, texts(&nets.value)))),
        ),
        ("order", texts(&cluster.order)),
        ("edge", Value::from(edge)),
        ("internals", texts(internal_networks(model))),
        ("proxies", texts(inputs.components.proxies(model))),
        ("cloudflare_networks", texts(CLOUDFLARE_NETWORKS)),
    ]);
    if let Some(network) = cluster.internals().first() {
        value.insert("internal".into(), text(network));
    }
    Named::new(Value::from(value), vec![Arc::clone(&cluster.file)])
}

/// `viewer`: the node whose templates see it.
pub(super) fn nodes(model: &Model, viewer: &NodeName) -> Arc<Named> {
    list(model, viewer, model.in_order())
}

/// By name, so that another `order` changes no file.
pub(super) fn members(model: &Model, viewer: &NodeName, folder: &Folder) -> Arc<Named> {
    list(model, viewer, folder.members(model))
}

fn list<'a>(
    model: &Model,
    viewer: &NodeName,
    nodes: impl Iterator<Item = (&'a NodeName, &'a Defined<Node>)>,
) -> Arc<Named> {
    let files = |node: &Defined<Node>| Files::from([Arc::clone(&node.file)]);
    let all = nodes.map(|(name, node)| (node_value(model, viewer, name, node), files(node)));
    let (values, files) = all.unzip();
    Named::list(values, files)
}

pub(super) fn node_value(
    model: &Model,
    viewer: &NodeName,
    name: &NodeName,
    node: &Defined<Node>,
) -> Value {
    let mut value = as_defined(name, node);
    if let Some(address) = peer_address(model, viewer, name) {
        value.insert("address".into(), text(address));
        let network = peer_network(model, node, address);
        value.extend(network.map(|network| ("network".into(), text(network))));
    }
    Value::from(value)
}

fn as_defined(name: &NodeName, node: &Defined<Node>) -> Map {
    let listens = node.ssh.listens().into_iter();
    let mut ssh = object([
        ("port", Value::from(node.ssh.port.get())),
        (
            "listen",
            Value::from(listens.map(Value::from).collect::<Vec<Value>>()),
        ),
        ("user", text(&node.ssh.user)),
        ("sudo", Value::from(node.ssh.sudo)),
        ("jumps", texts(node.jumps())),
        (
            "host_keys",
            texts(node.ssh.host_keys.iter().map(|key| without_comment(key))),
        ),
    ]);
    let own = node.ssh.network.as_ref();
    let address = match &node.ssh.address {
        Some(address) => Some(address.to_string()),
        None => own
            .and_then(|network| address_of(node, network))
            .map(|ip| ip.to_string()),
    };
    if let Some(address) = address {
        ssh.insert("address".into(), text(address));
    }
    if let Some(jump) = node.ssh.jump.first() {
        ssh.insert("jump".into(), text(jump));
    }
    // Templates send traffic to the nodes of a role, so a retired node shows none.
    let roles = node
        .roles
        .iter()
        .filter(|role| node.has_role(role.as_str()));
    let vars = node.vars.iter().filter(|(_, value)| !value.is_null());
    let mut value = object([
        ("name", text(name)),
        ("roles", texts(roles)),
        (
            "addresses",
            named(node.addresses.iter().map(|(net, ip)| (net, text(ip)))),
        ),
        (
            "listen",
            named(
                node.addresses
                    .iter()
                    .map(|(net, ip)| (net, text(node.listen.get(net).unwrap_or(ip)))),
            ),
        ),
        (
            "vars",
            named(vars.map(|(key, value)| (key, from_json(value)))),
        ),
        ("ssh", Value::from(ssh)),
    ]);
    if node.is_leaving() {
        value.insert("leaving".into(), Value::from(true));
    }
    value
}

fn without_comment(key: &str) -> String {
    key.split_whitespace().take(2).collect::<Vec<_>>().join(" ")
}

/// Warns of components that read `node.addresses` and not `node.listen`, where the two differ. It
/// is no error, because a component may need just the address that others dial.
pub(super) fn unread_listen(
    inputs: &Inputs<'_>,
    how_to_update: impl Fn(&str) -> String,
) -> Vec<Finding> {
    let is_old =
        |folder: &Folder| folder.mentions("node.addresses") && !folder.mentions("node.listen");
    let mut findings = Vec::new();
    for (name, node) in inputs.model.in_order() {
        let translated = node.listen.iter().find_map(|(network, held)| {
            let dialled = address_of(node, network).filter(|own| *own != held.value)?;
            Some((dialled, held))
        });
        let Some((dialled, held)) = translated else {
            continue;
        };
        let all = inputs.components.iter();
        for folder in all.filter(|folder| folder.is_on(inputs.model, name, node) && is_old(folder))
        {
            let component = folder.name().as_str();
            let message = format!(
                "the component `{component}` ignores `listen`: it uses {dialled}, and {name} has {held}"
            );
            let hint = format!(
                "put `node.listen` where it has `node.addresses` for the machine's local addresses. If it is a \
                 starter's component: {}",
                how_to_update(component)
            );
            let finding = Finding::warning(codes::UNREAD, message);
            findings.push(finding.at(node.place(held)).hint(hint));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use windlass_model::model::example::put;
    use windlass_model::snapshot::Snapshot;

    use super::super::{RenderCache, example};
    use super::*;

    fn translated(template: &str) -> Snapshot {
        let listen = "listen: { public: 10.0.0.5 }\nssh:\n  jump: vps2";
        let mut snapshot = example::edited("nodes/vps1.yaml", "ssh:", listen);
        put(&mut snapshot, example::TEMPLATE_FILE, template);
        snapshot
    }

    #[test]
    fn templates_see_listen_jump_and_internal() {
        let mut snapshot = translated(
            "{{ node.listen.public }} {{ node.ssh.jump | default(value='-') }} {{ cluster.internal }}",
        );
        let cluster = String::from_utf8_lossy(snapshot.file("cluster.yaml").unwrap());
        let cluster = format!("{cluster}internal: public\n");
        put(&mut snapshot, "cluster.yaml", &cluster);
        let result = example::rendered(&snapshot, &mut RenderCache::default());
        assert_eq!(example::errors(&result.findings), [""; 0]);
        let releases = result.bundle.unwrap().releases;
        let file = |node: &str| {
            let release = &releases[&node.parse::<NodeName>().unwrap()];
            let path: windlass_model::ids::NodePath = "/etc/edge/edge.cfg".parse().unwrap();
            String::from_utf8_lossy(&release.contents[&path]).into_owned()
        };
        assert_eq!(file("vps1"), "10.0.0.5 vps2 public");
        assert_eq!(file("vps2"), "10.80.0.12 - public");
    }

    #[test]
    fn a_component_that_ignores_listen_is_named() {
        let told = |template: &str| {
            let snapshot = translated(template);
            let inputs = Inputs {
                snapshot: &snapshot,
                model: &windlass_model::model::load(&snapshot).model.unwrap(),
                components: &crate::component::load(&snapshot).0,
                materials: &example::materials(),
            };
            let findings = unread_listen(&inputs, str::to_owned).into_iter();
            findings.map(|finding| finding.message).collect::<Vec<_>>()
        };
        assert_eq!(
            told("{{ node.addresses.public }}"),
            ["the component `edge` ignores `listen`: it uses 10.80.0.11, and vps1 has 10.0.0.5"]
        );
        assert!(told("{{ node.addresses.public }} {{ node.listen.public }}").is_empty());
        assert!(told("{{ node.name }}").is_empty());
    }
}
