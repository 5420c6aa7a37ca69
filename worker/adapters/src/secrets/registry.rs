//! The secrets with which this process has rendered. A release does not say which parts of its
//! files are secret, and a node must know them to leave them out of what it reports.
//!
//! Replaced secrets stay: a roll of an older commit may still be under way.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use parking_lot::RwLock;
use windlass_model::secrets::SecretText;

/// Shorter lines would match all over a log. The agent has the same limit.
const SHORTEST: usize = 4;

/// A line as a file may spell it → the plain lines, which a program prints after reading it.
static LINES: RwLock<BTreeMap<Vec<u8>, BTreeSet<Vec<u8>>>> = RwLock::new(BTreeMap::new());

/// Public for the tests of the agent, whose releases are not rendered.
pub fn register<'a>(secrets: impl IntoIterator<Item = &'a SecretText>) {
    let lines = secrets
        .into_iter()
        .flat_map(|secret| secret.reveal().lines())
        .map(str::trim)
        .filter(|line| line.len() >= SHORTEST && !is_pem_boundary(line));
    let mut known = LINES.write();
    for line in lines {
        for spelling in spellings(line) {
            let plain = known.entry(spelling.into_bytes()).or_default();
            plain.insert(line.into());
        }
    }
}

/// As it is, and as the filters `json` and `shell_quote` escape it.
fn spellings(line: &str) -> [String; 3] {
    let json = serde_json::Value::from(line).to_string();
    [
        line.to_owned(),
        json[1..json.len() - 1].to_owned(),
        line.replace('\'', r"'\''"),
    ]
}

fn is_pem_boundary(line: &str) -> bool {
    (line.starts_with("-----BEGIN ") || line.starts_with("-----END ")) && line.ends_with("-----")
}

/// The registered lines that occur in these files, each with a newline. It reads every file once,
/// however many secrets there are.
pub(crate) fn lines_in<'a>(files: impl IntoIterator<Item = &'a [u8]>) -> Vec<u8> {
    let lines = LINES.read();
    let pair = |bytes: &[u8]| usize::from(u16::from_be_bytes([bytes[0], bytes[1]]));
    let mut begins_a_line = vec![false; 1 << 16];
    for line in lines.keys() {
        begins_a_line[pair(line)] = true;
    }
    let mut found = BTreeSet::new();
    for file in files {
        for (offset, start) in file.windows(SHORTEST).enumerate() {
            if begins_a_line[pair(start)] {
                let candidates = lines
                    .range::<[u8], _>((Bound::Included(start), Bound::Unbounded))
                    .take_while(|(line, _)| line.starts_with(start))
                    .filter(|(line, _)| file[offset..].starts_with(line));
                found.extend(candidates.flat_map(|(line, plain)| plain.iter().chain([line])));
            }
        }
    }
    let with_newlines = found.into_iter().flat_map(|line| line.iter().chain(b"\n"));
    with_newlines.copied().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_told_the_lines_that_its_files_hold_and_no_others() {
        let secrets = [
            "qzone",
            "qzone-and-more",
            "qzone-of-another-node",
            "qz3",
            "-----BEGIN QZ-----\n  qz first\r\nqz4!\n-----END QZ-----",
        ];
        register(&secrets.map(SecretText::new));
        let files = [
            "u:qzone-and-more@db qz3",
            "-----BEGIN QZ-----\nqz first\nqz4!",
        ];
        let found = lines_in(files.map(str::as_bytes));
        assert_eq!(
            String::from_utf8(found).unwrap(),
            "qz first\nqz4!\nqzone\nqzone-and-more\n"
        );
    }

    #[test]
    fn an_escaped_secret_is_listed_in_both_forms() {
        register(&[r#"xy"json"#, "xy'shell"].map(SecretText::new));
        let found = lines_in([br#"{"a": "xy\"json"} B='xy'\''shell'"#.as_slice()]);
        let lines = [r#"xy"json"#, r"xy'\''shell", "xy'shell", r#"xy\"json"#];
        assert_eq!(String::from_utf8(found).unwrap(), lines.join("\n") + "\n");
    }
}
