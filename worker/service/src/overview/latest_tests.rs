use serde_json::{Value, json};

use super::*;

const DIGEST: &str = "0000000000000000000000000000000000000000000000000000000000000000";

/// A node's state after a turn: phase, fence and the commit that its files come from.
fn node(phase: &str, fence: u64, commit: &str) -> Value {
    let record = json!({
        "token": "t", "fence": fence, "base": null, "target": DIGEST, "phase": phase, "reason": "",
    });
    let current = json!({
        "cluster": "c", "node": "a", "digest": DIGEST, "commit": commit, "files": {}, "components": [],
        "gates": [], "sources": {},
    });
    json!({ "state": {
        "boot_id": "b", "clock": 0, "cluster": "c", "fence": fence, "holder": "h", "current": current,
        "previous": null, "attempt": record, "drift": {}, "rolled_back": [],
    }})
}

fn is_last(trigger: &str, outcome: Value, nodes: Value) -> bool {
    let mut report = json!({
        "cluster": "c", "commit": "new", "subject": "Add a site", "bundle": null, "trigger": trigger,
        "started": "2026-01-01T00:00:00Z", "ended": "2026-01-01T00:01:00Z",
    });
    let report = report.as_object_mut().unwrap();
    report.extend(outcome.as_object().unwrap().clone());
    let report = serde_json::from_value(Value::Object(report.clone())).unwrap();
    let observed = serde_json::from_value(json!({ "nodes": nodes })).unwrap();
    !is_outdated(&report, &observed)
}

#[test]
fn an_outcome_counts_until_another_has_rolled() {
    let out = json!({ "outcome": "rolled-out", "nodes": ["a"], "skipped": [] });
    let back = json!({ "outcome": "taken-back", "nodes": ["a"] });
    let refused = json!({ "outcome": "refused", "findings": [] });
    let (old, new) = (
        node("confirmed", 1000, "old"),
        node("confirmed", 2000, "new"),
    );
    let newer = node("confirmed", 3000, "newer");
    let went_back = node("rolled-back", 2000, "old");
    let away = json!({ "unreachable": "no route" });
    for (trigger, outcome, nodes, expected) in [
        ("roll", &out, json!({ "a": new, "b": old }), true),
        ("roll", &out, json!({ "a": newer, "b": old }), false),
        ("roll", &out, json!({ "a": new, "b": newer }), false),
        ("roll", &out, json!({ "a": went_back, "b": old }), false),
        ("roll", &out, json!({ "a": away, "b": newer }), true),
        ("push", &out, json!({ "a": old, "b": old }), true),
        ("push", &out, json!({ "a": old, "b": newer }), false),
        ("rollback", &back, json!({ "a": went_back, "b": old }), true),
        ("rollback", &back, json!({ "a": newer, "b": old }), false),
        ("roll", &refused, json!({ "a": newer, "b": old }), true),
    ] {
        let found = is_last(trigger, outcome.clone(), nodes.clone());
        assert_eq!(found, expected, "{nodes}");
    }
}
