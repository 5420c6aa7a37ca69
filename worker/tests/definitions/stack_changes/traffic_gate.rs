//! Which changes visitors' failures may hold back.

use windlass_engine::plan::TrafficGate;
use windlass_model::model;

use super::FILE;
use super::rolls::{plan, wiki};

const SITE: &str = "sites/wiki.yaml";

#[test]
fn only_an_edit_of_a_site_or_its_stack_is_gated() {
    let old = wiki().edited(
        SITE,
        "on: { role: swarm }\nport: 8100",
        "on: { stack: wiki }",
    );
    let (held, release) = (old.bundle(), old.clone().edited(FILE, "wiki:1", "wiki:2"));
    let with_key = |key: &str| {
        release
            .clone()
            .edited(SITE, "hosts:", &format!("{key}\nhosts:"))
    };
    let other = "stacks/agent/compose.yaml";
    for (case, new, wanted) in [
        ("tag", release.clone(), "instances"),
        (
            "variable",
            old.clone().edited(FILE, "quiet", "loud"),
            "instances",
        ),
        (
            "site",
            old.clone().edited(SITE, "hosts:", "timeout: 9s\nhosts:"),
            "edges",
        ),
        ("both", with_key("timeout: 9s"), "instances edges"),
        ("turned off", with_key("traffic: { gate: false }"), ""),
        (
            "secret",
            old.clone().with_secret("wiki_key", "another key"),
            "",
        ),
        (
            "another stack",
            old.clone().edited(other, "agent:1", "agent:2"),
            "",
        ),
    ] {
        let (plan, bundle) = plan(&held, &new);
        let model = model::load(&new.snapshot).model.unwrap();
        let gate = TrafficGate::new(&model, &bundle, &plan, &[]);
        let places = gate.sites.values().flat_map(|it| {
            [
                it.at_instances.then_some("instances"),
                it.at_edges.then_some("edges"),
            ]
        });
        assert_eq!(Vec::from_iter(places.flatten()).join(" "), wanted, "{case}");
        let accepted = [serde_yaml::from_str("requests-failing wiki").unwrap()];
        assert!(
            TrafficGate::new(&model, &bundle, &plan, &accepted)
                .sites
                .is_empty(),
            "{case}"
        );
    }
}
