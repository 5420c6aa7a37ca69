//! What must be true once a history has come to rest.

use super::world::{Bug, World};
use crate::follower::{ReleaseOutcome, ReleaseStage};
use crate::releases::{ReportedResult, RollCause, TrialVerdict};

const MOST_ROLLS: usize = 40;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Violation {
    NeverQuiet,
    NodesDiffer,
    WorkersDiffer,
    NotRenewed,
    WrongVersion,
    CommitDivided,
    FalseStatus,
    WrongReport,
}

pub(super) fn play(script: &[impl AsRef<str>], bug: Option<Bug>) -> Result<World, Violation> {
    let mut world = World::new(bug);
    for step in script {
        world.step(step.as_ref());
    }
    settle(&mut world)?;
    check_nodes(&world)?;
    check_statuses(&world)?;
    check_reports(&world)?;
    Ok(world)
}

fn require(holds: bool, violation: Violation) -> Result<(), Violation> {
    holds.then_some(()).ok_or(violation)
}

/// The node returns last, and gets one drift check.
fn settle(world: &mut World) -> Result<(), Violation> {
    let mut has_returned = false;
    for worker in (0..3).cycle().take(MOST_ROLLS) {
        if world.queue.is_empty() {
            world.follow(worker);
        }
        if world.queue.is_empty() {
            if has_returned {
                return Ok(());
            }
            world.nodes.come_back();
            world.queue.push_back(RollCause::DriftCheck);
            has_returned = true;
        }
        world.roll(worker, None);
    }
    Err(Violation::NeverQuiet)
}

fn check_nodes(world: &World) -> Result<(), Violation> {
    let (content, tip) = (world.nodes.contents[0], world.branch.tip());
    let (tree, state) = (content.tree, world.state(0));
    require(world.nodes.contents == [content; 3], Violation::NodesDiffer)?;
    require(
        content.certificate == world.certificate,
        Violation::NotRenewed,
    )?;
    require(
        tree.settings[0] == tree.settings[1],
        Violation::CommitDivided,
    )?;
    // An owner's commit that has rolled with a bad release ties all of that roll together.
    let is_tied = (tree.settings, tree.cluster) != (tip.settings, tip.cluster);
    let has_bad = world.quality(tip) != TrialVerdict::Passed;
    require(has_bad || !is_tied, Violation::WrongVersion)?;
    for (app, wanted) in world.wanted.into_iter().enumerate() {
        let is_good = world.versions[usize::from(wanted)].quality == TrialVerdict::Passed;
        let is_right = match is_good && !is_tied && !world.undone.contains(&wanted) {
            true => tree.versions[app] == wanted,
            false => world
                .last_good
                .iter()
                .any(|it| it[app] == tree.versions[app]),
        };
        require(is_right, Violation::WrongVersion)?;
    }
    require(
        (1..3).all(|it| world.state(it) == state),
        Violation::WorkersDiffer,
    )?;
    let shown = state.live.map(|live| world.branch.compose(&live));
    require(shown == Some(tree), Violation::FalseStatus)
}

fn check_statuses(world: &World) -> Result<(), Violation> {
    let running = world.nodes.contents[0].tree.versions;
    for (id, version) in (0..).zip(&world.versions).skip(1) {
        let is_true = match version.status {
            Some(ReleaseStage::Released(ReleaseOutcome::Live(_))) => version.has_run,
            // Only the followers' memory has the older releases.
            _ if id != world.upstream(version.app) => true,
            None | Some(ReleaseStage::Released(ReleaseOutcome::Pending)) => false,
            Some(_) => running[version.app] != id,
        };
        require(is_true, Violation::FalseStatus)?;
    }
    Ok(())
}

/// A status never names a report that says the opposite.
fn check_reports(world: &World) -> Result<(), Violation> {
    let has_succeeded = |id: i64| {
        let mut reports = world.reports.iter();
        reports.any(|it| it.id == id && it.result == ReportedResult::Succeeded)
    };
    let agree = world.versions.iter().all(|version| match version.status {
        Some(ReleaseStage::Released(ReleaseOutcome::Live(Some(id)))) => has_succeeded(id),
        Some(ReleaseStage::Released(ReleaseOutcome::Failed(Some(id)))) => !has_succeeded(id),
        _ => true,
    });
    require(agree, Violation::WrongReport)
}
