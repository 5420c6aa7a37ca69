//! Plans as they are stored, and as several versions read them.

use serde_json::{Value, json};
use windlass_model::release::{FormatVersion, Release, RequestCounter};

use crate::plan::fixtures::{PlanFixture, bundle, component, node, release, state};
use crate::plan::{Plan, PostponedSoaks};

const PLAN: &str = include_str!("plan-0.7.0.json");

fn plan() -> Plan {
    serde_json::from_str(PLAN).unwrap()
}

#[test]
fn a_plan_keeps_its_stored_bytes() {
    assert_eq!(serde_json::to_string(&plan()).unwrap(), PLAN.trim_end());
}

#[test]
fn a_plan_has_fields_for_all_that_it_stores() {
    let plan = plan();
    assert_eq!((plan.commit.as_str(), plan.head()), ("old", "new"));
    assert!(plan.sources.is_empty());
    assert_eq!(plan.format, FormatVersion::default());
    assert_eq!(Vec::from_iter(plan.known.gates.keys()), [&node("b")]);
    assert_eq!(plan.baseline.as_deref(), Some(r#"{"vantage":""}"#));
    let postponed = PostponedSoaks {
        nodes: [node("a")].into(),
        until: vec![node("b")],
    };
    assert_eq!(plan.postponed_soaks, postponed);
    assert_eq!(plan.application_roll.unwrap().tunnels.len(), 1);
    assert_eq!(plan.traffic_gate.unwrap().sites.len(), 1);
}

#[test]
fn what_is_unknown_or_unreadable_counts_as_absent() {
    let without_head = Plan {
        branch_head: None,
        ..plan()
    };
    for entry in [
        r#"{"name":"later","version":9,"required":false,"data":1,"more":true}"#,
        r#"{"name":"branch-head","version":2,"required":false,"data":"new"}"#,
        r#"{"name":"branch-head","version":1,"required":false,"data":5}"#,
        r#"{"name":"branch-head","ver"#,
    ] {
        let mut stored: Value = json!(without_head);
        stored["later"] = json!(1);
        stored["turns"]["a"]["later"] = json!(1);
        stored["sources"][format!("\0extension {entry}")] = json!([]);
        let read: Plan = serde_json::from_value(stored).unwrap();
        assert_eq!(read, without_head, "{entry}");
    }
}

#[test]
fn a_plan_keeps_a_newer_format() {
    let mut plan = plan();
    plan.format = FormatVersion(2);
    let read: Plan = serde_json::from_value(json!(plan)).unwrap();
    assert_eq!(read, plan);
    assert!(read.format.check().is_err());
}

#[test]
fn optional_data_of_a_release_gives_no_turn_and_needs_no_review() {
    let files = [("/etc/app", "app", "text")];
    let held = release("a", "c", &files, vec![component("app", &[])], Vec::new());
    let plan_for = |target: Release| {
        PlanFixture::new(bundle("c", vec![target]), vec![("a", state(Some(&held)))]).plan()
    };
    let mut counting = held.clone();
    let command = "/bin/count".to_owned();
    counting.meta.request_counter = Some(RequestCounter { command });
    assert_eq!(plan_for(counting), plan_for(held.clone()));
}
