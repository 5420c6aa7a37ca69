//! The node that this program runs on. Behind NAT, its public address may not lead back to it.

use std::fs;
use std::net::SocketAddr;

use windlass_model::model::definitions::Node;

use super::ssh_config::SshTarget;

/// Whether this machine has one of these SSH host keys.
pub fn has_host_key<'a>(keys: impl IntoIterator<Item = &'a str>) -> bool {
    let read = |kind| fs::read_to_string(format!("/etc/ssh/ssh_host_{kind}_key.pub")).ok();
    let own = Vec::from_iter(["ed25519", "ecdsa", "rsa"].into_iter().filter_map(read));
    let blob = |key: &str| key.split_whitespace().nth(1).map(str::to_owned);
    let mut blobs = keys.into_iter().filter_map(blob);
    blobs.any(|given| own.iter().any(|key| blob(key).as_ref() == Some(&given)))
}

/// Where a node behind NAT reaches its own sshd; `None` if that is where everyone does.
pub fn local_sshd(node: &Node) -> Option<SocketAddr> {
    let ssh = &node.ssh;
    let (network, held) = match &ssh.network {
        _ if !ssh.jump.is_empty() => None,
        Some(network) if ssh.address.is_none() => node.listen.get_key_value(&network.value),
        _ => node.listen.iter().next(),
    }?;
    let ports = ssh.listens();
    let port = ports.iter().find(|port| **port == ssh.port.get());
    let is_translated = node.addresses.get(network)?.value != held.value;
    is_translated.then_some(SocketAddr::new(
        held.value,
        *port.or_else(|| ports.first())?,
    ))
}

/// The target at its local address, if the node is this machine and behind NAT.
pub(super) fn local_target(node: &Node, target: &SshTarget) -> Option<SshTarget> {
    let local = local_sshd(node)?;
    has_host_key(target.host_keys.iter().map(String::as_str)).then(|| SshTarget {
        host: local.ip().to_string(),
        port: local.port(),
        ..target.clone()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_translated_address_is_replaced() {
        let nat = "listen: { public: 10.0.0.5 }";
        for (listen, ssh, expected) in [
            ("", "network: public", None),
            ("listen: { public: 192.0.2.1 }", "network: public", None),
            (nat, "network: mesh", None),
            (nat, "network: public, jump: vps2", None),
            (nat, "network: public", Some("10.0.0.5:22")),
            (nat, "address: home.example.org", Some("10.0.0.5:22")),
            (
                nat,
                "network: public, port: 2222, listen: 22",
                Some("10.0.0.5:22"),
            ),
            (
                nat,
                "network: public, port: 23, listen: [22, 23]",
                Some("10.0.0.5:23"),
            ),
        ] {
            let text = format!(
                "roles: []\naddresses: {{ public: 192.0.2.1, mesh: 10.83.0.1 }}\n{listen}\nssh: {{ {ssh}, host_keys: [] }}"
            );
            let node: Node = windlass_model::yaml::from_str(&text).unwrap();
            let found = local_sshd(&node).map(|address| address.to_string());
            assert_eq!(found.as_deref(), expected, "{text}");
        }
    }
}
