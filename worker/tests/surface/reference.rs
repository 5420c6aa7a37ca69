//! The references of commands and error codes follow from the program. `BLESS=1` writes them.

use std::fs;
use std::path::Path;

use clap::{Arg, Command};
use windlass_cli::command_line;
use windlass_model::codes::{self, CodeEntry};

const NOTICE: &str =
    "<!-- Generated: BLESS=1 cargo test -p windlass --test integration surface::reference:: -->";

pub(super) fn compare(name: &str, blocks: &[String]) {
    // Tests run in their package's folder.
    let path = Path::new("../docs").join(name);
    let page = format!("{}\n\n{NOTICE}\n", blocks.join("\n\n"));
    if std::env::var_os("BLESS").is_some() {
        fs::write(&path, &page).unwrap();
    }
    let is_current = fs::read_to_string(path).is_ok_and(|committed| committed == page);
    assert!(
        is_current,
        "docs/{name} is outdated: run this test with BLESS=1"
    );
}

/// clap drops the full stop of a single sentence.
fn sentence(text: &str) -> String {
    format!("{}.", text.trim_end_matches('.'))
}

fn list_item(argument: &Arg) -> String {
    let short = argument.get_long().and_then(|_| argument.get_short());
    let short = short.map_or_else(String::new, |short| format!("-{short}, "));
    let help = argument.get_long_help().or_else(|| argument.get_help());
    let help = sentence(&help.unwrap().to_string()).replace("\n\n", " ");
    let mut parts = vec![format!("- `{short}{argument}`: {help}")];
    if argument.get_action().takes_values() {
        let values: Vec<String> = argument
            .get_possible_values()
            .iter()
            .filter(|value| !value.is_hide_set())
            .map(|value| format!("`{}`", value.get_name()))
            .collect();
        if !values.is_empty() {
            parts.push(format!("Values: {}.", values.join(", ")));
        }
        if let Some(default) = argument.get_default_values().first() {
            parts.push(format!("Default: `{}`.", default.to_string_lossy()));
        }
    }
    if let Some(variable) = argument.get_env() {
        parts.push(format!("Environment: `{}`.", variable.to_string_lossy()));
    }
    parts.join(" ")
}

/// `inherited`: the global options that a command above has listed.
fn describe(command: &Command, path: &str, inherited: &[&Arg], blocks: &mut Vec<String>) {
    let about = command.get_long_about().or_else(|| command.get_about());
    blocks.extend([
        format!("## {path}"),
        sentence(&about.unwrap().to_string()),
        format!("```text\n{}\n```", command.clone().render_usage()),
    ]);
    let arguments: Vec<String> = command
        .get_arguments()
        .filter(|argument| !argument.is_hide_set() && argument.get_id() != "help")
        .filter(|argument| !(argument.is_global_set() && inherited.contains(argument)))
        .map(list_item)
        .collect();
    if !arguments.is_empty() {
        blocks.push(arguments.join("\n"));
    }
    blocks.extend(
        command
            .get_after_help()
            .map(|text| format!("```text\n{text}\n```")),
    );

    let global: Vec<&Arg> = command
        .get_arguments()
        .filter(|argument| argument.is_global_set())
        .collect();
    let mut subcommands: Vec<&Command> = command
        .get_subcommands()
        .filter(|subcommand| !subcommand.is_hide_set() && subcommand.get_name() != "help")
        .collect();
    subcommands.sort_by(|a, b| a.get_name().cmp(b.get_name()));
    for subcommand in subcommands {
        let path = format!("{path} {}", subcommand.get_name());
        describe(subcommand, &path, &global, blocks);
    }
}

pub(super) fn commands() -> Vec<String> {
    let mut program = command_line();
    program.build();
    let mut blocks = vec![
        "# CLI reference".to_owned(),
        "Every command with its options. The options under `windlass` apply to all commands."
            .to_owned(),
    ];
    describe(&program, "windlass", &[], &mut blocks);
    blocks
}

#[test]
fn the_cli_reference_is_current() {
    compare("cli.md", &commands());
}

#[test]
fn the_error_code_reference_is_current() {
    let mut blocks = vec![
        "# Error codes".to_owned(),
        "The codes of errors and warnings. `windlass explain CODE` prints one entry.".to_owned(),
    ];
    for CodeEntry { code, title, text } in codes::all().map(CodeEntry::from) {
        blocks.extend([format!("## {code}"), format!("**{title}**"), text]);
    }
    compare("error-codes.md", &blocks);
}
