//! Turns the passwords in a Compose file's commands into secrets.

use anyhow::{Result, ensure};
use serde_json::Value;
use windlass_model::model::compose_syntax::variables_in;

use super::document;
use super::file::ComposeFile;
use super::passwords::{self, WORD_END};
use super::secrets::StackSecrets;
use crate::app::words::ranges;

const COMMAND_KEYS: [&str; 3] = ["command", "entrypoint", "test"];

/// Leaves the commands as they are that the `old` data of the file has too.
pub(crate) fn seal(
    compose: &mut ComposeFile,
    old: &Value,
    secrets: &mut StackSecrets,
) -> Result<()> {
    let mut desired = document::data(&compose.tree);
    seal_below("", &mut desired, old, secrets)?;
    document::rewrite(compose, &desired)
}

fn seal_below(owner: &str, new: &mut Value, old: &Value, secrets: &mut StackSecrets) -> Result<()> {
    for (key, value) in new.as_object_mut().into_iter().flatten() {
        if *value == old[key] || key == "build" {
            continue;
        }
        match line_of(value).filter(|_| COMMAND_KEYS.contains(&key.as_str())) {
            Some(line) if value.is_array() => {
                let line = sealed(owner, line, true, secrets)?;
                *value = Value::from_iter(line.split(WORD_END));
            }
            Some(line) => *value = sealed(owner, line, false, secrets)?.into(),
            None if key == "healthcheck" => seal_below(owner, value, &old[key], secrets)?,
            None => seal_below(key.trim_start_matches("x-"), value, &old[key], secrets)?,
        }
    }
    Ok(())
}

fn line_of(command: &Value) -> Option<String> {
    let Some(words) = command.as_array().filter(|words| !words.is_empty()) else {
        return command.as_str().map(str::to_owned);
    };
    let words: Option<Vec<_>> = words.iter().map(Value::as_str).collect();
    Some(words?.join(WORD_END))
}

/// A secret takes the place of the same bytes, so that a shell in the command reads what it read before.
fn sealed(
    owner: &str,
    mut line: String,
    is_list: bool,
    secrets: &mut StackSecrets,
) -> Result<String> {
    for place in passwords::in_command(&line).into_iter().rev() {
        let written = &line[place.clone()];
        if variables_in(written).next().is_some() {
            continue;
        }
        // Compose takes quotes and backslashes out of the text, but not out of a secret.
        ensure!(
            is_list || !written.contains(['\\', '\'', '"']),
            "a command of {owner} has a password with a backslash or a quote, which cannot be encrypted there: write `$PASSWORD` in its place, and give --secret PASSWORD"
        );
        let password = written.replace("$$", "$");
        // A server and its health check then change together.
        let mut known = secrets.values.iter();
        let known = known.find(|(_, value)| value.reveal() == password);
        let reference = match known.map(|(name, _)| format!("${{{name}}}")) {
            Some(reference) => reference,
            None => secrets.reference(&format!("{owner}_password"), &password),
        };
        line.replace_range(place, &reference);
    }
    Ok(line)
}

/// Whether the `present` value is `original`, or what `seal` has made of it.
pub(crate) fn is_same(present: Option<&Value>, original: Option<&Value>) -> bool {
    let lines = present.and_then(line_of).zip(original.and_then(line_of));
    let Some((mut present, mut original)) = lines else {
        return present == original;
    };
    for place in passwords::in_command(&original).into_iter().rev() {
        original.replace_range(place, "${}");
    }
    for place in ranges(r"[^$](\$\{\w+\})", &present).into_iter().rev() {
        present.replace_range(place, "${}");
    }
    present == original
}
