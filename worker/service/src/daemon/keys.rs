//! Checks every key and token that `worker.yaml` names when the worker starts. An unusable one is
//! logged then, and does not show hours later as a node or a Git server that "does not answer".

use std::path::Path;

use windlass_adapters::secrets::keys::{
    age_identity, deploy_key, has_agent, has_terminal, secret, ssh_key,
};

use crate::config::Config;

/// The unusable ones: the key in `worker.yaml`, and the reason.
fn unusable(config: &Config) -> Vec<(String, String)> {
    let mut found = Vec::new();
    let mut check = |key: String, result: Result<(), String>| {
        if let Err(why) = result {
            found.push((key, why));
        }
    };
    if let Some(file) = &config.ssh.identity_file {
        check("ssh.identity_file".to_owned(), ssh_key(file, has_agent()));
    }
    for file in &config.age_identities {
        check(
            "age_identities".to_owned(),
            age_identity(file, has_terminal()),
        );
    }
    let token = |key: &str, file: Option<&Path>| Some((key.to_owned(), secret(file?)));
    let hook = config.hook.iter().flat_map(|hook| &hook.secret_files);
    let own = [
        token(
            "api.token_file",
            config.api.as_ref().map(|api| api.token_file.as_path()),
        ),
        token(
            "broker.password_file",
            config.broker.password_file.as_deref(),
        ),
    ];
    let hook = hook.map(|file| token("hook.secret_files", Some(file)));
    for (key, result) in own.into_iter().chain(hook).flatten() {
        check(key, result);
    }
    let mut notify = config.notify.clone();
    for file in notify.iter_mut().flat_map(|own| own.value.files()) {
        check("notify".to_owned(), secret(file));
    }
    for cluster in &config.clusters {
        let (name, repository) = (&cluster.name, &cluster.repository);
        if let Some(file) = &repository.key_file {
            check(format!("repository.key_file of {name}"), deploy_key(file));
        }
        if let Some(file) = &repository.token_file {
            check(format!("repository.token_file of {name}"), secret(file));
        }
        if let Some(forge) = &cluster.forge {
            check(
                format!("forge.token_file of {name}"),
                secret(&forge.token_file),
            );
        }
    }
    found
}

/// Logs the unusable ones. The worker starts all the same: other clusters may not need them, and
/// most files are read again at each use.
pub(super) fn examine(config: &Config) {
    for (key, why) in unusable(config) {
        tracing::error!(key, why, "cannot use a key or token");
    }
}
