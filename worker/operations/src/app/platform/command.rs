//! Turns a platform's command line into a service's `command`. No I/O.

use super::Process;
use crate::app::compose::file::literal;
use crate::app::words::{find, is_match};
use crate::setup::yaml_edit::scalar;

const NEEDS_SHELL: &str = r"[&;|$<>*`\n()#~]|\A\w+=|\A(exec|cd|source|\.) ";
const NEEDS_BASH: &str = r"\[\[|(\A|[ ;])source |&>|<\(";
const QUOTED: &str = r#"'[^']*'|"(?:[^"\\]|\\.)*"|\\."#;

/// Returns the value in YAML. Compose runs no shell, and a line that needs none must work without one.
pub(crate) fn of_process(line: &str) -> String {
    if !is_match(NEEDS_SHELL, &unquoted(line)) && !line.contains(['$', '`']) {
        return scalar(&literal(line));
    }
    let shell = if is_match(NEEDS_BASH, line) {
        "bash"
    } else {
        "sh"
    };
    format!("[{shell}, -c, {}]", scalar(&literal(&with_exec(line))))
}

/// The keys of a process's service.
pub(crate) fn lines(process: &Process) -> Vec<String> {
    let schedule = process
        .schedule
        .iter()
        .map(|it| format!("x-schedule: {}", scalar(it)));
    [format!("command: {}", of_process(&process.command))]
        .into_iter()
        .chain(schedule)
        .collect()
}

/// The line with each quoted byte replaced, so that positions stay the same.
fn unquoted(line: &str) -> String {
    let Ok(quoted) = regex::Regex::new(QUOTED) else {
        return line.to_owned();
    };
    let hide = |found: &regex::Captures<'_>| "_".repeat(found[0].len());
    quoted.replace_all(line, hide).into_owned()
}

/// A shell passes no SIGTERM on, so the last program of a plain sequence takes its place.
fn with_exec(line: &str) -> String {
    let bare = unquoted(line).replace("&&", ";;").replace(">&", ">_");
    let is_compound = is_match(r"[&|()`\n#]|(\A|[ ;])(\{|do|then|case) ", &bare);
    let (first, last) = line.split_at(bare.rfind(';').map_or(0, |at| at + 1));
    let last = last.trim_start();
    if is_compound || last.is_empty() || last.starts_with("exec ") {
        return line.to_owned();
    }
    let env = if is_match(r"\A\w+=", last) {
        "env "
    } else {
        ""
    };
    format!("{first} exec {env}{last}").trim_start().to_owned()
}

/// The port that the line names literally.
pub(crate) fn port_in(line: &str) -> Option<u16> {
    let pattern = r"(?:0\.0\.0\.0:|\[::\]:|(?:-b|--bind)[ =]:|(?: -p|--port)[ =])(\d{2,5})\b";
    find(pattern, line)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_server_replaces_the_shell_that_it_needs() {
        for (line, expected) in [
            ("node server.js", r#""node server.js""#),
            ("gunicorn 'app:make()'", r#""gunicorn 'app:make()'""#),
            ("puma -p $PORT", r#"[sh, -c, "exec puma -p $$PORT"]"#),
            ("a && b 'é;' 2>&1", r#"[sh, -c, "a && exec b 'é;' 2>&1"]"#),
            (
                "QUEUE=* rake work",
                r#"[sh, -c, "exec env QUEUE=* rake work"]"#,
            ),
            ("a & b", r#"[sh, -c, "a & b"]"#),
            ("while a; do b; done", r#"[sh, -c, "while a; do b; done"]"#),
            ("source x; b", r#"[bash, -c, "source x; exec b"]"#),
        ] {
            assert_eq!(of_process(line), expected);
        }
    }
}
