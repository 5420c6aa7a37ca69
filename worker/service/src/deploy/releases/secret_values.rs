//! The branch's history, in which a secret changes only with its value. Encrypting it again, as for
//! another recipient, would otherwise count as a correction of its application's failed release.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use windlass_adapters::git::history::MirrorHistory;
use windlass_adapters::secrets::age;
use windlass_engine::releases::BranchHistory;
use windlass_model::encrypted_secrets;
use windlass_model::ids::Digest;

pub(in crate::deploy) struct DecryptedHistory<'a> {
    history: &'a MirrorHistory<'a>,
    identities: &'a [PathBuf],
    /// The digests of the values, by those of their files.
    values: RefCell<BTreeMap<Digest, Option<Digest>>>,
}

impl<'a> DecryptedHistory<'a> {
    pub(in crate::deploy) fn new(
        history: &'a MirrorHistory<'a>,
        identities: &'a [PathBuf],
    ) -> Self {
        Self {
            history,
            identities,
            values: RefCell::default(),
        }
    }

    fn value(&self, commit: &str, path: &str) -> Option<Digest> {
        let snapshot = self.history.snapshot(commit)?;
        let armored = snapshot.file(path)?;
        let decrypt = || {
            let secret = age::open(armored, self.identities).ok()?;
            Some(Digest::of(secret.reveal().as_bytes()))
        };
        let mut values = self.values.borrow_mut();
        *values.entry(Digest::of(armored)).or_insert_with(decrypt)
    }
}

impl BranchHistory for DecryptedHistory<'_> {
    /// A secret that this worker cannot read in either commit has changed.
    fn changed(&self, one: &str, other: &str) -> Option<BTreeSet<String>> {
        let has_same_value = |path: &str| {
            let value = self.value(one, path);
            value.is_some() && value == self.value(other, path)
        };
        let mut areas = self.history.changed(one, other)?;
        areas.retain(|area| !(area.starts_with(encrypted_secrets::FOLDER) && has_same_value(area)));
        Some(areas)
    }

    fn commits(&self, from: &str, to: &str) -> Vec<(String, BTreeSet<String>)> {
        let mut commits = self.history.commits(from, to);
        for (commit, areas) in &mut commits {
            let is_secret = |area: &String| area.starts_with(encrypted_secrets::FOLDER);
            if areas.iter().any(is_secret)
                && let Some(parent) = self.history.parent(commit)
                && let Some(changed) = self.changed(&parent, commit)
            {
                areas.retain(|area| !is_secret(area) || changed.contains(area));
            }
        }
        commits
    }

    fn contains(&self, newer: &str, older: &str) -> bool {
        self.history.contains(newer, older)
    }

    fn stacks(&self, commit: &str) -> BTreeSet<String> {
        self.history.stacks(commit)
    }

    fn is_trusted(&self, commit: &str) -> bool {
        self.history.is_trusted(commit)
    }

    fn is_renewal(&self, commit: &str) -> bool {
        self.history.is_renewal(commit)
    }
}
