//! Identifies what a review shows of a bundle, so that the worker notices if it would roll
//! something else.

use super::{Bundle, steps};
use crate::ids::Digest;
use crate::stored::release_digest;

/// Identifies all that a review can show of a bundle.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reviewable {
    /// Digest of the files alone.
    pub files: Digest,
    /// Digest of the files with the nodes' commands and gates. `None` in a review by an older
    /// version.
    pub whole: Option<Digest>,
}

impl Reviewable {
    /// Whether both show the same. If an older version made one of them, only the files count.
    pub fn is(&self, other: &Self) -> bool {
        match (self.whole, other.whole) {
            (Some(own), Some(others)) => own == others,
            _ => self.files == other.files,
        }
    }

    /// The digest that names it when a person releases it.
    pub fn digest(&self) -> Digest {
        self.whole.unwrap_or(self.files)
    }

    /// An older version released by the files' digest.
    pub fn is_released_by(&self, released: Digest) -> bool {
        self.whole == Some(released) || self.files == released
    }
}

impl Bundle {
    /// The digest of all that a review shows, so without the contents of secret files. It is the
    /// same for a pull request that was rendered without the secrets and for what its merge rolls.
    pub fn reviewed(&self) -> Digest {
        let secret = Digest::of(b"secret");
        let releases = self.releases.iter().map(|(node, release)| {
            let mut files = release.meta.files.clone();
            for file in files.values_mut().filter(|file| file.secret) {
                file.digest = secret;
            }
            let digest = release_digest(&release.meta, &files);
            format!("{node} {digest}")
        });
        let parts: Vec<String> = releases.collect();
        Digest::of_parts(parts.iter().map(String::as_bytes))
    }

    /// The same with the nodes' commands and gates. A node's own digest is without them, because a
    /// changed command alone gives it no turn.
    pub fn reviewable(&self) -> Reviewable {
        let files = self.reviewed();
        let mut parts = vec![files.to_string()];
        for (node, release) in &self.releases {
            parts.push(format!("{node} {}", steps::digest(&release.meta)));
        }
        Reviewable {
            files,
            whole: Some(Digest::of_parts(parts.iter().map(String::as_bytes))),
        }
    }
}
