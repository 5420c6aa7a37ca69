//! Decides on which nodes each service may run, so that none ever starts beside an empty volume.

use std::collections::BTreeMap;

use super::image_name::ImageName;
use super::keys;
use super::reader::{StackReader, items, short};
use super::servers::known_image;
use super::stack::{Constraint, Service, ServiceKind};
use crate::codes::definitions as codes;
use crate::ids::NodeName;
use crate::model::Model;
use crate::model::crosscheck::well_known;
use crate::model::selector::Selector;
use crate::snapshot::Snapshot;
use crate::yaml::as_tree;

/// Images of which two instances are two different databases, or corrupt one.
const SINGLE: &str = "postgres postgresql postgis pgvector pgvecto-rs pgautoupgrade timescaledb mysql mysql-server \
                      mariadb percona percona-server mongo mongodb couchdb influxdb clickhouse-server \
                      redis redis-stack-server valkey keydb";
/// Docker's limit for the name of a service.
const LONGEST_NAME: usize = 63;

/// The nodes that have the component with this folder or schema. Components are loaded after the model and
/// report their mistakes themselves.
pub(super) fn component_nodes(model: &Model, snapshot: &Snapshot, schema: &str) -> Vec<NodeName> {
    let folder = schema
        .rsplit_once("/kinds/")
        .map_or(schema, |(folder, _)| folder);
    if let Some(on) = overridden(model, folder.trim_start_matches("components/")) {
        let covered = model
            .in_order()
            .filter(|(name, node)| !node.is_retired() && on.covers(name, node));
        return covered.map(|(name, _)| name.clone()).collect();
    }
    let file = format!("{folder}/component.yaml");
    let document = snapshot
        .file(&file)
        .and_then(|bytes| as_tree(&file, bytes).ok());
    let Some(on) = document.as_ref().and_then(|document| document.get("on")) else {
        return Vec::new();
    };
    let listed = |key| items(on, key).iter().filter_map(|it| it.text());
    let covered = model.in_order().filter(|(name, node)| {
        let is_named = on.text() == Some("all") || listed("nodes").any(|it| it == name.as_str());
        is_named && !node.is_retired()
            || listed("role")
                .chain(listed("roles"))
                .any(|role| node.has_role(role))
    });
    covered.map(|(name, _)| name.clone()).collect()
}

fn overridden<'a>(model: &'a Model, component: &str) -> Option<&'a Selector> {
    let on = model.cluster.placement(component)?;
    Some(&on.value)
}

pub(super) fn place(
    reader: &mut StackReader<'_>,
    model: &Model,
    nodes: &[NodeName],
    services: &mut BTreeMap<String, Service>,
) {
    for service in services.values_mut() {
        narrow(reader, nodes, service);
    }
    // What is only read everywhere is the same on all nodes, as far as anyone can tell here.
    let mut writers = BTreeMap::new();
    for service in services.values() {
        for data in service.wishes.local_data.iter().filter(|it| it.writable) {
            let writer = (service.name.value.clone(), service.nodes.clone());
            writers.entry(data.source.clone()).or_insert(writer);
        }
    }
    for service in services.values_mut() {
        keep_with_data(reader, &writers, service);
        check_database(reader, service);
        check_shared(reader, model, service);
        check_host_network(reader, model, service);
    }
    for service in services.values() {
        check_name(reader, nodes, services, service);
    }
}

fn narrow(reader: &mut StackReader<'_>, nodes: &[NodeName], service: &mut Service) {
    service.nodes = nodes.to_vec();
    let known: Vec<&str> = nodes.iter().map(NodeName::as_str).collect();
    for constraint in &service.wishes.constraints {
        let (named, is_on) = match &constraint.value {
            Constraint::On(names) => (names.as_slice(), true),
            Constraint::NotOn(name) => (std::slice::from_ref(name), false),
        };
        if let Some(node) = named.iter().find(|name| !known.contains(&name.as_str())) {
            if !nodes.is_empty() {
                let message = format!("`{}` is not a node that runs stacks", short(node));
                reader.error(
                    codes::STACK_PLACEMENT,
                    constraint,
                    &message,
                    &format!("write one of: {}", known.join(", ")),
                );
            }
            service.nodes.truncate(if is_on { 1 } else { usize::MAX });
            continue;
        }
        let is_allowed = |name: &NodeName| named.iter().any(|it| it == name.as_str()) == is_on;
        if service.nodes.iter().any(is_allowed) {
            service.nodes.retain(is_allowed);
        } else {
            let message = format!("no node is left for `{}`", service.name);
            let hint = "name the same node in the service's `x-node`, in its constraints and at its volumes";
            reader.error(codes::STACK_PLACEMENT, constraint, &message, hint);
        }
    }
    service.pinned = service.nodes.len() == 1 && !service.wishes.constraints.is_empty();
}

fn pin_hint(service: &Service, node: &NodeName) -> String {
    format!(
        "add the line `x-node: {node}` at the top of the file, or to the service `{}`",
        service.name
    )
}

/// How a service with this local data could run more than once.
fn alternative(service: &Service, source: &str) -> &'static str {
    if known_image(&service.image).is_some() {
        ""
    } else if source.starts_with('/') && !source.contains("/windlass-stacks/") {
        "; if the service only reads this path, mount it with `:ro` instead"
    } else {
        "; a named volume that all nodes need takes `x-shared: true`"
    }
}

fn keep_with_data(
    reader: &mut StackReader<'_>,
    writers: &BTreeMap<String, (String, Vec<NodeName>)>,
    service: &mut Service,
) {
    let mut is_first = true;
    for data in &service.wishes.local_data {
        let Some((writer, its_nodes)) = writers.get(&data.source) else {
            continue;
        };
        let (name, source) = (&service.name, short(&data.source));
        match (&service.nodes[..], &its_nodes[..]) {
            ([first, _, ..], theirs) if is_first => {
                let message = format!(
                    "`{name}` keeps data in `{source}`, of which each node has a different one"
                );
                let node = if let [node] = theirs { node } else { first };
                let hint = pin_hint(service, node) + alternative(service, &data.source);
                reader.error(codes::STACK_PLACEMENT, data, &message, &hint);
            }
            ([node], [other])
                if node != other
                    && (!source.starts_with('/') || source.contains("/windlass-stacks/")) =>
            {
                let message =
                    format!("`{name}` on {node} and `{writer}` on {other} cannot share `{source}`");
                reader.error(
                    codes::STACK_PLACEMENT,
                    data,
                    &message,
                    &format!("give both `x-node: {other}`"),
                );
            }
            _ => {}
        }
        service.pinned = service.nodes.len() == 1;
        is_first = false;
    }
    let written = service.wishes.local_data.iter().find(|it| it.writable);
    if let Some(data) = written
        && service.replicas.value > 1
        && service.kind == ServiceKind::Internal
    {
        let (name, source) = (&service.name, short(&data.source));
        let message = format!("several replicas of `{name}` would write to `{source}`");
        let hint = format!("write `replicas: 1`{}", alternative(service, &data.source));
        reader.error(codes::STACK_PLACEMENT, &service.replicas, &message, &hint);
    }
}

fn check_database(reader: &mut StackReader<'_>, service: &Service) {
    let image = ImageName::parse(&service.image).base;
    let is_server = matches!(service.kind, ServiceKind::Internal | ServiceKind::Published);
    if !is_server || !keys::has(SINGLE, image) {
        return;
    }
    let name = &service.name;
    let message = format!("`{name}` is a database, and must run only once");
    let has_local_data = service.wishes.local_data.iter().any(|it| it.writable);
    match &service.nodes[..] {
        _ if has_local_data => {}
        [first, _, ..] if service.kind == ServiceKind::Published || service.global.value => {
            reader.error(
                codes::STACK_PLACEMENT,
                name,
                &message,
                &pin_hint(service, first),
            );
        }
        _ if service.kind == ServiceKind::Internal && service.replicas.value > 1 => {
            reader.error(
                codes::STACK_PLACEMENT,
                &service.replicas,
                &message,
                "write `replicas: 1`",
            );
        }
        _ => {}
    }
}

fn check_shared(reader: &mut StackReader<'_>, model: &Model, service: &Service) {
    let Some(volume) = &service.wishes.shared_volume else {
        return;
    };
    let has_gluster = |name: &&NodeName| {
        let node = model.nodes.get(*name);
        node.is_some_and(|node| match overridden(model, "gluster") {
            Some(on) => on.covers(name, node),
            None => node.has_role("gluster"),
        })
    };
    let without = service.nodes.iter().filter(|name| !has_gluster(name));
    let without: Vec<&str> = without.map(NodeName::as_str).collect();
    if !without.is_empty() {
        let message = format!(
            "`{}` needs a shared volume, but GlusterFS is not on {}",
            service.name,
            without.join(", ")
        );
        let hint = "run `windlass component add gluster`, and give these nodes the role `gluster`";
        reader.error(codes::STACK_PLACEMENT, volume, &message, hint);
    }
}

/// In the node's network the file names no ports, but some images are known for theirs.
fn check_host_network(reader: &mut StackReader<'_>, model: &Model, service: &Service) {
    let port = match ImageName::parse(&service.image).base {
        _ if !service.has_host_network() => return,
        "caddy"
        | "traefik"
        | "nginx"
        | "nginx-proxy"
        | "nginx-proxy-manager"
        | "httpd"
        | "swag" => 80,
        "pihole" | "adguardhome" | "unbound" | "coredns" | "bind9" => 53,
        _ => return,
    };
    let mut held = well_known(model).into_iter();
    if let Some(((node, _), (holder, _))) =
        held.find(|((node, taken), _)| *taken == port && service.nodes.contains(node))
    {
        let message = format!(
            "`{}` usually listens on port {port}, which on {node} is taken by {holder}",
            service.name
        );
        let hint = "if it is only the stack's proxy, replace it with a site; otherwise replace `network_mode` with `ports`, \
                    or configure another port and write `# accept: WL187` on this line";
        reader.warn(codes::STACK_PLACEMENT, &service.name, &message, hint);
    }
}

/// In Docker a service is called STACK_SERVICE, and an instance STACK_SERVICE_NODE.
fn check_name(
    reader: &mut StackReader<'_>,
    nodes: &[NodeName],
    services: &BTreeMap<String, Service>,
    service: &Service,
) {
    let name = &service.name;
    let Some(longest) = nodes.iter().max_by_key(|node| node.as_str().len()) else {
        return;
    };
    let full = format!("{}_{name}_{longest}", reader.stack);
    if full.len() > LONGEST_NAME {
        let message = format!("Docker's name `{full}` has more than {LONGEST_NAME} characters");
        reader.error(
            codes::STACK_NAME,
            name,
            &message,
            "shorten the name of the service or of the stack",
        );
    }
    let mut instances = nodes.iter().map(|node| format!("{name}_{node}"));
    if let Some(other) = instances.find_map(|instance| services.get(&instance)) {
        let message = format!(
            "`{}` is also the name of an instance of `{name}`",
            other.name
        );
        reader.error(
            codes::STACK_NAME,
            &other.name,
            &message,
            "rename this service",
        );
    }
}
