//! Compares a node's addresses with those that its machine holds. Behind a provider's NAT or a
//! router they differ, and a service that is bound to the wrong one starts and serves no client.

use std::net::IpAddr;

use serde_json::Value;
use windlass_model::codes::plan as codes;
use windlass_model::finding::{Finding, Location};
use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;
use windlass_model::model::{Defined, Model, Node, as_yaml, edge_networks};

use crate::observed::HeldAddresses;

/// An address that the definitions say a machine holds.
#[derive(Debug, Clone)]
pub struct ExpectedAddress {
    network: Label,
    address: IpAddr,
    /// What others dial; another one where the file has `listen`.
    dialled: IpAddr,
    at: Location,
    /// Addresses below `vars`: an operator who gave components the machine's own needs no warning.
    in_vars: Vec<IpAddr>,
}

/// The addresses where sites are published or SSH arrives, and those under `listen`. Others may be
/// of a VPN that the roll itself sets up.
pub(super) fn expected(model: &Model, node: &Defined<Node>) -> Vec<ExpectedAddress> {
    let expected = node.addresses.iter().filter_map(|(network, dialled)| {
        let listen = node.listen.get(network);
        let counts = listen.is_some()
            || node.ssh.network.as_deref() == Some(network)
            || edge_networks(model).any(|edge| edge == network);
        let held = listen.unwrap_or(dialled);
        // Gates behind a jump node ask at the held address, which `vars` do not tell them.
        let vars_suffice = listen.is_none() && node.ssh.jump.is_empty();
        let vars = node.vars.values().filter(|_| vars_suffice);
        counts.then(|| ExpectedAddress {
            network: network.clone(),
            address: held.value,
            dialled: dialled.value,
            at: node.place(held),
            in_vars: vars.flat_map(addresses_in).collect(),
        })
    });
    expected.collect()
}

fn addresses_in(value: &Value) -> Vec<IpAddr> {
    match value {
        Value::String(text) => text.parse().into_iter().collect(),
        Value::Array(all) => all.iter().flat_map(addresses_in).collect(),
        Value::Object(all) => all.values().flat_map(addresses_in).collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) => Vec::new(),
    }
}

/// A warning and no error, because many services listen on all addresses and work in any case.
pub(super) fn not_held(
    node: &NodeName,
    expected: &ExpectedAddress,
    held: &HeldAddresses,
) -> Option<Finding> {
    let (network, address) = (&expected.network, expected.address);
    let alike = |own: &&IpAddr| own.is_ipv4() == address.is_ipv4();
    let mut in_vars = expected.in_vars.iter().filter(alike);
    let is_known = in_vars.any(|own| !own.is_loopback() && held.all.contains(own));
    if held.all.is_empty() || held.all.contains(&address) || is_known {
        return None;
    }
    let (has, hint) = match held.outbound.iter().find(alike) {
        _ if held.all.contains(&expected.dialled) => (
            format!(", it has {}", expected.dialled),
            format!("remove `{network}` from `listen`"),
        ),
        Some(own) => (
            format!(", it has {own}"),
            format!(
                "write `listen: {{ {network}: {} }}` if {} is a NAT address; otherwise correct the address",
                as_yaml(*own),
                expected.dialled
            ),
        ),
        None => (
            String::new(),
            "give the machine this address, or correct it: `ip addr` shows what the machine has"
                .to_owned(),
        ),
    };
    let finding = Finding::warning(
        codes::UNUSABLE,
        format!("{node} does not have the address {address}{has}"),
    );
    Some(finding.on(node).at(expected.at.clone()).hint(hint))
}

#[cfg(test)]
mod tests {
    use windlass_model::model::{example, load};

    use super::*;

    /// The findings about vps1 with one more line in its file, on a machine with these addresses.
    fn told(line: &str, has: &[&str]) -> Vec<String> {
        let snapshot = example::edited("nodes/vps1.yaml", "ssh:", &format!("{line}\nssh:"));
        let model = load(&snapshot).model.unwrap();
        let name: NodeName = "vps1".parse().unwrap();
        let all: Vec<IpAddr> = has.iter().map(|own| own.parse().unwrap()).collect();
        let outbound = all.iter().take(1).copied().collect();
        let held = HeldAddresses { all, outbound };
        let expected = expected(&model, &model.nodes[&name]);
        let found = expected
            .iter()
            .filter_map(|own| not_held(&name, own, &held));
        found
            .map(|f| format!("{}: {}: {}", f.at.unwrap().line, f.message, f.hint.unwrap()))
            .collect()
    }

    #[test]
    fn an_address_that_the_machine_lacks_is_reported_with_the_line_to_write() {
        assert_eq!(
            told("", &["10.0.0.5", "172.17.0.1"]),
            [
                "2: vps1 does not have the address 10.80.0.11, it has 10.0.0.5: write `listen: { public: 10.0.0.5 }` \
                 if 10.80.0.11 is a NAT address; otherwise correct the address"
            ]
        );
        assert_eq!(
            told("listen: { public: 10.0.0.5 }", &["10.80.0.11"]),
            [
                "3: vps1 does not have the address 10.0.0.5, it has 10.80.0.11: remove `public` from `listen`"
            ]
        );
        let moved = told("listen: { public: 10.0.0.5 }", &["10.0.0.6"]);
        assert!(moved[0].contains("`listen: { public: 10.0.0.6 }`"));
    }

    #[test]
    fn a_machine_that_is_as_its_file_says_gets_no_warning() {
        for (line, has) in [
            ("", &["10.80.0.11"][..]),
            ("", &[]),
            ("listen: { public: 10.0.0.5 }", &["10.0.0.5"]),
            ("vars: { names: { listen: [10.0.0.5] } }", &["10.0.0.5"]),
        ] {
            assert_eq!(told(line, has), [""; 0], "{line}");
        }
    }
}
