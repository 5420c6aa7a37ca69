//! How long the example `stack` takes from its first push to working applications.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use serde::Serialize;

use super::tool::recipes;
use crate::cluster::Said;
use crate::whole_stack::WholeStack;

/// The milestone that the aim is about.
pub(super) const RUNNING: &str = "the applications run";

#[derive(Debug, Serialize)]
pub struct Milestone {
    /// Since the push.
    pub seconds: u32,
    pub reached: String,
}

/// The folder `first-push` in `logs` shows where the time went. A later failure keeps the
/// milestones that were reached.
pub fn first_push(logs: &Path, milestones: &mut Vec<Milestone>) -> Result<()> {
    let script = fs::read_to_string(recipes().join("first-push.sh"))?;
    let stack = WholeStack::boot()?;
    let said = Said::of(stack.desk(&script).arg(logs.canonicalize()?))?;
    milestones.extend(said.out.lines().filter_map(milestone));
    let has_result = milestones.iter().any(|step| step.reached == RUNNING);
    ensure!(said.code == Some(0) && has_result, "{said}");
    Ok(())
}

/// A line of `progress` in `lab/stack/deploy.sh`.
fn milestone(line: &str) -> Option<Milestone> {
    let (seconds, reached) = line.split_once(" s  ")?;
    Some(Milestone {
        seconds: seconds.trim().parse().ok()?,
        reached: reached.to_owned(),
    })
}
