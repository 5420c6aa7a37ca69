//! Chooses the log lines that explain a failure. A service names the cause early and then logs its
//! shutdown, so the last lines alone often miss it.

use std::collections::BTreeSet;

/// Severities as services print them, in lower case.
const SEVERE: [&str; 7] = [
    "[error]",
    "error:",
    "[alert]",
    "[emerg]",
    "fatal",
    "panic",
    "level=error",
];
const SUSPICIOUS: [&str; 7] = [
    "error",
    "cannot",
    "can't",
    "could not",
    "failed",
    "denied",
    "refused",
];

/// At most `most` lines in their order: up to two thirds are the first errors, the rest is the end.
pub fn excerpt(lines: &[String], most: usize) -> Vec<String> {
    let mut errors: Vec<(usize, usize)> = lines
        .iter()
        .enumerate()
        .filter_map(|(index, line)| Some((rank(line)?, index)))
        .collect();
    errors.sort_unstable();
    let errors = errors
        .into_iter()
        .map(|(_, index)| index)
        .take(most * 2 / 3);
    let mut chosen = BTreeSet::new();
    for index in errors.chain((0..lines.len()).rev()) {
        if chosen.len() < most {
            chosen.insert(index);
        }
    }
    chosen
        .into_iter()
        .map(|index| lines[index].clone())
        .collect()
}

/// At most `most` lines around the one that `cause` ends with, or else the last lines.
pub(super) fn around<'a>(lines: &'a [String], cause: &str, most: usize) -> &'a [String] {
    let is_quoted = |line: &String| {
        let words = Vec::from_iter(line.trim_start_matches([' ', '|']).split_whitespace());
        cause.ends_with(&format!(": {}", words.join(" ")))
    };
    let quoted = lines.iter().position(is_quoted).unwrap_or(lines.len());
    let end = (quoted + most / 2).max(most).min(lines.len());
    &lines[end.saturating_sub(most)..end]
}

/// Leaves out the proxy's lines that report no error.
pub(super) fn without_reload(lines: &[String]) -> Vec<String> {
    let is_routine = |line: &str| line.to_lowercase().contains("haproxy") && rank(line).is_none();
    lines
        .iter()
        .filter(|line| !is_routine(line))
        .cloned()
        .collect()
}

fn rank(line: &str) -> Option<usize> {
    let line = line.to_lowercase();
    [SEVERE, SUSPICIOUS]
        .iter()
        .position(|words| words.iter().any(|word| line.contains(word)))
}

/// The lines that name the site's backend in the proxy, which logs each both with and without a
/// prefix. Those about stopping come from the old process at every reload.
pub(super) fn about_site(lines: &[String], site: &str) -> Vec<String> {
    let backend = format!("site-{site}");
    let mut seen = BTreeSet::new();
    let is_relevant = |line: &&String| {
        let rest = line.split_once(&backend).map_or("", |(_, rest)| rest);
        rest.starts_with(['/', ' ', '\''])
            && !rest.starts_with(" stopped")
            && seen.insert(rest.trim_start_matches('\'').to_owned())
    };
    lines.iter().filter(is_relevant).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_shown_with_its_neighbours() {
        let lines = Vec::from_iter((0..20).map(|number| format!("  | line  {number}")));
        assert_eq!(around(&lines, "exited: line 5", 4), &lines[3..7]);
        assert_eq!(around(&lines, "exited: line 0", 4), &lines[..4]);
        assert_eq!(around(&lines, "exited", 4), &lines[16..]);
    }

    #[test]
    fn an_early_error_outlasts_warnings_and_the_shutdown() {
        let mut lines = vec!["[Warning] io_uring failed".to_owned(); 20];
        lines.push("[ERROR] bind: address in use".to_owned());
        lines.extend((0..50).map(|step| format!("stopping {step}")));
        let shown = excerpt(&lines, 3);
        assert_eq!(shown[1..], ["[ERROR] bind: address in use", "stopping 49"]);
    }
}
