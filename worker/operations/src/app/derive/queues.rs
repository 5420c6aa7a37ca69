//! Makes a Compose file's Redis keep the jobs of the stack's background workers.

use anyhow::Result;
use serde_json::Value;
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::model::stack::Stack;
use windlass_report::report::message::Text;

use super::draft::{Difference, StackDraft};
use crate::app::compose::document;
use crate::app::compose::file::ComposeFile;
use crate::app::words::is_match;
use crate::setup::yaml_edit::scalar;

pub(super) fn derive(draft: &mut StackDraft<'_>, difference: &Difference<'_>) -> Result<()> {
    let Difference { old, new, existing } = difference;
    if let Some(stack) = existing {
        // This is the volume that `check` advises.
        for (name, folder) in stack.unkept_queues() {
            let mut added = new.volumes.iter().filter(|it| !old.volumes.contains(it));
            if name == new.main_service() && added.any(|it| it.path == folder) {
                log_each_write(&mut draft.compose, name)?;
            }
        }
    } else if new.guesses
        && let Some(model) = draft.load()?
        && let Some(stack) = model.stack(&new.name)
    {
        let notes = keep(&mut draft.compose, stack)?;
        draft.notes.extend(notes);
    }
    Ok(())
}

/// Gives each queue without a volume one. `stack` is what `compose` means. Returns the notes.
pub(crate) fn keep(compose: &mut ComposeFile, stack: &Stack) -> Result<Vec<Text>> {
    let mut notes = Vec::new();
    for (name, folder) in stack.unkept_queues() {
        let mut volume = format!("{name}-data");
        while compose
            .section("volumes")
            .iter()
            .any(|(it, _)| *it == volume)
        {
            volume += "-2";
        }
        let keys = document::data(&compose.service(name)?);
        let mut kept = keys["volumes"].as_array().cloned().unwrap_or_default();
        // An anonymous volume ends with its container.
        kept.retain(|mount| *mount != folder && mount["target"] != folder);
        kept.push(format!("{volume}:{folder}").into());
        compose.set_alone(name, "volumes", &document::flow(&Value::Array(kept)))?;
        compose.declare_volume(&volume)?;
        log_each_write(compose, name)?;
        let words = "{} gets the volume {}, so that a restart does not lose the jobs of the background workers.";
        notes.push(Text::fill(words, [name, &volume]));
    }
    Ok(notes)
}

/// Only for a server that starts empty: with an append-only file, Redis does not load an older snapshot.
fn log_each_write(compose: &mut ComposeFile, name: &str) -> Result<()> {
    let service = compose.service(name)?;
    let image = compose.field(&service, "image").unwrap_or_default();
    let image = ImageName::parse(&image);
    // Other images start through scripts of their own.
    let is_plain = image.base == "redis"
        && image
            .owner
            .is_none_or(|it| !it.starts_with("bitnami") && it != "sameersbn")
        || image.base == "valkey" && image.owner == Some("valkey");
    let command = document::data(&service)["command"].clone();
    if !is_plain
        || service.get("entrypoint").is_some()
        || command.to_string().contains("appendonly")
    {
        return Ok(());
    }
    let takes_options = |start: &str| is_match(r"\A(-|(redis|valkey)-server\b)", start);
    let new = match command {
        Value::Null => format!("[{}-server, --appendonly, \"yes\"]", image.base),
        Value::String(line) if takes_options(&line) => {
            scalar(&format!("{} --appendonly yes", line.trim_end()))
        }
        Value::Array(mut words)
            if words
                .first()
                .and_then(Value::as_str)
                .is_some_and(takes_options) =>
        {
            words.extend(["--appendonly", "yes"].map(Value::from));
            document::flow(&Value::Array(words))
        }
        _ => return Ok(()),
    };
    compose.set(name, "command", &new)
}
