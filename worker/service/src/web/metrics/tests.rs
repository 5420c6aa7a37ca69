use std::collections::BTreeSet;
use std::path::Path;

use jiff::{SignedDuration, Timestamp};
use windlass_adapters::store::replication_export::{ReplicatedReport, ReplicatedRow};
use windlass_adapters::store::reports::Report;
use windlass_engine::outcome::{Outcome, RollFailure};
use windlass_report::report::alert::{Alert, AlertKind, Alerts};
use windlass_report::report::message::{Level, Message};

use super::*;

fn open(dir: &Path) -> Store {
    Store::open(&dir.join("windlass.db")).unwrap()
}

fn report(name: &str, millis: i64, outcome: Outcome) -> Report {
    let started = Timestamp::UNIX_EPOCH + SignedDuration::from_hours(1);
    Report {
        id: 0,
        roll: Some(name.to_owned()),
        cluster: "example".parse().unwrap(),
        commit: "0123456".to_owned(),
        subject: "Add the blog".to_owned(),
        bundle: None,
        reviewed: None,
        trigger: "push".to_owned(),
        by: None,
        started,
        ended: started + SignedDuration::from_millis(millis),
        outcome,
    }
}

fn unchanged() -> Outcome {
    let skipped = Vec::new();
    Outcome::Unchanged { skipped }
}

fn rolled_back(step: &str, what: &str) -> Outcome {
    Outcome::RolledBack {
        failure: RollFailure::new(&"vps1".parse().unwrap(), step, what, "503"),
        nodes: Vec::new(),
        kept: Vec::new(),
        deferred: Vec::new(),
    }
}

/// The samples that begin so, without that beginning.
async fn samples(store: &Store, beginning: &str) -> Vec<String> {
    let mut all = text(store).await.unwrap();
    let clusters = ["example".parse().unwrap()].into();
    rolls::write(&mut all, store, &clusters).await.unwrap();
    notifications::write(&mut all, store).await.unwrap();
    let samples = all.lines().filter_map(|line| line.strip_prefix(beginning));
    samples.map(str::to_owned).collect()
}

const UNCHANGED: &str = "windlass_rolls_total{cluster=\"example\",outcome=\"unchanged\"} ";

#[tokio::test]
async fn every_outcome_starts_at_zero() {
    let schema = serde_json::to_value(schemars::schema_for!(Outcome)).unwrap();
    let outcomes = schema["oneOf"].as_array().unwrap().iter();
    let expected: BTreeSet<String> = outcomes
        .map(|outcome| format!("{}}} 0", outcome["properties"]["outcome"]["const"]))
        .map(|sample| sample.replace('-', " "))
        .collect();
    let dir = tempfile::tempdir().unwrap();
    let beginning = "windlass_rolls_total{cluster=\"example\",outcome=";
    let found = samples(&open(dir.path()), beginning).await;
    assert_eq!(BTreeSet::from_iter(found), expected);
}

#[tokio::test]
async fn the_counter_outlives_the_history_and_the_process() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    // A thousand commits need not reach the disk one by one.
    let hasty = store.call(|connection| connection.pragma_update(None, "synchronous", "off"));
    hasty.await.unwrap();
    for number in 0..1002 {
        let report = report(&number.to_string(), 1, unchanged());
        store.add_report(report).await.unwrap();
    }
    drop(store);
    let store = open(dir.path());
    assert_eq!(samples(&store, UNCHANGED).await, ["1002"]);
    let kept = UNCHANGED.replace("_total", "");
    assert_eq!(samples(&store, &kept).await, ["1000"]);
}

#[tokio::test]
async fn all_workers_together_count_a_roll_once() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [first, second] = dirs.each_ref().map(|dir| open(dir.path()));
    let report = report("one", 1, unchanged());
    for _ in 0..2 {
        first.add_report(report.clone()).await.unwrap();
        for store in [&first, &second] {
            let (at, report) = (1, report.clone());
            let cluster = report.cluster.clone();
            let row = ReplicatedRow::Report(Box::new(ReplicatedReport { at, report }));
            store.import_row(&cluster, row).await.unwrap();
        }
    }
    // The roll's last turn is redelivered to the other worker.
    second.add_report(report).await.unwrap();
    assert_eq!(samples(&first, UNCHANGED).await, ["1"]);
    assert_eq!(samples(&second, UNCHANGED).await, ["0"]);
}

#[tokio::test]
async fn durations_fall_into_their_buckets() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    for millis in [-5, 1000, 1001, 1002, 60_000, 3_600_001] {
        let report = report(&millis.to_string(), millis, unchanged());
        store.add_report(report).await.unwrap();
    }
    let part = async |part: &str| {
        let labels = "cluster=\"example\",outcome=\"unchanged\"";
        let beginning = format!("windlass_roll_duration_seconds_{part}{{{labels}");
        let samples = samples(&store, &beginning).await.concat();
        samples.replace(['"', '}'], "")
    };
    assert_eq!(
        part("bucket").await,
        ",le=1 2,le=5 4,le=15 4,le=30 4,le=60 5,le=120 5,le=300 5,le=600 5,le=1800 5,le=3600 5,le=+Inf 6"
    );
    assert_eq!(part("sum").await, " 3663.004");
    assert_eq!(part("count").await, " 6");
}

#[tokio::test]
async fn gate_failures_are_counted_by_component_and_name_no_site() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    for (step, what) in [
        ("gates", "haproxy: https://blog.example.org/ on vps1"),
        ("soak", "haproxy: https://shop.example.org/ on vps1"),
        ("before", "bind: answers for example.org on vps1"),
        ("activate", "haproxy: reload"),
    ] {
        let report = report(step, 1, rolled_back(step, what));
        store.add_report(report).await.unwrap();
    }
    let beginning = "windlass_gate_failures_total{cluster=\"example\",node=\"vps1\",component=";
    let found = samples(&store, beginning).await;
    assert_eq!(found, ["\"bind\"} 1", "\"haproxy\"} 2"]);
}

#[tokio::test]
async fn notifications_are_counted_by_target_and_result() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let row = "INSERT INTO notification_count (target, result, count) VALUES ('mail', 'failed', 3)";
    store
        .call(|connection| connection.execute(row, []))
        .await
        .unwrap();
    let found = samples(
        &store,
        "windlass_notifications_total{target=\"mail\",result=\"",
    )
    .await;
    assert_eq!(found, ["failed\"} 3"]);
}

#[test]
fn a_cause_counts_once_and_what_is_not_known_is_not_called_well() {
    let message = Message::new(Level::Attention, "vps1 is away.");
    let alert = |kind: AlertKind, silenced| Alert {
        silenced,
        ..Alert::new(kind.about("vps1"), message.clone())
    };
    let alerts = Alerts {
        open: vec![
            alert(AlertKind::NodeAway, false),
            alert(AlertKind::NodeAway, false),
            alert(AlertKind::Certificate, true),
            alert(AlertKind::Component, true),
        ],
        unknown: [AlertKind::NodeAway, AlertKind::SiteDown].into(),
        ..Alerts::default()
    };
    let mut text = String::new();
    let mut family = Family::new(&mut text, "m", "gauge", "Help.");
    clusters::of_alerts(&mut family, &"example".parse().unwrap(), &alerts);
    for sample in ["\"node-away\"} 2", "\"certificate\"} 0", "\"stuck\"} 0"] {
        assert!(text.contains(sample), "{sample}: {text}");
    }
    for absent in ["site-down", "members"] {
        assert!(!text.contains(absent), "{text}");
    }
}
