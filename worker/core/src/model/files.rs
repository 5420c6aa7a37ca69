//! Finds files of the repository that Windlass cannot read, or does not read: a definition in a
//! misspelt folder would otherwise silently have no effect.

use std::collections::BTreeSet;

use super::names::is_classless;
use crate::codes::definitions as codes;
use crate::encrypted_secrets;
use crate::finding::{Finding, Findings, Location};
use crate::snapshot::{Snapshot, SnapshotEntry};
use crate::yaml::{did_you_mean, nearest};

/// Folders with one definition a file.
pub(super) const DEFINITION_FOLDERS: [&str; 5] =
    ["nodes", "sites", "zones", "forwards", "certificates"];
/// Folders that other parts read.
const OTHER_FOLDERS: [&str; 4] = ["components", "definitions", "errors", "secrets"];
/// Folders for people and their tools, which Windlass ignores.
const IGNORED_FOLDERS: [&str; 5] = ["docs", "scripts", "hooks", "schemas", "tests"];

/// How a pointer of Git LFS begins. A checkout replaces it with the file, a commit keeps it.
const POINTER: &[u8] = b"version https://git-lfs.github.com/spec/v1\n";

/// Reports what cannot be read, and what Windlass does not read.
pub(super) fn survey(snapshot: &Snapshot, findings: &mut Findings) {
    if let Some(limit) = &snapshot.over_limit {
        findings.push(
            Finding::error(
                codes::TOO_MUCH,
                format!("the repository exceeds a limit: {limit}"),
            )
            .hint("keep only what describes the cluster in this repository"),
        );
    }
    findings.extend(encrypted_secrets::survey(snapshot));
    let mut reported_folder = None;
    let cluster = snapshot.file("cluster.yaml").unwrap_or_default();
    let cluster = String::from_utf8_lossy(cluster);
    let others = others(snapshot);
    for (path, entry) in &snapshot.entries {
        match entry {
            SnapshotEntry::File(bytes) if bytes.starts_with(POINTER) && is_read(path) => {
                findings.push(pointer(path));
            }
            SnapshotEntry::File(_) if holds_root(&cluster, path) => {}
            SnapshotEntry::File(_) if others.contains(folder(path)) => {}
            SnapshotEntry::File(_) => findings.extend(misplaced(path, &mut reported_folder)),
            SnapshotEntry::Symlink => findings.push(unfollowed(path, "a symbolic link")),
            SnapshotEntry::Submodule => findings.push(unfollowed(path, "a submodule")),
            SnapshotEntry::TooLarge(bytes) => findings.push(
                Finding::error(
                    codes::TOO_MUCH,
                    format!("the file has {bytes} bytes, more than Windlass reads"),
                )
                .at(Location::file(path))
                .hint("split the file, or keep it elsewhere"),
            ),
        }
    }
}

/// Folders with clusters of their own.
fn others(snapshot: &Snapshot) -> BTreeSet<&str> {
    let paths = snapshot.entries.keys();
    let clusters = paths.filter(|path| path.ends_with("/cluster.yaml"));
    let folders = clusters.map(|path| folder(path));
    folders.filter(|folder| !is_known(folder)).collect()
}

/// The outermost folder of a path; empty for a file outside of all.
fn folder(path: &str) -> &str {
    path.split_once('/').map_or("", |(folder, _)| folder)
}

fn is_known(folder: &str) -> bool {
    let mut known = DEFINITION_FOLDERS.iter().chain(&OTHER_FOLDERS);
    known.any(|known| *known == folder)
}

/// Whether Windlass reads this file of a repository.
pub fn is_read(path: &str) -> bool {
    path == "cluster.yaml" || is_known(folder(path))
}

fn pointer(path: &str) -> Finding {
    let message = "this is a pointer of Git LFS, not the file: commits are read without LFS";
    Finding::error(codes::NOT_A_FILE, message)
        .at(Location::file(path))
        .hint("take the file out of LFS: `git lfs untrack`, then `git add --renormalize` and commit it")
}

/// Whether an authority's `root` is in the folder of this file. The text is searched, because this
/// is also needed for a cluster.yaml that cannot be parsed.
fn holds_root(cluster: &str, path: &str) -> bool {
    let Some((folder, _)) = path.split_once('/') else {
        return false;
    };
    let mut roots = cluster.split("root:").skip(1);
    let is_definition = DEFINITION_FOLDERS.contains(&folder);
    !is_definition
        && roots.any(|rest| {
            let named = rest
                .trim_start_matches([' ', '"', '\''])
                .strip_prefix(folder);
            named.is_some_and(|rest| rest.starts_with('/'))
        })
}

fn unfollowed(path: &str, what: &str) -> Finding {
    Finding::error(codes::NOT_A_FILE, format!("{what} is not followed"))
        .at(Location::file(path))
        .hint("put the file itself into the repository")
}

/// `reported` is the last unknown folder with a warning: one warning a folder is enough.
fn misplaced<'a>(path: &'a str, reported: &mut Option<&'a str>) -> Option<Finding> {
    let Some((folder, rest)) = path.split_once('/') else {
        return misplaced_at_top(path);
    };
    if DEFINITION_FOLDERS.contains(&folder) {
        return misplaced_definition(path, rest);
    }
    let known = OTHER_FOLDERS
        .iter()
        .chain(&IGNORED_FOLDERS)
        .any(|known| *known == folder);
    if known || folder.starts_with('.') || *reported == Some(folder) {
        return None;
    }
    *reported = Some(folder);
    let words: Vec<&str> = DEFINITION_FOLDERS
        .into_iter()
        .chain(OTHER_FOLDERS)
        .collect();
    Some(
        Finding::warning(
            codes::UNKNOWN_FILE,
            format!("nothing reads the folder `{folder}`"),
        )
        .at(Location::file(path))
        .hint(did_you_mean(folder, &words)),
    )
}

fn misplaced_at_top(path: &str) -> Option<Finding> {
    let is_yaml = path.ends_with(".yaml") || path.ends_with(".yml");
    if path == "cluster.yaml" || path.starts_with('.') || !is_yaml {
        return None;
    }
    let finding =
        Finding::warning(codes::UNKNOWN_FILE, "nothing reads this file").at(Location::file(path));
    Some(match nearest(path, ["cluster.yaml"]) {
        Some(name) => finding.hint(format!("did you mean `{name}`?")),
        None => finding.hint(format!(
            "move it to one of the folders {}",
            DEFINITION_FOLDERS.join(", ")
        )),
    })
}

/// In a folder of definitions, YAML that is not read is a definition lost: an error.
fn misplaced_definition(path: &str, rest: &str) -> Option<Finding> {
    let is_yaml = rest.ends_with(".yaml");
    let is_named = !rest.contains('/') || rest.strip_suffix(".yaml").is_some_and(is_classless);
    if (is_yaml && is_named) || rest.starts_with('.') || rest.ends_with(".md") {
        return None;
    }
    let hint = if rest.ends_with(".yml") {
        "rename it, so that it ends in `.yaml`".to_owned()
    } else {
        "write each definition to a file `<name>.yaml` directly in this folder".to_owned()
    };
    let lost = is_yaml || rest.ends_with(".yml") || rest.ends_with(".json");
    let finding = if lost {
        Finding::error(codes::UNKNOWN_FILE, "nothing reads this file")
    } else {
        Finding::warning(codes::UNKNOWN_FILE, "nothing reads this file")
    };
    Some(finding.at(Location::file(path)).hint(hint))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn codes(files: &[(&str, &str)]) -> Vec<String> {
        let mut findings = Findings::default();
        let snapshot = Snapshot::of_texts("c", files.iter().copied());
        survey(&snapshot, &mut findings);
        let findings = findings.iter();
        findings
            .map(|it| format!("{} {}", it.code, it.at.as_ref().unwrap().file))
            .collect()
    }

    #[test]
    fn what_git_lfs_keeps_elsewhere_is_told_where_it_would_be_read() {
        let pointer = "version https://git-lfs.github.com/spec/v1\noid sha256:28651f3c\nsize 18\n";
        let page = "components/haproxy/maintenance.html.tera";
        let files = [(page, pointer), ("docs/photo.png", pointer)];
        assert_eq!(codes(&files), [format!("WL108 {page}")]);
    }

    #[test]
    fn another_clusters_folder_is_no_folder_that_nobody_reads() {
        let other = |folder: &str| {
            let (cluster, site) = (
                format!("{folder}/cluster.yaml"),
                format!("{folder}/sites/x.yaml"),
            );
            codes(&[("cluster.yaml", ""), (&cluster, ""), (&site, "")])
        };
        assert_eq!(other("two"), [""; 0]);
        assert_eq!(other("clusters/two"), [""; 0]);
        assert_eq!(
            other("sites/two"),
            [
                "WL109 sites/two/cluster.yaml",
                "WL109 sites/two/sites/x.yaml"
            ]
        );
        assert_eq!(codes(&[("site/x.yaml", "")]), ["WL109 site/x.yaml"]);
    }
}
