//! Commands as people type them: for a shell, and with the options that this command was given.

use std::ffi::OsString;

use windlass_operations::shell_word::quoted;

/// Options with a value that lead to the cluster, its state and its keys. A further command needs
/// them too.
const KEPT: [&str; 7] = [
    "--repo",
    "--state",
    "--identity",
    "--certificates",
    "--secrets",
    "--age-identity",
    "--ca-file",
];
const REPO: &str = "-C";

/// Those options of a command line, each with a space before it: " -C cluster --state /srv/state".
pub(super) fn given(arguments: impl IntoIterator<Item = OsString>) -> String {
    let arguments = arguments.into_iter();
    let mut arguments = arguments.map(|argument| argument.to_string_lossy().into_owned());
    let mut given = String::new();
    while let Some(argument) = arguments.next() {
        let (name, value) = match argument.split_once('=') {
            Some((name, value)) if name.starts_with("--") => (name, Some(value.to_owned())),
            _ => match argument.strip_prefix(REPO).filter(|dir| !dir.is_empty()) {
                Some(dir) => (REPO, Some(dir.trim_start_matches('=').to_owned())),
                None => (argument.as_str(), None),
            },
        };
        if name == "--" {
            break;
        }
        if name != REPO && !KEPT.contains(&name) {
            continue;
        }
        if let Some(value) = value.or_else(|| arguments.next()) {
            given = given + " " + name + " " + &quoted(&value);
        }
    }
    given
}

/// A command line without those options, whose paths mean nothing on another machine.
pub(super) fn without_given(arguments: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut arguments = arguments.into_iter();
    let mut rest = Vec::new();
    while let Some(argument) = arguments.next() {
        let name = argument.split('=').next().unwrap_or_default();
        if argument == "--" {
            rest.push(argument);
            rest.extend(arguments.by_ref());
        } else if argument == REPO || KEPT.contains(&argument.as_str()) {
            arguments.next();
        } else if !KEPT.contains(&name) && !name.starts_with(REPO) {
            rest.push(argument);
        }
    }
    rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_further_command_gets_what_leads_to_the_cluster() {
        let given = |line: &str| given(line.split(' ').map(OsString::from));
        assert_eq!(given("plan --diff HEAD~1"), "");
        assert_eq!(
            given("-C ../a plan --state=/srv/it's --format json --identity k"),
            r" -C ../a --state '/srv/it'\''s' --identity k"
        );
        assert_eq!(given("-C../a status -- --state x"), " -C ../a");
        assert_eq!(given("status --state"), "");
    }

    #[test]
    fn another_machine_gets_no_local_paths() {
        let line = "-C a -Cb cert --state=s show --identity k --format json -- --state";
        let rest = without_given(line.split(' ').map(str::to_owned));
        assert_eq!(rest.join(" "), "cert show --format json -- --state");
    }
}
