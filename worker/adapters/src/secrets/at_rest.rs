//! Encrypts private keys before the worker stores them: to its own age identities where it has
//! some. Without one they are stored as they are, in files of mode 0600. Each encryption and
//! decryption starts a process, so decrypted texts are cached.

use std::path::PathBuf;
use std::sync::Arc;

use moka::policy::EvictionPolicy;
use moka::sync::Cache;
use windlass_model::ids::Digest;
use windlass_model::secrets::SecretText;

use super::age::{self, AgeError};

const ARMOR: &str = "-----BEGIN AGE ENCRYPTED FILE-----";
/// Beyond this the cache drops the least used texts; they are decrypted again when needed.
const CACHED: u64 = 512;

/// Cheap to clone; all clones share one cache.
#[derive(Debug, Clone)]
pub struct AtRest {
    identities: Arc<[PathBuf]>,
    decrypted: Cache<Digest, SecretText>,
}

impl Default for AtRest {
    fn default() -> Self {
        Self::new(&[])
    }
}

impl AtRest {
    pub fn new(identities: &[PathBuf]) -> Self {
        Self {
            identities: identities.into(),
            decrypted: Cache::builder()
                .max_capacity(CACHED)
                .eviction_policy(EvictionPolicy::lru())
                .build(),
        }
    }

    pub fn is_sealed(text: &str) -> bool {
        text.starts_with(ARMOR)
    }

    /// Whether there is an identity to encrypt to.
    pub fn seals(&self) -> bool {
        !self.identities.is_empty()
    }

    /// The text to store. Blocks for some milliseconds.
    pub fn seal(&self, secret: &SecretText) -> Result<String, AgeError> {
        if self.identities.is_empty() {
            return Ok(secret.reveal().to_owned());
        }
        let armored = age::seal_for_us(secret, &self.identities)?;
        let armored = String::from_utf8(armored).map_err(|_| AgeError::Unusable)?;
        let digest = Digest::of(armored.as_bytes());
        self.decrypted.insert(digest, secret.clone());
        Ok(armored)
    }

    /// Decrypts a stored text. One that was stored unencrypted is returned as it is.
    pub fn open(&self, text: &str) -> Result<SecretText, AgeError> {
        if !Self::is_sealed(text) {
            return Ok(SecretText::new(text));
        }
        let digest = Digest::of(text.as_bytes());
        if let Some(known) = self.decrypted.get(&digest) {
            return Ok(known);
        }
        if self.identities.is_empty() {
            return Err(AgeError::NotForUs);
        }
        let secret = age::open_whole(text.as_bytes(), &self.identities)?;
        self.decrypted.insert(digest, secret.clone());
        Ok(secret)
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn what_is_sealed_opens_with_the_same_identity_and_no_other() {
        let dir = tempfile::tempdir().unwrap();
        let identity = |name: &str| {
            let file = dir.path().join(name);
            let made = Command::new("age-keygen").arg("-o").arg(&file).output();
            assert!(made.unwrap().status.success());
            AtRest::new(&[file])
        };
        let (ours, theirs) = (identity("ours"), identity("theirs"));
        let secret = SecretText::new("-----BEGIN PRIVATE KEY-----\nhunter2\n");
        let sealed = ours.seal(&secret).unwrap();
        assert!(AtRest::is_sealed(&sealed) && !sealed.contains("hunter2"));
        // A restarted worker has an empty cache.
        let again = AtRest::new(&ours.identities);
        assert_eq!(again.open(&sealed).unwrap(), secret);
        assert!(matches!(theirs.open(&sealed), Err(AgeError::NotForUs)));
        let none = AtRest::default();
        assert!(matches!(none.open(&sealed), Err(AgeError::NotForUs)));
        assert_eq!(none.seal(&secret).unwrap(), secret.reveal());
        assert_eq!(ours.open(secret.reveal()).unwrap(), secret);
    }
}
