//! `windlass component add` and `update`: carry a plan out, unless something is in its way.

use anyhow::{Context as _, Result};
use windlass_adapters::git::checkout;
use windlass_engine::plan::Inventory;
use windlass_model::snapshot::Snapshot;
use windlass_operations::console::Console as _;
use windlass_operations::copies::advice::outdated_line;
use windlass_operations::copies::builds;
use windlass_operations::copies::installed::{Lineage, installed};
use windlass_operations::copies::set::ComponentSet;
use windlass_operations::copies::update::{
    CopyUpdater, FolderChange, GivenBases, UpdateObstacle, UpdatePlan,
};
use windlass_operations::pins::entry::PinEdit;
use windlass_report::preview::{Roll, built_in};
use windlass_report::report::message::{Message, Step, Text};
use windlass_service::pipeline::offline_plan;

use super::report;
use crate::Exit;
use crate::output::Output;
use crate::session::Session;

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
    let companions = updater.companions(&added);
    for copy in updater.copies.iter().filter(|_| updater.pin.is_none()) {
        if copy.is_outdated && companions.contains(copy.name.as_str()) {
            output.note(&format!(
                "Run `windlass component update {}` before you roll: your copy may not work with what is added.",
                copy.name
            ));
        }
    }
    let mut plan = UpdatePlan { changes, obstacles };
    let Some(message) = carry_out(output, updater, &mut plan, &updater.available()?, &[])? else {
        return Ok(Exit::Findings);
    };
    output.text(&output.layout().message(&message));
    Ok(Exit::Done)
}

/// `before`: the working tree that `updater` describes.
pub(super) fn update(
    session: &Session<'_>,
    updater: &CopyUpdater<'_, '_>,
    before: Snapshot,
    names: &[String],
    bases: &GivenBases,
) -> Result<Exit> {
    let output = session.output;
    let given = bases.by_name.iter();
    let given = given.map(|(name, base)| format!("--base={name}={base}"));
    let arguments: Vec<String> = names.iter().cloned().chain(given).collect();
    let mut plan = updater.update(names, bases)?;
    let target = ComponentSet::current(updater.catalog);
    let Some(mut message) = carry_out(output, updater, &mut plan, &target, &arguments)? else {
        return Ok(Exit::Findings);
    };
    if updater.pin.is_some() {
        builds::save_or_warn(updater.catalog, session.console());
    }
    let has_conflicts = plan
        .changes
        .iter()
        .any(|change| !change.after.conflicts.is_empty());
    if updater.pinned_set().is_err() {
        let text = "This program lacks the former components, so it cannot list fixes or restarts, and they may have been newer. Compare with the nodes:";
        message
            .steps
            .insert(0, Step::new(text).command("windlass plan"));
    }
    message
        .options
        .extend(report::pin_option(updater).filter(|_| !plan.changes.is_empty()));
    let mut details = report::fixes(&plan.changes);
    if !has_conflicts
        && plan
            .changes
            .iter()
            .any(|change| change.before != change.after.files)
    {
        details.splice(..0, restarts(session, before).unwrap_or_default());
    }
    let layout = output.layout();
    let details: String = details.iter().map(|text| layout.paragraph(text)).collect();
    output.text(&layout.with_details(&message, &details));
    Ok(if has_conflicts {
        Exit::Findings
    } else {
        Exit::Done
    })
}

/// What a roll from `before` to the working tree runs; `None` if one of them has errors.
fn restarts(session: &Session<'_>, before: Snapshot) -> Option<Vec<Text>> {
    let old = session.render_snapshot(before.into()).ok()?.rendered?;
    let new = session.render(None).ok()?.rendered?;
    let plan = offline_plan::plan(&old, &new, "");
    let roll = Roll::from_plan(&plan, None, &Inventory::from_model(&new.model));
    Some(built_in::restarts(&roll, new.model.nodes.len()))
}

/// Writes the folders, and points a pin at `set`. `None` after a refusal, which is printed.
fn carry_out(
    output: &Output,
    updater: &CopyUpdater<'_, '_>,
    plan: &mut UpdatePlan<'_>,
    set: &ComponentSet<'_>,
    arguments: &[String],
) -> Result<Option<Message>> {
    let mut edit = None;
    let mut moved_pin = None;
    if let Some(pin) = &updater.pin {
        // The pin of an unknown release has them already.
        plan.changes
            .retain(|change| !(change.before.is_empty() && pin.uses(&change.name)));
        let pinned = plan.changes.iter().filter(|change| change.is_pinned);
        let names = Vec::from_iter(pinned.map(|change| change.name.as_str()));
        edit = PinEdit::prepare(updater.repo, set, &names)?;
        let stays = pin.digest.value == set.digest.to_string() && pin.release.value == set.release;
        moved_pin = (!stays).then_some(pin.release.as_str());
    }
    let Some(ignored) = write(output, updater, plan, arguments)? else {
        return Ok(None);
    };
    if let Some(edit) = edit {
        edit.write(updater.repo)?;
    }
    let written = checkout::snapshot_worktree(updater.repo)?;
    let copies = installed(updater.catalog, &updater.built_in.expanded(written))?;
    let mut message = report::done(updater.catalog, &plan.changes, &copies, &ignored, moved_pin);
    message.about.extend(outdated_line(&copies));
    message.about.extend(report::newer(&copies));
    Ok(Some(message))
}

/// Writes the folders, and returns the written files that Git ignores. `None` after a refusal, which
/// is printed. `arguments`: those to repeat in a proposed `update`.
pub(super) fn write(
    output: &Output,
    updater: &CopyUpdater<'_, '_>,
    plan: &mut UpdatePlan<'_>,
    arguments: &[String],
) -> Result<Option<Vec<String>>> {
    let repo = updater.repo;
    if plan.obstacles.is_empty() {
        let changes = plan.changes.iter();
        plan.obstacles = changes.filter_map(|change| change.obstacle(repo)).collect();
    }
    if !plan.obstacles.is_empty() {
        output.text(
            &output
                .layout()
                .message(&report::refused(&plan.obstacles, arguments)),
        );
        return Ok(None);
    }
    for change in &plan.changes {
        change.write(repo).with_context(|| {
            let name = &change.name;
            format!("components/{name} is only partly written; `git status` shows what changed")
        })?;
    }
    let snapshot = checkout::snapshot_worktree(repo)?;
    let ignored = (plan.changes.iter())
        .flat_map(FolderChange::writes)
        .map(|(path, _)| path)
        .filter(|path| !snapshot.entries.contains_key(path));
    Ok(Some(ignored.collect()))
}
