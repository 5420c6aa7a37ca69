//! Finds the option of `flask run` that gives visitors Werkzeug's console.

use std::path::Path;

use super::code_fault::{CodeFault, code_lines};
use crate::app::words::is_match;

const OPTION: &str = r#"--debug(ger)?([\s"',;\]]|\z)"#;

/// Whether the command starts Flask's server with its debugger.
pub(crate) fn starts_debugger(command: &str) -> bool {
    let joined = command.replace("\\\n", " ");
    let mut parts = joined.split(['\n', ';', '&']);
    parts.any(|part| is_match(r"\bflask\s(.*\s)?run\b", part) && is_match(OPTION, part))
}

/// The last line with that option, in a file that has the command.
pub(crate) fn debug_option(file: &Path) -> Option<CodeFault> {
    let mut lines = code_lines(&file.canonicalize().ok()?);
    lines.retain(|it| is_match(OPTION, &it.text));
    let beside_flask = lines.iter().rfind(|it| it.text.contains("flask"));
    let line = beside_flask.or_else(|| lines.last())?;
    let problem = "with --debug, each error shows visitors the code and a console";
    Some(line.fault(problem, "--debug", "--no-debug"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_option_of_the_server_starts_the_debugger() {
        for (command, expected) in [
            ("flask run --debug", true),
            ("python -m flask --app shop --debug run", true),
            ("exec flask run \\\n  --debugger --port 80", true),
            ("flask run --no-debug", false),
            ("flask --debug db upgrade && flask run", false),
            ("serve --debug", false),
        ] {
            assert_eq!(starts_debugger(command), expected, "{command}");
        }
    }
}
