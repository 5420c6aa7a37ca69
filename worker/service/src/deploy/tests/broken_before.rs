//! A gate that failed before a roll does not count against it.

use windlass_adapters::queue::EventKind::{Moved, Sweep};

use super::fixture::DeployFixture;
use super::pair::Pair;

async fn rolled() -> DeployFixture {
    let world = DeployFixture::new();
    world.app("first", "good frail", "1s");
    world.commit("A gate that may fail by itself");
    world.run(Moved).await.unwrap();
    world
}

#[tokio::test]
async fn a_commit_is_rolled_although_a_gate_failed_before() {
    let world = rolled().await;
    world.fleet.ail_after(0);
    world.app("second", "good frail", "1s");
    world.commit("Mend it, or something else");
    let report = world.run(Moved).await.unwrap();
    assert_eq!(report.outcome.word(), "rolled out", "{report:?}");

    // A new gate counts, even if it replaces one that failed before.
    world.app("third", "good but frail", "1s");
    world.commit("Change the gate");
    let report = world.run(Moved).await.unwrap();
    assert_eq!(report.outcome.word(), "rolled back", "{report:?}");
}

#[tokio::test]
async fn a_gate_that_held_before_still_takes_the_roll_back() {
    let world = rolled().await;
    world.fleet.ail_after(3);
    world.app("second", "good frail", "1s");
    world.commit("Break it");
    let report = world.run(Moved).await.unwrap();
    assert_eq!(report.outcome.word(), "rolled back", "{report:?}");
}

#[tokio::test]
async fn two_workers_know_what_failed_before() {
    let mut pair = Pair::new();
    pair.world.app("first", "good frail", "1s");
    pair.world.commit("A gate that may fail by itself");
    pair.publish(Moved).await;
    pair.drain().await;
    pair.world.fleet.ail_after(0);
    pair.world.app("second", "good frail", "1s");
    pair.world.commit("Mend it, or something else");
    for kind in [Moved, Sweep] {
        pair.publish(kind).await;
    }
    let words: Vec<_> = pair.drain().await;
    let words: Vec<_> = words.iter().map(|report| report.outcome.word()).collect();
    assert_eq!(words, ["rolled out", "unchanged"]);
}
