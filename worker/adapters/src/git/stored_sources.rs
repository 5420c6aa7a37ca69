//! Applications' sources, which a branch of the cluster's repository stores as Git trees.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{Seek as _, Write as _};
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use flate2::Compression;
use flate2::write::GzEncoder;
use git2::{FileMode, ObjectType, Oid, Repository};

pub const MOST_BYTES: u64 = 500 << 20;
pub const MOST_FILES: usize = 200_000;
const MISSING: &str = "the branch windlass-sources lacks them, because they are old, purged or not pushed. Run `windlass app release NAME COMMIT --push` for this version";
/// Forced, because the branch is rewritten to drop old sources.
pub(super) const REFSPEC: &str = "+refs/heads/windlass-sources:refs/windlass/sources";
/// In a mirror: a tree with a folder for each tree that the nodes run.
pub const RUNNING: &str = "refs/windlass/running";
const KEPT: &str = "refs/windlass/kept/";

/// Keeps these trees in the mirror, also when their branch drops them.
pub fn mark_running(mirror: &Path, trees: &BTreeSet<String>) -> Result<()> {
    let repository = Repository::open_bare(mirror)?;
    let mut folders = repository.treebuilder(None)?;
    for name in trees {
        if let Ok(tree) = repository.find_tree(name.parse()?) {
            folders.insert(name, tree.id(), FileMode::Tree.into())?;
        }
    }
    repository.reference(RUNNING, folders.write()?, true, "")?;
    Ok(())
}

/// Keeps these commits in the mirror, also after a force push, and frees those kept before.
pub fn keep_commits(mirror: &Path, commits: &BTreeSet<String>) -> Result<()> {
    let repository = Repository::open_bare(mirror)?;
    for commit in commits.iter().filter_map(|id| id.parse::<Oid>().ok()) {
        if repository.find_commit(commit).is_ok() {
            repository.reference(&format!("{KEPT}{commit}"), commit, true, "")?;
        }
    }
    for reference in repository.references_glob(&format!("{KEPT}*"))? {
        let mut reference = reference?;
        if reference
            .target()
            .is_none_or(|id| !commits.contains(&id.to_string()))
        {
            reference.delete()?;
        }
    }
    Ok(())
}

/// A tar.gz of `trees/TREE`, which lists `MODE BLOB PATH` with a NUL after each, and of
/// `blobs/BLOB` for the files that are not `present`. Also returns its unpacked size.
pub fn archive(dir: &Path, tree: &str, present: &BTreeSet<&str>) -> Result<(File, u64)> {
    let repository = Repository::discover(dir)?;
    let (listing, blobs) = list(&repository, tree.parse()?)?;
    // /tmp may be in memory.
    let file = tempfile::tempfile_in(repository.path())?;
    let mut archive = tar::Builder::new(GzEncoder::new(file, Compression::fast()));
    let mut size = 0;
    let mut append = |path: String, bytes: &[u8]| {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o600);
        size += bytes.len() as u64;
        archive.append_data(&mut header, path, bytes)
    };
    for id in blobs {
        if !present.contains(id.to_string().as_str()) {
            append(format!("blobs/{id}"), repository.find_blob(id)?.content())?;
        }
    }
    append(format!("trees/{tree}"), &listing)?;
    let mut file = archive.into_inner()?.finish()?;
    file.rewind()?;
    Ok((file, size))
}

fn list(repository: &Repository, root: Oid) -> Result<(Vec<u8>, BTreeSet<Oid>)> {
    let (mut listing, mut blobs) = (Vec::new(), BTreeSet::new());
    let (mut entries, mut size) = (0, 0);
    let mut folders = vec![(Vec::new(), root)];
    while let Some((folder, id)) = folders.pop() {
        let tree = repository.find_tree(id).ok();
        for entry in &tree.context(MISSING)? {
            let path = [&folder, entry.name_bytes()].concat();
            if entry.kind() == Some(ObjectType::Tree) {
                folders.push(([&path[..], b"/"].concat(), entry.id()));
            } else {
                write!(listing, "{:o} {} ", entry.filemode(), entry.id())?;
                listing.extend(path.into_iter().chain([0]));
                blobs.insert(entry.id());
                size += super::tree::size_of(repository, entry.id())?;
            }
            entries += 1;
            // Folders count here too.
            ensure!(
                entries <= 4 * MOST_FILES && size <= MOST_BYTES,
                "they are too large"
            );
        }
    }
    Ok((listing, blobs))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_running_trees_replace_a_mark_that_is_a_commit() {
        let folder = tempfile::tempdir().unwrap();
        let mirror = Repository::init_bare(folder.path()).unwrap();
        let mut files = mirror.treebuilder(None).unwrap();
        let page = mirror.blob(b"Hello").unwrap();
        files.insert("page", page, FileMode::Blob.into()).unwrap();
        let sources = mirror.find_tree(files.write().unwrap()).unwrap();
        let author = git2::Signature::now("Windlass", "windlass@localhost").unwrap();
        let mark = mirror.commit(Some(RUNNING), &author, &author, "Running", &sources, &[]);
        mark.unwrap();

        let (present, absent) = (sources.id().to_string(), "1".repeat(40));
        mark_running(folder.path(), &BTreeSet::from([present.clone(), absent])).unwrap();

        let marked = mirror.find_tree(mirror.refname_to_id(RUNNING).unwrap());
        let marked = marked.unwrap();
        assert_eq!(marked.len(), 1);
        assert_eq!(marked.get_name(&present).unwrap().id(), sources.id());
    }
}
