//! The demo's story, with each of its claims, as a test.

use std::process::Command;

use windlass_tests::demo::{Queue, play};

/// Through `make`, because the demo builds the program with fewer features than the tests.
#[test]
#[ignore = "lab: needs root"]
fn every_step_of_the_demo_does_what_it_says() -> anyhow::Result<()> {
    let status = Command::new("make")
        .args(["demo", "KEEP=", "QUEUE=embedded", "STACK="])
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
        .status()?;
    anyhow::ensure!(status.success(), "make demo: {status}");
    Ok(())
}

#[test]
#[ignore = "lab: needs root"]
fn every_step_does_so_through_rabbitmq() -> anyhow::Result<()> {
    play(Queue::Amqp, false)
}
