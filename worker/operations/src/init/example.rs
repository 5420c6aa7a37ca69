//! `windlass init --example …`: a committed repository for made-up machines, with its own secrets.

use std::path::Path;

use anyhow::{Context as _, Result};
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::terminal::Layout;

use super::starter;
use crate::BuiltInFiles;
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;
use crate::setup::owner_keys;
use crate::shell_word::quoted;

pub(super) fn run(session: &Checkout, files: &BuiltInFiles, dir: &Path, name: &str) -> Result<()> {
    let mut change = RepoChange::create(session, dir);
    starter::put(&mut change, files, Some(name))?;
    let example = files.catalog.get_dir(format!("examples/{name}"));
    for (path, content) in starter::below(example.context("no such example")?)? {
        change.put(&path, content);
    }
    let age_key = owner_keys::age_key(session.age_identities())?;
    let recipient = owner_keys::recipient(&age_key)?;
    change.edit("cluster.yaml", |text| {
        Ok(format!(
            "{text}\nsecrets:\n  recipients:\n    - {recipient}\n"
        ))
    })?;
    change.make_secrets(session)?;
    change.apply(Some(&format!("Start from the example {name}")))?;

    let layout = Layout {
        // The steps are typed in the new folder.
        given: "",
        ..session.console().layout()
    };
    let message = next_steps(name, dir, &age_key);
    session.console().text(&layout.message(&message));
    Ok(())
}

fn next_steps(name: &str, dir: &Path, age_key: &Path) -> Message {
    let headline = format!("Created the example {name}. Its addresses and host keys are made up.");
    let backup = Text::fill(
        "Back up {}, which decrypts its secrets.",
        [age_key.display().to_string()],
    );
    let mut message = Message::new(Level::Fine, headline).about(backup);
    if dir != Path::new(".") {
        let command = format!("cd {}", quoted(&dir.display().to_string()));
        message = message.step(Step::new("Go there:").command(command));
    }
    message
        .step(Step::new("Enter your machines and domain:").command("windlass help whole-stack"))
        .step(Step::new("Check every file:").command("windlass check"))
}
