//! Resolves a site's `on: { stack: NAME }` to nodes and a port.

use std::collections::BTreeSet;

use super::stack::{Service, ServiceKind, Stack};
use crate::codes::{Code, definitions as codes};
use crate::finding::{Finding, Findings};
use crate::model::definitions::Upstream;
use crate::model::scalars::Port;
use crate::model::{Defined, Model, Site};
use crate::yaml::{At, nearest};

/// A site that cannot be resolved leaves the model, so that no other check blames it again.
/// `broken`: the stacks with errors.
pub(super) fn resolve(
    model: &mut Model,
    stacks: &[Stack],
    broken: &BTreeSet<&str>,
    findings: &mut Findings,
) {
    model.sites.retain(|_, site| {
        let Some(Upstream::Stack(name)) = &site.on else {
            return true;
        };
        let name = name.with(name.to_string());
        match instances(site, &name, stacks) {
            Ok((stack, service, number)) => {
                let nodes = service.nodes.iter().map(|node| name.with(node.clone()));
                let site = site.make_mut();
                site.chosen = nodes.collect();
                site.is_stopped = stack.stopped.contains(service.name.as_str());
                site.port
                    .get_or_insert_with(|| name.with(Port::new(number)));
                true
            }
            Err(finding) => {
                findings.extend((!broken.contains(name.as_str())).then_some(*finding));
                false
            }
        }
    });
}

fn instances<'s>(
    site: &Defined<Site>,
    name: &At<String>,
    stacks: &'s [Stack],
) -> Result<(&'s Stack, &'s Service, u16), Box<Finding>> {
    let Some(stack) = stacks.iter().find(|stack| stack.name == name.value) else {
        let finding = unknown_stack(codes::SITE_STACK, "site", name, stacks);
        return Err(Box::new(finding.at(site.place(name))));
    };
    let wanted = site.port.map(|port| port.get());
    let found = match (wanted, &tcp_ports(stack)[..]) {
        (Some(wanted), ports) => {
            let listed = ports.iter().copied().find(|(_, port)| *port == wanted);
            listed.or_else(|| Some((on_host(stack)?, wanted)))
        }
        (None, [only]) => Some(*only),
        (None, _) => None,
    };
    let (message, hint) = match found {
        Some((service, _)) if service.nodes.is_empty() => (
            format!("no node runs the stack `{name}`"),
            "give nodes the role that `on` of the component for stacks names".to_owned(),
        ),
        Some((service, port)) => return Ok((stack, service, port)),
        None => no_port(stack, wanted),
    };
    let at = site
        .port
        .map_or_else(|| site.place(name), |port| site.place(&port));
    Err(Box::new(
        Finding::error(codes::SITE_STACK, message).at(at).hint(hint),
    ))
}

pub(super) fn unknown_stack(code: Code, kind: &str, name: &str, stacks: &[Stack]) -> Finding {
    let hint = match nearest(name, stacks.iter().map(|stack| stack.name.as_str())) {
        Some(other) => format!("did you mean `{other}`?"),
        None => format!(
            "write stacks/{name}/compose.yaml, or remove this {kind} together with its stack"
        ),
    };
    Finding::error(code, format!("there is no stack `{name}`")).hint(hint)
}

fn tcp_ports(stack: &Stack) -> Vec<(&Service, u16)> {
    let ports = stack.services.values().flat_map(|service| {
        let tcp = service.ports.iter().filter(|port| port.protocol == "tcp");
        tcp.map(move |port| (service, port.published))
    });
    ports.collect()
}

pub(super) fn on_host(stack: &Stack) -> Option<&Service> {
    let mut services = stack.services.values();
    services.find(|it| it.kind == ServiceKind::Published && it.has_host_network())
}

/// Message and hint.
fn no_port(stack: &Stack, wanted: Option<u16>) -> (String, String) {
    let (name, ports) = (&stack.name, tcp_ports(stack));
    let choices = ports
        .iter()
        .take(10)
        .map(|(service, port)| format!("`port: {port}` for {}", service.name));
    let choices = format!("write {}", choices.collect::<Vec<_>>().join(", or "));
    match wanted {
        _ if ports.is_empty() && on_host(stack).is_some() => (
            format!("the stack `{name}` uses the node's network, so its port is not known"),
            "add `port:` with the port that it listens on".to_owned(),
        ),
        _ if ports.is_empty() => (
            format!("the stack `{name}` publishes no TCP port"),
            format!(
                "add `ports: [\"9001:80\"]`, with the container's port last, to a service in {}",
                stack.file
            ),
        ),
        Some(port) => (
            format!("the stack `{name}` does not publish port {port}"),
            choices,
        ),
        None => (
            format!("the stack `{name}` publishes several ports"),
            choices,
        ),
    }
}
