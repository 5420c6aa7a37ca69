//! What the web UI's buttons ask of a worker: a rollback, and a hold.

use std::collections::BTreeSet;

use jiff::Timestamp;
use serde_json::json;
use windlass_adapters::queue::{Event, EventKind, OperatorRequest, RollbackRequest};
use windlass_adapters::store::holds::BranchHold;
use windlass_adapters::store::reports::Report;

use super::fixture::DeployFixture;
use super::pair::Pair;
use crate::deploy::drift::DriftStatus;
use crate::pipeline::error::EventError;

pub(super) fn rollback(world: &DeployFixture, of: &Report, node: Option<&str>) -> Event {
    let request = OperatorRequest::RollBack(RollbackRequest {
        roll: of.roll.clone().unwrap(),
        commit: of.commit.clone(),
        subject: of.subject.clone(),
        node: node.map(|node| node.parse().unwrap()),
        by: "alice".to_owned(),
    });
    world.event(EventKind::Moved).with(json!(request))
}

fn hold() -> Option<BranchHold> {
    Some(BranchHold {
        by: "alice".to_owned(),
        since: Timestamp::now(),
        reason: "the move".to_owned(),
    })
}

async fn roll(world: &DeployFixture, text: &str) -> Report {
    world.app(text, "good", "1m");
    world.commit(text);
    world.run(EventKind::Moved).await.unwrap()
}

async fn report(world: &DeployFixture, event: &Event) -> Report {
    world.deploy.run(event).await.unwrap().report.unwrap()
}

fn holds(world: &DeployFixture) -> Vec<String> {
    world.fleet.commits().into_values().collect()
}

#[tokio::test]
async fn what_was_taken_back_stays_back_until_a_retry() {
    let world = DeployFixture::new();
    let (store, cluster) = (&world.deploy.store, &world.deploy.cluster);
    let (good, bad) = (roll(&world, "a").await, roll(&world, "b").await);
    let event = rollback(&world, &bad, None);
    let taken = report(&world, &event).await;
    let outcome = json!({ "outcome": "taken-back", "nodes": ["two", "one"] });
    assert_eq!(json!(taken.outcome), outcome);
    let told = crate::overview::known::rollback_message(&taken, &taken.outcome);
    assert_eq!(
        told.about[0].plain(),
        "The rollback was requested by alice."
    );
    let advice = told.steps[0].text.plain();
    assert!(advice.ends_with("Push a fix or a revert."), "{advice}");
    assert_eq!(holds(&world), [good.commit.as_str(); 2]);
    let rolled = store.cluster(cluster).await.unwrap().rolled;
    assert_eq!(rolled.as_ref(), Some(&good.commit));

    assert!(world.deploy.run(&event).await.unwrap().report.is_none());
    for kind in [EventKind::Sweep, EventKind::Moved] {
        world.run(kind).await;
    }
    let compared = world.deploy.compare().await.unwrap();
    assert_eq!(compared, DriftStatus::AsKnown { behind: false });
    assert_eq!(holds(&world), [good.commit.as_str(); 2]);
    assert_eq!(store.reports(None, 1).await.unwrap(), [taken]);

    world.run(EventKind::Asked).await;
    assert_eq!(holds(&world), [bad.commit.as_str(); 2]);
    let latest = store.latest_roll(cluster).await.unwrap().unwrap();
    assert_eq!(latest.before.unwrap().commit, good.commit);
}

#[tokio::test]
async fn one_node_goes_back_alone_and_the_rest_later() {
    let world = DeployFixture::new();
    let (good, bad) = (roll(&world, "a").await, roll(&world, "b").await);
    world.fleet.set_away("two", true);
    let refused = report(&world, &rollback(&world, &bad, None)).await;
    assert!(refused.is_refused_rollback());
    assert_eq!(holds(&world), [bad.commit.as_str(); 2]);

    report(&world, &rollback(&world, &bad, Some("one"))).await;
    assert_eq!(holds(&world), [good.commit.as_str(), &bad.commit]);
    let latest = world.deploy.store.latest_roll(&world.deploy.cluster).await;
    assert_eq!(json!(latest.unwrap().unwrap().standing), json!(["two"]));
    world.fleet.set_away("two", false);
    report(&world, &rollback(&world, &bad, None)).await;
    assert_eq!(holds(&world), [good.commit.as_str(); 2]);
}

#[tokio::test]
async fn a_rollback_never_takes_a_later_roll_back() {
    let world = DeployFixture::new();
    let shown = roll(&world, "a").await;
    let later = roll(&world, "b").await;
    // This worker knows both rolls; the other one has only the nodes' word.
    for worker in [&world.deploy, &world.another("new")] {
        let result = worker.run(&rollback(&world, &shown, None)).await.unwrap();
        let codes = DeployFixture::refusal(&result.report.unwrap());
        assert_eq!(codes, BTreeSet::from(["WL415"]));
        assert_eq!(holds(&world), [later.commit.as_str(); 2]);
    }
}

#[tokio::test]
async fn a_node_that_a_roll_by_hand_left_stuck_puts_no_good_commit_in_quarantine() {
    let world = DeployFixture::new();
    let (store, cluster) = (&world.deploy.store, &world.deploy.cluster);
    roll(&world, "a").await;
    let good = roll(&world, "b").await;
    world.fleet.leave_stuck("two");
    let refused = report(&world, &rollback(&world, &good, Some("two"))).await;
    let told = crate::overview::known::rollback_message(&refused, &refused.outcome);
    let headline = told.headline.plain();
    assert!(
        headline.ends_with("was not rolled back: another roll came after it."),
        "{headline}"
    );
    assert!(store.quarantined(cluster).await.unwrap().is_empty());
    assert_eq!(
        store.cluster(cluster).await.unwrap().rolled,
        Some(good.commit)
    );
}

#[tokio::test]
async fn another_worker_takes_over_a_rollback_and_none_rolls_it_again() {
    let mut pair = Pair::new();
    pair.publish(EventKind::Moved).await;
    let good = pair.drain().await.remove(0);
    pair.world.app("second", "good", "1m");
    pair.world.commit("Second");
    pair.publish(EventKind::Moved).await;
    pair.step().await;
    let early = pair.workers[0]
        .run(&rollback(&pair.world, &good, None))
        .await;
    assert!(matches!(early, Err(EventError::Retry(why)) if why.contains("in progress")));
    let bad = pair.drain().await.remove(0);

    let (event, leaving) = (rollback(&pair.world, &bad, None), pair.world.another("c"));
    leaving.roller.stop.cancel();
    assert!(matches!(
        leaving.run(&event).await,
        Err(EventError::Retry(_))
    ));
    let taken = pair.world.another("d").run(&event).await.unwrap();
    assert_eq!(taken.report.unwrap().outcome.word(), "taken back");
    for worker in &pair.workers {
        let swept = worker.run(&pair.world.event(EventKind::Sweep)).await;
        assert!(swept.unwrap().then.is_none());
    }
    assert_eq!(holds(&pair.world), [good.commit.as_str(); 2]);
}

#[tokio::test]
async fn a_hold_stops_new_commits_but_lets_a_node_catch_up() {
    let world = DeployFixture::new();
    let (store, cluster) = (&world.deploy.store, &world.deploy.cluster);
    world.fleet.set_away("two", true);
    let first = roll(&world, "a").await;
    store.set_hold(cluster, hold()).await.unwrap();
    world.fleet.set_away("two", false);
    world.run(EventKind::Sweep).await;
    assert_eq!(holds(&world), [first.commit.as_str(); 2]);

    let held = roll(&world, "b").await;
    assert_eq!(DeployFixture::refusal(&held), BTreeSet::from(["WL419"]));
    world.run(EventKind::Asked).await;
    assert_eq!(holds(&world), [first.commit.as_str(); 2]);
    store.set_hold(cluster, None).await.unwrap();
    world.run(EventKind::Moved).await;
    assert_eq!(holds(&world), [held.commit.as_str(); 2]);
}

#[tokio::test]
async fn a_hold_also_stops_the_commit_that_was_taken_back() {
    let world = DeployFixture::new();
    let (good, bad) = (roll(&world, "a").await, roll(&world, "b").await);
    report(&world, &rollback(&world, &bad, None)).await;
    let held = world.deploy.store.set_hold(&world.deploy.cluster, hold());
    held.await.unwrap();
    world.run(EventKind::Asked).await;
    assert_eq!(holds(&world), [good.commit.as_str(); 2]);
}

#[tokio::test]
async fn a_late_copy_of_a_hold_does_not_undo_its_release() {
    let world = DeployFixture::new();
    let (one, cluster) = (&world.deploy.store, &world.deploy.cluster);
    let other = world.another("other").store;
    let mut rows = Vec::new();
    for hold in [hold(), None] {
        one.set_hold(cluster, hold.clone()).await.unwrap();
        let row = one.pending_rows(9).await.unwrap().remove(0);
        one.mark_sent(vec![row.row]).await.unwrap();
        let (_, row) = row.content.unwrap();
        other.import_row(cluster, row.clone()).await.unwrap();
        assert_eq!(other.hold(cluster).await.unwrap(), hold);
        rows.push(row);
    }
    other.import_row(cluster, rows.remove(0)).await.unwrap();
    assert_eq!(other.hold(cluster).await.unwrap(), None);
    assert!(one.pending_rows(9).await.unwrap().is_empty());
}
