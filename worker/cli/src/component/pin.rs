//! `windlass component pin` and `eject`, which turn copies into pins and back.

use anyhow::Result;
use windlass_operations::console::Console as _;
use windlass_operations::copies::update::CopyUpdater;
use windlass_operations::pins::convert::PinPlan;
use windlass_report::report::message::{Level, Message, Step, Text};

use super::{change, report};
use crate::Exit;
use crate::output::Output;

const UNCHANGED: &str = "Nothing is committed, and no node changes.";

pub(super) fn pin(
    output: &Output,
    updater: &CopyUpdater<'_, '_>,
    names: &[String],
) -> Result<Exit> {
    let plan = PinPlan::new(updater, names)?;
    let mut message = Message::new(Level::Fine, "Nothing to pin.");
    if !plan.pinned.is_empty() {
        plan.write(updater.repo)?;
        let pinned = Text::list(
            plan.pinned.iter().map(|copy| &copy.name),
            report::MOST_NAMES,
        );
        let headline = Text::from("Pinned ").join(pinned);
        let headline = headline.join(Text::fill(" to Windlass {}.", [&plan.set.release]));
        message = Message::new(Level::Fine, headline).about(UNCHANGED);
        message = message.step(Step::new("Commit:").command("git commit -a"));
        if updater.pin.is_none() {
            message.steps.push(report::worker_step(updater.copies));
        }
    }
    let kept = [
        (
            "Kept, because you changed them: ",
            &plan.modified,
            "windlass component diff",
        ),
        (
            "Kept until they have one release: ",
            &plan.of_other_release,
            "windlass component update",
        ),
    ];
    let mut exit = Exit::Done;
    for (words, copies, command) in kept.into_iter().filter(|(_, copies, _)| !copies.is_empty()) {
        let text = Text::from(words).join(Text::list(copies, report::MOST_NAMES));
        message = message.option(Step::new(text.ended()).command(command));
        if !names.is_empty() {
            message.level = Level::Attention;
            exit = Exit::Findings;
        }
    }
    output.text(&output.layout().message(&message));
    Ok(exit)
}

pub(super) fn eject(
    output: &Output,
    updater: &CopyUpdater<'_, '_>,
    names: &[String],
) -> Result<Exit> {
    let mut plan = updater.eject(names)?;
    if plan.changes.is_empty() {
        output.text("Nothing to do: the files are in components/ already.\n");
        return Ok(Exit::Done);
    }
    let Some(ignored) = change::write(output, updater, &mut plan, &[])? else {
        return Ok(Exit::Findings);
    };
    let folders = plan.changes.iter().map(|change| change.path_of(""));
    let headline = Text::from("Wrote ").join(Text::list(folders, report::MOST_NAMES));
    let mut message = Message::new(Level::Fine, headline.ended()).about(UNCHANGED);
    message.steps.extend(report::add_ignored(&ignored));
    let commit = Step::new("Commit the files before you edit them, so that updates can merge:");
    let message = message.step(commit.command("git add components && git commit"));
    output.text(&output.layout().message(&message));
    Ok(Exit::Done)
}
