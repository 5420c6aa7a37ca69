//! The secrets with which this process has rendered. A release does not say which parts of its
//! files are secret, and a node must know them to leave them out of what it reports.
//!
//! Replaced secrets stay: a roll of an older commit may still be under way.

use std::collections::BTreeSet;
use std::ops::Bound;

use parking_lot::RwLock;
use windlass_core::secrets::SecretText;

/// Shorter lines would match all over a log. The agent has the same limit.
const SHORTEST: usize = 4;

static LINES: RwLock<BTreeSet<Vec<u8>>> = RwLock::new(BTreeSet::new());

/// Public for the tests of the agent, whose releases are not rendered.
pub fn register<'a>(secrets: impl IntoIterator<Item = &'a SecretText>) {
    let lines = secrets
        .into_iter()
        .flat_map(|secret| secret.reveal().lines())
        .map(str::trim)
        .filter(|line| line.len() >= SHORTEST && !is_pem_boundary(line));
    LINES.write().extend(lines.map(Vec::from));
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
    for line in lines.iter() {
        begins_a_line[pair(line)] = true;
    }
    let mut found = BTreeSet::new();
    for file in files {
        for (offset, start) in file.windows(SHORTEST).enumerate() {
            if begins_a_line[pair(start)] {
                let candidates = lines
                    .range::<[u8], _>((Bound::Included(start), Bound::Unbounded))
                    .take_while(|line| line.starts_with(start));
                found.extend(candidates.filter(|line| file[offset..].starts_with(line)));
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
}
