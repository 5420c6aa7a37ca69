//! Finds files of the repository that Windlass cannot read, or does not read: a definition in a
//! misspelt folder would otherwise silently have no effect.

use std::collections::BTreeSet;

use super::compose::folder::is_compose;
use super::names::is_classless;
use crate::codes::definitions as codes;
use crate::encrypted_secrets;
use crate::finding::{Finding, Findings, Location};
use crate::snapshot::{MAX_FILE_BYTES, Snapshot, SnapshotEntry, not_text};
use crate::yaml::{did_you_mean, nearest};

/// The files outside of all folders that Windlass reads.
const TOP_FILES: [&str; 2] = ["cluster.yaml", "notify.yaml"];
/// Folders with one definition a file.
pub(super) const DEFINITION_FOLDERS: [&str; 5] =
    ["nodes", "sites", "zones", "forwards", "certificates"];
/// Folders that other parts read.
const OTHER_FOLDERS: [&str; 5] = ["components", "definitions", "errors", "keys", "secrets"];
/// Folders for people and their tools, which Windlass ignores.
pub(super) const IGNORED_FOLDERS: [&str; 5] = ["docs", "scripts", "hooks", "schemas", "tests"];

/// How a pointer of Git LFS begins. A checkout replaces it with the file, a commit keeps it.
pub(super) const POINTER: &[u8] = b"version https://git-lfs.github.com/spec/v1\n";

/// Reports what cannot be read, and what Windlass does not read.
pub(super) fn check(snapshot: &Snapshot, findings: &mut Findings) {
    if let Some(limit) = &snapshot.over_limit {
        findings.push(
            Finding::error(
                codes::TOO_MUCH,
                format!("the repository exceeds a limit: {limit}"),
            )
            .hint("keep only what describes the cluster in this repository"),
        );
    }
    findings.extend(encrypted_secrets::check(snapshot));
    let mut reported_folder = None;
    let cluster = snapshot.file("cluster.yaml").unwrap_or_default();
    let cluster = String::from_utf8_lossy(cluster);
    let others = others(snapshot);
    let brought = brought_folders(snapshot);
    let stacks = brought_kinds(snapshot).find(|(_, schema)| is_compose(snapshot, schema));
    let stacks = stacks.map(|(kind, _)| kind);
    for (path, entry) in &snapshot.entries {
        let is_brought = brought.contains(folder(path));
        match entry {
            SnapshotEntry::File(bytes)
                if bytes.starts_with(POINTER) && (is_read(path) || is_brought) =>
            {
                findings.push(pointer(path));
            }
            SnapshotEntry::File(_) if is_brought && stacks == Some(folder(path)) => {}
            SnapshotEntry::File(_) if is_brought => {
                let (folder, rest) = path.split_once('/').unwrap_or_default();
                findings.extend(misplaced_definition(path, folder, rest));
            }
            SnapshotEntry::File(bytes) if is_page(path) => findings.extend(garbled(path, bytes)),
            SnapshotEntry::File(_) if holds_root(&cluster, path) => {}
            SnapshotEntry::File(_) if others.contains(folder(path)) => {}
            SnapshotEntry::File(_) => findings.extend(misplaced(path, &mut reported_folder)),
            SnapshotEntry::Symlink => findings.push(unfollowed(path, "a symbolic link")),
            SnapshotEntry::Submodule => findings.push(unfollowed(path, "a submodule")),
            SnapshotEntry::TooLarge(bytes) => findings.push(too_large(path, *bytes)),
        }
    }
}

fn too_large(path: &str, bytes: u64) -> Finding {
    let limit = MAX_FILE_BYTES >> 20;
    let message = format!("the file has {bytes} bytes; the limit is {limit} MiB");
    let hint = match folder(path) {
        "zones" => "move the records of a subdomain into a zone of its own",
        "components" => "have the nodes download it: give its entry in `files` a `url`",
        "stacks" => "put it into an image; a `build` from a Git URL has no such limit",
        _ => "make it smaller, or move it to `docs/` if the cluster does not need it",
    };
    Finding::error(codes::TOO_MUCH, message)
        .at(Location::file(path))
        .hint(hint)
}

/// The one finding for a repository whose cluster.yaml is misnamed or in a folder below. All else
/// that could be said of its files would mislead.
pub(super) fn cluster_elsewhere(snapshot: &Snapshot) -> Option<Finding> {
    const MOST_FOLDERS: usize = 5;
    if snapshot.entries.contains_key("cluster.yaml") {
        return None;
    }
    let paths = || snapshot.entries.keys();
    let finding = |message| Finding::error(codes::NO_CLUSTER, message);
    if let Some(path) = paths().find(|path| yaml_name(path).as_deref() == Some("cluster.yaml")) {
        let finding = finding("the repository has no cluster.yaml").at(Location::file(path));
        return Some(finding.hint("rename this file to `cluster.yaml`"));
    }
    let folders = paths().filter_map(|path| path.strip_suffix("/cluster.yaml"));
    let folders = folders.filter(|inner| !is_known(inner.split('/').next().unwrap_or(inner)));
    let options = folders
        .take(MOST_FOLDERS)
        .map(|folder| match folder.contains(' ') {
            true => format!("`-C '{folder}'`"),
            false => format!("`-C {folder}`"),
        });
    let options: Vec<String> = options.collect();
    let hint = format!(
        "try {}; a worker is given the folder as `repository.path`",
        options.join(" or ")
    );
    let message = "there is no cluster.yaml here, but in a folder below";
    (!options.is_empty()).then(|| finding(message).hint(hint))
}

/// The name that a file defines, by its path within a folder of definitions.
pub(super) fn definition_name<'a>(folder: &str, path: &'a str) -> Option<&'a str> {
    // macOS keeps a file's attributes in `._<name>` where the disk cannot.
    let name = path
        .strip_suffix(".yaml")
        .filter(|name| !name.starts_with("._"))?;
    (!name.contains('/') || folder == "zones" && is_classless(name)).then_some(name)
}

/// The name that was meant by `blog.yml`, `blog.YAML`, or the `blog.yaml.txt` of an editor that
/// hides extensions.
fn yaml_name(name: &str) -> Option<String> {
    let lower = name.to_lowercase();
    let bare = lower.strip_suffix(".txt").unwrap_or(&lower);
    let stem = bare
        .strip_suffix(".yaml")
        .or_else(|| bare.strip_suffix(".yml"))?;
    Some(format!("{stem}.yaml"))
}

fn is_page(path: &str) -> bool {
    folder(path) == "errors" && path.ends_with(".html")
}

/// Templates see a page as text, with `\u{fffd}` for each byte that is not UTF-8.
fn garbled(path: &str, bytes: &[u8]) -> Option<Finding> {
    let cause = not_text(path, bytes)?;
    let finding = Finding::warning(codes::NOT_TEXT, cause.message);
    Some(finding.at(cause.at).hint(cause.hint))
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

/// The kinds that components bring, each with the path of its schema.
pub fn brought_kinds(snapshot: &Snapshot) -> impl Iterator<Item = (&str, &str)> {
    let entries = snapshot.entries.range("components/".to_owned()..);
    let below = entries.map_while(|(path, _)| Some((path, path.strip_prefix("components/")?)));
    below.filter_map(|(path, rest)| {
        let (_, file) = rest.split_once('/')?;
        let kind = file.strip_prefix("kinds/")?.strip_suffix(".json")?;
        (!kind.contains('/') && !kind.starts_with('.')).then_some((kind, path.as_str()))
    })
}

/// The folders that hold their definitions.
pub fn brought_folders(snapshot: &Snapshot) -> BTreeSet<&str> {
    let kinds = brought_kinds(snapshot).map(|(kind, _)| kind);
    kinds.filter(|kind| !is_taken(kind)).collect()
}

/// Whether no component may bring a kind of this name.
pub fn is_taken(kind: &str) -> bool {
    is_known(kind) || IGNORED_FOLDERS.contains(&kind) || ["", "roles", "networks"].contains(&kind)
}

/// Whether Windlass reads this file of any repository; `brought_folders` has the others.
pub fn is_read(path: &str) -> bool {
    TOP_FILES.contains(&path) || is_known(folder(path))
}

pub(super) fn pointer(path: &str) -> Finding {
    let message = "this is a Git LFS pointer, not the file: commits are read without LFS";
    Finding::error(codes::NOT_A_FILE, message)
        .at(Location::file(path))
        .hint("take the file out of LFS: `git lfs untrack`, then `git add --renormalize` and commit it")
}

/// Whether an authority's `root` is in the folder of this file. The text is searched, because this
/// is also needed for a cluster.yaml that cannot be parsed.
pub(super) fn holds_root(cluster: &str, path: &str) -> bool {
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
        return misplaced_definition(path, folder, rest);
    }
    if let ("definitions", Some(name)) = (folder, yaml_name(path))
        && !path.ends_with(".yaml")
    {
        let finding = Finding::warning(codes::UNKNOWN_FILE, "nothing reads this file");
        return Some(
            finding
                .at(Location::file(path))
                .hint(format!("rename it to `{name}`")),
        );
    }
    if folder == "keys"
        && !rest.starts_with('.')
        && !rest.ends_with(".pub")
        && !rest.ends_with(".md")
    {
        let finding = Finding::warning(codes::UNKNOWN_FILE, "nothing reads this file");
        let hint = "`keys/` is for public keys, `<name>.pub`; a private one belongs in `windlass secret set`";
        return Some(finding.at(Location::file(path)).hint(hint));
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
    let hint = match folder {
        "stacks" => "to deploy Compose files, run `windlass component add stacks`".to_owned(),
        _ => did_you_mean(folder, &words),
    };
    Some(
        Finding::warning(
            codes::UNKNOWN_FILE,
            format!("nothing reads the folder `{folder}`"),
        )
        .at(Location::file(path))
        .hint(hint),
    )
}

fn misplaced_at_top(path: &str) -> Option<Finding> {
    let is_yaml = path.ends_with(".yaml") || path.ends_with(".yml");
    if TOP_FILES.contains(&path) || path.starts_with('.') || !is_yaml {
        return None;
    }
    let finding =
        Finding::warning(codes::UNKNOWN_FILE, "nothing reads this file").at(Location::file(path));
    Some(match nearest(path, TOP_FILES) {
        Some(name) => finding.hint(format!("did you mean `{name}`?")),
        None => finding.hint(format!(
            "move it to one of the folders {}",
            DEFINITION_FOLDERS.join(", ")
        )),
    })
}

/// In a folder of definitions, YAML that is not read is a definition lost: an error.
fn misplaced_definition(path: &str, folder: &str, rest: &str) -> Option<Finding> {
    if definition_name(folder, rest).is_some() || rest.starts_with('.') || rest.ends_with(".md") {
        return None;
    }
    let meant = yaml_name(rest);
    let lost = meant.is_some() || rest.ends_with(".json");
    let hint = match meant.filter(|_| !rest.contains('/')) {
        Some(name) if rest.ends_with(".txt") => {
            format!("rename it to `{name}`: an editor added `.txt`, which Windows may not show")
        }
        Some(name) => format!("rename it to `{name}`"),
        None => "write each definition to a file `<name>.yaml` directly in this folder".to_owned(),
    };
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
        check(&snapshot, &mut findings);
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

    fn hints(files: &[&str]) -> Vec<String> {
        let snapshot = Snapshot::of_texts("c", files.iter().map(|path| (*path, "")));
        let mut findings = Findings::default();
        match cluster_elsewhere(&snapshot) {
            Some(finding) => findings.push(finding),
            None => check(&snapshot, &mut findings),
        }
        assert!(findings.has_errors());
        findings.into_iter().filter_map(|it| it.hint).collect()
    }

    #[test]
    fn a_cluster_in_a_folder_below_is_named() {
        assert_eq!(
            hints(&["src/main.c", "infra/edge/cluster.yaml", "lab/cluster.yaml"]),
            ["try `-C infra/edge` or `-C lab`; a worker is given the folder as `repository.path`"]
        );
    }

    #[test]
    fn a_misnamed_definition_is_an_error_with_its_right_name() {
        assert_eq!(
            hints(&[
                "cluster.yaml",
                "sites/a.YAML",
                "sites/blog.yaml.txt",
                "sites/._x.yaml"
            ]),
            [
                "rename it to `a.yaml`",
                "rename it to `blog.yaml`: an editor added `.txt`, which Windows may not show"
            ]
        );
        assert_eq!(
            hints(&["cluster.yml"]),
            ["rename this file to `cluster.yaml`"]
        );
    }

    #[test]
    fn an_oversized_zone_gets_the_limit_and_a_way_out() {
        let finding = too_large("zones/example.org.yaml", 2_000_000);
        assert!(finding.message.ends_with("the limit is 1 MiB"));
        assert!(finding.hint.unwrap().contains("subdomain"));
    }
}
