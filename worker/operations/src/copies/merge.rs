//! Merges a folder three ways. Every conflict leaves Git's markers in some file, also where Git
//! itself would leave none, so that `check` refuses the folder until a person has decided.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::Result;
use windlass_adapters::git::blobs;

use super::ancestor::MergeBase;
use super::files::FolderFiles;
use super::renames;

const LABELS: [&str; 2] = ["yours", "windlass"];

#[derive(Debug, Default)]
pub struct MergedFolder {
    pub files: FolderFiles,
    /// The files with markers.
    pub conflicts: Vec<(String, FileConflict)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileConflict {
    SameLines,
    BothAdded,
    /// Both changed the file, and its earlier text is not known.
    NoBase,
    DeletedByOwner,
    DeletedByUpdate,
    Binary,
}

/// One path in the three folders.
struct FileSides<'a> {
    path: &'a str,
    is_in_base: bool,
    base: Option<&'a [u8]>,
    yours: Option<&'a [u8]>,
    new: Option<&'a [u8]>,
}

pub(crate) fn folder(
    base: &MergeBase,
    yours: &FolderFiles,
    new: &FolderFiles,
) -> Result<MergedFolder> {
    let (base, yours) = &renames::follow(base, yours, new);
    let paths: BTreeSet<&String> = yours.keys().chain(new.keys()).collect();
    let mut merged = MergedFolder::default();
    for &path in &paths {
        let is_unchanged = |side: Option<&[u8]>| -> Result<bool> {
            Ok(side.map(blobs::id).transpose()?.as_ref() == base.ids.get(path))
        };
        let sides = FileSides {
            path,
            is_in_base: base.ids.contains_key(path),
            base: base.files.get(path).map(AsRef::as_ref),
            yours: yours.get(path).map(AsRef::as_ref),
            new: new.get(path).map(AsRef::as_ref),
        };
        // A test changes no node, so one that the owner deleted stays deleted.
        let is_dropped_test =
            path.starts_with("tests/") && sides.is_in_base && sides.yours.is_none();
        if sides.yours == sides.new || is_dropped_test || is_unchanged(sides.new)? {
            merged.put(path, sides.yours);
        } else if is_unchanged(sides.yours)? {
            merged.put(path, sides.new);
        } else if sides.is_binary() {
            merged.put_side_by_side(&sides, &paths);
        } else {
            let (text, conflict) = sides.merge()?;
            merged.put(path, Some(&text));
            merged
                .conflicts
                .extend(conflict.map(|kind| (path.clone(), kind)));
        }
    }
    Ok(merged)
}

impl MergedFolder {
    fn put(&mut self, path: &str, bytes: Option<&[u8]>) {
        if let Some(bytes) = bytes {
            self.files.insert(path.to_owned(), Arc::from(bytes));
        }
    }

    /// Markers would destroy a binary file, so they get a file of their own.
    fn put_side_by_side(&mut self, sides: &FileSides<'_>, taken: &BTreeSet<&String>) {
        let unused = |suffix: &str| {
            let mut name = format!("{}{suffix}", sides.path);
            while taken.contains(&name) {
                name.push_str(suffix);
            }
            name
        };
        let (new, marked) = (unused(".new"), unused(".conflict"));
        let place = |side: Option<&[u8]>, path: &str| {
            side.map_or_else(|| "deleted".to_owned(), |_| format!("see {path}"))
        };
        let (yours, ours) = (place(sides.yours, sides.path), place(sides.new, &new));
        self.put(sides.path, sides.yours);
        self.put(&new, sides.new);
        self.put(&marked, Some(&marked_up(yours.as_bytes(), ours.as_bytes())));
        self.conflicts.push((marked, FileConflict::Binary));
    }
}

impl FileSides<'_> {
    fn is_binary(&self) -> bool {
        let mut sides = [self.base, self.yours, self.new].into_iter().flatten();
        sides.any(|bytes| bytes.contains(&0))
    }

    /// For a text that both sides changed.
    fn merge(&self) -> Result<(Vec<u8>, Option<FileConflict>)> {
        let whole = || marked_up(self.yours.unwrap_or_default(), self.new.unwrap_or_default());
        let (yours, new) = match (self.yours, self.new) {
            (Some(yours), Some(new)) => (yours, new),
            (None, _) => return Ok((whole(), Some(FileConflict::DeletedByOwner))),
            (_, None) => return Ok((whole(), Some(FileConflict::DeletedByUpdate))),
        };
        let merged = blobs::merge(self.base.unwrap_or_default(), yours, new, LABELS)?;
        if self.base.is_some() {
            let conflict = merged.has_conflicts.then_some(FileConflict::SameLines);
            return Ok((merged.text, conflict));
        }
        let kind = if self.is_in_base {
            FileConflict::NoBase
        } else {
            FileConflict::BothAdded
        };
        // Against an empty base, Git takes an empty side for unchanged.
        let text = if merged.has_conflicts {
            merged.text
        } else {
            whole()
        };
        Ok((text, Some(kind)))
    }
}

/// One conflict over the whole file.
fn marked_up(yours: &[u8], new: &[u8]) -> Vec<u8> {
    let [your_label, new_label] = LABELS;
    let mut text = format!("<<<<<<< {your_label}\n").into_bytes();
    for (side, marker) in [
        (yours, "=======\n".to_owned()),
        (new, format!(">>>>>>> {new_label}\n")),
    ] {
        text.extend(side);
        if !text.ends_with(b"\n") {
            text.push(b'\n');
        }
        text.extend(marker.bytes());
    }
    text
}
