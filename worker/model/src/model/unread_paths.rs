//! Leaves the owner's folders out of a snapshot, so that a photo in `docs/` counts towards no limit.

use std::collections::BTreeSet;

use super::files::IGNORED_FOLDERS;
use crate::snapshot::as_text;

#[derive(Debug, Default)]
pub struct UnreadPaths {
    /// The exceptions: cluster.yaml may name a CA's root certificate in any folder.
    named: BTreeSet<String>,
}

impl UnreadPaths {
    /// Only splits the text: a pull request's YAML is parsed later, in a sandbox.
    pub fn new(cluster_yaml: &[u8]) -> Self {
        let bytes = as_text(cluster_yaml);
        let text = String::from_utf8_lossy(&bytes);
        let named = text
            .lines()
            .filter(|line| !line.trim_start().starts_with('#'))
            .flat_map(|line| line.split([':', ',', '}', '"', '\'', '#']))
            .flat_map(|value| value.split_whitespace().chain([value.trim()]))
            .filter(|value| is_owners(value))
            .map(str::to_owned)
            .collect();
        Self { named }
    }

    /// Whether to skip this file or folder.
    pub fn contains(&self, path: &str) -> bool {
        if !is_owners(path) || self.named.contains(path) {
            return false;
        }
        let folder = format!("{path}/");
        let next = self.named.range(folder.clone()..).next();
        !next.is_some_and(|named| named.starts_with(&folder))
    }
}

fn is_owners(path: &str) -> bool {
    match path.split_once('/') {
        Some((folder, _)) => folder.starts_with('.') || IGNORED_FOLDERS.contains(&folder),
        None => IGNORED_FOLDERS.contains(&path),
    }
}
