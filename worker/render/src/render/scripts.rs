//! The files of a component's folder that a command names, and that go to the node with it.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use windlass_model::collect::CollectMap as _;
use windlass_model::shell::shell_quote;

use crate::component::Folder;

fn words(run: &str) -> impl Iterator<Item = &str> {
    let words = run.split(|c: char| c.is_whitespace() || "\"';|&()<>".contains(c));
    words.filter(|word| !word.is_empty())
}

pub(super) fn named(folder: &Folder, run: &str) -> BTreeMap<String, String> {
    words(run)
        .map(|word| word.trim_start_matches("./"))
        .filter(|word| *word != "component.yaml")
        .filter_map(|word| {
            let text = std::str::from_utf8(folder.files.get(word)?).ok()?;
            Some((word.to_owned(), text.to_owned()))
        })
        .collect_map()
}

/// Whether the text runs the file. Any other word is no reason to change a command or a gate, by which
/// nodes know it.
fn is_run(name: &str, run: &str) -> bool {
    const BEFORE: [&str; 7] = [".", "-f", "bash", "dash", "perl", "python3", "sh"];
    let words: Vec<&str> = words(run).collect();
    let follows =
        |pair: &[&str]| matches!(pair, [first, own] if BEFORE.contains(first) && *own == name);
    words.windows(2).any(follows) || words.iter().any(|own| own.strip_prefix("./") == Some(name))
}

/// The text with the scripts that it runs, which it writes into a working directory of its own. What
/// `files` installs is left out: such a word means the installed one.
pub(super) fn brought(folder: &Folder, run: String) -> String {
    let mut scripts = named(folder, &run);
    let entries = folder.definition.files.iter();
    for name in entries.flat_map(|file| file.source.iter().chain(&file.template)) {
        scripts.remove(name.as_str());
    }
    if !scripts.keys().any(|name| is_run(name, &run)) {
        return run;
    }
    let mut text = "scripts=$(mktemp -d)\ntrap 'rm -rf \"$scripts\"' EXIT\n\
                    trap 'exit 143' TERM\ncd \"$scripts\"\n"
        .to_owned();
    for (name, script) in &scripts {
        if let Some((below, _)) = name.rsplit_once('/') {
            let _ = writeln!(text, "mkdir -p ./{}", shell_quote(below));
        }
        let (name, script) = (shell_quote(name), shell_quote(script));
        let _ = writeln!(text, "printf %s {script} >./{name}\nchmod 700 ./{name}");
    }
    format!("{text}(\n{run}\n)\n")
}
