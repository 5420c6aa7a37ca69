//! The values that a stack's containers get, with their secrets decrypted.

use std::collections::BTreeSet;

use windlass_adapters::secrets::age;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::model::compose_syntax::is_backend;
use windlass_model::model::stack::{Interpolated, Stack};

use crate::app::derive::StackDraft;
use crate::app::words::is_match;

/// A variable, a label, a mounted file, or a word of a command.
#[derive(Clone)]
pub(super) struct OpenedSetting {
    /// For a file, this is the last part of its path.
    pub(super) name: String,
    pub(super) is_variable: bool,
    /// Whether it is the password of one of the stack's own servers.
    pub(super) is_server_password: bool,
    pub(super) written: String,
    pub(super) secrets: BTreeSet<String>,
    /// `None` if a secret cannot be decrypted.
    pub(super) value: Option<String>,
}

/// `open` decrypts a secret.
pub(super) fn of_stack(stack: &Stack, open: impl Fn(&str) -> Option<String>) -> Vec<OpenedSetting> {
    const OF_SERVER: &str = r"\A(CLICKHOUSE|ELASTIC|MARIADB|MEILI|MONGO|MYSQL|POSTGRES|POSTGRESQL|RABBITMQ|REDIS|VALKEY)_\w*(PASS|PASSWORD|MASTER_KEY)\z";
    let mut all = Vec::new();
    for (service, keys) in &stack.services {
        let is_server = stack.servers.contains_key(service) || is_backend(&keys.image);
        for (name, text) in keys.settings() {
            let is_variable = keys.environment.contains_key(name);
            let secrets = text
                .references()
                .filter(|it| !stack.private.contains_key(*it));
            let is_file = keys.files.iter().any(|it| it.target == name);
            if is_file && text.references().next().is_none() {
                continue;
            }
            let value = opened(stack, text, &open);
            let is_line = value.as_ref().is_some_and(|it| !it.contains('\n'));
            all.push(OpenedSetting {
                name: name.rsplit('/').next().unwrap_or(name).to_owned(),
                is_variable,
                // A common env file gives a server the application's keys too.
                is_server_password: is_server
                    && is_line
                    && (!is_variable || is_match(OF_SERVER, name)),
                written: text.as_str().to_owned(),
                secrets: secrets.map(str::to_owned).collect(),
                value,
            });
        }
    }
    all
}

fn opened(
    stack: &Stack,
    text: &Interpolated,
    open: &impl Fn(&str) -> Option<String>,
) -> Option<String> {
    let mut parts = Vec::from_iter(text.as_str().split("$$").map(str::to_owned));
    for name in text.references() {
        let value = stack.private.get(name).cloned().or_else(|| open(name))?;
        for part in &mut parts {
            *part = part.replace(&format!("${{{name}}}"), &value);
        }
    }
    Some(parts.join("$"))
}

/// A secret of the repository, if the owner's keys can decrypt it.
pub(super) fn decrypted(draft: &StackDraft<'_>, secret: &str) -> Option<String> {
    let armored = draft.change.snapshot().file(&path_of(secret))?;
    let value = age::open(armored, draft.session.age_identities()).ok()?;
    Some(value.reveal().to_owned())
}
