//! Finds nodes that still have an example's address. RFC 5737, RFC 3849 and RFC 9637 reserve these
//! for documentation: no machine answers there, and a connection attempt takes a minute to fail.

use std::collections::BTreeMap;
use std::net::IpAddr;

use windlass_adapters::node::SshTarget;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;

/// The nodes with such an address, each with what to do.
pub fn example_nodes(
    model: &Model,
    targets: &BTreeMap<NodeName, SshTarget>,
) -> BTreeMap<NodeName, String> {
    let example = |(name, target): (&NodeName, &SshTarget)| {
        // A jump node is dialled first.
        let jump = target.jump.as_deref().filter(|_| !is_example(&target.host));
        let (owner, host) = jump.map_or((name, &target.host), |own| (&own.name, &own.target.host));
        let file = &model.nodes.get(owner)?.file;
        let why = format!("{host} is an example address: put your machine's into {file}");
        is_example(host).then(|| (name.clone(), why))
    };
    targets.iter().filter_map(example).collect_map()
}

/// RFC 2606 reserves these names in the same way.
pub(crate) fn is_example_host(host: &str) -> bool {
    let domains = ["example", "example.com", "example.net", "example.org"];
    let name = format!(".{}", host.trim_end_matches('.'));
    is_example(host) || domains.iter().any(|it| name.ends_with(&format!(".{it}")))
}

fn is_example(host: &str) -> bool {
    let address = host.parse().map(|address: IpAddr| address.to_canonical());
    match address {
        Ok(IpAddr::V4(address)) => address.is_documentation(),
        Ok(IpAddr::V6(address)) => match address.segments() {
            [0x2001, 0xdb8, ..] => true,
            [first, second, ..] => first == 0x3fff && second < 0x1000,
        },
        Err(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_for_documentation_is_an_example() {
        for example in [
            "192.0.2.0",
            "192.0.2.255",
            "198.51.100.7",
            "203.0.113.50",
            "2001:db8::1",
            "2001:db8:ffff::",
            "3fff:fff::1",
            "::ffff:192.0.2.1",
        ] {
            assert!(is_example(example), "{example}");
        }
        for real in [
            "192.0.3.1",
            "198.51.101.1",
            "203.0.114.1",
            "10.0.0.1",
            "127.0.0.1",
            "2001:db9::1",
            "2001:4860::1",
            "3fff:1000::1",
            "vps1.example.org",
        ] {
            assert!(!is_example(real), "{real}");
        }
    }
}
