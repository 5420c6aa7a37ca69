//! Reads the names and secret values of an application's variables.

use std::io::IsTerminal as _;

use anyhow::{Context as _, Result, bail, ensure};
use windlass_model::secrets::SecretText;
use windlass_operations::app::VariableOptions;

use super::output::Output;

/// Splits each `NAME=VALUE`. `usage` is the error for other words.
pub(super) fn pairs(words: &[String], usage: &'static str) -> Result<Vec<(String, String)>> {
    let split = words.iter().map(|word| word.split_once('=').context(usage));
    split
        .map(|pair| pair.map(|(name, value)| (name.to_owned(), value.to_owned())))
        .collect()
}

/// Asks for the `secrets`, once it has checked all names, with the `others` that the command changes.
pub(super) fn variables<'a>(
    output: &Output,
    plain: &'a [(String, String)],
    secrets: &'a [String],
    others: impl Iterator<Item = &'a String>,
) -> Result<VariableOptions> {
    check_names(
        plain
            .iter()
            .map(|(name, _)| name)
            .chain(secrets)
            .chain(others),
    )?;
    let secrets = secrets
        .iter()
        .map(|name| Ok((name.clone(), secret(output, name)?)));
    Ok(VariableOptions {
        plain: plain.to_vec(),
        secrets: secrets.collect::<Result<_>>()?,
    })
}

/// Not left to clap, whose error would repeat a secret that was typed as `NAME=VALUE`.
pub(super) fn check_names<'a>(names: impl Iterator<Item = &'a String>) -> Result<()> {
    let mut seen = Vec::new();
    for name in names {
        ensure!(
            !name.is_empty()
                && name
                    .chars()
                    .all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c)),
            "a variable's name has only letters, digits, `_`, `.` and `-`. --secret takes no value"
        );
        ensure!(!seen.contains(&name), "{name} is set twice");
        seen.push(name);
    }
    Ok(())
}

/// Never an argument, which other users could read.
pub(super) fn secret(output: &Output, name: &str) -> Result<SecretText> {
    let text = match std::env::var(name) {
        Ok(text) => text,
        Err(_) if std::io::stdin().is_terminal() => {
            let line = output.ask_unseen(&format!("Type or paste {name}; it is not shown:"))?;
            ensure!(
                !line.starts_with("-----BEGIN "),
                "this is the first of several lines: export {name} instead"
            );
            line
        }
        Err(_) => bail!("{name} is not in the environment, and there is no terminal to ask for it"),
    };
    ensure!(!text.trim().is_empty(), "{name} is empty");
    Ok(SecretText::new(&text))
}
