//! Writes the agent's instructions: `manifest` (the files of the release) and `turn` (what
//! changes). Each line is fields between tabs, so that a shell reads them without evaluating
//! anything. Values that could break this are refused here.

use std::fmt::Write as _;

use windlass_engine::members::MembershipStep;
use windlass_engine::plan::{ChangeKind, Turn};
use windlass_model::release::{ApplicationRoll, Command, Release};

use super::units;

/// A value that must not reach the agent.
#[derive(Debug, thiserror::Error)]
#[error("{what} {value:?} has characters that the agent would misread")]
pub(super) struct UnsafeValue {
    what: &'static str,
    value: String,
}

fn word<'a>(what: &'static str, value: &'a str) -> Result<&'a str, UnsafeValue> {
    let allowed = |c: char| c.is_ascii_alphanumeric() || "+-._:@~".contains(c);
    if value.is_empty() || value.starts_with('-') || !value.chars().all(allowed) {
        let value = value.to_owned();
        return Err(UnsafeValue { what, value });
    }
    Ok(value)
}

fn label(command: &Command) -> String {
    let label = command.label.replace(char::is_control, " ");
    if label.trim().is_empty() {
        command.component.to_string()
    } else {
        label
    }
}

pub(super) fn manifest(release: &Release) -> Result<String, UnsafeValue> {
    let mut text = String::new();
    for (path, file) in &release.meta.files {
        let flags = match (file.secret, file.serial) {
            (true, _) if file.fetched => "secret,fetch",
            (false, _) if file.fetched => "fetch",
            (true, true) => "secret,serial",
            (true, false) => "secret",
            (false, true) => "serial",
            (false, false) => "-",
        };
        let mode = word("mode", &file.mode)?;
        let owner = word("owner", &file.owner)?;
        let _ = writeln!(
            text,
            "{}\t{mode}\t{owner}\t{flags}\t{}\t{path}",
            file.digest, file.component
        );
    }
    Ok(text)
}

pub(super) fn turn(release: &Release, turn: &Turn) -> Result<String, UnsafeValue> {
    let base = turn
        .base
        .map_or_else(|| "-".to_owned(), |base| base.to_string());
    let cluster = &release.meta.cluster;
    let mut text = format!(
        "cluster\t{cluster}\nbase\t{base}\ntarget\t{}\n",
        turn.target
    );
    if let Some(combination) = turn.combination {
        let _ = writeln!(text, "combination\t{combination}");
    }
    for change in &turn.changes {
        let what = match change.kind {
            ChangeKind::Create | ChangeKind::Replace | ChangeKind::Attributes => "install",
            ChangeKind::Remove => "remove",
        };
        let _ = writeln!(text, "{what}\t{}", change.path);
    }
    for path in &turn.adopt {
        let _ = writeln!(text, "adopt\t{path}");
    }
    for (path, serial) in &turn.serials {
        let _ = writeln!(text, "serial\t{path}\t{serial}");
    }
    for entry in &turn.packages {
        let names = entry.split('|').map(|name| word("package", name.trim()));
        let names = names.collect::<Result<Vec<_>, _>>()?;
        let key = if names.len() > 1 { "either" } else { "package" };
        let _ = writeln!(text, "{key}\t{}", names.join(" "));
    }
    text.push_str(&units::lines(release, turn));
    for (kind, commands) in steps(turn) {
        for (number, command) in commands.iter().enumerate() {
            let limit = command.timeout.max(1);
            let _ = writeln!(text, "step\t{kind}\t{number}\t{limit}\t{}", label(command));
        }
    }
    for (number, check) in ApplicationRoll::node_checks(&release.meta) {
        let limit = check.command.timeout.max(1);
        let _ = writeln!(text, "check\t{number}\t{limit}\t{}", label(&check.command));
    }
    Ok(text)
}

pub(super) fn membership_step(step: &MembershipStep) -> String {
    let record = step
        .record
        .map_or_else(|| "-".to_owned(), |record| record.to_string());
    let (component, release) = (&step.component, step.release);
    let mut text = format!("component\t{component}\nrelease\t{release}\nnote\t{record}\n");
    let _ = writeln!(text, "kind\t{}", step.kind.word());
    if step.stops {
        text.push_str("stops\tyes\n");
    }
    for unit in &step.units {
        let _ = writeln!(text, "unit\t{unit}");
    }
    for due in &step.clears {
        let _ = writeln!(text, "clears\t{}", due.word());
    }
    for (number, command) in step.commands.iter().enumerate() {
        let limit = command.timeout.max(1);
        let _ = writeln!(text, "step\t{number}\t{limit}\t{}", label(command));
    }
    text
}

/// The turn's commands, under the agent's names for them.
pub(super) fn steps(turn: &Turn) -> [(&'static str, &[Command]); 4] {
    [
        ("forward", &turn.forward),
        ("backward", &turn.backward),
        ("drain", &turn.drain),
        ("undrain", &turn.undrain),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_word_that_a_shell_could_take_for_more_is_refused() {
        for bad in ["", "-y", "a b", "a\tb", "a\nb", "$(x)", "a/b", "a;b"] {
            assert!(word("package", bad).is_err(), "{bad:?} was accepted");
        }
        assert_eq!(word("owner", "root:haproxy").unwrap(), "root:haproxy");
        assert_eq!(word("package", "libstdc++6").unwrap(), "libstdc++6");
    }
}
