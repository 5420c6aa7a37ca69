//! `edge.aliases`: names that cannot follow it.

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::derive::unaliased;

pub(super) fn fail_over(view: &View<'_>, findings: &mut Findings) {
    for (host, why, at) in unaliased(view.model) {
        let message = format!("{host} keeps its addresses and does not fail over: {why}");
        let hint = "while a node is down, some visitors wait for it before they try the next; send them to a name that is an alias";
        findings.push(
            Finding::warning(codes::NO_FAILOVER, message)
                .at(at)
                .hint(hint),
        );
    }
}

#[cfg(test)]
mod tests {
    use crate::model::example::{put, snapshot};
    use crate::model::{derive, load};

    #[test]
    fn hosts_become_aliases_where_they_can_and_the_others_are_named() {
        let mut snapshot = snapshot();
        let cluster = String::from_utf8_lossy(snapshot.file("cluster.yaml").unwrap());
        let cluster = cluster.replace("role: edge,", "role: edge, aliases: up.example.com,");
        put(&mut snapshot, "cluster.yaml", &cluster);
        let zone = "contact: a@example.net\nprimary: { role: dns-primary }\nnameservers: [ns.example.com]\n\
            records: [{ name: b, type: TXT, value: x }, { name: '@', type: MX, value: 10 c.example.net. }]\n";
        put(&mut snapshot, "zones/example.net.yaml", zone);
        let site = "hosts: [example.net, a.example.net, b.example.net, c.example.net]\non: { nodes: [vps1] }\nport: 9100\n";
        put(&mut snapshot, "sites/shop.yaml", site);
        let loaded = load(&snapshot);
        let model = loaded
            .model
            .unwrap_or_else(|| panic!("{:?}", loaded.findings));
        let zones = derive::zones(&model);
        let (_, sets) = zones
            .iter()
            .find(|(own, _)| own.as_str() == "example.net")
            .unwrap();
        let of = |name: &str| {
            let own = sets.iter().filter(|set| set.name == name);
            own.map(|set| format!("{:?}", set.kind)).collect::<Vec<_>>()
        };
        assert_eq!(of("a"), ["Cname"]);
        assert!(
            sets.iter()
                .any(|set| set.values == ["shop.up.example.com."])
        );
        for kept in ["@", "b", "c"] {
            assert!(of(kept).contains(&"A".to_owned()), "{kept}");
        }
        let told = loaded.findings.iter().map(|own| own.message.as_str());
        let told: Vec<&str> = told
            .filter(|own| own.contains("example.net keeps"))
            .collect();
        assert_eq!(told.len(), 3, "{told:?}");
        assert!(told[0].ends_with("does not fail over: it is the apex of its zone"));
    }
}
