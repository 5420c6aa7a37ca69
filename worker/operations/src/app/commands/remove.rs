//! `windlass app remove`. Databases and secrets stay defined, so the data can still be opened.

use anyhow::{Result, ensure};
use windlass_report::report::message::{Level, Message, Step, Text};

use super::delivery::AppEdit;
use super::own_checkout::git_in;
use crate::app::derive::leads_to;

pub fn run(edit: &AppEdit<'_>, yes: bool) -> Result<()> {
    let (mut change, stack) = edit.open()?;
    let mut removed = [change.below("sites"), change.below("forwards")].concat();
    removed.retain(|file| leads_to(&change, file, edit.name));
    removed.insert(0, stack.folder);
    for path in &removed {
        for file in change.below(path) {
            change.delete(&file);
        }
    }
    change.verify(edit.session)?;
    let question = format!("Stop {} and remove its sites?", edit.name);
    ensure!(
        yes || !edit.push || edit.session.console().confirm(&question),
        "nothing was changed"
    );
    let headline = Text::from("Removed ")
        .join(Text::list(&removed, 10))
        .ended();
    let message = Message::new(Level::Fine, headline)
        .about("Its named volumes, data folders, databases and secrets stay.")
        .about("Databases and uploads outside volumes are saved on their nodes.")
        .option(Step::new("Bring it back:").command(git_in(edit.session.repo(), "revert HEAD")));
    edit.deliver(
        change,
        &format!("Remove the application {}", edit.name),
        message,
    )
}
