//! Finds the lines that a pull request and the branch changed in different ways. The request's
//! author is not trusted, so number and size of the compared files are limited. What may be secret
//! is left out.

use git2::{
    FileFavor, Index, IndexConflict, IndexEntry, MergeFileInput, MergeFileOptions, Repository,
    merge_file,
};
use windlass_report::report::conflict::ConflictDiff;

use super::tree;

/// Files that are shown.
const MOST_FILES: usize = 5;
/// Files among which they are searched.
const MOST_SEARCHED: usize = 100;
const MAX_BYTES: u64 = 256 * 1024;
/// The type in a file's mode, and that of files that are neither links nor submodules.
const TYPE: u32 = 0o170_000;
const REGULAR: u32 = 0o100_000;
/// Wherever in the repository the cluster's folder is.
const SECRET_FOLDERS: [&[u8]; 2] = [b"secrets", b"certificates"];
/// Begins keys, and what is encrypted as text.
const ARMOR: &str = "-----BEGIN ";

/// The versions of a file that cannot be merged.
struct Versions {
    file: String,
    /// Empty where both sides added the file.
    ancestor: String,
    ours: String,
    theirs: String,
}

pub(super) fn diffs(
    repository: &Repository,
    index: &Index,
) -> Result<Vec<ConflictDiff>, git2::Error> {
    let conflicts = index.conflicts()?.take(MOST_SEARCHED);
    let versions = conflicts
        .filter_map(Result::ok)
        .filter_map(|conflict| Versions::read(repository, &conflict));
    let diffs = versions.take(MOST_FILES).filter_map(Versions::compare);
    Ok(diffs.collect())
}

impl Versions {
    /// `None` if a side has no such file, or one of them is not to be shown.
    fn read(repository: &Repository, conflict: &IndexConflict) -> Option<Self> {
        let (ours, theirs) = (conflict.our.as_ref()?, conflict.their.as_ref()?);
        Some(Self {
            file: String::from_utf8_lossy(&ours.path).into_owned(),
            ancestor: match &conflict.ancestor {
                Some(ancestor) => text(repository, ancestor)?,
                None => String::new(),
            },
            ours: text(repository, ours)?,
            theirs: text(repository, theirs)?,
        })
    }

    /// Merges twice, and takes one side's lines where they are in conflict. So the results differ
    /// only there.
    fn compare(self) -> Option<ConflictDiff> {
        let merged = |side: FileFavor| {
            let versions = [&self.ancestor, &self.ours, &self.theirs];
            let [ancestor, ours, theirs] = versions.map(|text| {
                let mut input = MergeFileInput::new();
                input.content(text.as_bytes());
                input
            });
            let mut options = MergeFileOptions::new();
            options.favor(side);
            let merged = merge_file(&ancestor, &ours, &theirs, Some(&mut options)).ok()?;
            String::from_utf8(merged.content().to_vec()).ok()
        };
        let (ours, theirs) = (merged(FileFavor::Ours)?, merged(FileFavor::Theirs)?);
        ConflictDiff::between(self.file, &ours, &theirs)
    }
}

/// `None` for what is no text, empty, too large or perhaps secret.
fn text(repository: &Repository, entry: &IndexEntry) -> Option<String> {
    let is_file = entry.mode & TYPE == REGULAR;
    if !is_file || is_secret(&entry.path) || tree::size_of(repository, entry.id).ok()? > MAX_BYTES {
        return None;
    }
    let blob = repository.find_blob(entry.id).ok()?;
    let text = std::str::from_utf8(blob.content()).ok()?;
    let is_shown = !text.is_empty() && !text.contains('\0') && !text.contains(ARMOR);
    is_shown.then(|| text.to_owned())
}

fn is_secret(path: &[u8]) -> bool {
    let mut names = path.split(|byte| *byte == b'/');
    path.ends_with(b".age") || names.any(|name| SECRET_FOLDERS.contains(&name))
}
