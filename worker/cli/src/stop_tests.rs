use jiff::Timestamp;
use serde_json::json;

use super::*;

const DIGEST: &str = "0000000000000000000000000000000000000000000000000000000000000000";

fn plan(on_failure: &str) -> Plan {
    let turn = |node: &str| {
        json!({
            "node": node, "base": null, "target": DIGEST, "changes": [], "packages": [], "drain": [],
            "undrain": [], "forward": [], "backward": [], "gates": [], "units": {}, "adopt": [],
        })
    };
    let plan = json!({
        "cluster": "c", "commit": "c", "subject": "s", "bundle": DIGEST, "waves": [["a"], ["b"], ["c"]],
        "turns": { "a": turn("a"), "b": turn("b"), "c": turn("c") }, "unchanged": {}, "skipped": [],
        "findings": [], "on_failure": on_failure, "fence": 1000,
        "timing": {
            "min_healthy_time": 1, "healthy_deadline": 1, "progress_deadline": 1, "reconnect_deadline": 1,
        },
    });
    serde_json::from_value(plan).unwrap()
}

fn said(on_failure: &str, places: &[(&str, TurnPhase)]) -> String {
    let plan = plan(on_failure);
    let mut state = RollState::new(&plan, Timestamp::UNIX_EPOCH);
    for (name, place) in places {
        let node = state.nodes.get_mut(*name).unwrap();
        (node.touched, node.phase) = (true, *place);
    }
    describe_stop(&plan, &state)
}

#[test]
fn a_person_is_told_what_becomes_of_each_node() {
    let two = [("a", TurnPhase::Confirmed), ("b", TurnPhase::Active)];
    let told = [
        said("rollback-all", &[]),
        said("rollback-all", &two[1..]),
        said("rollback-all", &two),
        said("stop", &two),
    ];
    insta::assert_snapshot!(told.join("\n"), @"
    Stopping: no node has begun its turn.
    Stopping: b rolls back.
    Stopping: b rolls back, then a.
    Stopping: b rolls back; a keeps the new release, as the policy requires.
    ");
}
