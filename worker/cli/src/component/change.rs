//! `windlass component add` and `update`: carry a plan out, unless something is in its way.

use anyhow::{Context as _, Result};
use windlass_adapters::git::checkout;
use windlass_operations::console::Console as _;
use windlass_operations::copies::advice::outdated_line;
use windlass_operations::copies::installed::{Lineage, installed};
use windlass_operations::copies::update::{
    CopyUpdater, FolderChange, GivenBases, UpdateObstacle, UpdatePlan,
};

use super::report;
use crate::Exit;
use crate::output::Output;

pub(super) fn add(
    output: &Output,
    updater: &CopyUpdater<'_, '_>,
    names: &[String],
) -> Result<Exit> {
    let mut obstacles = Vec::new();
    for copy in names.iter().filter_map(|name| updater.copy(name)) {
        let name = copy.name.clone();
        match copy.lineage {
            Lineage::Unrelated => obstacles.push(UpdateObstacle::InTheWay {
                path: format!("components/{name}"),
            }),
            _ => output.note(&format!("The repository already has {name}.")),
        }
    }
    let changes = updater.add(names.to_vec())?;
    let added: Vec<String> = changes.iter().map(|change| change.name.clone()).collect();
    for copy in updater.copies {
        if copy.is_outdated && updater.goes_with(&copy.name, &added) {
            output.note(&format!(
                "Run `windlass component update {}` before you roll: your copy may not work with what is added.",
                copy.name
            ));
        }
    }
    carry_out(output, updater, UpdatePlan { changes, obstacles }, &[])
}

pub(super) fn update(
    output: &Output,
    updater: &CopyUpdater<'_, '_>,
    names: &[String],
    bases: &GivenBases,
) -> Result<Exit> {
    let given = bases.by_name.iter();
    let given = given.map(|(name, base)| format!("--base={name}={base}"));
    let arguments: Vec<String> = names.iter().cloned().chain(given).collect();
    carry_out(output, updater, updater.update(names, bases)?, &arguments)
}

/// `arguments`: those to repeat in a proposed `update`.
fn carry_out(
    output: &Output,
    updater: &CopyUpdater<'_, '_>,
    mut plan: UpdatePlan<'_>,
    arguments: &[String],
) -> Result<Exit> {
    let (repo, layout) = (updater.repo, output.layout());
    if plan.obstacles.is_empty() {
        let changes = plan.changes.iter();
        plan.obstacles = changes.filter_map(|change| change.obstacle(repo)).collect();
    }
    if !plan.obstacles.is_empty() {
        output.text(&layout.message(&report::refused(&plan.obstacles, arguments)));
        return Ok(Exit::Findings);
    }
    for change in &plan.changes {
        change.write(repo).with_context(|| {
            let name = &change.name;
            format!("components/{name} is only partly written; `git status` shows what changed")
        })?;
    }
    let snapshot = checkout::snapshot_worktree(repo)?;
    let ignored: Vec<String> = (plan.changes.iter())
        .flat_map(FolderChange::writes)
        .map(|(path, _)| path)
        .filter(|path| !snapshot.entries.contains_key(path))
        .collect();
    let copies = installed(updater.catalog, &snapshot)?;
    let mut message = report::done(updater.catalog, &plan.changes, &copies, &ignored);
    message.about.extend(outdated_line(&copies));
    message.about.extend(report::newer(&copies));
    let fixes = report::fixes(&plan.changes);
    let fixes: String = fixes.iter().map(|fix| layout.paragraph(fix)).collect();
    output.text(&layout.with_details(&message, &fixes));
    let mut changes = plan.changes.iter();
    Ok(if changes.all(|change| change.after.conflicts.is_empty()) {
        Exit::Done
    } else {
        Exit::Findings
    })
}
