//! Explains why there is no connection to a node, and what to check.

use std::path::Path;

use windlass_model::ids::NodeName;

use super::ssh_config::{SshLogin, SshTarget};
use crate::ports::NodeError;
use crate::secrets::keys;

/// An error's text with those of its causes.
pub(super) fn with_sources(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(error) = source {
        text = format!("{text}: {error}");
        source = error.source();
    }
    text
}

/// `text` is what `ssh` logged.
pub(super) fn refused(
    node: &NodeName,
    target: &SshTarget,
    login: &SshLogin,
    text: &str,
    key_owner: impl Fn(&str) -> Option<NodeName>,
) -> NodeError {
    let node = node.clone();
    let host = &target.host;
    if is_other_key(text) {
        if let Some(other) = key_owner(text) {
            let why = format!(
                "{host} shows the host key of {other}: a machine is not where its file says; if addresses were \
                 swapped only on the machines or only in the files, swap them in the other place too"
            );
            return NodeError::HostKey { node, why };
        }
        let why = format!(
            "no key of {host} is among `ssh.host_keys` in its file; if the machine was reinstalled, run \
             `windlass node replace {node}`; if only its key has changed, pin the key \
             that `cat /etc/ssh/ssh_host_ed25519_key.pub` prints on its console; otherwise someone may be \
             intercepting the connection"
        );
        return NodeError::HostKey { node, why };
    }
    let why = if let Some(reason) = denied(text) {
        let (port, user) = (target.port, &target.user);
        let refuses = format!("{host} port {port} refuses the SSH key for user {user} ({reason})");
        explain_denial(login.key.as_deref(), keys::has_agent(), &refuses)
    } else {
        let last = text.lines().last().unwrap_or("no reason given");
        format!(
            "{last} (ssh to {host} port {}: check that the machine is up, the address is right and the port is open)",
            target.port
        )
    };
    NodeError::Unreachable { node, why }
}

fn is_other_key(text: &str) -> bool {
    text.contains("HOST IDENTIFICATION HAS CHANGED")
        || text.contains("Host key verification failed")
}

/// Whether an sshd answered, and the host key or the login failed.
pub(super) fn has_answered(text: &str) -> bool {
    is_other_key(text) || denied(text).is_some()
}

/// Why the node denied the login. Only the log names the key's file, because pull requests show
/// this text too.
fn explain_denial(key: Option<&Path>, agent: bool, refuses: &str) -> String {
    if let Some(why) = key.and_then(|key| keys::ssh_key(key, agent).err()) {
        tracing::error!(error = %why, "cannot use the worker's SSH key");
        return "the worker's SSH key cannot be used: its log and `windlass doctor --identity FILE` say why".to_owned();
    }
    let authorized = "add its public key to that user's authorized_keys, as `windlass worker install` does for a worker";
    if key.is_some_and(|key| keys::ssh_key(key, false).is_err()) {
        return format!(
            "{refuses}; only an SSH agent can use this key: `ssh-add FILE` adds it there. If the agent has it, {authorized}"
        );
    }
    format!("{refuses}; {authorized}")
}

/// sshd's own text: "Permission denied (publickey)".
fn denied(text: &str) -> Option<&str> {
    let begin = text.find("Permission denied (")?;
    let length = text.get(begin..)?.find(')')?;
    text.get(begin..=begin + length)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_denied_login_leads_to_the_key_where_that_is_locked() {
        let dir = tempfile::tempdir().unwrap();
        let key = |name: &str, passphrase: &str| {
            let path = dir.path().join(name);
            let mut keygen = Command::new("ssh-keygen");
            let keygen = keygen.args(["-q", "-t", "ed25519", "-N", passphrase, "-f"]);
            assert!(keygen.arg(&path).status().unwrap().success());
            path
        };
        let (open, locked) = (key("open", ""), key("locked", "sesame"));
        for (key, agent, begin, part) in [
            (None, false, "vps1 refuses", "add its public key"),
            (Some(&open), true, "vps1 refuses it; add", "public key"),
            (Some(&locked), true, "vps1 refuses", "`ssh-add FILE`"),
            (Some(&locked), false, "the worker's SSH key", "doctor"),
        ] {
            let text = explain_denial(key.map(|key| &**key), agent, "vps1 refuses it");
            assert!(text.starts_with(begin) && text.contains(part), "{text}");
            let folder = dir.path().display().to_string();
            assert!(!text.contains(&folder), "requests show this: {text}");
        }
    }
}
