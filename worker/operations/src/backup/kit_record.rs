//! The repository's record of what the recovery kit was written for, and of its last test. It has
//! digests of encrypted files only, so that anyone can compare it, and it reveals nothing.

use std::fmt::Write as _;

use windlass_model::encrypted_secrets::{self, path_of};
use windlass_model::ids::Digest;
use windlass_model::snapshot::Snapshot;

pub const FILE: &str = "keys/backup_kit.md";
const HEADING: &str = "`windlass backup kit` writes this file, so that `windlass status` notices an outdated recovery kit.\n\n";
const TESTED: &str = "- tested: ";

/// What a kit must have today.
pub(super) struct KitSources<'a> {
    pub(super) snapshot: &'a Snapshot,
    pub(super) address: &'a str,
    /// The names of the secrets.
    pub(super) login: Option<String>,
    pub(super) password: &'a str,
    pub(super) recipients: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum KitState {
    Missing,
    /// With the part that has changed.
    Outdated(&'static str),
    /// The age key of the last test is no recipient any more.
    OtherAgeKey,
    /// The record of 0.6.0 has no digests.
    Unknown,
    Untested,
    Tested,
}

impl KitSources<'_> {
    fn parts(&self) -> [(&'static str, Digest); 3] {
        let sealed = |name: &str| self.snapshot.file(&path_of(name)).unwrap_or_default();
        let login = self.login.as_deref().map(sealed).unwrap_or_default();
        [
            ("address", Digest::of(self.address.as_bytes())),
            ("login", Digest::of(login)),
            ("password", Digest::of(sealed(self.password))),
        ]
    }

    /// The record of a kit that was written, but not tested.
    pub(super) fn written(&self) -> String {
        let mut text = HEADING.to_owned();
        for (part, digest) in self.parts() {
            _ = writeln!(text, "- {part}: {digest}");
        }
        text
    }

    pub(super) fn tested(&self, date: &str, recipient: &str) -> String {
        format!("{}{TESTED}{date} with {recipient}\n", self.written())
    }

    pub(super) fn state(&self) -> KitState {
        let Some(text) = self.snapshot.file(FILE).map(String::from_utf8_lossy) else {
            return KitState::Missing;
        };
        let value = |start: &str| {
            text.lines()
                .find_map(|line| Some(line.strip_prefix(start)?.trim()))
        };
        for (part, digest) in self.parts() {
            match value(&format!("- {part}: ")) {
                None => return KitState::Unknown,
                Some(recorded) if recorded != digest.to_string() => {
                    return KitState::Outdated(part);
                }
                Some(_) => {}
            }
        }
        match value(TESTED).and_then(|test| test.split(' ').next_back()) {
            None => KitState::Untested,
            Some(key) if self.recipients.iter().any(|it| it == key) => KitState::Tested,
            Some(_) => KitState::OtherAgeKey,
        }
    }
}

/// The record for secrets that were only encrypted again; `None` if it stays as it is.
pub fn after_reencryption(before: &Snapshot, after: &Snapshot) -> Option<String> {
    let record = String::from_utf8_lossy(after.file(FILE)?);
    let mut text = record.to_string();
    for old in encrypted_secrets::all(before) {
        if let Some(new) = after.file(old.path) {
            text = text.replace(
                &Digest::of(old.armored).to_string(),
                &Digest::of(new).to_string(),
            );
        }
    }
    (text != record).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The ciphertexts of login and password, and the record.
    fn snapshot(sealed: [&str; 2], record: Option<&str>) -> Snapshot {
        let [login, password] = sealed.map(|text| {
            format!(
                "-----BEGIN AGE ENCRYPTED FILE-----\n{text}\n-----END AGE ENCRYPTED FILE-----\n"
            )
        });
        let secrets = [
            ("secrets/login.age", login.as_str()),
            ("secrets/word.age", &password),
        ];
        Snapshot::of_texts(
            "a",
            secrets.into_iter().chain(record.map(|text| (FILE, text))),
        )
    }

    fn sources<'a>(snapshot: &'a Snapshot, address: &'a str, recipient: &str) -> KitSources<'a> {
        KitSources {
            snapshot,
            address,
            login: Some("login".to_owned()),
            password: "word",
            recipients: vec![recipient.to_owned()],
        }
    }

    #[test]
    fn each_change_that_a_kept_file_lacks_is_noticed() {
        use KitState::{Missing, OtherAgeKey, Outdated, Tested, Unknown, Untested};
        let first = snapshot(["l", "p"], None);
        let first = sources(&first, "s3:a", "age1a");
        let (written, tested) = (first.written(), first.tested("2027-01-05", "age1a"));
        let windows = tested.replace('\n', "\r\n");
        for (sealed, record, address, recipient, expected) in [
            (["l", "p"], None, "s3:a", "age1a", Missing),
            (
                ["l", "p"],
                Some("It was written.\n"),
                "s3:a",
                "age1a",
                Unknown,
            ),
            (["l", "p"], Some(&written), "s3:a", "age1a", Untested),
            (
                ["l", "p"],
                Some(&written),
                "s3:b",
                "age1a",
                Outdated("address"),
            ),
            (["l", "p"], Some(&tested), "s3:a", "age1a", Tested),
            (["l", "p"], Some(&windows), "s3:a", "age1a", Tested),
            (
                ["l", "p"],
                Some(&tested),
                "s3:b",
                "age1a",
                Outdated("address"),
            ),
            (
                ["m", "p"],
                Some(&tested),
                "s3:a",
                "age1a",
                Outdated("login"),
            ),
            (
                ["l", "q"],
                Some(&tested),
                "s3:a",
                "age1a",
                Outdated("password"),
            ),
            (["l", "p"], Some(&tested), "s3:a", "age1b", OtherAgeKey),
        ] {
            let now = snapshot(sealed, record);
            assert_eq!(sources(&now, address, recipient).state(), expected);
        }
    }

    #[test]
    fn encrypting_again_neither_outdates_a_kit_nor_mends_one() {
        let first = snapshot(["l", "p"], None);
        let record = sources(&first, "s3:a", "age1a").tested("2027-01-05", "age1a");
        for (before, expected) in [
            ("p", KitState::Tested),
            ("q", KitState::Outdated("password")),
        ] {
            let before = snapshot(["l", before], Some(&record));
            let record = after_reencryption(&before, &snapshot(["x", "y"], Some(&record)));
            let after = snapshot(["x", "y"], record.as_deref());
            assert_eq!(sources(&after, "s3:a", "age1a").state(), expected);
        }
    }
}
