//! Reads and changes a stack's variables and commands where they are written: in the Compose file,
//! in env files, or in secrets.

use std::collections::BTreeSet;

use anyhow::Result;
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::model::Model;
use windlass_model::model::stack::Stack;
use windlass_model::yaml::Written;

use super::draft::StackDraft;
use crate::app::compose::env_file::EnvFile;
use crate::app::compose::file::{ComposeFile, EnvironmentEntry, flow, leaves, literal};
use crate::app::words::{find, is_match};
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;

pub(crate) const COMMANDS: [&str; 3] = ["command", "entrypoint", "healthcheck"];

pub(crate) struct StackValue<'a> {
    /// The service is empty for a variable of `.env` that none names.
    pub(crate) service: &'a str,
    /// The name of the variable, build argument or label, or one of `COMMANDS`.
    pub(crate) name: &'a str,
    /// The value, in Compose's syntax.
    pub(crate) text: &'a str,
}

/// Gives each value the text that `rule` returns for it, if any. Returns the names of those that changed.
pub(crate) fn rewrite(
    draft: &mut StackDraft<'_>,
    mut rule: impl FnMut(&StackValue<'_>) -> Option<String>,
) -> Result<BTreeSet<String>> {
    let (change, compose) = (&mut draft.change, &mut draft.compose);
    let mut changed = BTreeSet::new();
    let mut apply = |service: &str, name: &str, text: &str| {
        let value = StackValue {
            service,
            name,
            text,
        };
        let new = rule(&value).filter(|new| new != text)?;
        changed.insert(name.to_owned());
        Some(new)
    };
    let (services, mut edits) = (compose.services(), Vec::new());
    for (service, keys) in &services {
        let arguments = keys.get("build").into_iter();
        let arguments = arguments.flat_map(|build| EnvironmentEntry::under(build, "args"));
        let variables = EnvironmentEntry::all(keys).into_iter().chain(arguments);
        for entry in variables.chain(EnvironmentEntry::under(keys, "labels")) {
            let new = entry
                .value
                .and_then(|text| apply(service, entry.name, text));
            edits.extend(new.and_then(|new| entry.changed_to(&new)));
        }
        for key in COMMANDS {
            for word in keys.get(key).into_iter().flat_map(|it| leaves(it, &[])) {
                let new = word.text().and_then(|text| apply(service, key, text));
                edits.extend(new.map(|new| (word.clone(), new)));
            }
        }
    }
    let listed = services.iter().flat_map(|it| env_files(compose, &it.1));
    for within in BTreeSet::from_iter(listed.chain([".env".to_owned()])) {
        let path = format!("stacks/{}/{within}", draft.secrets.stack);
        let mut file = EnvFile::parse(&path, &change.text(&path).unwrap_or_default())?;
        let before = file.text();
        for entry in &mut file.entries {
            let Some((name, text)) = entry.assignment.clone() else {
                continue;
            };
            let users = services.iter().filter(|(_, keys)| {
                env_files(compose, keys).contains(&within)
                    || within == ".env" && flow(keys).contains(&name)
            });
            let mut users = users.map(|(service, _)| service.as_str()).chain([""]);
            if let Some(new) = users.find_map(|service| apply(service, &name, &text)) {
                entry.set(&name, &new);
            }
        }
        if file.text() != before {
            change.put(&path, file.text());
        }
    }
    compose.replace(edits)?;
    Ok(changed)
}

/// The env files that are not raw, and so have Compose's syntax.
fn env_files(compose: &ComposeFile, service: &Written) -> Vec<String> {
    let files = compose.env_files(service).into_iter();
    files.filter(|it| !it.is_raw).map(|it| it.path).collect()
}

/// A value in Compose's syntax, decrypted if it is one secret. `None` if the owner's keys cannot
/// open that.
pub(crate) fn revealed(
    session: &Checkout,
    change: &RepoChange,
    stack: &Stack,
    text: &str,
) -> Option<String> {
    let name = find(r"\A\$\{([^}]+)\}\z", text).unwrap_or_default();
    if let Some(hidden) = stack.private.get(&name) {
        return Some(literal(hidden));
    }
    match change.snapshot().file(&path_of(&name)) {
        Some(armored) => {
            let opened = age::open(armored, session.age_identities()).ok()?;
            Some(literal(opened.reveal()))
        }
        None => Some(text.to_owned()),
    }
}

/// The host in a URL, or in `HOST:PORT`.
pub(crate) fn host_of(address: &str) -> Option<String> {
    find(
        r"\A(?:[\w+:]+://(?:[^/]*@)?)?([\w.-]+|\[::1\])(?::\d+)?(?:[/?]|\z)",
        address,
    )
}

pub(crate) fn is_loopback(host: &str) -> bool {
    ["localhost", "127.0.0.1", "0.0.0.0", "[::1]"].contains(&host)
}

/// Whether an address names the container itself, or a service that none of the stack's networks has.
pub(crate) fn leads_nowhere(model: &Model, stack: &Stack, address: &str) -> bool {
    let Some(host) = host_of(address).filter(|_| !is_match(r"\A(sqlite|file)", address)) else {
        return false;
    };
    let own = stack.services.values().flat_map(|it| &it.networks);
    let own = BTreeSet::from_iter(own.map(|network| &network.name));
    let mut networks = model.services().flat_map(|it| &it.networks);
    let is_known = networks.any(|it| own.contains(&it.name) && it.aliases.contains(&host));
    is_loopback(&host) || !host.contains('.') && !is_known
}
