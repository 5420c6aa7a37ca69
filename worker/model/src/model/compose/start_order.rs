//! Finds a missing `depends_on`. Compose starts unrelated services together, so a client can retry until
//! its server is up. A roll waits for each service in turn, and would never get to the server.

use std::collections::BTreeSet;

use super::image_name::ImageName;
use super::reader::StackReader;
use super::servers::DatabaseEngine;
use super::stack::{Service, ServiceKind, Stack};
use super::text::Interpolated;
use crate::codes::definitions as codes;

pub(super) fn check(reader: &mut StackReader<'_>, stack: &Stack) {
    let ordered: Vec<&Service> = stack
        .order
        .iter()
        .filter_map(|name| stack.services.get(name))
        .collect();
    let nodes: BTreeSet<_> = ordered.iter().flat_map(|service| &service.nodes).collect();
    for (index, client) in ordered.iter().enumerate() {
        let name = &client.name.value;
        // On several nodes, these start after the internal services, whatever the order.
        let is_deferred = nodes.len() > 1
            && (client.kind == ServiceKind::Published || stack.late_jobs.contains(name));
        if is_deferred || client.kind == ServiceKind::Scheduled || stack.servers.contains_key(name)
        {
            continue;
        }
        let missing = needed(stack, client, &ordered[index + 1..]).join("`, `");
        if !missing.is_empty() {
            let message = format!(
                "`{name}` uses `{missing}`, which the first deployment starts only after waiting for `{name}`"
            );
            let hint = format!("add `{missing}` to its `depends_on`");
            reader.warn(codes::STACK_REFERENCE, &client.name, &message, &hint);
        }
    }
}

/// Those of the `later` services without which the client is unlikely to start or complete.
fn needed<'s>(stack: &Stack, client: &Service, later: &[&'s Service]) -> Vec<&'s str> {
    let anywhere = hosts(stack, client);
    let in_command = hosts_in(stack, client.arguments());
    let is_job = client.kind == ServiceKind::Job;
    // nginx exits if an upstream's name does not resolve.
    let needs_any = is_job || ImageName::parse(&client.image).base == "nginx";
    let mut dependants = BTreeSet::from([client.name.value.as_str()]);
    let mut found = Vec::new();
    for &other in later {
        let name = other.name.value.as_str();
        let dependencies = other.wishes.dependencies.iter();
        let mut awaited = dependencies.map(|dependency| dependency.service.as_str());
        if awaited.any(|service| dependants.contains(service)) {
            dependants.insert(name);
            continue;
        }
        // Depending on a published service would make a job run after the release.
        let is_candidate =
            stack.servers.contains_key(name) || needs_any && other.kind == ServiceKind::Internal;
        let is_database = stack
            .servers
            .get(name)
            .is_some_and(|server| server.engine != DatabaseEngine::Redis);
        // A job often inherits the application's whole environment, and uses only its database.
        let hosts = if is_job && !is_database {
            &in_command
        } else {
            &anywhere
        };
        let mut aliases = other.networks.iter().flat_map(|network| &network.aliases);
        if is_candidate && aliases.any(|alias| hosts.contains(alias.as_str())) {
            found.push(name);
        }
    }
    found
}

fn hosts<'s>(stack: &'s Stack, service: &'s Service) -> BTreeSet<&'s str> {
    let mut found = hosts_in(stack, service.texts());
    for (variable, value) in &service.environment {
        if variable.to_ascii_uppercase().contains("HOST") {
            found.extend(with_private(stack, value));
        }
    }
    found
}

fn hosts_in<'s>(
    stack: &'s Stack,
    texts: impl Iterator<Item = &'s Interpolated>,
) -> BTreeSet<&'s str> {
    let mut found = BTreeSet::new();
    let texts = texts.flat_map(|text| with_private(stack, text));
    for line in texts.flat_map(str::lines) {
        if !line.trim_start().starts_with('#') {
            let words = line.split(|c: char| c.is_whitespace() || "=,;'\"".contains(c));
            found.extend(words.filter_map(host));
        }
    }
    found
}

/// The text, and the private values that it refers to.
fn with_private<'s>(stack: &'s Stack, text: &'s Interpolated) -> Vec<&'s str> {
    let hidden = text.references().filter_map(|name| stack.private.get(name));
    hidden.chain([&text.0]).map(String::as_str).collect()
}

/// The host of a URL or of `HOST:PORT`.
fn host(word: &str) -> Option<&str> {
    if let Some((_, rest)) = word.split_once("://") {
        return rest.rsplit('@').next()?.split([':', '/', '?']).next();
    }
    let (name, port) = word.split_once(':')?;
    port.parse::<u16>().is_ok().then_some(name)
}
