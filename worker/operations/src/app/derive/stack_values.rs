//! Reads and changes a stack's variables and commands where they are written: in the Compose file,
//! in env files, or in secrets.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Result;
use serde_json::Value;
use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::yaml::Written;

use crate::app::compose::file::{ComposeFile, EnvironmentEntry, flow, items, leaves, literal, short_or};
use crate::app::compose::env_file::EnvFile;
use crate::app::names::normalized;
use crate::app::words::find;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;

pub(crate) const COMMANDS: [&str; 3] = ["command", "entrypoint", "healthcheck"];

pub(crate) struct StackValue<'a> {
    /// Empty for a variable of `.env` that no service names.
    pub(crate) service: &'a str,
    /// That of the variable, build argument or label, or one of `COMMANDS`.
    pub(crate) name: &'a str,
    /// In Compose's syntax.
    pub(crate) text: &'a str,
}

/// Gives each value the text that `rule` returns for it. Returns the names of those that changed.
pub(crate) fn rewrite(
    change: &mut RepoChange,
    stack: &str,
    compose: &mut ComposeFile,
    mut rule: impl FnMut(&StackValue<'_>) -> String,
) -> Result<BTreeSet<String>> {
    let mut changed = BTreeSet::new();
    let mut apply = |service: &str, name: &str, text: &str| {
        let new = rule(&StackValue {
            service,
            name,
            text,
        });
        (new != text).then(|| {
            changed.insert(name.to_owned());
            new
        })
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
        let path = format!("stacks/{stack}/{within}");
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

/// Without the raw ones, which have another syntax.
fn env_files(compose: &ComposeFile, service: &Written) -> Vec<String> {
    let listed = items(service, "env_file").iter();
    listed
        .filter(|item| item.get("format").is_none())
        .filter_map(|item| compose.value(short_or(item, "path")?))
        .map(|path| normalized(Path::new(&path)).display().to_string())
        .collect()
}

/// A value in Compose's syntax, decrypted if it is one secret. `None` if the owner's keys cannot
/// open that. `stack` is the normal form.
pub(crate) fn revealed(
    session: &Checkout,
    change: &RepoChange,
    stack: &Value,
    text: &str,
) -> Option<String> {
    let name = find(r"\A\$\{([^}]+)\}\z", text).unwrap_or_default();
    if let Some(hidden) = stack["private"][&name].as_str() {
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
