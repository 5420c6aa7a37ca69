//! The buttons of one worker's web UI, where another worker may be the one that acts.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use windlass_tests::broker::Broker;
use windlass_tests::lab::wait_until;

use super::fixture::{SOON, WorkersFixture};
use super::worker::Worker;

#[test]
#[ignore = "lab: needs root"]
fn a_roll_is_taken_back_and_the_branch_held_at_any_worker() -> Result<()> {
    let broker = Broker::start()?;
    let place = WorkersFixture::make(&["vps1", "vps2"], "")?;
    let one = place.push("one")?;
    let address = Some(broker.node(0).address());
    let mut a = Worker::start(&place, address, "worker-a")?;
    let b = Worker::start(&place, address, "worker-b")?;
    reported(&b, &one, "rolled-out")?;
    let two = place.push("two")?;
    b.press("look", "")?;
    reported(&b, &two, "rolled-out")?;

    let asked = b.press("roll-back", "")?;
    ensure!(asked.contains("vps2, then vps1 roll back to"), "{asked}");
    reported(&a, &two, "taken-back")?;
    ensure!(place.holds("one"));

    // Only the worker that was not asked is left to obey the hold.
    a.press("hold", "the move")?;
    let is_held = || b.confirm("release").is_ok_and(|it| it.contains("the move"));
    wait_until(SOON, is_held).context("the hold at the other worker")?;
    a.kill()?;
    b.press("retry", "")?;
    let says_so = |report: &Value| report.to_string().contains("alice: the move");
    let of_retry = |report: &Value| report["trigger"] == "asked" && says_so(report);
    let refused = || b.reports().is_ok_and(|all| all.iter().any(of_retry));
    wait_until(SOON, refused).with_context(|| b.log())?;

    // Without the hold, the nodes' own record still keeps the commit out.
    b.press("release", "")?;
    let is_quarantine = |it: &Value| it.to_string().contains("WL407") && !says_so(it);
    let is_quarantined = || {
        b.reports()
            .is_ok_and(|all| all.first().is_some_and(is_quarantine))
    };
    wait_until(SOON, is_quarantined).with_context(|| b.log())?;
    ensure!(place.holds("one"));
    b.press("retry", "")?;
    wait_until(SOON, || place.holds("two")).with_context(|| b.log())
}

fn reported(worker: &Worker, commit: &str, outcome: &str) -> Result<()> {
    let is_it = |it: &Value| it["commit"] == commit && it["outcome"] == outcome;
    let found = || worker.reports().is_ok_and(|all| all.iter().any(is_it));
    wait_until(SOON, found).with_context(|| format!("{outcome}: {}", worker.log()))
}
