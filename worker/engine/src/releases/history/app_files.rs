//! What a commit of the cluster has of one application.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use windlass_model::ids::Digest;

/// An application's stack, and the sites, forwards, databases and secrets named after it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppFiles {
    /// Changes with any of these files.
    pub digest: Digest,
    /// The id of the folder `registries`, whose change can correct a failed release.
    pub registries: Option<String>,
    pub version: AppVersion,
    /// The cluster's commit that has last changed these files.
    pub commit: String,
    pub subject: String,
    pub author: String,
}

/// An application's code, which `app rollback` changes. Its settings and database images are no part of it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppVersion {
    /// A short commit of its own repository, or an image's tag.
    pub name: String,
    /// The commit of its own repository.
    pub commit: Option<String>,
    pub subject: Option<String>,
    /// Each service's image, or the content of its build context.
    pub origins: BTreeMap<String, String>,
}

impl AppFiles {
    /// Whether a roll of these files would try `failed` again: they are the same, have its new
    /// version, or only add settings to it. `changes` lead from `running` to these files.
    pub fn repeats(&self, failed: &Self, running: &Self, changes: &[Self]) -> bool {
        let is_on_top = changes.iter().any(|it| it.digest == failed.digest);
        let has_its_change = self.version.is_like(&failed.version)
            && (is_on_top || !self.version.is_like(&running.version));
        self.digest != running.digest && (self.digest == failed.digest || has_its_change)
    }
}

impl AppVersion {
    /// Of the changes that follow this version, those that bring no other version than the one before them.
    pub fn settings_changes<'a>(&self, changes: &'a [AppFiles]) -> Vec<&'a AppFiles> {
        let before = [self]
            .into_iter()
            .chain(changes.iter().map(|it| &it.version));
        let pairs = changes.iter().zip(before);
        let kept = pairs.filter(|(change, before)| change.version.is_like(before));
        kept.map(|(change, _)| change).collect()
    }

    /// Adding or removing a service makes no new version.
    pub fn is_like(&self, other: &Self) -> bool {
        let commits = self.commit.as_ref().zip(other.commit.as_ref());
        let is_kept = |(service, own): (&String, &String)| {
            other.origins.get(service).is_none_or(|it| it == own)
        };
        commits.is_none_or(|(own, theirs)| own == theirs) && self.origins.iter().all(is_kept)
    }
}
