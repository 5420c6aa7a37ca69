//! The cluster and its nodes as templates see them.

use std::sync::Arc;

use tera::Value;

use super::values::{Named, from_json, named, object, text, texts};
use crate::ids::NodeName;
use crate::model::{Defined, Model, Node, address_of};

pub(super) fn cluster(model: &Model) -> Arc<Named> {
    let cluster = &model.cluster;
    let mut edge = object([
        ("role", text(&cluster.edge.role)),
        ("network", text(&cluster.edge.network)),
    ]);
    if let Some(network) = &cluster.edge.network6 {
        edge.insert("network6".into(), text(network));
    }
    let networks = cluster.networks.iter();
    let value = object([
        ("name", text(&cluster.name)),
        ("domain", text(&cluster.domain)),
        (
            "networks",
            named(networks.map(|(name, nets)| (name, texts(&nets.value)))),
        ),
        ("order", texts(&cluster.order)),
        ("edge", Value::from(edge)),
    ]);
    Named::new(Value::from(value), vec![Arc::clone(&cluster.file)])
}

pub(super) fn nodes(model: &Model) -> Arc<Named> {
    let in_order = || model.in_order();
    Named::list(
        in_order()
            .map(|(name, node)| node_value(name, node))
            .collect(),
        in_order()
            .map(|(_, node)| Arc::from([Arc::clone(&node.file)]))
            .collect(),
    )
}

pub(super) fn node_value(name: &NodeName, node: &Defined<Node>) -> Value {
    let listens = node.ssh.listens().into_iter();
    let mut ssh = object([
        ("port", Value::from(node.ssh.port.get())),
        (
            "listen",
            Value::from(listens.map(Value::from).collect::<Vec<Value>>()),
        ),
        ("user", text(&node.ssh.user)),
        ("sudo", Value::from(node.ssh.sudo)),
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
    // Templates send traffic to the nodes of a role, so a retired node shows none.
    let roles = node
        .roles
        .iter()
        .filter(|role| node.has_role(role.as_str()));
    let vars = node.vars.iter().filter(|(_, value)| !value.is_null());
    Value::from(object([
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
    ]))
}
