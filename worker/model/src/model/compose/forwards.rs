//! Resolves a forward's `to: { stack: NAME }` to nodes and a port.

use std::collections::BTreeSet;

use super::sites::{on_host, unknown_stack};
use super::stack::{PublishedPort, Service, Stack};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::ports::PortRange;
use crate::model::scalars::Port;
use crate::model::{Defined, Forward, Model};
use crate::snapshot::Snapshot;
use crate::yaml::At;

/// A forward that cannot be resolved leaves the model, so that no other check blames it again.
/// `broken`: the stacks with errors.
pub(super) fn resolve(
    snapshot: &Snapshot,
    model: &mut Model,
    stacks: &[Stack],
    broken: &BTreeSet<&str>,
    findings: &mut Findings,
) {
    model.forwards.retain(|_, forward| {
        let Some(name) = forward.stack().map(str::to_owned) else {
            return true;
        };
        match target(forward, &name, stacks) {
            Ok((service, port)) => {
                let forward = forward.make_mut();
                forward.instances.clone_from(&service.nodes);
                forward.is_stopped = (stacks.iter())
                    .any(|it| it.name == name && it.stopped.contains(service.name.as_str()));
                let to = &mut forward.to;
                to.value.node = service.nodes.first().map(|node| to.with(node.clone()));
                to.value.port = port.map(|port| to.with(Port::new(port)));
                true
            }
            Err(finding) => {
                let finding = finding.at(forward.place(&forward.to));
                findings.extend((!broken.contains(name.as_str())).then_some(finding));
                false
            }
        }
    });
    findings.extend(
        model
            .forwards
            .values()
            .filter_map(|forward| bypassed(snapshot, model, forward)),
    );
}

fn refusal(message: String, hint: &str) -> Box<Finding> {
    Box::new(Finding::error(codes::FORWARD_TARGET, message).hint(hint))
}

fn published(stack: &Stack) -> impl Iterator<Item = (&Service, PublishedPort)> {
    let services = stack.services.values();
    services.flat_map(|service| service.ports.iter().map(move |port| (service, port.value)))
}

/// The service, and its port unless that is the one that the client used.
fn target<'s>(
    forward: &Forward,
    name: &str,
    stacks: &'s [Stack],
) -> Result<(&'s Service, Option<u16>), Box<Finding>> {
    if forward.to.node.is_some() || forward.to.address.is_some() {
        let message = "a forward to a stack cannot also name a node or an address";
        return Err(refusal(message.to_owned(), "remove `node` and `address`"));
    }
    let stack = stacks.iter().find(|stack| stack.name == name);
    let stack =
        stack.ok_or_else(|| unknown_stack(codes::FORWARD_TARGET, "forward", name, stacks))?;
    let written = forward.to.port.map(|port| port.get());
    let port = written.or_else(|| implied_port(&forward.listen, stack));
    let mut services = Vec::new();
    for listen in forward.listen.iter() {
        let protocol = listen.protocol.as_str();
        for number in port.map_or(listen.first..=listen.last, |port| port..=port) {
            let listed = published(stack)
                .find(|(_, port)| (port.published, port.protocol) == (number, protocol));
            let Some((service, _)) = listed else {
                services.push(on_host(stack).ok_or_else(|| no_port(stack, number, protocol))?);
                break;
            };
            services.push(service);
        }
    }
    match services[..] {
        [] => Err(refusal(
            "`listen` has no ports".to_owned(),
            "list the ports to forward",
        )),
        [first, ..] if first.nodes.is_empty() => Err(refusal(
            format!("no node runs the stack `{name}`"),
            "give nodes the role that `on` of the component for stacks names",
        )),
        [first, ..] if services.iter().all(|other| other.nodes == first.nodes) => Ok((first, port)),
        _ => Err(refusal(
            format!("the stack `{name}` publishes these ports on different nodes"),
            "write a forward for each service",
        )),
    }
}

/// For a single port that is not published itself: the one for that container port, or the only one.
fn implied_port(listen: &[At<PortRange>], stack: &Stack) -> Option<u16> {
    let [listen] = listen else { return None };
    let ports = published(stack).map(|(_, port)| port);
    let mut ports: Vec<_> = ports
        .filter(|port| port.protocol == listen.protocol.as_str())
        .collect();
    let is_published = ports.iter().any(|port| port.published == listen.first);
    if is_published || listen.first != listen.last || on_host(stack).is_some() {
        return None;
    }
    if ports.len() > 1 {
        ports.retain(|port| port.target == listen.first);
    }
    match ports[..] {
        [only] => Some(only.published),
        _ => None,
    }
}

fn no_port(stack: &Stack, number: u16, protocol: &str) -> Box<Finding> {
    let choices: Vec<String> = published(stack)
        .filter(|(_, port)| port.protocol == protocol)
        .take(10)
        .map(|(service, port)| format!("`port: {}` for {}", port.published, service.name))
        .collect();
    let hint = if choices.is_empty() {
        format!("add it to `ports` of a service in {}", stack.file)
    } else {
        format!("below `to`, write {}", choices.join(", or "))
    };
    let message = format!(
        "the stack `{}` does not publish port {number}/{protocol}",
        stack.name
    );
    refusal(message, &hint)
}

/// Refuses what cannot work where clients reach the container without a carrier.
fn bypassed(snapshot: &Snapshot, model: &Model, forward: &Defined<Forward>) -> Option<Finding> {
    let nodes = model.nodes_of(&forward.placement());
    let mut listen = forward.listen.iter();
    let ports = listen.find(|ports| {
        nodes
            .iter()
            .any(|node| forward.is_direct(ports.value, node))
    })?;
    let key = match (&forward.allow, forward.to.proxy_protocol) {
        (Some(_), _) => "allow",
        (None, Some(_)) => "proxy_protocol",
        (None, None) => return Some(older_firewall(snapshot)?.at(forward.place(ports))),
    };
    let message = format!("`{key}` cannot work, because the stack itself listens on port {ports}");
    let hint =
        "publish another port of the node in the stack's `ports`, and name it as `port` below `to`";
    Some(refusal(message, hint).at(forward.place(ports)))
}

fn older_firewall(snapshot: &Snapshot) -> Option<Finding> {
    let rules = String::from_utf8_lossy(snapshot.file("components/firewall/rules.tera")?);
    let message = "this copy of the firewall keeps the port closed on the stack's own nodes";
    let finding = Finding::warning(codes::FORWARD_TARGET, message);
    (!rules.contains("is_stack_port"))
        .then(|| finding.hint("run `windlass component update firewall`"))
}
