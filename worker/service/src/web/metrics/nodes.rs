//! Nodes and sites as the last health check found them. An unchecked cluster has no samples,
//! because a zero would say that all is well.

use jiff::Timestamp;
use windlass_report::report::message::Text;
use windlass_report::report::status::ClusterFacts;

use super::exposition::Family;

/// Each health check: its cluster, its time and what it found.
pub(super) fn write(text: &mut String, observations: &[(&str, Timestamp, &ClusterFacts)]) {
    let help = "When this worker last checked the health of nodes and sites.";
    let mut asked = Family::new(text, "windlass_survey_timestamp_seconds", "gauge", help);
    for (cluster, at, _) in observations {
        asked.sample(&[("cluster", cluster)], at.as_second());
    }
    let help = "Sites that are down on every node.";
    let mut down = Family::new(text, "windlass_sites_down", "gauge", help);
    for (cluster, _, facts) in observations {
        down.sample(&[("cluster", cluster)], facts.sites.down.len());
    }
    let help = "Each node with its state and the commit that it runs.";
    let mut info = Family::new(text, "windlass_node_info", "gauge", help);
    for (cluster, _, facts) in observations {
        for (node, stand) in facts.stands() {
            // A node whose files did not change still names an older commit.
            let held = facts.held.as_ref().filter(|held| held.nodes.contains(node));
            let own = || Some(&facts.observed.state(node)?.current.as_ref()?.commit);
            let commit = held.map(|held| &held.commit).or_else(own);
            let commit = commit.map(|commit| Text::commit(commit, "").plain());
            let labels = [
                ("cluster", *cluster),
                ("node", node.as_str()),
                ("state", stand.word(facts.is_current(node))),
                ("commit", commit.as_deref().unwrap_or_default()),
            ];
            info.sample(&labels, 1);
        }
    }
    let help = "Files that were changed by hand, on each node that answers.";
    let mut drifted = Family::new(text, "windlass_drifted_files", "gauge", help);
    for (cluster, _, facts) in observations {
        for node in &facts.order {
            if let Some(state) = facts.observed.state(node) {
                let labels = [("cluster", *cluster), ("node", node.as_str())];
                drifted.sample(&labels, state.drift.len());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use windlass_engine::observed::NodeObservation;
    use windlass_model::ids::{Digest, NodeName};
    use windlass_report::report::site_health::DownSite;
    use windlass_report::report::status::HeldCommit;

    use super::*;

    fn holds_the_old_commit(drift: &Value) -> NodeObservation {
        let state = json!({
            "boot_id": "", "clock": 0, "fence": 1, "holder": "", "drift": drift, "rolled_back": [],
            "current": {
                "cluster": "c", "node": "any", "digest": Digest::of(b""), "commit": "1".repeat(40),
                "files": {}, "components": [], "gates": [], "sources": {},
            },
        });
        NodeObservation::State(serde_json::from_value(state).unwrap())
    }

    #[test]
    fn each_node_has_its_state_its_commit_and_its_drift() {
        let changed = json!({ "/etc/a": "modified", "/etc/b": "missing" });
        let seen = [
            ("same", holds_the_old_commit(&json!({}))),
            ("late", holds_the_old_commit(&json!({}))),
            ("edited", holds_the_old_commit(&changed)),
            ("shut", NodeObservation::Refused("no key".to_owned())),
        ];
        let mut facts = ClusterFacts::default();
        for (node, seen) in seen {
            let node: NodeName = node.parse().unwrap();
            facts.order.push(node.clone());
            facts.observed.nodes.insert(node, seen);
        }
        facts.held = Some(HeldCommit {
            commit: "2".repeat(40),
            nodes: [facts.order[0].clone()].into(),
            ..HeldCommit::default()
        });
        let (url, seen) = ("http://example.org/".to_owned(), "refused".to_owned());
        facts.sites.down.push(DownSite { url, seen });
        let mut text = String::new();
        write(
            &mut text,
            &[("c", Timestamp::from_second(7).unwrap(), &facts)],
        );
        let samples = text
            .lines()
            .filter_map(|line| line.strip_prefix("windlass_"));
        let expected = [
            r#"survey_timestamp_seconds{cluster="c"} 7"#,
            r#"sites_down{cluster="c"} 1"#,
            r#"node_info{cluster="c",node="same",state="current",commit="2222222"} 1"#,
            r#"node_info{cluster="c",node="late",state="behind",commit="1111111"} 1"#,
            r#"node_info{cluster="c",node="edited",state="changed by hand",commit="1111111"} 1"#,
            r#"node_info{cluster="c",node="shut",state="no access",commit=""} 1"#,
            r#"drifted_files{cluster="c",node="same"} 0"#,
            r#"drifted_files{cluster="c",node="late"} 0"#,
            r#"drifted_files{cluster="c",node="edited"} 2"#,
        ];
        assert_eq!(samples.collect::<Vec<_>>(), expected);
    }
}
