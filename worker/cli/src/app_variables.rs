//! Reads the names and secret values of an application's variables.

use std::io::IsTerminal as _;

use anyhow::{Result, bail, ensure};
use windlass_model::secrets::SecretText;

use super::output::Output;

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
