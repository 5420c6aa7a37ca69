//! Reads from Git's history what was revoked, and which values the secrets have had since.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::Result;
use windlass_engine::releases::RENEWAL_TRAILER;
use windlass_model::encrypted_secrets::path_of;
use windlass_model::ids::is_full_commit;
use windlass_model::pin::CLUSTER;
use windlass_model::secrets::SecretText;

use super::definitions::recipients;
use crate::setup::git;

const TRAILER: &str = "Revoked";

#[derive(Default)]
pub(super) struct RevocationHistory {
    /// The owner's words of all revocations.
    pub(super) words: BTreeSet<String>,
    /// The commit of the newest revocation.
    pub(super) last: Option<String>,
    commits: Vec<String>,
    /// The results of `renewals`, by secret and commit.
    counts: RefCell<BTreeMap<(String, String), usize>>,
}

pub(super) fn commit_message(words: &[String]) -> String {
    let trailers = words.iter().map(|word| format!("\n{TRAILER}: {word}"));
    format!("Revoke keys\n{}", String::from_iter(trailers))
}

/// The worker rolls such a commit without the failed release of the secrets' application.
pub(super) fn renewal_message(subject: &str, secrets: &[String]) -> String {
    let trailers = secrets
        .iter()
        .map(|name| format!("\n{RENEWAL_TRAILER}: {name}"));
    format!("{subject}\n{}", String::from_iter(trailers))
}

/// The commit that last changed a secret, if it was a renewal.
pub(super) fn last_renewal(repo: &Path, secret: &str) -> Result<Option<String>> {
    let format = format!("--format=%H %(trailers:key={RENEWAL_TRAILER},valueonly)");
    let words = [
        "log",
        "--no-show-signature",
        "-1",
        &format,
        "--",
        &path_of(secret),
    ];
    let log = git::run(repo, &words)?;
    let mut words = log.split_whitespace();
    let commit = words.next().map(str::to_owned);
    Ok(commit.filter(|_| words.any(|name| name == secret)))
}

/// Nodes name these commits, so they reach Git only as ids.
pub(super) fn contains(repo: &Path, newer: &str, older: &str) -> bool {
    is_full_commit(newer) && is_full_commit(older) && git::is_ancestor(repo, older, newer)
}

fn show(repo: &Path, commit: &str, path: &str) -> Option<String> {
    git::run(repo, &["show", &format!("{commit}:./{path}")]).ok()
}

impl RevocationHistory {
    pub(super) fn read(repo: &Path) -> Result<Self> {
        let grep = format!("--grep=^{TRAILER}: ");
        let format = format!("--format=%H%x09%(trailers:key={TRAILER},valueonly,separator=%x09)");
        let log = git::run(
            repo,
            &["log", "--no-show-signature", &grep, &format, "--", "."],
        )?;
        let mut history = Self::default();
        for line in log.lines() {
            if let [commit, ref words @ ..] = Vec::from_iter(line.split('\t'))[..] {
                history.last.get_or_insert_with(|| commit.to_owned());
                history.commits.push(commit.to_owned());
                history
                    .words
                    .extend(words.iter().map(|&word| word.to_owned()));
            }
        }
        Ok(history)
    }

    /// The age keys that any revocation has removed, also if it was reverted or left no record.
    pub(super) fn removed_recipients(&self, repo: &Path) -> BTreeSet<String> {
        let listed = |commit: &str| recipients(&show(repo, commit, CLUSTER).unwrap_or_default());
        let removed = |commit: &String| &listed(&format!("{commit}^")) - &listed(commit);
        self.commits.iter().flat_map(removed).collect()
    }

    /// How many new values a secret has had between the last revocation and a commit. Encrypting it
    /// again gives none.
    pub(super) fn renewals(
        &self,
        repo: &Path,
        name: &str,
        commit: &str,
        decrypt: &dyn Fn(&[u8]) -> Result<SecretText>,
    ) -> Result<usize> {
        let Some(base) = &self.last else {
            return Ok(0);
        };
        let key = (name.to_owned(), commit.to_owned());
        if let Some(count) = self.counts.borrow().get(&key) {
            return Ok(*count);
        }
        let path = path_of(name);
        let Some(exposed) = show(repo, base, &path) else {
            // It was created later.
            return Ok(usize::MAX);
        };
        let mut values = Vec::new();
        if commit == "HEAD" || contains(repo, commit, base) {
            let range = format!("{base}..{commit}");
            let words = ["rev-list", "--topo-order", "--reverse", &range, "--", &path];
            for armored in git::run(repo, &words)?
                .lines()
                .filter_map(|it| show(repo, it, &path))
            {
                values.push(decrypt(armored.as_bytes())?);
            }
        }
        let count = match values.is_empty() {
            true => 0,
            false => count_new(&decrypt(exposed.as_bytes())?, &values),
        };
        self.counts.borrow_mut().insert(key, count);
        Ok(count)
    }
}

/// `later` begins with the oldest value. A return to an earlier value undoes those after it.
fn count_new(exposed: &SecretText, later: &[SecretText]) -> usize {
    let mut values = vec![exposed];
    for value in later {
        match values.iter().position(|earlier| *earlier == value) {
            Some(index) => values.truncate(index + 1),
            None => values.push(value),
        }
    }
    values.len() - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_value_is_a_renewal() {
        for (later, count) in [
            ("a", 0),
            ("a b", 1),
            ("b b", 1),
            ("b c", 2),
            ("b a", 0),
            ("b c b", 1),
        ] {
            let values = Vec::from_iter(later.split(' ').map(SecretText::new));
            assert_eq!(count_new(&SecretText::new("a"), &values), count, "{later}");
        }
    }
}
