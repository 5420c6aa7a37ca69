//! Finds a site's host in the variables of its stack, and warns of those that keep a former host.

use std::collections::BTreeMap;

use crate::codes::definitions::STACK_REFERENCE;
use crate::finding::{Finding, Location};
use crate::model::compose::stack::{Service, Stack};
use crate::model::{Model, Site};

/// Parts of the names of variables in which a bare host is another server, or names stored data.
const OTHER_PURPOSES: &str = "MAIL SMTP IMAP LDAP DB_ DATABASE POSTGRES PGHOST MYSQL MONGO REDIS VALKEY BUCKET \
                              LOCAL_DOMAIN SYNAPSE_SERVER_NAME";
const WEB_SCHEMES: [&str; 4] = ["http://", "https://", "ws://", "wss://"];

/// A variable's value with each of the `renamed` hosts replaced where it stands for a website.
/// Mail addresses, paths and longer names stay.
pub fn with_hosts(variable: &str, value: &str, renamed: &BTreeMap<String, String>) -> String {
    let is_separator = |c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c);
    let variable = variable.to_ascii_uppercase();
    let takes_bare_host = !OTHER_PURPOSES
        .split(' ')
        .any(|part| variable.contains(part));
    let mut result = String::new();
    for piece in value.split_inclusive(is_separator) {
        let host = piece.trim_end_matches(is_separator).trim_matches('.');
        let is_site = WEB_SCHEMES.iter().any(|scheme| result.ends_with(scheme))
            || takes_bare_host && !result.ends_with(['@', '/']);
        match renamed.get(host).filter(|_| is_site && host.contains('.')) {
            Some(new) => result.push_str(&piece.replacen(host, new, 1)),
            None => result.push_str(piece),
        }
    }
    result
}

/// `locate` finds keys in a file.
pub(super) fn findings(
    before: &Model,
    after: &Model,
    stacks: &[&Stack],
    locate: impl Fn(&str, &[&str]) -> Location,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for stack in stacks {
        let renamed = renamed_hosts(before, after, &stack.name);
        if renamed.is_empty() {
            continue;
        }
        // One command changes all services with the same image.
        let mut reported = Vec::new();
        for service in stack.services.values() {
            let outdated = outdated(service, &renamed);
            let Some((first, _)) = outdated.first() else {
                continue;
            };
            if !reported.contains(&(&service.image, outdated.clone())) {
                let keys = ["services", service.name.as_str(), "environment", *first];
                let at = locate(&stack.file, &keys);
                findings.push(finding(stack, service, &outdated).at(at));
                reported.push((&service.image, outdated));
            }
        }
    }
    findings
}

/// The hosts that no longer lead to the stack, each with the main host that its site has now.
fn renamed_hosts(before: &Model, after: &Model, stack: &str) -> BTreeMap<String, String> {
    let mut sites = BTreeMap::<&str, &Site>::new();
    for (name, site) in &after.sites {
        if site.stack() == Some(stack) {
            sites.insert(name.as_str(), site);
        }
    }
    let mut renamed = BTreeMap::new();
    for (name, old) in &before.sites {
        let new = sites.get(name.as_str()).or_else(|| sites.values().next());
        if old.stack() == Some(stack)
            && let Some(main) = new.and_then(|site| site.main_host())
        {
            for host in &old.hosts {
                renamed.insert(host.as_str().to_owned(), main.as_str().to_owned());
            }
        }
    }
    for host in sites.values().flat_map(|site| &site.hosts) {
        renamed.remove(host.as_str());
    }
    renamed
}

/// The variables that name a former host, each with its right value.
fn outdated<'s>(
    service: &'s Service,
    renamed: &BTreeMap<String, String>,
) -> Vec<(&'s str, String)> {
    let changed = service.environment.iter().filter_map(|(name, value)| {
        let new = with_hosts(name, value.as_str(), renamed);
        (new != value.as_str()).then_some((name.as_str(), new))
    });
    changed.collect()
}

fn finding(stack: &Stack, service: &Service, outdated: &[(&str, String)]) -> Finding {
    let names = Vec::from_iter(outdated.iter().map(|(name, _)| format!("`{name}`")));
    let message = format!(
        "a host that no longer leads to the stack `{}` is still in {}",
        stack.name,
        names.join(", ")
    );
    let mut command = format!(
        "windlass app env {} --service {}",
        stack.name,
        service.name.as_str()
    );
    for (name, value) in outdated {
        // A longer value, or one with a query, may hold a token.
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.:/,; []\"".contains(c);
        let is_shown = value.len() <= 200 && value.chars().all(is_plain);
        let value = if is_shown { value.as_str() } else { "VALUE" };
        command.extend([" '", &name.replace('\'', ""), "=", value, "'"]);
    }
    let hint = format!("run `{command}`; `windlass app set --host` changes both at once");
    Finding::warning(STACK_REFERENCE, message).hint(hint)
}
