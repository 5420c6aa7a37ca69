//! Checks how the worker reaches the nodes, and how it identifies them.

use super::unknown::unknown;
use super::unreachable::family;
use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::ids::NodeName;
use crate::model::{Defined, Model, Node, address_of, has_family};
use crate::yaml::At;

/// Host keys of sshd: the type, and how the key itself begins in base64 (its type once more).
const KEY_TYPES: [(&str, &str); 5] = [
    ("ssh-ed25519", "AAAAC3NzaC1lZDI1NTE5AAAAI"),
    ("ssh-rsa", "AAAAB3NzaC1yc2EAAAA"),
    (
        "ecdsa-sha2-nistp256",
        "AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAI",
    ),
    (
        "ecdsa-sha2-nistp384",
        "AAAAE2VjZHNhLXNoYTItbmlzdHAzODQAAAAI",
    ),
    (
        "ecdsa-sha2-nistp521",
        "AAAAE2VjZHNhLXNoYTItbmlzdHA1MjEAAAAI",
    ),
];

/// Each node is reached in a network where it has an address, or at an address of its own.
pub(super) fn ways_in(view: &View<'_>, findings: &mut Findings) {
    let networks = &view.model.cluster.networks;
    for (name, node) in &view.model.nodes {
        match (&node.ssh.network, &node.ssh.address) {
            (None, Some(_)) => {}
            (Some(network), None) if !networks.contains_key(&network.value) => {
                let known = networks.keys().map(|name| name.as_str());
                findings.push(
                    unknown(codes::UNKNOWN_NETWORK, "network", network.as_str(), known)
                        .at(node.place(network)),
                );
            }
            (Some(network), None) if !node.addresses.contains_key(&network.value) => findings.push(
                Finding::error(
                    codes::SSH,
                    format!("the node has no address in the network `{network}`"),
                )
                .at(node.place(network))
                .hint("add it to `addresses`, or write `ssh: { address: … }`"),
            ),
            (Some(_), None) => {}
            _ => findings.push(
                Finding::error(
                    codes::SSH,
                    format!("`{name}` has no SSH address, or two of them"),
                )
                .at(node.whole())
                .hint("write exactly one of `ssh.network` and `ssh.address`"),
            ),
        }
    }
}

/// A jump node is another node that stays, and that the worker reaches directly.
pub(super) fn jumps(view: &View<'_>, findings: &mut Findings) {
    let model = view.model;
    for (name, node) in &model.nodes {
        for (index, jump) in node.jumps().enumerate() {
            let finding = if node.jumps().take(index).any(|earlier| earlier == jump) {
                let message = format!("`{jump}` is listed twice as a jump node");
                Some(Finding::error(codes::SSH, message).hint("remove one of them"))
            } else {
                bad_jump(model, name, node, jump)
            };
            findings.extend(finding.map(|finding| finding.at(node.place(jump))));
        }
    }
    findings.extend(challenges_behind_jump(model));
}

fn bad_jump(model: &Model, name: &NodeName, node: &Node, jump: &At<NodeName>) -> Option<Finding> {
    let Some(through) = model.nodes.get(&jump.value) else {
        let others = model.nodes.keys().filter(|other| *other != name);
        let others = others.map(NodeName::as_str);
        return Some(unknown(codes::UNKNOWN_NODE, "node", jump.as_str(), others));
    };
    if jump.value == *name {
        let message = format!("`{name}` cannot be reached through itself");
        let hint = "name a node that the worker reaches directly, or remove `jump`";
        return Some(Finding::error(codes::SSH, message).hint(hint));
    }
    if let Some(next) = through.ssh.jump.first() {
        return Some(second_hop(model, name, jump, through, next));
    }
    if through.is_retired() && !node.is_retired() {
        let message = format!("`{name}` is reached through `{jump}`, which is retired");
        let hint = "name another node that the worker reaches directly";
        return Some(Finding::error(codes::RETIRED, message).hint(hint));
    }
    let address = address_of(node, node.ssh.network.as_ref()?)?;
    (!has_family(through, address)).then(|| {
        let family = family(address);
        let message = format!("`{jump}` must connect to {address}, but it has no {family} address");
        Finding::warning(codes::SSH, message).hint(format!(
            "choose an `ssh.network` that both nodes are in, or add the {family} address of `{jump}` to its file"
        ))
    })
}

fn second_hop(
    model: &Model,
    name: &NodeName,
    jump: &NodeName,
    through: &Defined<Node>,
    next: &At<NodeName>,
) -> Finding {
    let finding = if next.value == *name {
        let message = format!("`{name}` and `{jump}` are each reached through the other");
        Finding::error(codes::SSH, message)
            .hint("remove `jump` from the one that the worker reaches directly")
    } else {
        let message = format!(
            "`{name}` is reached through `{jump}`, and that through `{next}`: the worker takes one jump only"
        );
        let last = model.nodes.get(&next.value);
        let hint = match last.filter(|last| last.ssh.jump.is_empty()) {
            Some(_) => {
                format!("write `jump: {next}`, with an address of `{name}` that `{next}` reaches")
            }
            None => "name a node that the worker reaches directly".to_owned(),
        };
        Finding::error(codes::SSH, message).hint(hint)
    };
    finding.related(through.place(next), "the second jump")
}

/// The worker sends the records of DNS challenges to the primary itself, not over SSH.
fn challenges_behind_jump(model: &Model) -> Option<Finding> {
    let dns = model.cluster.acme.as_ref()?.dns.as_ref()?;
    let zone = model.dynamic_zone().filter(|_| dns.network.is_none())?;
    let name = *model.nodes_of(&model.zones.get(&zone)?.primary).first()?;
    let node = model.nodes.get(name)?;
    let is_edge = node.has_role(model.cluster.edge.role.as_str());
    let jump = node.ssh.jump.first().filter(|_| !is_edge)?;
    let message = format!(
        "the worker writes DNS challenges to port 53 of `{name}` directly, not through `{jump}`"
    );
    let hint = format!(
        "name the network in which the worker reaches that port as `acme.dns.network` in cluster.yaml, or give \
         zones/{zone}.yaml a primary that it reaches"
    );
    let finding = Finding::warning(codes::CHALLENGE_ZONE, message);
    Some(finding.at(node.place(jump)).hint(hint))
}

/// sshd has a port.
pub(super) fn ports(view: &View<'_>, findings: &mut Findings) {
    for node in view.model.nodes.values() {
        let none = node.ssh.listen.as_ref();
        if let Some(none) = none.filter(|listen| listen.iter().next().is_none()) {
            findings.push(
                Finding::error(codes::EMPTY_LIST, "sshd has no port to listen on")
                    .at(node.place(none))
                    .hint("list its ports, or leave `listen` out if it is the same as `port`"),
            );
        }
    }
}

/// Every node has a pinned host key, and every pinned key has the form of one.
pub(super) fn host_keys(view: &View<'_>, findings: &mut Findings) {
    for (name, node) in &view.model.nodes {
        let keys = &node.ssh.host_keys;
        if keys.is_empty() {
            findings.push(
                Finding::error(
                    codes::HOST_KEYS,
                    format!("no host key of `{name}` is pinned"),
                )
                .at(node.whole())
                .hint("copy it from /etc/ssh/ssh_host_ed25519_key.pub of the node"),
            );
        }
        for key in keys.iter().filter(|key| !is_host_key(key)) {
            findings.push(
                Finding::error(codes::HOST_KEYS, "this is not a public host key")
                    .at(node.place(key))
                    .hint("write `ssh-ed25519 AAAA…` as in /etc/ssh/ssh_host_ed25519_key.pub of the node"),
            );
        }
    }
}

fn is_host_key(text: &str) -> bool {
    let mut words = text.split(' ');
    let (Some(kind), Some(key)) = (words.next(), words.next()) else {
        return false;
    };
    let is_base64 = |key: &str| {
        let digits = key.trim_end_matches('=');
        key.len().is_multiple_of(4)
            && key.len() - digits.len() <= 2
            && digits
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || c == '+' || c == '/')
    };
    let long_enough = key.len() >= 68;
    let known = KEY_TYPES
        .iter()
        .any(|(name, start)| *name == kind && key.starts_with(start));
    known && long_enough && is_base64(key) && !text.chars().any(char::is_control)
}
