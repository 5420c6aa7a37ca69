//! Decrypts the secrets in the repository. A secret that is encrypted to other recipients only
//! stays a stand-in, so that people without a key can still check and preview. One that should
//! decrypt and does not is an error.

use std::collections::BTreeMap;
use std::path::PathBuf;

use parking_lot::Mutex;
use windlass_model::codes::checks;
use windlass_model::encrypted_secrets::{self, EncryptedSecret};
use windlass_model::finding::{Finding, Findings, Location};
use windlass_model::ids::Digest;
use windlass_model::secrets::{RenderSecrets, SecretText};
use windlass_model::snapshot::Snapshot;

use super::age::{self, AgeError};
use super::keys;

/// Decrypted secrets, by the digest of their encrypted text: each decryption starts a process.
#[derive(Debug, Default)]
pub struct DecryptedCache(Mutex<BTreeMap<Digest, SecretText>>);

impl DecryptedCache {
    fn open(
        &self,
        sealed: &EncryptedSecret<'_>,
        identities: &[PathBuf],
    ) -> Result<SecretText, AgeError> {
        let digest = Digest::of(sealed.armored);
        if let Some(secret) = self.0.lock().get(&digest) {
            return Ok(secret.clone());
        }
        let secret = age::open(sealed.armored, identities)?;
        self.0.lock().insert(digest, secret.clone());
        Ok(secret)
    }

    /// Drops what this snapshot does not contain.
    fn keep(&self, snapshot: &Snapshot) {
        let mut known = self.0.lock();
        if !known.is_empty() {
            let there: Vec<Digest> = encrypted_secrets::all(snapshot)
                .map(|sealed| Digest::of(sealed.armored))
                .collect();
            known.retain(|digest, _| there.contains(digest));
        }
    }
}

/// Adds the repository's secrets to those of the worker's directory.
pub fn add(
    snapshot: &Snapshot,
    identities: &[PathBuf],
    cache: &DecryptedCache,
    materials: &mut RenderSecrets,
) -> Findings {
    let mut findings = Findings::default();
    cache.keep(snapshot);
    let names = identities.iter().map(|file| file.display().to_string());
    materials.identities = names.collect();
    for sealed in encrypted_secrets::all(snapshot) {
        let at = Location::file(sealed.path);
        if materials.secrets.contains_key(sealed.name) {
            let message = format!(
                "the secret `{}` is also a file in the worker's directory of secrets; the worker uses the file",
                sealed.name
            );
            let twice = Finding::warning(checks::SECRET_TWICE, message).at(at);
            findings.push(twice.hint("delete one of them"));
            continue;
        }
        if identities.is_empty() {
            materials.sealed.insert(sealed.name.to_owned());
            continue;
        }
        match cache.open(&sealed, identities) {
            Ok(secret) => {
                materials.secrets.insert(sealed.name.to_owned(), secret);
            }
            Err(AgeError::NotForUs) => {
                materials.sealed.insert(sealed.name.to_owned());
            }
            Err(error) => {
                let broken = identities
                    .iter()
                    .find_map(|file| keys::age_identity(file, keys::has_terminal()).err());
                if let Some(why) = broken.filter(|_| matches!(error, AgeError::Refused(_))) {
                    // One finding for the identity, not one for each secret: the secrets may all be
                    // good.
                    findings.push(unusable_identity(&why));
                    keep_untried(snapshot, materials);
                    return findings;
                }
                findings.push(unreadable_secret(&error).at(at));
                if matches!(error, AgeError::Missing | AgeError::Run(_)) {
                    keep_untried(snapshot, materials);
                    return findings;
                }
            }
        }
    }
    findings
}

/// Marks the secrets that were not tried as present: a command that took them for missing would
/// overwrite good ones.
fn keep_untried(snapshot: &Snapshot, materials: &mut RenderSecrets) {
    materials.identities.clear();
    let names = encrypted_secrets::all(snapshot).map(|sealed| sealed.name);
    let names = names.filter(|name| !materials.secrets.contains_key(*name));
    materials.sealed.extend(names.map(str::to_owned));
}

fn unusable_identity(why: &str) -> Finding {
    let message = format!("an age identity cannot be used: {why}");
    Finding::error(checks::SECRET_UNREADABLE, message).hint(
        "correct `--age-identity` (WINDLASS_AGE_IDENTITY), or `age_identities` in worker.yaml",
    )
}

fn unreadable_secret(error: &AgeError) -> Finding {
    let message = format!("the secret cannot be decrypted: {error}");
    let finding = Finding::error(checks::SECRET_UNREADABLE, message);
    finding.hint(match error {
        AgeError::Missing => "install it: `apt install age`",
        AgeError::Unusable => "replace it with `windlass secret set`",
        _ => "check that the identity files are readable and that the secret is complete, or replace it with `windlass secret set`",
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_that_nothing_was_tried_on_are_there_all_the_same() {
        let armored = |text: &str| {
            format!(
                "-----BEGIN AGE ENCRYPTED FILE-----\n{text}\n-----END AGE ENCRYPTED FILE-----\n"
            )
        };
        let (one, other) = (armored("b25l"), armored("b3RoZXI="));
        let files = [("secrets/one.age", &*one), ("secrets/other.age", &*other)];
        let snapshot = Snapshot::of_texts("c", files);
        let dir = tempfile::tempdir().unwrap();
        let mut materials = RenderSecrets::none(SecretText::new(""));
        let missing = [dir.path().join("none")];
        let found = add(
            &snapshot,
            &missing,
            &DecryptedCache::default(),
            &mut materials,
        );
        assert_eq!(found.len(), 1, "{found:?}");
        let sealed: Vec<&str> = materials.sealed.iter().map(String::as_str).collect();
        assert_eq!(sealed, ["one", "other"]);
        assert!(materials.identities.is_empty(), "none was tried");
    }
}
