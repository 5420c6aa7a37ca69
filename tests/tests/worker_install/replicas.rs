//! The workers' bare repositories under real Git processes. The stories are in `replicas.sh`.

use std::process::Command;

use anyhow::Result;
use windlass_tests::cluster::Said;

const SCRIPT: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/worker_install/replicas.sh"
);

/// `outdated` names the replicas that have 0.5.0's hook.
fn run(story: &str, outdated: &str) -> Result<Said> {
    let dir = tempfile::tempdir()?;
    Said::of(
        Command::new("timeout")
            .args(["170", "bash", SCRIPT, story])
            .env("OUTDATED", outdated)
            .current_dir(dir.path()),
    )
}

fn passes(story: &str) -> Result<()> {
    run(story, "")?.ended(0);
    Ok(())
}

#[test]
fn crossing_pushes_split_replicas_with_the_earlier_hook() -> Result<()> {
    let said = run("crossing", "abc")?;
    said.ended(1).names(&["the replicas differ"]);
    Ok(())
}

#[test]
fn one_of_two_crossing_pushes_succeeds() -> Result<()> {
    passes("crossing")
}

#[test]
fn racing_pushes_all_arrive() -> Result<()> {
    passes("racing")
}

#[test]
fn a_killed_push_neither_blocks_nor_splits_the_replicas() -> Result<()> {
    passes("killed")
}

#[test]
fn a_stalled_push_cannot_undo_a_later_one() -> Result<()> {
    passes("overtaken")
}

#[test]
fn a_killed_forced_push_ends_alike_everywhere() -> Result<()> {
    passes("forced")
}

#[test]
fn several_refs_wait_once_for_a_dead_peer() -> Result<()> {
    passes("several_refs")
}

#[test]
fn an_empty_replica_cannot_outvote_an_acknowledged_push() -> Result<()> {
    passes("replaced")
}

#[test]
fn replicas_without_votes_take_pushes_after_an_upgrade() -> Result<()> {
    passes("upgraded")
}

#[test]
fn a_branch_that_is_rewound_alike_on_all_replicas_stays_rewound() -> Result<()> {
    passes("rewound_by_hand")
}

#[test]
fn diverged_replicas_are_reported_and_merged() -> Result<()> {
    passes("repaired")
}

#[test]
fn purged_sources_leave_every_replica() -> Result<()> {
    passes("purged")
}
