//! Finds host names that resolve to services of several stacks, which then share each other's clients.

use std::collections::{BTreeMap, BTreeSet};

use super::stack::{Service, Stack};
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};

#[derive(Clone, Copy)]
struct Bearer<'s> {
    stack: &'s Stack,
    service: &'s Service,
    network: &'s str,
}

pub(super) fn check(stacks: &[Stack], findings: &mut Findings) {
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
            .collect();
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
