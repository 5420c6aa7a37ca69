//! Finds the instructions of a Dockerfile that the parsers in Debian's Docker get wrong.

use crate::codes::definitions as codes;
use crate::finding::{Finding, Location};

const ADD_SYNTAX: &str = "make `# syntax=docker/dockerfile:1` the first line of the Dockerfile";
/// Flags that Docker 20.10 lacks, and those that 26 lacks too.
const NOT_ON_12: [&str; 5] = [
    "link",
    "checksum",
    "network",
    "start-interval",
    "keep-git-dir",
];
const NOT_ON_13: [&str; 2] = ["parents", "exclude"];

/// Each instruction on one line, with the number of its first line, and without here-documents.
pub fn instructions(text: &str) -> Vec<(u32, String)> {
    let (mut all, mut is_continued) = (Vec::<(u32, String)>::new(), false);
    let mut document_end = None;
    for (number, line) in (1..).zip(text.lines().map(str::trim)) {
        if !is_continued && let Some(end) = document_end {
            document_end = (line != end).then_some(end);
            continue;
        }
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        let words = line.strip_suffix('\\').unwrap_or(line);
        match all.last_mut().filter(|_| is_continued) {
            Some((_, start)) => start.extend([" ", words]),
            None => all.push((number, words.to_owned())),
        }
        is_continued = line.ends_with('\\');
        document_end = here_document(line).or(document_end);
    }
    all
}

/// The word that ends the line's here-document.
fn here_document(line: &str) -> Option<&str> {
    let ends = line.split(' ').filter_map(|word| word.strip_prefix("<<"));
    ends.map(|end| end.trim_matches(['-', '"', '\'']))
        .rfind(|end| end.starts_with(char::is_alphabetic))
}

/// One warning for each kind of problem, at its first line.
pub fn unportable(path: &str, text: &str) -> Vec<Finding> {
    let mut directives = text
        .lines()
        .map_while(|line| line.strip_prefix('#')?.split_once('='));
    let has_syntax = directives.any(|(name, _)| name.trim().eq_ignore_ascii_case("syntax"));
    let mut findings: Vec<Finding> = Vec::new();
    for (line, instruction) in instructions(text) {
        let words = instruction.split_whitespace().skip(1);
        let flags = words.map_while(|word| word.strip_prefix("--"));
        let document = here_document(&instruction)
            .filter(|_| !has_syntax)
            .map(|_| ("a here-document fails on Debian 12".to_owned(), ADD_SYNTAX));
        for (message, hint) in flags
            .filter_map(|flag| problem(flag, has_syntax))
            .chain(document)
        {
            if findings.iter().all(|other| other.message != message) {
                let at = Location {
                    line,
                    column: 1,
                    ..Location::file(path)
                };
                findings.push(
                    Finding::warning(codes::STACK_FILE, message)
                        .at(at)
                        .hint(hint),
                );
            }
        }
    }
    findings
}

/// The message and the hint.
fn problem(flag: &str, has_syntax: bool) -> Option<(String, &'static str)> {
    let (name, value) = flag.split_once('=').unwrap_or((flag, ""));
    if name == "mount" && value.split(',').any(|part| part.starts_with("env=")) {
        let hint =
            "remove `env=`, and begin the command with `export NAME=$(cat /run/secrets/ID) &&`";
        return Some((
            "a secret's `env=` fails with Debian's Docker".to_owned(),
            hint,
        ));
    }
    let message = match name {
        _ if has_syntax => return None,
        "chmod" if value.contains(['+', '-', '=']) => {
            "Debian's Docker ignores a `--chmod` that is not octal".to_owned()
        }
        _ if NOT_ON_12.contains(&name) => format!("`--{name}` fails on Debian 12"),
        _ if NOT_ON_13.contains(&name) => format!("`--{name}` fails with Debian's Docker"),
        _ => return None,
    };
    Some((message, ADD_SYNTAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_flags_of_an_instruction_count() {
        for (text, lines) in [
            (
                "FROM a\nCOPY \\\n # why\n --link a b\nCOPY --link c d",
                &[2][..],
            ),
            ("COPY --chmod=755 a b\nCOPY --chmod=u+x a b", &[2]),
            ("RUN tool --network=none --link", &[]),
            (
                "RUN <<END\nCOPY --link a b\nEND\nADD --checksum=1 a b",
                &[1, 4],
            ),
            (
                "#syntax = x\nCOPY --link a b\nRUN --mount=type=secret,env=A b",
                &[3],
            ),
            ("# Notes\n# syntax=x\nCOPY --link a b", &[3]),
        ] {
            let found = unportable("Dockerfile", text).into_iter();
            let found = Vec::from_iter(found.map(|finding| finding.at.unwrap().line));
            assert_eq!(found, lines, "{text}");
        }
    }
}
