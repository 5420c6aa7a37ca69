//! The files of a component's folder that a command names, and that go to the node with it.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use super::filters::shell_quote;
use crate::component::Folder;

pub(super) fn named(folder: &Folder, run: &str) -> BTreeMap<String, String> {
    let words = run.split(|c: char| c.is_whitespace() || "\"';|&()<>".contains(c));
    words
        .map(|word| word.trim_start_matches("./"))
        .filter(|word| *word != "component.yaml")
        .filter_map(|word| {
            let text = std::str::from_utf8(folder.files.get(word)?).ok()?;
            Some((word.to_owned(), text.to_owned()))
        })
        .collect()
}

/// The text with its scripts, which it writes into a working directory of its own. What `files`
/// installs is left out: such a word means the installed one.
pub(super) fn brought(folder: &Folder, run: String) -> String {
    let mut scripts = named(folder, &run);
    let entries = folder.definition.files.iter();
    for name in entries.flat_map(|file| file.source.iter().chain(&file.template)) {
        scripts.remove(name.as_str());
    }
    if scripts.is_empty() {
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
