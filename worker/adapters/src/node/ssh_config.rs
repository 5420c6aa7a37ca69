//! Where a node is and as which user to log in, and the files that make `ssh` accept exactly the
//! pinned host keys and ignore the configurations of the user and of the machine.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_STANDARD_NO_PAD};
use sha2::{Digest as _, Sha256};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;
use windlass_model::model::definitions::Node;
use windlass_model::model::{Model, address_of};

/// How to reach one node, from its file in `nodes/`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SshTarget {
    /// Host name or address.
    pub host: String,
    pub port: u16,
    pub user: String,
    /// "ssh-ed25519 AAAA…"; any other key is refused.
    pub host_keys: Vec<String>,
    /// The agent runs through `sudo -n`.
    pub sudo: bool,
    pub jump: Option<Box<JumpNode>>,
}

/// The node through which another one is reached.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JumpNode {
    pub name: NodeName,
    pub target: SshTarget,
}

impl SshTarget {
    /// The nodes' addresses from the definitions. A node without a known address or jump node is
    /// left out, because the model's checks report it already.
    pub fn all(model: &Model) -> BTreeMap<NodeName, Self> {
        let nodes = model.nodes.iter();
        let targets = nodes.filter_map(|(name, node)| {
            let mut target = Self::from_node(node)?;
            if let Some(jump) = node.jumps().next().map(|jump| &jump.value) {
                target.jump = Some(Box::new(JumpNode {
                    name: jump.clone(),
                    target: Self::from_node(model.nodes.get(jump)?)?,
                }));
            }
            Some((name.clone(), target))
        });
        targets.collect_map()
    }

    /// Whether `ssh` names one of the node's host keys in this text, by its fingerprint.
    pub(super) fn is_shown_in(&self, text: &str) -> bool {
        let keys = self.host_keys.iter();
        let mut blobs = keys.filter_map(|key| {
            let key = key.split_whitespace().nth(1)?;
            BASE64_STANDARD.decode(key).ok()
        });
        blobs.any(|key| {
            let digest = BASE64_STANDARD_NO_PAD.encode(Sha256::digest(key));
            text.contains(&format!("SHA256:{digest}"))
        })
    }

    fn from_node(node: &Node) -> Option<Self> {
        let ssh = &node.ssh;
        let host = match (&ssh.address, &ssh.network) {
            (Some(address), _) => address.value.to_string(),
            (None, Some(network)) => address_of(node, &network.value)?.to_string(),
            (None, None) => return None,
        };
        Some(Self {
            host,
            port: ssh.port.value.get(),
            user: ssh.user.to_string(),
            host_keys: ssh.host_keys.iter().map(|key| key.value.clone()).collect(),
            sudo: ssh.sudo,
            jump: None,
        })
    }

    /// What a person types to log in.
    pub fn logins(targets: &BTreeMap<NodeName, Self>) -> BTreeMap<NodeName, String>
    where
        Self: Sized,
    {
        const SSH_PORT: u16 = 22;
        let login = |(name, target): (&NodeName, &Self)| {
            let port = match target.port {
                SSH_PORT => String::new(),
                port => format!("-p {port} "),
            };
            let jump = target.jump.as_deref().map_or_else(String::new, |jump| {
                let Self {
                    user, host, port, ..
                } = &jump.target;
                match (host.contains(':'), *port) {
                    (true, port) => format!("-J '{user}@[{host}]:{port}' "),
                    (false, SSH_PORT) => format!("-J {user}@{host} "),
                    (false, port) => format!("-J {user}@{host}:{port} "),
                }
            });
            (
                name.clone(),
                format!("ssh {jump}{port}{}@{}", target.user, target.host),
            )
        };
        targets.iter().map(login).collect_map()
    }
}

/// How the worker logs in, on every node.
#[derive(Debug, Clone)]
pub struct SshLogin {
    /// The only key that the worker offers. Without one, it offers those of the SSH agent and of
    /// `~/.ssh`.
    pub key: Option<PathBuf>,
    pub connect_timeout: Duration,
}

impl Default for SshLogin {
    fn default() -> Self {
        Self {
            key: None,
            connect_timeout: Duration::from_secs(5),
        }
    }
}

/// Writes `known_hosts` and an `ssh_config` for this node, and returns the path of the latter.
pub(super) fn write_config(
    dir: &Path,
    node: &NodeName,
    target: &SshTarget,
    fallbacks: &[SshTarget],
) -> io::Result<PathBuf> {
    let known_hosts = dir.join(format!("{node}.keys"));
    let ways = std::iter::once(target).chain(fallbacks);
    fs::write(&known_hosts, String::from_iter(ways.map(known_hosts_text)))?;
    let config = dir.join(format!("{node}.conf"));
    let text = format!(
        "GlobalKnownHostsFile /dev/null\nUserKnownHostsFile \"{}\"\nUpdateHostKeys no\n\
         PreferredAuthentications publickey\nServerAliveCountMax 3\nTCPKeepAlive yes\n",
        known_hosts.display()
    );
    fs::write(&config, text)?;
    Ok(config)
}

fn known_hosts_text(target: &SshTarget) -> String {
    let host = if target.port == 22 {
        target.host.clone()
    } else {
        format!("[{}]:{}", target.host, target.port)
    };
    let mut text = String::new();
    for key in &target.host_keys {
        // Type and key only: a comment could hold anything.
        let key: Vec<&str> = key.split_whitespace().take(2).collect();
        let _ = writeln!(text, "{host} {}", key.join(" "));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_is_part_of_the_pinned_name() {
        let mut target = SshTarget {
            host: "10.0.0.1".into(),
            port: 22,
            user: "root".into(),
            host_keys: vec!["ssh-ed25519 AAAA a comment".into()],
            sudo: false,
            jump: None,
        };
        assert_eq!(known_hosts_text(&target), "10.0.0.1 ssh-ed25519 AAAA\n");
        target.port = 2222;
        assert_eq!(
            known_hosts_text(&target),
            "[10.0.0.1]:2222 ssh-ed25519 AAAA\n"
        );
    }
}
