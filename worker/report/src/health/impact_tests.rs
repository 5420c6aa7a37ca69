//! A cause is stated once, and so are the nodes of healthy services.

use std::collections::BTreeMap;
use std::sync::Arc;

use windlass_engine::members::{Standing, Wait};
use windlass_engine::observed::NodeObservation;
use windlass_engine::plan::fixtures::{self, node};

use super::advice_tests::{facts, member, only_alert, standing};
use super::sites::{SiteStatus, VisitorResults};
use super::{HealthFacts, HealthGrid, HealthState, HealthTopology, StatusTables};
use crate::report::applications::ApplicationTable;
use crate::report::message::Text;
use crate::report::status::ClusterFacts;
use crate::report::terminal::Layout;

fn cluster(is_vps2_up: bool) -> HealthFacts {
    let services = ["etcd", "gluster", "postgresql"].map(|name| Standing {
        machines: vec![member("vps1", true), member("vps2", is_vps2_up)],
        founded: Some(fixtures::now()),
        ..standing(name)
    });
    let mut facts = facts(services.into());
    let model = Arc::clone(&facts.topology.model);
    let (components, _) =
        windlass_render::component::load(&windlass_model::model::example::snapshot());
    let mut topology = HealthTopology::new(model, &components, BTreeMap::new());
    topology.order = vec![node("vps1"), node("vps2")];
    facts.topology = Arc::new(topology);
    let unreachable = NodeObservation::Unreachable("timed out".to_owned());
    facts.observed.nodes.insert(node("vps2"), unreachable);
    facts
}

fn add_sites(facts: &mut HealthFacts, state: HealthState) {
    let found = VisitorResults {
        zones: Vec::new(),
        hosts: BTreeMap::new(),
        answers: Vec::new(),
        dark_edges: BTreeMap::new(),
        ipv6: BTreeMap::new(),
    };
    let site = SiteStatus::all(&facts.topology, &found, &facts.topology.published).remove(0);
    facts.sites = Vec::from_iter(["a.org", "b.org", "c.org"].map(|name| SiteStatus {
        name: name.to_owned(),
        state,
        unresolved: vec![node("vps2")],
        ..site.clone()
    }));
}

fn impact(facts: &HealthFacts) -> Vec<String> {
    let message = only_alert(facts).message;
    assert!(message.headline.plain().contains("vps2"), "{message:?}");
    message.about.iter().map(Text::plain).collect()
}

#[test]
fn what_a_lost_node_degrades_is_one_sentence() {
    let mut facts = cluster(false);
    add_sites(&mut facts, HealthState::Degraded);
    assert_eq!(
        impact(&facts),
        [
            "As a result, etcd, gluster, postgresql, a.org, b.org and c.org are degraded, but not down."
        ]
    );
}

#[test]
fn an_outage_and_a_service_with_a_further_fault_keep_their_sentences() {
    let mut facts = cluster(false);
    add_sites(&mut facts, HealthState::Down);
    facts.standings[1].wait = Some(Wait::Foreign(vec![node("vps2")]));
    let sentences = impact(&facts);
    assert_eq!(
        sentences,
        [
            "a.org is DOWN: its name does not resolve at vps2.",
            "gluster is degraded: 1 of 2 members is up, vps2 is down; the data on vps2 belongs to another cluster.",
            "b.org and c.org are DOWN too.",
            "As a result, etcd and postgresql are degraded, but not down.",
        ]
    );
}

#[test]
fn healthy_services_with_the_same_members_share_a_sentence() {
    let mut health = cluster(true);
    health.standings[1].machines.pop();
    let tables = StatusTables {
        nodes: &ClusterFacts::default(),
        health: &health,
        grid: &HealthGrid::default(),
        applications: &ApplicationTable::default(),
        remarks: Vec::new(),
    };
    let short = tables.short(&Layout::default());
    let sentences = "etcd and postgresql are up on vps1 and vps2. gluster is up on vps1.";
    assert!(short.contains(sentences), "{short}");
    let full = tables.full(&Layout::default());
    assert!(full.contains("etcd is up on vps1 and vps2."), "{full}");
}
