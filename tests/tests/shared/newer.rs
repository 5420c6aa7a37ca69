//! A commit that arrives while another one is rolled. No worker polls the branch here, for hours.

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use windlass_tests::broker::Broker;
use windlass_tests::lab::wait_until;

use super::fixture::{SOON, WorkersFixture};
use super::worker::Worker;

/// Workers that have rolled the first commit: the whole roll has ended, not only each node's turn.
fn workers(place: &WorkersFixture, broker: Option<&Broker>) -> Result<Vec<Worker>> {
    let first = place.push("one")?;
    let address = broker.map(|broker| broker.node(0).address());
    let names: &[&str] = match address {
        Some(_) => &["worker-a", "worker-b"],
        None => &["worker"],
    };
    let started = names.iter().map(|name| Worker::start(place, address, name));
    let workers = started.collect::<Result<Vec<_>>>()?;
    let told = report(&workers, &first)?;
    ensure!(told["outcome"] == "rolled-out", "{told}");
    Ok(workers)
}

fn logs(workers: &[Worker]) -> String {
    workers.iter().map(Worker::log).collect()
}

/// How the roll of a commit ended, as soon as some worker reports it.
fn report(workers: &[Worker], commit: &str) -> Result<Value> {
    let mut found = None;
    wait_until(SOON, || {
        let reports = workers
            .iter()
            .flat_map(|worker| worker.reports().unwrap_or_default());
        found = reports
            .into_iter()
            .find(|report| report["commit"] == commit);
        found.is_some()
    })
    .with_context(|| logs(workers))?;
    found.context("a report")
}

/// Without the correction, the worker would wait three minutes for the broken commit's gate.
fn push_correction(broker: Option<&Broker>) -> Result<()> {
    let place = WorkersFixture::make(&["vps1", "vps2"], "")?;
    let workers = workers(&place, broker)?;
    let broken = place.push("broken")?;
    ensure!(workers[0].hook("broken")? == 202);
    let begun = || place.times("vps1", "activated").len() > 1;
    wait_until(SOON, begun).with_context(|| logs(&workers))?;
    // Where there are two workers, the hook goes to the one that does not roll.
    let other = workers.iter().find(|worker| !worker.rolls());
    place.push("mended")?;
    ensure!(other.unwrap_or(&workers[0]).hook("mended")? == 202);
    wait_until(SOON, || place.holds("mended")).with_context(|| logs(&workers))?;
    let report = report(&workers, &broken)?;
    ensure!(report["outcome"] == "rolled-back", "{report}");
    ensure!(
        report["failure"]["step"] == "cancel",
        "the gate's deadline came first: {report}"
    );
    place.check_turns()
}

#[test]
#[ignore = "lab: needs root"]
fn a_mending_commit_does_not_wait_for_the_broken_one() -> Result<()> {
    push_correction(None)
}

#[test]
#[ignore = "lab: needs root"]
fn a_mending_commit_that_another_worker_is_told_of_does_not_wait() -> Result<()> {
    push_correction(Some(&Broker::start()?))
}
