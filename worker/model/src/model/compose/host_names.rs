//! Finds host names that resolve to services of several stacks, or to none.

use std::collections::{BTreeMap, BTreeSet};

use super::stack::{Service, ServiceKind, Stack};
use crate::codes::definitions as codes;
use crate::collect::CollectMap as _;
use crate::finding::{Finding, Findings};

#[derive(Clone, Copy)]
struct Bearer<'s> {
    stack: &'s Stack,
    service: &'s Service,
    network: &'s str,
}

pub(super) fn check(stacks: &[Stack], findings: &mut Findings) {
    check_shared_names(stacks, findings);
    for stack in stacks {
        check_swarm_names(stack, findings);
    }
}

fn check_shared_names(stacks: &[Stack], findings: &mut Findings) {
    let services = || {
        stacks
            .iter()
            .flat_map(|stack| stack.services.values().map(move |service| (stack, service)))
    };
    // By name, network and stack. Within a stack, one alias for several services is deliberate.
    let mut bearers = BTreeMap::<&str, BTreeMap<&str, BTreeMap<&str, Bearer<'_>>>>::new();
    for (stack, service) in services() {
        for attachment in &service.networks {
            let network = attachment.name.as_str();
            for alias in &attachment.aliases {
                let by_stack = bearers
                    .entry(alias)
                    .or_default()
                    .entry(network)
                    .or_default();
                by_stack.insert(
                    &stack.name,
                    Bearer {
                        stack,
                        service,
                        network,
                    },
                );
            }
        }
    }
    let mut reported = BTreeSet::new();
    for (stack, client) in services() {
        let used: BTreeMap<_, _> = used_names(stack, client)
            .filter_map(|name| bearers.get_key_value(name))
            .collect_map();
        for (name, by_network) in used {
            let visible = || {
                client
                    .networks
                    .iter()
                    .filter_map(|network| by_network.get(network.name.as_str()))
            };
            let all = || visible().flat_map(BTreeMap::values);
            let local = visible().find_map(|by_stack| by_stack.get(stack.name.as_str()));
            if let Some(meant) = local.or_else(|| all().next())
                && !std::ptr::eq(meant.service, client)
                && let Some(other) = all().find(|other| other.stack.name != meant.stack.name)
                && reported.insert((
                    *name,
                    BTreeSet::from([&meant.stack.name, &other.stack.name]),
                ))
            {
                findings.push(ambiguity(name, client, *meant, *other));
            }
        }
    }
}

/// Files written for `docker stack deploy` use `STACK_SERVICE`, but a published service has one
/// Swarm service on each node, with the node in its name.
fn check_swarm_names(stack: &Stack, findings: &mut Findings) {
    let prefix = format!("{}_", stack.name);
    for client in stack.services.values() {
        let names = used_names(stack, client).map(|name| name.trim_start_matches("tasks."));
        let names: BTreeSet<_> = names
            .filter_map(|name| name.strip_prefix(&prefix))
            .collect();
        for service in names
            .into_iter()
            .filter_map(|name| stack.services.get(name))
        {
            let (name, full) = (&service.name, format!("{prefix}{}", service.name));
            let is_alias = service
                .networks
                .iter()
                .any(|network| network.aliases.contains(&full));
            // A database that is called like its server, `shop_db`, is named in that server too.
            let is_other_name = used_names(stack, service).any(|used| used == full);
            if service.kind == ServiceKind::Published && !is_alias && !is_other_name {
                let message = format!(
                    "`{}` mentions `{full}`, which is no host name because `{name}` is published",
                    client.name
                );
                let hint = format!("write `{name}`, or give that service `container_name: {full}`");
                let at = client.name.location(&stack.file);
                findings.push(
                    Finding::warning(codes::STACK_NAME, message)
                        .at(at)
                        .hint(hint),
                );
            }
        }
    }
}

/// The names that a service may connect to. Images often have their database's name as a default.
fn used_names<'s>(stack: &'s Stack, service: &'s Service) -> impl Iterator<Item = &'s str> {
    let texts = service.texts().flat_map(|text| {
        let hidden = text.references().filter_map(|name| stack.private.get(name));
        hidden.chain([&text.0])
    });
    let words = texts
        .flat_map(|text| text.split(|c: char| !c.is_ascii_alphanumeric() && !"_-.".contains(c)));
    let needed = service
        .wishes
        .dependencies
        .iter()
        .map(|dependency| &dependency.service);
    words.chain(needed.chain(stack.servers.keys()).map(String::as_str))
}

fn ambiguity(name: &str, client: &Service, meant: Bearer<'_>, other: Bearer<'_>) -> Finding {
    let (ours, theirs, network) = (&meant.stack.name, &other.stack.name, other.network);
    let message = format!(
        "`{name}` names a service in the stacks `{ours}` and `{theirs}`, so `{}` may reach the wrong one through the network `{network}`",
        client.name
    );
    let hint = format!(
        "rename `{name}` to `{ours}-{name}` here and wherever it is used, or take both services off `{network}` and connect them to their clients by `default`"
    );
    Finding::warning(codes::STACK_NAME, message)
        .at(meant.service.name.location(&meant.stack.file))
        .related(
            other.service.name.location(&other.stack.file),
            format!("also called `{name}`"),
        )
        .hint(hint)
}
