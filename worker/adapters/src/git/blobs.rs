//! Single files as Git has them: their ids, their history in a checkout, and merging their lines.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;
use std::sync::Arc;

use git2::{
    MergeFileInput, MergeFileOptions, ObjectType, Oid, Repository, Sort, Tree, TreeWalkMode,
    TreeWalkResult, merge_file,
};

use super::{checkout, libgit2};

/// What `git hash-object` prints.
pub fn id(bytes: &[u8]) -> Result<String, git2::Error> {
    libgit2::apply();
    Ok(Oid::hash_object(ObjectType::Blob, bytes)?.to_string())
}

/// The content with this id, if the repository around `dir` has ever stored it.
pub fn find(dir: &Path, id: &str) -> Option<Arc<[u8]>> {
    libgit2::apply();
    let repository = Repository::discover(dir).ok()?;
    let blob = repository.find_blob(id.parse().ok()?).ok()?;
    Some(Arc::from(blob.content()))
}

/// Shows `pick` each state of a folder below `dir` in the history of `HEAD`, newest first, as path →
/// id, until it returns something.
pub fn find_in_history<T>(
    dir: &Path,
    folder: &str,
    mut pick: impl FnMut(BTreeMap<String, String>) -> Option<T>,
) -> Option<T> {
    libgit2::apply();
    let path = Path::new(&checkout::within(dir)).join(folder);
    let repository = Repository::discover(dir).ok()?;
    let mut walk = repository.revwalk().ok()?;
    walk.set_sorting(Sort::TOPOLOGICAL | Sort::TIME).ok()?;
    walk.push_head().ok()?;
    let mut seen = HashSet::new();
    walk.map_while(Result::ok)
        .filter_map(|commit| {
            let root = repository.find_commit(commit).ok()?.tree().ok()?;
            Some(root.get_path(&path).ok()?.id())
        })
        .filter(|tree| seen.insert(*tree))
        .find_map(|tree| pick(ids(&repository.find_tree(tree).ok()?)?))
}

fn ids(tree: &Tree<'_>) -> Option<BTreeMap<String, String>> {
    let mut ids = BTreeMap::new();
    let walked = tree.walk(TreeWalkMode::PreOrder, |folder, entry| {
        if entry.kind() != Some(ObjectType::Tree) {
            let name = String::from_utf8_lossy(entry.name_bytes());
            ids.insert(format!("{folder}{name}"), entry.id().to_string());
        }
        TreeWalkResult::Ok
    });
    walked.ok().map(|()| ids)
}

pub struct MergedText {
    pub text: Vec<u8>,
    pub has_conflicts: bool,
}

/// Merges as `git merge-file` does. `labels` name `ours` and `theirs` in the markers.
pub fn merge(
    base: &[u8],
    ours: &[u8],
    theirs: &[u8],
    labels: [&str; 2],
) -> Result<MergedText, git2::Error> {
    libgit2::apply();
    let sides = [base, ours, theirs];
    // libgit2 would return an empty result instead of an error.
    if sides.iter().any(|bytes| bytes.contains(&0)) {
        return Err(git2::Error::from_str("binary files cannot be merged"));
    }
    let [base, ours, theirs] = sides.map(|bytes| {
        let mut input = MergeFileInput::new();
        input.content(bytes);
        input
    });
    let mut options = MergeFileOptions::new();
    options.our_label(labels[0])?.their_label(labels[1])?;
    let merged = merge_file(&base, &ours, &theirs, Some(&mut options))?;
    Ok(MergedText {
        text: merged.content().to_vec(),
        has_conflicts: !merged.is_automergeable(),
    })
}
