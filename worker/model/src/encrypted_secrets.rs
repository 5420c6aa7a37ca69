//! Finds the repository's secrets: `secrets/<name>.age`, armored and encrypted with age
//! (age-encryption.org/v1) for the recipients in `cluster.yaml`.
//! Only their form is checked here, their content is never known. It guards against an unencrypted
//! secret in the same folder.

use crate::codes::definitions as codes;
use crate::finding::{Finding, Findings, Location};
use crate::ids::NodeName;
use crate::snapshot::{Snapshot, SnapshotEntry};

pub const FOLDER: &str = "secrets/";
/// The public halves of keys.
pub const PUBLIC_FOLDER: &str = "keys/";
const BEGIN: &str = "-----BEGIN AGE ENCRYPTED FILE-----";
const END: &str = "-----END AGE ENCRYPTED FILE-----";

/// An encrypted secret of the repository.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EncryptedSecret<'a> {
    pub name: &'a str,
    pub path: &'a str,
    pub armored: &'a [u8],
}

/// The path of the secret with this name.
pub fn path_of(name: &str) -> String {
    format!("{FOLDER}{name}.age")
}

/// The path of its public half, if it is a key that has one.
pub fn public_path_of(name: &str) -> String {
    format!("{PUBLIC_FOLDER}{name}.pub")
}

/// What a secret is stored as: its name, or `<name>.<node>` where each node has its own.
pub fn is_stored_name(stored: &str) -> bool {
    match stored.split_once('.') {
        Some((name, node)) => is_name(name) && node.parse::<NodeName>().is_ok(),
        None => is_name(stored),
    }
}

/// What templates may call a secret: `secrets.<name>`.
pub fn is_name(name: &str) -> bool {
    let allowed = |c: char| c.is_ascii_alphanumeric() || c == '_';
    (1..=61).contains(&name.len())
        && name.chars().all(allowed)
        && !name.starts_with(|c: char| c.is_ascii_digit())
}

/// The encrypted secrets, by name.
pub fn all(snapshot: &Snapshot) -> impl Iterator<Item = EncryptedSecret<'_>> {
    files(snapshot).filter_map(|(path, bytes)| {
        let name = name_of(path)?;
        is_armored(bytes).then_some(EncryptedSecret {
            name,
            path,
            armored: bytes,
        })
    })
}

/// Reports what is in the folder and is not an encrypted secret.
pub(crate) fn check(snapshot: &Snapshot) -> Findings {
    files(snapshot).filter_map(wrong).collect()
}

fn files(snapshot: &Snapshot) -> impl Iterator<Item = (&str, &[u8])> {
    let entries = snapshot.entries.range(FOLDER.to_owned()..);
    let entries = entries.take_while(|(path, _)| path.starts_with(FOLDER));
    entries.filter_map(|(path, entry)| match entry {
        SnapshotEntry::File(bytes) => Some((path.as_str(), &**bytes)),
        SnapshotEntry::Symlink | SnapshotEntry::Submodule | SnapshotEntry::TooLarge(_) => None,
    })
}

fn name_of(path: &str) -> Option<&str> {
    let name = path.strip_prefix(FOLDER)?.strip_suffix(".age")?;
    is_stored_name(name).then_some(name)
}

fn is_armored(bytes: &[u8]) -> bool {
    let bytes = bytes.trim_ascii();
    bytes.starts_with(BEGIN.as_bytes()) && bytes.ends_with(END.as_bytes())
}

fn wrong((path, bytes): (&str, &[u8])) -> Option<Finding> {
    let rest = path.strip_prefix(FOLDER)?;
    if rest.starts_with('.') || rest.ends_with(".md") {
        return None;
    }
    let error = |code, message: &str| Finding::error(code, message).at(Location::file(path));
    if bytes.starts_with(b"age-encryption.org/v1") {
        let finding = error(
            codes::SECRET_FORM,
            "the secret is encrypted, but not armored",
        );
        return Some(finding.hint(
            "encrypt it with `age --armor`, or with `windlass secret set`, so that Git holds text",
        ));
    }
    if !is_armored(bytes) {
        let finding = error(
            codes::SECRET_IN_CLEAR,
            "this file in `secrets/` is not encrypted with age",
        );
        return Some(finding.hint(
            "encrypt it with `windlass secret set NAME <FILE`; if it was pushed unencrypted, replace the secret itself: others may have read it",
        ));
    }
    if name_of(path).is_none() {
        let finding = error(
            codes::SECRET_FORM,
            "templates cannot use a secret with this file name",
        );
        return Some(finding.hint(
            "rename it to `secrets/<name>.age`: letters, digits and `_`, no digit first, no folder",
        ));
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const SEALED: &str =
        "-----BEGIN AGE ENCRYPTED FILE-----\nYWdl\n-----END AGE ENCRYPTED FILE-----\n";

    #[test]
    fn encrypted_secrets_are_found_by_name() {
        let snapshot = Snapshot::of_texts(
            "a",
            [
                ("secrets/xfer_key.age", SEALED),
                ("secrets/README.md", "how"),
                ("secretsanta.age", SEALED),
            ],
        );
        let found: Vec<&str> = all(&snapshot).map(|secret| secret.name).collect();
        assert_eq!(found, ["xfer_key"]);
        assert!(check(&snapshot).is_empty());
    }

    #[test]
    fn whatever_else_lies_there_is_told() {
        let cut = SEALED.replace("-----END", "");
        let texts = [
            ("secrets/a", "hunter2"),
            ("secrets/b.age", "hunter2"),
            ("secrets/c.age", "age-encryption.org/v1\nabc"),
            ("secrets/d-e.age", SEALED),
            ("secrets/f/g.age", SEALED),
            ("secrets/h.age", &cut),
        ];
        let snapshot = Snapshot::of_texts("a", texts);
        let found = check(&snapshot);
        let reported: Vec<(String, &str)> = found
            .iter()
            .map(|finding| {
                let at = finding.at.as_ref().expect("a place");
                (finding.code.to_string(), at.file.as_str())
            })
            .collect();
        let reported: Vec<(&str, &str)> = reported
            .iter()
            .map(|(code, at)| (code.as_str(), *at))
            .collect();
        assert_eq!(
            reported,
            [
                ("WL170", "secrets/a"),
                ("WL170", "secrets/b.age"),
                ("WL171", "secrets/c.age"),
                ("WL171", "secrets/d-e.age"),
                ("WL171", "secrets/f/g.age"),
                ("WL170", "secrets/h.age"),
            ]
        );
        assert_eq!(all(&snapshot).count(), 0);
    }
}
