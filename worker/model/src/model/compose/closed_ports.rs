//! Names the published ports that nothing leads to. Under Compose they would be open to everyone.

use std::collections::BTreeSet;

use super::collisions::PortAdvisor;
use super::image_name::is_backend;
use super::stack::{PublishedPort, Service, Stack};
use crate::codes::plan::PORT_CLOSED;
use crate::finding::{Finding, Findings, Location, Severity};
use crate::ids::NodeName;
use crate::model::Model;
use crate::model::ports::PortRange;
use crate::snapshot::Snapshot;

/// Ports that the outside reaches on a node; without one, perhaps on any.
type Opening<'a> = (Option<&'a NodeName>, PortRange);

pub(super) fn check(snapshot: &Snapshot, model: &Model, stacks: &[Stack], findings: &mut Findings) {
    let is_error = |finding: &&Finding| finding.severity == Severity::Error;
    let errors: BTreeSet<Location> = findings
        .iter()
        .filter(is_error)
        .filter_map(|error| error.at.clone())
        .collect();
    // A site or forward with an error is not in the model.
    let lacks_routes = errors
        .iter()
        .any(|at| at.file.starts_with("sites/") || at.file.starts_with("forwards/"));
    let has_firewall = snapshot
        .file("components/firewall/component.yaml")
        .is_some();
    if stacks.is_empty() || lacks_routes || !has_firewall {
        return;
    }
    let (openings, advisor) = (openings(model), PortAdvisor::new(model, stacks));
    for stack in stacks {
        for service in stack
            .services
            .values()
            .filter(|service| !service.nodes.is_empty())
        {
            let closed = service
                .ports
                .iter()
                .filter(|port| !is_open(&openings, service, port));
            let closed: Vec<_> = closed.collect();
            let ranges = closed.chunk_by(|one, next| {
                (one.line, one.column, one.published)
                    == (next.line, next.column, next.published - 1)
            });
            for range in ranges {
                let (first, last) = (range[0], range[range.len() - 1].published);
                let at = first.location(&stack.file);
                if !errors.contains(&at) {
                    let forward = advisor.forward(stack, service, first, last);
                    findings.push(finding(stack, service, first, last, &forward).at(at));
                }
            }
        }
    }
}

fn finding(
    stack: &Stack,
    service: &Service,
    first: &PublishedPort,
    last: u16,
    forward: &str,
) -> Finding {
    let (name, port, protocol) = (&stack.name, first.published, first.protocol);
    let end = if last == port {
        String::new()
    } else {
        format!("-{last}")
    };
    let message = format!(
        "port {port}{end}/{protocol} is closed to the outside, because no site or forward uses it"
    );
    let mut hint = format!("to open it to everyone, {forward}");
    if stack.servers.contains_key(service.name.as_str()) || is_backend(&service.image) {
        hint = format!(
            "remove this port: `{}` is a database or cache, which the stack's services reach by its name",
            service.name
        );
    } else if protocol == "tcp" && last == port {
        hint += &format!(". For HTTP, write a site on the stack {name} instead");
    }
    hint += ". If only the cluster uses it, add the comment `# accept: WL444`";
    Finding::warning(PORT_CLOSED, message).hint(hint)
}

fn is_open(openings: &[Opening<'_>], service: &Service, port: &PublishedPort) -> bool {
    openings.iter().any(|(node, ports)| {
        (ports.first..=ports.last).contains(&port.published)
            && ports.protocol.as_str() == port.protocol
            && node.is_none_or(|node| service.nodes.contains(node))
    })
}

fn openings(model: &Model) -> Vec<Opening<'_>> {
    let mut all = Vec::new();
    for site in model.sites.values() {
        let Some(port) = site.port else { continue };
        let nodes = model.instances(site).into_iter().map(Some);
        let nodes = nodes.chain(site.addresses().first().map(|_| None));
        all.extend(nodes.map(|node| (node, PortRange::tcp(port.get()))));
    }
    for forward in model.forwards.values() {
        for listen in forward.listen.iter() {
            let mut ports = listen.value;
            if let Some(port) = forward.to.port {
                (ports.first, ports.last) = (port.get(), port.get());
            }
            all.push((forward.to.node.as_deref(), ports));
        }
    }
    let of_cluster = model.cluster.components.get("firewall");
    let of_cluster = of_cluster.and_then(|firewall| Some((None, firewall.vars.get("open")?)));
    let nodes = model.nodes.iter();
    let of_nodes = nodes
        .filter_map(|(name, node)| Some((Some(name), node.vars.get("firewall")?.get("open")?)));
    for (node, open) in of_nodes.chain(of_cluster) {
        let entries = open
            .as_array()
            .map_or_else(|| std::slice::from_ref(open), Vec::as_slice);
        let ports = entries.iter().filter_map(|entry| {
            entry
                .to_string()
                .trim_matches('"')
                .parse::<PortRange>()
                .ok()
        });
        all.extend(ports.map(|ports| (node, ports)));
    }
    all
}
