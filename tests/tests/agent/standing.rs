//! The confirmed release below a turn that changed nothing.

use windlass_engine::observed::TurnRecordPhase;

use super::bench::{Bench, OLD, release, turn};

/// The release staged since changed nothing: the confirmed one can still be taken back, and if the
/// machine dies meanwhile, it starts with that one.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn a_confirmed_release_goes_back_although_another_was_staged_since() {
    let bench = Bench::boot();
    let (one, two) = (release(&[(OLD, "old\n")]), release(&[(OLD, "changed\n")]));
    bench.roll("1-a", &turn(None, &one), &one).await;
    bench.roll("1-b", &turn(Some(&one), &two), &two).await;
    assert_eq!(bench.status().await.standing, None);
    let three = release(&[(OLD, "never\n")]);
    bench.stage("1-c", Some(&two), &three).await;
    let state = bench.status().await;
    assert_eq!(state.latest_turn.unwrap().token, "1-c");
    let standing = state.standing.unwrap();
    assert_eq!(
        (standing.token.as_str(), standing.phase),
        ("1-b", TurnRecordPhase::Confirmed)
    );
    bench.rollback("1-b").await.unwrap();
    assert_eq!(bench.read(OLD), "old\n");
    let state = bench.status().await;
    let latest = state.latest_turn.unwrap();
    assert_eq!(
        (latest.token.as_str(), latest.phase),
        ("1-b", TurnRecordPhase::RolledBack)
    );
    assert_eq!(state.standing, None);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn nothing_stands_under_a_turn_that_changed_something() {
    let bench = Bench::boot();
    let (one, two) = (release(&[(OLD, "old\n")]), release(&[(OLD, "changed\n")]));
    bench.roll("1-a", &turn(None, &one), &one).await;
    bench.stage("1-b", Some(&one), &two).await;
    bench.activate("1-b", 60).await.unwrap();
    assert_eq!(bench.status().await.standing, None);
    bench.rollback("1-b").await.unwrap();
    assert_eq!(bench.status().await.standing, None);
}

/// Another name, or another commit, changes no file. Going back restores them all the same.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "lab: needs root"]
async fn what_a_release_says_of_itself_goes_back_too() {
    let bench = Bench::boot();
    let one = release(&[(OLD, "same\n")]);
    bench.roll("1-a", &turn(None, &one), &one).await;
    let mut two = one.clone();
    two.meta.commit = "1111111".to_owned();
    bench.roll("1-b", &turn(Some(&one), &two), &two).await;
    assert_eq!(bench.status().await.current.unwrap().commit, "1111111");
    bench.rollback("1-b").await.unwrap();
    assert_eq!(bench.status().await.current.unwrap(), one.meta);
}
