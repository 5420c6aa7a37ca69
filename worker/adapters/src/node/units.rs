//! Finds the systemd units that a turn touches. The agent notes their state before anything changes
//! and restores it when the node goes back. Otherwise a machine that served something before its
//! first release would not serve it again after a rollback.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use windlass_engine::plan::{ChangeKind, Turn};
use windlass_model::ids::{ComponentName, NodePath};
use windlass_model::release::{Command, Release};

/// The verbs of `systemctl` that change the units named after them.
const CHANGES: [&str; 14] = [
    "start",
    "stop",
    "restart",
    "try-restart",
    "reload",
    "reload-or-restart",
    "try-reload-or-restart",
    "enable",
    "disable",
    "reenable",
    "mask",
    "unmask",
    "kill",
    "reset-failed",
];
/// A name with any other ending is that of a service.
const KINDS: [&str; 11] = [
    "service",
    "socket",
    "timer",
    "path",
    "target",
    "mount",
    "automount",
    "swap",
    "slice",
    "scope",
    "device",
];

/// Writes `unit NAME COMPONENT joins|stays` for each unit, and `undo NUMBER joins|stays NAMES` for
/// each backward step about units. The agent leaves out a `joins` step, which removes a new
/// component, if all its units were in use before, and a `stays` step if all its units had been
/// turned off.
pub(super) fn lines(release: &Release, turn: &Turn) -> String {
    let mut units: BTreeMap<&ComponentName, BTreeSet<String>> = BTreeMap::new();
    let commands = [&turn.forward, &turn.backward, &turn.drain, &turn.undrain];
    for command in commands.into_iter().flatten() {
        let named = units.entry(&command.component).or_default();
        named.extend(named_in(&command.run.body));
    }
    for component in &release.meta.components {
        if let Some(named) = units.get_mut(&component.name) {
            named.extend(component.units.iter().filter_map(|unit| full_name(unit)));
        }
    }
    let mut text = String::new();
    for (component, named) in &units {
        let how = if joins(release, turn, component) {
            "joins"
        } else {
            "stays"
        };
        // Reopening a socket stops its service.
        let sockets = named.iter().filter_map(|unit| unit.strip_suffix(".socket"));
        let services = sockets.map(|stem| format!("{stem}.service"));
        let all: BTreeSet<String> = named.iter().cloned().chain(services).collect();
        for unit in all {
            let _ = writeln!(text, "unit\t{unit}\t{component}\t{how}");
        }
    }
    for (number, command) in turn.backward.iter().enumerate() {
        let (how, named) = if removes(release, turn, command) {
            let all = units.get(&command.component).cloned();
            ("joins", all.unwrap_or_default())
        } else {
            ("stays", named_in(&command.run.body).collect())
        };
        if !named.is_empty() {
            let names: Vec<String> = named.into_iter().collect();
            let _ = writeln!(text, "undo\t{number}\t{how}\t{}", names.join(" "));
        }
    }
    text
}

/// Whether the turn brings this component to the node for the first time.
fn joins(release: &Release, turn: &Turn, component: &ComponentName) -> bool {
    let has = release.meta.components.iter().any(|c| c.name == *component);
    let files = release.meta.files.iter();
    let mut own = files.filter(|(_, file)| file.component == *component);
    let created = |path: &NodePath| {
        let mut changes = turn.changes.iter();
        changes.any(|c| c.path == *path && c.kind == ChangeKind::Create && c.before.is_none())
    };
    let mut changes = turn.changes.iter();
    let lost = changes.any(|c| c.component == *component && c.kind == ChangeKind::Remove);
    has && !lost && own.all(|(path, _)| created(path))
}

fn removes(release: &Release, turn: &Turn, command: &Command) -> bool {
    let mut components = release.meta.components.iter();
    components.any(|c| c.name == command.component && c.remove.contains(command))
        && joins(release, turn, &command.component)
}

/// The units that a shell text changes with `systemctl`, if it names them literally.
fn named_in(run: &str) -> impl Iterator<Item = String> {
    run.split(['\n', ';', '|', '&', '(', ')', '{', '}', '`'])
        .flat_map(|command| {
            let separators = |c: char| c.is_whitespace() || "\"'".contains(c);
            let words = command.split(separators);
            let mut words = words.filter(|word| !word.is_empty() && !word.starts_with('-'));
            let called = words.any(|word| word == "systemctl" || word.ends_with("/systemctl"));
            let changes = called && words.next().is_some_and(|verb| CHANGES.contains(&verb));
            let units = words.take_while(|word| !word.starts_with(['<', '>', '#']));
            units.filter(move |_| changes).filter_map(full_name)
        })
}

/// The unit's name with its ending. `None` for a template, a pattern or a variable, because these
/// are no units.
fn full_name(unit: &str) -> Option<String> {
    let allowed = |c: char| c.is_ascii_alphanumeric() || "_.@:\\-".contains(c);
    let (stem, kind) = match unit.rsplit_once('.') {
        Some((stem, kind)) if KINDS.contains(&kind) => (stem, kind),
        _ => (unit, "service"),
    };
    let is_one =
        stem.contains(char::is_alphanumeric) && !stem.starts_with('-') && !stem.ends_with('@');
    (is_one && stem.chars().all(allowed)).then(|| format!("{stem}.{kind}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(run: &str) -> Vec<String> {
        named_in(run).collect()
    }

    #[test]
    fn units_are_found_where_a_shell_text_changes_them() {
        assert_eq!(
            named("systemctl enable --quiet --now -- app@1.service web.timer 2>/dev/null || true"),
            ["app@1.service", "web.timer"]
        );
        assert!(named(r"systemctl stop '\''job-*'\''").is_empty());
        let checked =
            "sh -eu -c 'if systemctl is-active --quiet -- a; then systemctl reload -- a\nfi'";
        assert_eq!(named(checked), ["a.service"]);
        assert_eq!(
            named("/bin/systemctl restart python3.11"),
            ["python3.11.service"]
        );
        for none in [
            "systemctl show --value -- a",
            "systemctl daemon-reload",
            "systemctl restart \"$unit\" 'app@*' x@",
            "echo restart a",
            "systemctl",
        ] {
            assert!(named(none).is_empty(), "{none}");
        }
    }
}
