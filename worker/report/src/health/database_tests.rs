//! A cluster with two database services, one of which has a primary that a third service elects.

use std::collections::BTreeMap;
use std::sync::Arc;

use windlass_engine::members::Standing;
use windlass_engine::plan::fixtures::{self, node};
use windlass_model::gate::ProbeResult;
use windlass_model::model::{self, Model, example};
use windlass_model::reason::ProbeFailure;
use windlass_render::component::{self, Components};

use super::advice_tests::{application, facts, member, only_alert, standing, subjects};
use super::drill::{DrillRefusal, SinglePoint};
use super::{
    HealthFacts, HealthGrid, HealthState, HealthTopology, SiteStatus, StatusTables, VisitorResults,
    WatchReading,
};
use crate::report::applications::ApplicationTable;
use crate::report::site_health::SiteAnswer;
use crate::report::status::ClusterFacts;
use crate::report::terminal::Layout;

const TWO: &str = "vps1, vps2";
const THREE: &str = "vps1, vps2, homelab";

/// The site and stack `cms` use a database of this engine. Galera has three members.
fn cluster(engine: &str, postgresql: &str, etcd: &str) -> (Arc<Model>, Components) {
    let mut snapshot = example::with(
        "databases/cms.yaml",
        &format!("engine: {engine}\nusers: {{ cms: {{ password: {{ secret: cms_db }} }} }}\n"),
    );
    for (name, nodes, after, keys) in [
        ("galera", THREE, "", ""),
        ("etcd", etcd, "", ""),
        ("postgresql", postgresql, "etcd", ", elected_by: etcd"),
    ] {
        let text = format!(
            "name: {name}\non: {{ nodes: [{nodes}] }}\nafter: [{after}]\nunits: [{name}]\nmembers: {{ state: echo none{keys} }}\n"
        );
        example::put(
            &mut snapshot,
            &format!("components/{name}/component.yaml"),
            &text,
        );
    }
    for (path, text) in [
        (
            "components/stacks/component.yaml",
            "name: stacks\non: { role: edge }\nafter: [galera, postgresql]\n",
        ),
        (
            "components/stacks/kinds/stacks.json",
            r#"{ "reader": "compose" }"#,
        ),
        (
            "components/stacks/kinds/databases.json",
            r#"{ "type": "object" }"#,
        ),
        (
            "stacks/cms/compose.yaml",
            "x-database: cms\nservices: { web: { image: 'web:1', ports: ['8090:80'] } }\n",
        ),
        (
            "sites/cms.yaml",
            "hosts: [cms.example.org]\non: { stack: cms }\n",
        ),
    ] {
        example::put(&mut snapshot, path, text);
    }
    let (loaded, (components, findings)) = (model::load(&snapshot), component::load(&snapshot));
    assert!(!findings.has_errors(), "{findings:?}");
    assert!(loaded.model.is_some(), "{:?}", loaded.findings);
    (loaded.model.unwrap(), components)
}

/// Each service with whether its members on vps1 and vps2 are up.
fn health(engine: &str, services: &[(&str, [bool; 2])]) -> HealthFacts {
    let standings = services.iter().map(|(name, [first, second])| Standing {
        machines: vec![member("vps1", *first), member("vps2", *second)],
        founded: Some(fixtures::now()),
        ..standing(name)
    });
    let (model, components) = cluster(engine, TWO, THREE);
    let mut topology = HealthTopology::new(model, &components, BTreeMap::new());
    topology.order = vec![node("vps1")];
    HealthFacts {
        topology: Arc::new(topology),
        ..facts(standings.collect())
    }
}

fn value(name: &str, on: &str, value: &str) -> WatchReading {
    let gate = fixtures::gate(&format!("postgresql: {name} on {on}"), "postgresql");
    let mut reading = WatchReading::unknown(&node(on), &gate);
    reading.options.value = Some(name.to_owned());
    reading.options.summary = true;
    reading.state = HealthState::Up;
    value.clone_into(&mut reading.value);
    reading
}

#[test]
fn a_site_is_lost_with_its_own_database_or_that_database_s_elector() {
    for (engine, postgresql, etcd, is_lost) in [
        ("postgresql", "vps2", "vps2", true),
        ("postgresql", "vps2", THREE, true),
        ("postgresql", TWO, TWO, true),
        ("postgresql", TWO, THREE, false),
        ("postgresql", THREE, THREE, false),
        ("mariadb", TWO, TWO, false),
    ] {
        let (model, components) = cluster(engine, postgresql, etcd);
        let points = SinglePoint::all(&model, &components, &node("vps2"));
        let text = SinglePoint::text(&points, None, &Layout::default());
        assert_eq!(
            text.contains("site cms"),
            is_lost,
            "{engine} on {postgresql} with {etcd}: {text}"
        );
    }
}

#[test]
fn a_drill_needs_no_majority_of_an_elected_service() {
    for (service, refusals) in [("postgresql", 0), ("etcd", 1)] {
        let facts = health("postgresql", &[(service, [true; 2])]);
        let found = DrillRefusal::all(&facts, &facts.topology.model, &node("vps1"));
        let found = found
            .iter()
            .filter(|refusal| refusal.to_string().contains("lose its quorum"));
        assert_eq!(found.count(), refusals, "{service}");
    }
}

#[test]
fn only_its_own_database_explains_an_application_or_a_site() {
    let cases: [(&str, &[&str], usize); 5] = [
        ("postgresql", &["postgresql"], 1),
        ("postgresql", &["etcd", "postgresql"], 1),
        ("postgresql", &["galera"], 2),
        ("mariadb", &["galera"], 1),
        ("mariadb", &["postgresql"], 2),
    ];
    let visits = VisitorResults {
        zones: Vec::new(),
        hosts: BTreeMap::new(),
        answers: vec![SiteAnswer {
            node: node("vps1"),
            url: "http://cms.example.org/".to_owned(),
            result: Some(ProbeResult {
                ok: false,
                seen: ProbeFailure::TimedOut.to_string(),
            }),
        }],
        dark_edges: BTreeMap::new(),
        ipv6: BTreeMap::new(),
    };
    for (engine, down, alerts) in cases {
        let services = Vec::from_iter(down.iter().map(|name| (*name, [false; 2])));
        let mut with_application = health(engine, &services);
        let mut with_site = with_application.clone();
        with_application.watches = vec![application("cms", "vps1", 1, "1")];
        with_site.sites = SiteStatus::all(&with_site.topology, &visits, &BTreeMap::new());
        for found in [subjects(&with_application), subjects(&with_site)] {
            assert_eq!(found.len(), alerts, "{engine}: {found:?}");
            assert!(found.contains(&down[0].to_owned()), "{engine}: {found:?}");
        }
    }
}

#[test]
fn roles_and_lag_are_shown_but_their_changes_are_no_news() {
    let mut facts = health("postgresql", &[("postgresql", [false, true])]);
    facts.watches = vec![
        value("role", "vps1", ""),
        value("role", "vps2", "primary"),
        value("role", "vps3", "standby"),
        value("role", "vps4", "standby"),
        value("lag", "vps3", "7"),
        value("other", "vps3", "hunter2"),
    ];
    facts.watches[5].options.summary = false;
    let (alert, layout) = (only_alert(&facts), Layout::default());
    let tables = StatusTables {
        nodes: &ClusterFacts::default(),
        health: &facts,
        grid: &HealthGrid::of(&facts),
        applications: &ApplicationTable::default(),
        remarks: Vec::new(),
    };
    for text in [layout.message(&alert.message), tables.short(&layout)] {
        let text = Vec::from_iter(text.split_whitespace()).join(" ");
        let expected = "role: primary on vps2; standby on vps3 and vps4. lag: 7 on vps3.";
        assert!(
            text.contains(expected) && !text.contains("hunter2"),
            "{text}"
        );
    }
    facts.watches = vec![value("role", "vps3", "primary"), value("lag", "vps2", "9")];
    let later = only_alert(&facts);
    assert_eq!(later.message.headline, alert.message.headline);
    assert_eq!((later.key, later.parts), (alert.key, alert.parts));
}
