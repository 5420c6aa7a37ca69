//! A worker that is stopped in the middle of a turn for longer than the broker waits, and then
//! continues.

use anyhow::{Context, Result, ensure};
use windlass_tests::broker::Broker;
use windlass_tests::lab::wait_until;

use super::fixture::{SOON, WorkersFixture};
use super::worker::Worker;

#[test]
#[ignore = "lab: needs root"]
fn a_worker_that_wakes_in_mid_turn_is_refused_by_the_node() -> Result<()> {
    let broker = Broker::start()?;
    // It may be stopped before it has reconnected. The node must then outwait the broker.
    let place = WorkersFixture::make(&["vps1", "vps2"], ", reconnect_deadline: 3m")?;
    let first = place.push("one")?;
    let address = broker.node(0).address();
    let workers = [
        Worker::start(&place, Some(address), "worker-a")?,
        Worker::start(&place, Some(address), "worker-b")?,
    ];
    wait_until(SOON, || {
        workers.iter().any(|worker| knows_outcome(worker, &first))
    })
    .with_context(|| workers[0].log())?;

    place.lab.node("vps1").sh("touch /run/hold")?;
    let before = place.times("vps1", "activated").len();
    let commit = place.push("two")?;
    ensure!(workers[0].hook("two")? == 202);
    wait_until(SOON, || place.times("vps1", "activated").len() > before)
        .context("the first node's turn")?;
    let stopped = workers.iter().position(Worker::rolls).context("nobody")?;
    let (stopped, other) = (&workers[stopped], &workers[1 - stopped]);
    stopped.signal("STOP")?;

    wait_until(SOON, || other.rolls()).context("the other takes over")?;
    place.lab.node("vps1").sh("rm /run/hold")?;
    wait_until(SOON, || place.holds("two")).with_context(|| other.log())?;
    wait_until(SOON, || knows_outcome(other, &commit)).context("the roll's end")?;

    stopped.signal("CONT")?;
    let refused = || stopped.log().contains("is behind");
    wait_until(SOON, refused).with_context(|| stopped.log())?;
    ensure!(!ended(stopped, &commit), "one of them ends it");
    ensure!(ended(other, &commit), "{}", other.log());
    // This worker learns the outcome from the other one, and it is the same.
    wait_until(SOON, || knows_outcome(stopped, &commit)).context("it hears how it ended")?;
    place.check_turns()?;
    ensure!(place.holds("two"));
    for worker in &workers {
        ensure!(!worker.log().contains("panicked"), "{}", worker.log());
    }
    Ok(())
}

/// Whether this worker itself ended the commit's roll.
fn ended(worker: &Worker, commit: &str) -> bool {
    let log = worker.log();
    let mut lines = log.lines();
    lines.any(|line| line.contains(&commit[..12]) && line.contains("outcome="))
}

/// Whether it knows the outcome.
fn knows_outcome(worker: &Worker, commit: &str) -> bool {
    let reports = worker.reports().unwrap_or_default();
    reports.iter().any(|report| report["commit"] == commit)
}
