//! Says when a site begins to share a port with another one. They may be one application, or a
//! file was copied and its port forgotten: then every gate holds, and visitors get the wrong site.

use std::collections::BTreeSet;

use windlass_model::codes::plan::SHARED_PORT;
use windlass_model::finding::Finding;

use super::outline::Inventory;

pub(super) fn shared_ports(base: Option<&Inventory>, result: &Inventory) -> Vec<Finding> {
    let mut told = BTreeSet::new();
    let mut findings = Vec::new();
    for (key @ (node, port), sites) in &result.applications {
        let before = base.and_then(|base| base.applications.get(key));
        let is_old = |name: &String| before.is_some_and(|before| before.contains_key(name));
        let first = sites
            .keys()
            .find(|name| is_old(name))
            .or_else(|| sites.keys().next());
        let mut new = sites
            .iter()
            .filter(|(name, _)| !is_old(name) && Some(*name) != first);
        let (Some(first), Some((name, at))) = (first, new.next()) else {
            continue;
        };
        if !told.insert((port, name)) {
            continue;
        }
        let names = match new.count() {
            0 => format!("`{first}` and `{name}`"),
            more => format!("`{first}`, `{name}` and {more} more"),
        };
        let message = format!("{names} are one application, on port {port} of {node}");
        let finding = Finding::warning(SHARED_PORT, message).at(at.clone());
        findings.push(
            finding.hint("if it does not tell them apart by name or path, choose another port"),
        );
    }
    findings
}

#[cfg(test)]
mod tests {
    use windlass_model::model::{example, load};

    use super::*;

    #[test]
    fn a_port_that_sites_begin_to_share_is_told_once() {
        let of = |port: &str| {
            let snapshot = example::edited("sites/shop.yaml", "port: 8082", port);
            Inventory::from_model(&load(&snapshot).model.unwrap())
        };
        let (apart, shared) = (of("port: 8082"), of("port: 8081"));
        for base in [None, Some(&apart)] {
            let told = shared_ports(base, &shared);
            assert_eq!(told.len(), 1, "{told:?}");
            assert!(
                told[0]
                    .message
                    .starts_with("`blog` and `shop` are one application, on port 8081"),
                "{told:?}"
            );
            assert_eq!(told[0].at.as_ref().unwrap().file, "sites/shop.yaml");
        }
        assert_eq!(shared_ports(Some(&shared), &shared), []);
        assert_eq!(shared_ports(None, &apart), []);
    }
}
