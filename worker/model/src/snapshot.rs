//! Every file of the cluster repository at one commit, read from Git's objects, never from a
//! working tree. What cannot be a definition (symlinks, submodules, files too large to read) is
//! kept as such, so that the loader reports it instead of silently missing it.

use crate::collect::CollectMap as _;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

mod attributes;
mod markers;
mod text;

use attributes::Attributes;
pub use markers::conflict_marker;
pub(crate) use markers::first_marker;
pub use text::{as_text, decode, not_text};

pub const ATTRIBUTES_FILE: &str = ".gitattributes";

/// Limits for reading a tree, so that no repository can fill the memory.
pub const MAX_FILES: usize = 20_000;
pub const MAX_FILE_BYTES: u64 = 1024 * 1024;
pub const MAX_TOTAL_BYTES: u64 = 64 * 1024 * 1024;
pub const MAX_DEPTH: usize = 16;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SnapshotEntry {
    File(Arc<[u8]>),
    Symlink,
    Submodule,
    /// Larger than `MAX_FILE_BYTES`; its size.
    TooLarge(u64),
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Snapshot {
    /// The commit's id; for a working tree that was not committed: `worktree`.
    pub commit: String,
    /// The commit's subject line, for reports.
    pub subject: String,
    /// Path in the repository (with `/`) → entry.
    pub entries: BTreeMap<String, SnapshotEntry>,
    /// The limit that the tree exceeded. The entries are then incomplete.
    pub over_limit: Option<String>,
}

impl Snapshot {
    pub fn file(&self, path: &str) -> Option<&[u8]> {
        match self.entries.get(path) {
            Some(SnapshotEntry::File(bytes)) => Some(bytes),
            _ => None,
        }
    }

    /// Makes every text file UTF-8 with LF, but for secrets and what `.gitattributes` marks `-text`.
    /// `above` has the `.gitattributes` of each folder around the cluster's, from the repository's
    /// root on, with the name of the next folder inwards.
    #[must_use]
    pub fn with_plain_text(mut self, above: &[(&str, Vec<u8>)]) -> Self {
        let files = self.entries.keys();
        let files = files.filter(|path| !path.starts_with("secrets/"));
        let changed: Vec<(String, Vec<u8>)> = files
            .filter_map(|path| match as_text(self.file(path)?) {
                Cow::Owned(text) => Some((path.clone(), text)),
                Cow::Borrowed(_) => None,
            })
            .collect();
        if changed.is_empty() {
            return self;
        }
        let (attributes, within) = self.attributes(above);
        for (path, text) in changed {
            if attributes.keeps(&format!("{within}{path}")) {
                continue;
            }
            // UTF-8 can be longer than UTF-16.
            let entry = match text.len() as u64 {
                size if size > MAX_FILE_BYTES => SnapshotEntry::TooLarge(size),
                _ => SnapshotEntry::File(Arc::from(text)),
            };
            self.entries.insert(path, entry);
        }
        self
    }

    /// The attributes by paths from the repository's root, and the cluster's folder there.
    fn attributes(&self, above: &[(&str, Vec<u8>)]) -> (Attributes, String) {
        let mut attributes = Attributes::default();
        let mut within = String::new();
        for (next, bytes) in above {
            attributes.add(&within, bytes);
            within.extend([*next, "/"]);
        }
        let paths = self.entries.keys();
        let mut own: Vec<(&str, &[u8])> = paths
            .filter_map(|path| Some((path.strip_suffix(ATTRIBUTES_FILE)?, self.file(path)?)))
            .filter(|(folder, _)| folder.is_empty() || folder.ends_with('/'))
            .collect();
        own.sort_by_key(|(folder, _)| folder.len());
        for (folder, bytes) in own {
            attributes.add(&format!("{within}{folder}"), bytes);
        }
        (attributes, within)
    }

    /// For tests and `init`: a snapshot of texts.
    pub fn of_texts<'a>(commit: &str, files: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        let entries = files
            .into_iter()
            .map(|(path, text)| {
                (
                    path.to_owned(),
                    SnapshotEntry::File(Arc::from(text.as_bytes())),
                )
            })
            .collect_map();
        Self {
            commit: commit.to_owned(),
            entries,
            ..Self::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gitattributes_say_which_files_keep_their_line_ends() {
        let files = [
            ("a/run", false),
            ("a/503.http", true),
            ("b/503.http", false),
            ("a/my file", true),
            ("top.txt", true),
            ("a/top.txt", false),
            ("raw/deep/x", true),
            ("secrets/key.age", true),
        ];
        let own = [
            (
                ".gitattributes",
                "*.http -text\r\n# run -text\r\n/top.txt binary\r\n\"my file\" -text\r\n",
            ),
            ("b/.gitattributes", "*.http text eol=crlf\n"),
        ];
        let texts = files.iter().map(|(path, _)| (*path, "x\r\n")).chain(own);
        let above = [("edge", b"* text=auto\nedge/raw/** -text\n".to_vec())];
        let snapshot = Snapshot::of_texts("c", texts).with_plain_text(&above);
        for (path, is_kept) in files {
            let expected = if is_kept { "x\r\n" } else { "x\n" };
            assert_eq!(snapshot.file(path), Some(expected.as_bytes()), "{path}");
        }
    }
}
