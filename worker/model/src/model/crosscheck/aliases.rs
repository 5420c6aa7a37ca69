//! `edge.aliases`: names that cannot follow it, and a domain that nobody serves.

use super::view::View;
use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings};
use crate::model::derive::unaliased;
use crate::model::record_set::relative;

pub(super) fn fail_over(view: &View<'_>, findings: &mut Findings) {
    for (host, why, at) in unaliased(view.model) {
        let message = format!("{host} keeps its addresses and does not fail over: {why}");
        let hint = "while a node is down, some visitors wait for it before they try the next; send them to a name that is an alias, or end this line with `# accept: WL166`";
        findings.push(
            Finding::warning(codes::NO_FAILOVER, message)
                .at(at)
                .hint(hint),
        );
    }
}

/// No gate would notice: gates ask the nodes by their addresses.
pub(super) fn are_served(view: &View<'_>, findings: &mut Findings) {
    let Some(domain) = &view.model.cluster.edge.aliases else {
        return;
    };
    let Some(zone) = view.zone_of(domain.as_str()) else {
        return;
    };
    let names = view.model.sites.keys();
    let mut names = names.map(|site| relative(&format!("{site}.{}", domain.value), zone.name));
    let is_written = |owner: &str| zone.owners.contains_key(owner);
    if names.any(|owner| zone.cut(&owner).is_none() && !is_written(&owner)) {
        let message = format!("no name server serves the names below {}", domain.value);
        let hint = format!(
            "delegate it by an NS record in the zone {}, or correct it",
            zone.name
        );
        let finding = Finding::error(codes::DANGLING, message).hint(hint);
        findings.push(finding.at(view.model.cluster.place(domain)));
    }
}

#[cfg(test)]
mod tests {
    use crate::model::example::{put, snapshot};
    use crate::model::http_routing::{Routing, reach};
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
        for (text, warns) in [
            (site.replacen('\n', " # accept: WL166\n", 1), false),
            (
                format!("#accept: WL101, wl166 (old links)\r\n{site}"),
                false,
            ),
            (format!("# accept: WL1660\n{site}"), true),
            (format!("{site}# accept: WL166\n"), true),
        ] {
            put(&mut snapshot, "sites/shop.yaml", &text);
            let found = load(&snapshot).findings;
            let named = found
                .iter()
                .any(|it| it.message.contains("example.net keeps"));
            assert_eq!(named, warns, "{text}");
        }
    }

    #[test]
    fn an_alias_leads_to_the_edge_if_its_domain_is_delegated() {
        let with = |records: &str| {
            let mut snapshot = snapshot();
            let cluster = String::from_utf8_lossy(snapshot.file("cluster.yaml").unwrap());
            let cluster = cluster.replace("role: edge,", "role: edge, aliases: up.example.net,");
            put(&mut snapshot, "cluster.yaml", &cluster);
            let zone = format!(
                "contact: a@example.net\nprimary: {{ role: dns-primary }}\nnameservers: [ns.example.com]\n\
                 records: [{{ name: b, type: CNAME, value: a }}, {records}]\n"
            );
            put(&mut snapshot, "zones/example.net.yaml", &zone);
            let site = "hosts: [a.example.net, b.example.net, '*.c.example.net']\non: { nodes: [vps1] }\nport: 9100\n";
            put(&mut snapshot, "sites/shop.yaml", site);
            load(&snapshot)
        };
        let told = |loaded: &crate::model::Loaded, words: &str| {
            loaded
                .findings
                .iter()
                .any(|own| own.message.contains(words))
        };
        assert!(told(
            &with(""),
            "no name server serves the names below up.example.net"
        ));
        let loaded = with(
            "{ name: up, type: NS, value: ns.example.com. }, { name: '@', type: MX, value: 10 mx.c.example.net. }",
        );
        assert!(told(&loaded, "*.c.example.net keeps its addresses"));
        assert!(!told(&loaded, "overrides the site"));
        let model = loaded
            .model
            .unwrap_or_else(|| panic!("{:?}", loaded.findings));
        let reached = reach(
            &model,
            &derive::zones(&model),
            &"b.example.net".parse().unwrap(),
        );
        assert!(matches!(reached, Routing::Ways(ways) if !ways.is_empty()));
    }
}
