//! A command's `--help`: an example, its own options, and only the formats that it has. clap would
//! repeat every global option, so help is rendered from a second description of the command line.

use std::ffi::OsString;
use std::fmt::Write as _;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Args as _, Command, FromArgMatches as _};

use super::formats;
use super::options::Global;
use super::program::{CommandLine, command_line};

/// A line for each command. A group of commands shows the first of its own.
const EXAMPLES: &str = include_str!("examples.txt");
const GLOBAL_OPTIONS: &str = "`windlass --help` has the options of all commands, such as -C DIR.";
/// What other tools' users type, and what they are looking for.
const LOOKED_FOR: [(&str, &str); 4] = [
    (
        "logs log",
        "`windlass app logs NAME` shows an application's logs",
    ),
    (
        "deploy release",
        "`git push` deploys the cluster's commits, and `windlass app release NAME --push` an application's new version",
    ),
    (
        "psql mysql sql",
        "`windlass db shell NAME` opens a SQL shell",
    ),
    (
        "restore",
        "`windlass backup restore WHAT [TIME]` restores data, and `windlass app rollback NAME` an earlier version",
    ),
];

/// The command line, or the help or the error to print.
pub(super) fn read(words: &[OsString]) -> Result<CommandLine, clap::Error> {
    CommandLine::read(words).map_err(|error| improved(error, words))
}

fn improved(error: clap::Error, words: &[OsString]) -> clap::Error {
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            for_reading(words).try_get_matches_from(words).err()
        }
        ErrorKind::InvalidSubcommand => with_hint(&error, words),
        _ => None,
    }
    .unwrap_or(error)
}

fn with_hint(error: &clap::Error, words: &[OsString]) -> Option<clap::Error> {
    let ContextValue::String(typed) = error.get(ContextKind::InvalidSubcommand)? else {
        return None;
    };
    let program = command_line();
    let mut before = words.iter().take_while(|word| *word != typed.as_str());
    let is_below_command = before.any(|word| program.find_subcommand(word).is_some());
    let is_meant = |names: &str| !is_below_command && names.split(' ').any(|name| name == typed);
    let (_, hint) = LOOKED_FOR.iter().find(|(names, _)| is_meant(names))?;
    let message = format!("there is no command '{typed}': {hint}\n");
    Some(clap::Error::raw(ErrorKind::InvalidSubcommand, message))
}

fn for_reading(words: &[OsString]) -> Command {
    let mut program = command_line();
    // This copies the global options to each command.
    program.build();
    program.mut_subcommands(|command| {
        let path = command.get_name().to_owned();
        shortened(command, &path, words)
    })
}

fn shortened(command: Command, path: &str, words: &[OsString]) -> Command {
    let is_typed = words.iter().any(|word| word == command.get_name());
    let Some(example) = example(path).filter(|_| is_typed) else {
        return command;
    };
    let header = *command.get_styles().get_header();
    let mut template = "{about-with-newline}\n".to_owned();
    _ = writeln!(template, "{header}Example:{header:#} windlass {example}\n");
    _ = write!(
        template,
        "{{usage-heading}} {{usage}}\n\n{{all-args}}{{after-help}}\n\n{GLOBAL_OPTIONS}"
    );
    // The commands of a group differ in their formats.
    let is_group = command.has_subcommands();
    let formats = parse(example).filter(|_| !is_group);
    let formats = formats.and_then(|line| formats::describe(&line.command));
    let shorten = |argument: Arg| match (argument.get_id().as_str(), formats) {
        ("format", Some(formats)) => argument
            .help(formats)
            .long_help(None)
            .hide_possible_values(true),
        _ if argument.is_global_set() && is_of_program(&argument) => argument.hide(true),
        _ => argument,
    };
    let command = command.help_template(template).mut_args(shorten);
    command.mut_subcommands(|below| {
        let path = format!("{path} {}", below.get_name());
        shortened(below, &path, words)
    })
}

fn is_of_program(argument: &Arg) -> bool {
    let globals = Global::augment_args(Command::new(""));
    globals
        .get_arguments()
        .any(|it| it.get_id() == argument.get_id())
}

fn example(path: &str) -> Option<&'static str> {
    let is_of_path = |line: &&str| format!("{line} ").starts_with(&format!("{path} "));
    EXAMPLES.lines().find(is_of_path)
}

fn parse(example: &str) -> Option<CommandLine> {
    let words = std::iter::once("windlass").chain(example.split(' '));
    CommandLine::from_arg_matches(&command_line().try_get_matches_from(words).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed(line: &str) -> String {
        let words = Vec::from_iter(line.split(' ').map(OsString::from));
        read(&words).unwrap_err().to_string()
    }

    #[test]
    fn every_command_has_an_example_that_is_accepted() {
        let program = command_line();
        let mut pending = vec![(String::new(), &program)];
        while let Some((above, command)) = pending.pop() {
            for below in command.get_subcommands().filter(|it| !it.is_hide_set()) {
                let path = format!("{above}{}", below.get_name());
                assert!(example(&path).and_then(parse).is_some(), "{path}");
                pending.push((path + " ", below));
            }
        }
    }

    #[test]
    fn help_has_the_commands_own_options_and_formats() {
        for (command, shown, hidden) in [
            ("app --help", "Example: windlass app add", "--format"),
            ("app logs -h", "--since", "--age-identity"),
            ("help app restart", "--yes", "--identity"),
            ("status --help", "text or json", "sarif"),
            ("check --help", "sarif", "--color"),
            ("import zone --help", "--dry-run", "--state"),
            ("--help", "--age-identity", "Example:"),
        ] {
            let help = printed(&format!("windlass {command}"));
            assert!(help.contains(shown) && !help.contains(hidden), "{help}");
        }
    }

    #[test]
    fn another_tools_command_leads_to_ours() {
        for (typed, ours) in [
            ("logs shop", "app logs"),
            ("-C x deploy", "git push"),
            ("psql", "db shell"),
            ("restore", "backup restore"),
            ("cert logs", "unrecognized subcommand"),
        ] {
            let error = printed(&format!("windlass {typed}"));
            assert!(error.contains(ours), "{error}");
        }
    }
}
