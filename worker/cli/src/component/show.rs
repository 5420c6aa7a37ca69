//! `windlass component show`: the files of a component, whether it is pinned, copied or available.

use anyhow::{Context as _, Result};
use windlass_model::yaml::nearest;
use windlass_operations::console::Console as _;
use windlass_operations::copies::files::{FolderFiles, without_tests};
use windlass_report::report::escape::clean;

use crate::Exit;
use crate::output::Output;

pub(super) fn run(
    output: &Output,
    name: &str,
    files: &FolderFiles,
    file: Option<&str>,
) -> Result<Exit> {
    let Some(file) = file else {
        for (file, bytes) in without_tests(files) {
            output.text(&format!("==> {} <==\n{}\n", clean(file), printable(bytes)));
        }
        return Ok(Exit::Done);
    };
    // Findings name a file by its whole path.
    let file = file
        .strip_prefix(&format!("components/{name}/"))
        .unwrap_or(file);
    let bytes = files.get(file).with_context(|| {
        let names = || files.keys().map(String::as_str);
        let hint = match nearest(file, names()) {
            Some(near) => format!("did you mean `{near}`?"),
            None => format!("it has {}", Vec::from_iter(names()).join(", ")),
        };
        format!("{name} has no file `{file}`; {hint}")
    })?;
    output.text(&printable(bytes));
    Ok(Exit::Done)
}

/// The text without the characters that would control a terminal.
fn printable(bytes: &[u8]) -> String {
    let is_control = |c: char| c.is_control() && !matches!(c, '\n' | '\t');
    String::from_utf8_lossy(bytes).replace(is_control, "\u{fffd}")
}
