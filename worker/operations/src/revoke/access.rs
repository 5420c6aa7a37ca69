//! The keys that give access to the cluster, and which of them the owner's words select.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use sha2::{Digest as _, Sha256};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AccessKind {
    Ssh,
    Age,
    /// A device's WireGuard key.
    Mesh,
}

/// Why a key is never removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum KeyKeeper {
    /// This command logs in with it.
    Login,
    /// This command encrypts the secrets for it.
    Reader,
    /// A worker or a component uses it.
    Windlass,
}

#[derive(Debug, Clone)]
pub(super) struct AccessKey {
    pub(super) kind: AccessKind,
    /// An SSH key's fingerprint, or the public key.
    pub(super) id: String,
    /// Its comments, and the names under which the definitions list it.
    pub(super) labels: BTreeSet<String>,
    /// The accounts that it opens.
    pub(super) accounts: BTreeSet<String>,
    pub(super) machines: BTreeSet<String>,
    pub(super) is_defined: bool,
    pub(super) keeper: Option<KeyKeeper>,
}

#[derive(Debug, Default)]
pub(super) struct KeyRing {
    pub(super) keys: BTreeMap<String, AccessKey>,
    /// The accounts as which Windlass logs in. They belong to no single person.
    pub(super) shared_accounts: BTreeSet<String>,
    /// The age keys that earlier revocations have removed.
    pub(super) revoked_recipients: BTreeSet<String>,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum SelectionError {
    #[error("no key is named {0:?}: `windlass revoke` lists all keys")]
    Unknown(String),
    #[error(
        "everyone logs in as {0}, so name the person's keys instead: `windlass revoke` lists them"
    )]
    SharedAccount(String),
    #[error(
        "this command logs in with {0}, and the last login is never removed. Authorise a new key, and give it as --identity; or, if this key is safe, name only the others"
    )]
    Login(String),
    #[error(
        "{0} is the age key of this computer. Create a new one with `age-keygen -o FILE`, and give that as the first --age-identity; or, if this key is safe, name only the others"
    )]
    Reader(String),
    #[error(
        "{0} is a key of Windlass itself, and is never removed. If it was stolen, see `windlass help break-in`"
    )]
    Windlass(String),
    #[error(
        "none of these keys is an age key, and whoever keeps theirs can read the renewed secrets. Name that key too (`windlass revoke` lists them), or give --no-age-key if the person has none"
    )]
    NoAgeKey,
    #[error(
        "no age key has the name of {person}, and these belong to nobody: {unowned}. Name the person's too, or give --no-age-key if they have none"
    )]
    UnownedAgeKeys { person: String, unowned: String },
    #[error(
        "{0}, the age key of this computer, was revoked. Give your new key as --age-identity, or put it in the old one's place"
    )]
    RevokedReader(String),
    #[error(
        "the age key {0} was revoked, but is a recipient again: name it too. Its owner can create a new one"
    )]
    Readmitted(String),
}

/// `mia` in `mia@laptop` and in `Mia's laptop`.
fn person(label: &str) -> String {
    let first = label.split(['@', ' ', '\'', '’', ',', ':']).next();
    first.unwrap_or_default().to_lowercase()
}

impl AccessKey {
    pub(super) fn label(&mut self, label: &str) -> &mut Self {
        let label = label.trim();
        self.labels
            .extend((!label.is_empty()).then(|| label.to_owned()));
        self
    }

    /// `mia` also names `mia@laptop`. In her account, a key is hers unless it is known as another's.
    fn is_named(&self, word: &str) -> bool {
        let is_label = |label: &String| label == word || person(label) == word.to_lowercase();
        let is_unclaimed = self.keeper.is_none() && !self.is_defined;
        self.id == word
            || self.labels.iter().any(is_label)
            || is_unclaimed && self.accounts.contains(word)
    }
}

impl KeyRing {
    pub(super) fn entry(&mut self, kind: AccessKind, id: &str) -> &mut AccessKey {
        let new = || AccessKey {
            kind,
            id: id.to_owned(),
            labels: BTreeSet::new(),
            accounts: BTreeSet::new(),
            machines: BTreeSet::new(),
            is_defined: false,
            keeper: None,
        };
        self.keys.entry(id.to_owned()).or_insert_with(new)
    }

    /// Returns the keys' ids. The words in `earlier` were revoked before, and may name nothing any more.
    pub(super) fn select(
        &self,
        words: &[String],
        earlier: &BTreeSet<String>,
        needs_age_key: bool,
    ) -> Result<BTreeSet<String>, SelectionError> {
        let mut ids = BTreeSet::new();
        for word in words {
            if self.shared_accounts.contains(word) {
                return Err(SelectionError::SharedAccount(word.clone()));
            }
            let named = Vec::from_iter(self.keys.values().filter(|key| key.is_named(word)));
            if named.is_empty() && !earlier.contains(word) {
                return Err(SelectionError::Unknown(word.clone()));
            }
            ids.extend(named.into_iter().map(|key| key.id.clone()));
        }
        self.refuse_kept(&ids)?;
        self.refuse_readmitted(&ids)?;
        let new = Vec::from_iter(words.iter().filter(|word| !earlier.contains(*word)));
        if needs_age_key && !new.is_empty() {
            self.require_age_keys(&new, &ids)?;
        }
        Ok(ids)
    }

    fn refuse_readmitted(&self, ids: &BTreeSet<String>) -> Result<(), SelectionError> {
        let staying = self.revoked_recipients.difference(ids);
        match staying.filter_map(|id| self.keys.get(id)).next() {
            Some(key) if key.keeper == Some(KeyKeeper::Reader) => {
                Err(SelectionError::RevokedReader(key.id.clone()))
            }
            Some(key) => Err(SelectionError::Readmitted(key.id.clone())),
            None => Ok(()),
        }
    }

    /// One person's age key says nothing of another's.
    fn require_age_keys(
        &self,
        words: &[&String],
        ids: &BTreeSet<String>,
    ) -> Result<(), SelectionError> {
        let of_kind = |kind| self.of_kind(ids, kind).filter_map(|id| self.keys.get(id));
        if of_kind(AccessKind::Age).next().is_none() {
            return Err(SelectionError::NoAgeKey);
        }
        let names_person = |word: &&&String| {
            of_kind(AccessKind::Ssh).any(|key| key.is_named(word) && key.id != ***word)
        };
        let people = BTreeSet::from_iter(words.iter().filter(names_person).map(|it| person(it)));
        let mut lacking = people.clone();
        lacking.retain(|name| !of_kind(AccessKind::Age).any(|key| key.is_named(name)));
        let nameless =
            of_kind(AccessKind::Age).filter(|key| !people.iter().any(|it| key.is_named(it)));
        let unowned = Vec::from_iter(self.unowned_recipients(ids).map(|key| key.id.as_str()));
        if lacking.len() <= nameless.count() || unowned.is_empty() {
            return Ok(());
        }
        Err(SelectionError::UnownedAgeKeys {
            person: Vec::from_iter(lacking).join(" or "),
            unowned: unowned.join(", "),
        })
    }

    /// The age keys that stay, although neither Windlass nor anyone with a remaining SSH key is
    /// known to have them.
    pub(super) fn unowned_recipients<'a>(
        &'a self,
        ids: &'a BTreeSet<String>,
    ) -> impl Iterator<Item = &'a AccessKey> {
        let staying = move |kind| {
            (self.keys.values()).filter(move |key| key.kind == kind && !ids.contains(&key.id))
        };
        let people = |key: &'a AccessKey| key.labels.iter().map(|label| person(label));
        let known = BTreeSet::from_iter(staying(AccessKind::Ssh).flat_map(people));
        staying(AccessKind::Age)
            .filter(move |key| key.keeper.is_none() && !people(key).any(|it| known.contains(&it)))
    }

    pub(super) fn refuse_kept(&self, ids: &BTreeSet<String>) -> Result<(), SelectionError> {
        let keeper = |id: &String| Some((id.clone(), self.keys.get(id)?.keeper?));
        match ids.iter().find_map(keeper) {
            Some((id, KeyKeeper::Login)) => Err(SelectionError::Login(id)),
            Some((id, KeyKeeper::Reader)) => Err(SelectionError::Reader(id)),
            Some((id, KeyKeeper::Windlass)) => Err(SelectionError::Windlass(id)),
            None => Ok(()),
        }
    }

    pub(super) fn of_kind<'a>(
        &'a self,
        ids: &'a BTreeSet<String>,
        kind: AccessKind,
    ) -> impl Iterator<Item = &'a str> {
        let keys = ids.iter().filter_map(|id| self.keys.get(id));
        keys.filter(move |key| key.kind == kind)
            .map(|key| key.id.as_str())
    }
}

/// The fingerprint and the comment of a line of authorized_keys, which may begin with options.
pub(super) fn ssh_key(line: &str) -> Option<(String, String)> {
    if line.trim_start().starts_with('#') {
        return None;
    }
    let words = Vec::from_iter(line.split_whitespace());
    words.windows(2).enumerate().find_map(|(index, pair)| {
        let blob = STANDARD.decode(pair[1]).ok()?;
        // A key begins with the length and the name of its type.
        blob.get(4..)?.starts_with(pair[0].as_bytes()).then(|| {
            let digest = STANDARD_NO_PAD.encode(Sha256::digest(&blob));
            (format!("SHA256:{digest}"), words[index + 2..].join(" "))
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ring() -> KeyRing {
        use AccessKind::{Age, Mesh, Ssh};
        use KeyKeeper::{Login, Reader, Windlass};
        let mut ring = KeyRing::default();
        ring.shared_accounts.insert("root".into());
        for (kind, id, label, account, is_defined, keeper) in [
            (Ssh, "listed", "mia", "root", true, None),
            (Ssh, "manual", "mia@desk", "root", false, None),
            (Ssh, "homely", "", "mia", false, None),
            (Ssh, "of-bo", "bo", "mia", true, None),
            (Ssh, "old", "me@old", "root", false, None),
            (Ssh, "new", "me@new", "mia", false, Some(Login)),
            (
                Ssh,
                "worker",
                "windlass-worker@a",
                "mia",
                false,
                Some(Windlass),
            ),
            (Age, "age1mia", "mia", "", true, None),
            (Age, "age1old", "", "", true, None),
            (Age, "age1new", "", "", true, Some(Reader)),
            (Mesh, "device", "tablet", "", true, None),
        ] {
            let key = ring.entry(kind, id).label(label);
            key.accounts.insert(account.into());
            (key.is_defined, key.keeper) = (is_defined, keeper);
        }
        ring
    }

    #[test]
    fn words_select_a_persons_keys_and_never_a_kept_one() {
        use SelectionError::{Login, NoAgeKey, Reader, SharedAccount, Unknown, Windlass};
        for (words, expected) in [
            ("mia", Ok("age1mia homely listed manual")),
            ("me@old age1old tablet", Ok("age1old device old")),
            ("gone", Ok("")),
            ("gone bo", Err(NoAgeKey)),
            ("mi", Err(Unknown("mi".into()))),
            ("root", Err(SharedAccount("root".into()))),
            ("me age1old", Err(Login("new".into()))),
            ("me@old age1new", Err(Reader("age1new".into()))),
            ("mia windlass-worker", Err(Windlass("worker".into()))),
        ] {
            let named = Vec::from_iter(words.split(' ').map(str::to_owned));
            let ids = ring().select(&named, &BTreeSet::from(["gone".into()]), true);
            let ids = ids.map(|ids| Vec::from_iter(ids).join(" "));
            assert_eq!(ids, expected.map(str::to_owned), "{words}");
        }
    }

    fn select(ring: &KeyRing, words: &str) -> Result<String, SelectionError> {
        let named = Vec::from_iter(words.split(' ').map(str::to_owned));
        let ids = ring.select(&named, &BTreeSet::new(), true)?;
        Ok(Vec::from_iter(ids).join(" "))
    }

    #[test]
    fn each_person_needs_an_age_key_while_one_belongs_to_nobody() {
        let unowned = |person: &str| SelectionError::UnownedAgeKeys {
            person: person.into(),
            unowned: "age1old".into(),
        };
        let with_bo = "age1mia age1old homely listed manual of-bo";
        for (label, words, expected) in [
            ("", "mia bo", Err(unowned("bo"))),
            ("the spare laptop", "mia bo", Err(unowned("bo"))),
            ("Bo's laptop", "mia bo", Ok(with_bo)),
            ("", "mia bo age1old", Ok(with_bo)),
            ("", "mia mia@desk", Ok("age1mia homely listed manual")),
            ("me@old", "mia bo", Ok("age1mia homely listed manual of-bo")),
        ] {
            let mut ring = ring();
            ring.entry(AccessKind::Age, "age1old").label(label);
            let expected = expected.map(str::to_owned);
            assert_eq!(select(&ring, words), expected, "{label}: {words}");
        }
    }

    #[test]
    fn a_revoked_age_key_never_stays_a_recipient() {
        use SelectionError::{Readmitted, RevokedReader};
        for (revoked, words, expected) in [
            ("age1new", "mia", Some(RevokedReader("age1new".into()))),
            ("age1old", "mia", Some(Readmitted("age1old".into()))),
            ("age1old", "mia age1old", None),
            ("age1gone", "mia", None),
        ] {
            let mut ring = ring();
            ring.revoked_recipients.insert(revoked.into());
            assert_eq!(select(&ring, words).err(), expected, "{revoked}");
        }
    }

    #[test]
    fn a_fingerprint_is_that_of_ssh_keygen() {
        let key =
            "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f";
        let found = |comment: &str| {
            Some((
                "SHA256:ZkAslGjFiUHdGf/WUL8rQvkib4PTvQatUV0OUQSncCA".to_owned(),
                comment.to_owned(),
            ))
        };
        assert_eq!(ssh_key(key), found(""));
        let with_options = format!("from=\"a b\",restrict {key} Mia's laptop");
        assert_eq!(ssh_key(&with_options), found("Mia's laptop"));
        assert_eq!(ssh_key(&format!("# {key}")), None);
        assert_eq!(ssh_key("ssh-ed25519 AAAA mia"), None);
    }
}
