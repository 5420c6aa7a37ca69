//! Each command with its options, their values and variables, as `--help` shows them.

use clap::{Arg, ArgAction, Command};
use windlass_cli::command_line;

use super::record::{self, Lines};

const PROGRAM: &str = "windlass";

/// `hidden` adds what is accepted although no help shows it.
fn today(hidden: bool) -> Lines {
    let mut all = Lines::new();
    let mut program = command_line();
    program.build();
    take(&program, PROGRAM, hidden, &mut all);
    all
}

fn take(command: &Command, path: &str, hidden: bool, all: &mut Lines) {
    all.insert(path.to_owned());
    let is_first = path == PROGRAM;
    // Options of every command are listed once.
    let is_listed = |own: &Arg| is_first || !(own.is_global_set() || own.get_id() == "help");
    for argument in command
        .get_arguments()
        .filter(|own| (hidden || !own.is_hide_set()) && is_listed(own))
    {
        for name in names(argument, hidden) {
            one(argument, path, &name, all);
        }
    }
    let below = command.get_subcommands();
    for below in below.filter(|it| hidden || !it.is_hide_set()) {
        for name in std::iter::once(below.get_name()).chain(below.get_all_aliases()) {
            take(below, &format!("{path} {name}"), hidden, all);
        }
    }
}

/// An option has several names; an argument is known by its place.
fn names(argument: &Arg, hidden: bool) -> Vec<String> {
    if let Some(place) = argument.get_index() {
        // An argument with many values also accepts those that once had an argument of their own.
        let more = usize::from(hidden && matches!(argument.get_action(), ArgAction::Append));
        let places = place..=place + more;
        return places.map(|place| format!("argument {place}")).collect();
    }
    let more = argument.get_all_aliases().filter(|_| hidden);
    let more = more.into_iter().flatten().map(|name| format!("--{name}"));
    let long = argument.get_long_and_visible_aliases().unwrap_or_default();
    let short = argument.get_short_and_visible_aliases().unwrap_or_default();
    let long = long.into_iter().map(|name| format!("--{name}"));
    let short = short.into_iter().map(|name| format!("-{name}"));
    long.chain(short).chain(more).collect()
}

fn one(argument: &Arg, path: &str, name: &str, all: &mut Lines) {
    let takes = argument.get_action().takes_values();
    let kind = if takes { "VALUE" } else { "alone" };
    all.insert(format!("{path} {name} {kind}"));
    let many = argument
        .get_num_args()
        .is_some_and(|range| range.max_values() > 1);
    if many || matches!(argument.get_action(), ArgAction::Append) {
        all.insert(format!("{path} {name} again"));
    }
    if takes {
        for value in argument.get_possible_values() {
            all.insert(format!("{path} {name} = {}", value.get_name()));
        }
        for value in argument.get_default_values() {
            all.insert(format!("{path} {name} defaults to {}", value.display()));
        }
    }
    if let Some(variable) = argument.get_env() {
        all.insert(format!("{path} {name} from {}", variable.display()));
    }
    if argument.is_global_set() {
        all.insert(format!("{path} {name} everywhere"));
    }
    if argument.is_required_set() {
        all.insert(format!("{path} needs {name}"));
    }
}

#[test]
fn every_command_and_option_of_earlier_releases_is_taken() {
    let (now, taken) = (today(false), today(true));
    let then = record::releases("commands.txt", record::text(&now).as_bytes());
    let broken = then.into_iter().map(|(release, bytes)| {
        let then = record::lines(&String::from_utf8(bytes).unwrap());
        let broken = [record::gone(&then, &taken), record::stricter(&then, &now)].concat();
        (release, broken)
    });
    record::hold(&broken.collect::<Vec<_>>());
}
