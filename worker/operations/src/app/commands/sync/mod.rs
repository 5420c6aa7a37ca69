//! `windlass app sync`: takes over an application's changed Compose file or declarations, with the
//! sources of the same commit. Such a file can grant root on the nodes, so the owner sees the difference first.

mod declared;
mod difference;
mod gains;
mod intake;
mod platform;
mod takeover;
mod upstream;

use std::collections::BTreeSet;

use crate::app::compose::merge;
use crate::app::history::setback::Setback;
use anyhow::{Result, ensure};
use serde_json::Value;
use windlass_model::model::{self, Model};
use windlass_report::report::message::{Level, Message, Text};

use super::debug_mode;
use super::delivery::{AppEdit, existing};
use crate::app::compose::secrets::StackSecrets;
use crate::app::compose::stack_files::ReleasedStack;
use crate::app::compose::{commands, document};
use crate::app::derive::queues;
use crate::app::source::without_compose::FOLDER_KEY;
use crate::app::source::{provenance, stored};
use crate::backup;
use crate::setup::change::RepoChange;
use crate::setup::placement;
use intake::FileIntake;
use takeover::Takeover;
use upstream::UpstreamFile;

pub fn run(edit: &AppEdit<'_>, source: Option<&str>, base: Option<&str>, yes: bool) -> Result<()> {
    let session = edit.session;
    let (mut change, mut stack) = edit.open()?;
    let (model, ours) = (change.model()?, document::data(&stack.compose.tree));
    let source = source
        .unwrap_or_else(|| upstream::default_branch(&stack))
        .to_owned();
    let (what, file, taken) = if stack.compose.source(FOLDER_KEY).is_some() {
        let taken = platform::take_over(edit, &mut change, &mut stack, &source, base)?;
        ("declarations", source, taken)
    } else {
        let scratch = tempfile::tempdir()?;
        let upstream = UpstreamFile::find(session, &stack, &source, scratch.path())?;
        let taken = take_over_compose(edit, &mut change, &mut stack, &upstream, base)?;
        ("Compose file", upstream.file, taken)
    };
    let subject = format!("Take over the {what} of {}", edit.name);
    let headline = Text::fill("{} has the changes of {}.", [&stack.folder, &file]);
    let message = Message::new(Level::Fine, headline);
    let Some(mut taken) = taken else {
        return edit.deliver(change, &subject, message);
    };
    let mut notes = secure(&mut change, &mut stack, &model, &ours, &mut taken)?;
    if change.model().is_err() {
        // New volumes join the stack's other data.
        let services = document::pairs(&ours["services"]);
        let node = services
            .values()
            .find_map(|keys| keys["x-node"].as_str()?.parse().ok());
        notes.extend(placement::pin_new(
            &mut change,
            &stack.compose.path,
            node.as_ref(),
        )?);
    }
    notes.extend(backup::first::bring(session, &mut change)?);
    notes.extend(Setback::announcement(session, edit.name));
    change.make_secrets(session)?;
    change.verify(session)?;
    let warnings = [warnings(&taken.conflicts, &taken.published), taken.warnings].concat();
    show(edit, &change, &ours, &model, &notes, &warnings)?;
    ensure!(
        yes || session.console().confirm("Take this over?"),
        "nothing was changed"
    );
    stored::retain(session.repo(), taken.copy.pins.values())?;
    edit.deliver(change, &subject, message)
}

/// Gives the new file what `app add` would have, and puts it into the change with its secrets.
/// `old_file` and `old` are from before the command. Returns the notes.
fn secure(
    change: &mut RepoChange,
    stack: &mut ReleasedStack,
    old: &Model,
    old_file: &Value,
    taken: &mut Takeover,
) -> Result<Vec<Text>> {
    let (compose, mut notes) = (&mut stack.compose, taken.copy.notes());
    let known = BTreeSet::from_iter(taken.secrets.values.keys().cloned());
    commands::seal(compose, old_file, &mut taken.secrets)?;
    for (name, value) in &taken.secrets.values {
        change.put_secret(old, name, value)?;
        taken
            .published
            .extend((!known.contains(name)).then(|| name.clone()));
    }
    change.put(&compose.path, &compose.text);
    let name = &taken.secrets.stack;
    if let Some(new) = model::load_partly(change.snapshot())
        && let Some(meant) = new.stack(name)
    {
        notes.extend(queues::keep(compose, meant)?);
        taken.warnings.extend(debug_mode::switch_off(
            compose,
            change.snapshot(),
            old,
            &new,
            name,
        )?);
        change.put(&compose.path, &compose.text);
    }
    Ok(notes)
}

/// Returns `None` if nothing has changed.
fn take_over_compose(
    edit: &AppEdit<'_>,
    change: &mut RepoChange,
    stack: &mut ReleasedStack,
    upstream: &UpstreamFile,
    base: Option<&str>,
) -> Result<Option<Takeover>> {
    if base.is_none()
        && provenance::blob(&upstream.root, &upstream.file) == stack.compose.source("compose_blob")
    {
        return Ok(None);
    }
    let ours = document::data(&stack.compose.tree);
    let (theirs, used) = upstream.current(stack)?;
    let (mut merged, conflicts) = merge::stack(&upstream.base(stack, base)?, &theirs, &ours);
    let mut secrets = StackSecrets::of(edit.name, change.snapshot());
    intake::seal(&[], &mut merged, &ours, &mut secrets);
    let mut published = BTreeSet::from_iter(secrets.values.keys().cloned());
    document::rewrite(&mut stack.compose, &merged)?;
    let intake = FileIntake {
        upstream,
        used: &used,
        stack,
        change,
        secrets: &mut secrets,
        published: &mut published,
    };
    let copy = intake.run(edit.session.repo())?;
    provenance::record_release(&mut stack.compose, &copy)?;
    provenance::record_compose(&mut stack.compose, &upstream.root, &upstream.file)?;
    Ok(Some(Takeover {
        secrets,
        published,
        copy,
        conflicts,
        warnings: Vec::new(),
    }))
}

fn warnings(conflicts: &[String], published: &BTreeSet<String>) -> Vec<Text> {
    let words = "{} has changed in both files, and stays as the stack has it.";
    let mut all = Vec::from_iter(conflicts.iter().map(|key| Text::fill(words, [key])));
    if let Some(first) = published.first() {
        let known = Text::from("Everyone who can read the application's files knows the value of ");
        let words = ". Replace each before data depends on it, as with `windlass secret edit {}`. A server and its clients need the same password.";
        let names = Text::list(published, usize::MAX);
        all.push(known.join(names).join(Text::fill(words, [first])));
    }
    all
}

fn show(
    edit: &AppEdit<'_>,
    change: &RepoChange,
    old_file: &Value,
    old: &Model,
    notes: &[Text],
    warnings: &[Text],
) -> Result<()> {
    let layout = edit.session.console().layout();
    let new = change.model()?;
    let new_file = document::data(&ReleasedStack::open(change, edit.name)?.compose.tree);
    let before = difference::resolved(old_file, existing(old, edit.name)?);
    let after = difference::resolved(&new_file, existing(&new, edit.name)?);
    let gained = gains::text(existing(old, edit.name)?, existing(&new, edit.name)?, &new);
    let mut text = format!("{}\n{gained}\n", difference::text(&before, &after));
    let files = Text::from("Changed files: ")
        .join(Text::list(change.paths(), 30))
        .ended();
    text.extend(
        notes
            .iter()
            .chain([&files])
            .map(|note| layout.paragraph(note)),
    );
    for warning in warnings {
        text += &layout.beside("warning: ", warning);
    }
    edit.session.console().text(&text);
    Ok(())
}
