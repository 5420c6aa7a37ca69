//! Reads the files of an application's folder that belong into the cluster's repository: not what
//! Git or Docker ignores, no credentials, and nothing behind a link that leaves the folder.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::DockerIgnore;
use windlass_model::snapshot::{MAX_FILE_BYTES, MAX_TOTAL_BYTES, as_text};
use windlass_report::report::message::Text;

use crate::setup::git;

const TOO_LARGE: &str =
    "list what the image does not need in .dockerignore, or build from a Git URL";
const CREDENTIALS: &str =
    ".aws .envrc .envs .git-credentials .kamal .netrc .pgpass .pypirc .ssh master.key";
/// As in `env.production` or `live.env.bak`, but not `env.py`.
const AFTER_ENV: [&str; 7] = [
    "backup",
    "bak",
    "local",
    "old",
    "prod",
    "production",
    "staging",
];
/// They would change how the cluster's repository stores the copy.
const OF_GIT: [&str; 3] = [".git", ".gitattributes", ".gitmodules"];

#[derive(Default)]
pub(super) struct FolderCopy {
    /// By their paths in the stack's folder.
    pub(super) files: BTreeMap<String, Vec<u8>>,
    /// Canonical paths that a folder around them is copied without.
    excluded: Vec<PathBuf>,
    withheld: BTreeSet<String>,
    /// What Docker would have found in the owner's folder, such as `dist/`.
    ignored_by_git: BTreeSet<String>,
    size: u64,
}

impl FolderCopy {
    pub(super) fn exclude(&mut self, path: &Path) {
        self.excluded.extend(path.canonicalize());
    }

    pub(super) fn add_context(&mut self, dir: &Path, dockerfile: &str, to: &str) -> Result<()> {
        let dockerfile = dockerfile.trim_start_matches("./");
        let names = [
            format!("{dockerfile}.dockerignore"),
            ".dockerignore".to_owned(),
        ];
        let ignore_file = names.iter().find(|name| dir.join(name).is_file());
        let patterns = ignore_file
            .map(|name| read_text(&dir.join(name)))
            .transpose()?;
        let ignore = DockerIgnore::new(&patterns.unwrap_or_default())
            .with_context(|| format!("{}: .dockerignore has an invalid pattern", dir.display()))?;
        let mut paths = listed(dir)?;
        paths.retain(|path| !ignore.excludes(path));
        paths.extend(ignore_file.cloned());
        ensure!(
            !dockerfile.starts_with('/') && !dockerfile.split('/').any(|part| part == ".."),
            "{dockerfile} is outside of its build context {}: move it there",
            dir.display()
        );
        paths.push(dockerfile.to_owned());
        let missed = ignored(dir).into_iter();
        self.ignored_by_git
            .extend(missed.filter(|path| !ignore.excludes(path)));
        self.add_files(dir, &paths, to)
    }

    /// A file or folder that a container mounts, and so cannot do without.
    pub(super) fn add_mounted(&mut self, path: &Path, to: &str) -> Result<()> {
        if path.is_dir() {
            let missed = ignored(path).into_iter();
            self.ignored_by_git
                .extend(missed.map(|file| format!("{to}/{file}")));
            return self.add_files(path, &listed(path)?, to);
        }
        let bytes = read(path)?;
        ensure!(
            !is_credential(Path::new(to), &bytes) && !self.excluded.contains(&path.canonicalize()?),
            "{} may hold credentials: list it under `env_file` or `secrets` instead, where it gets encrypted",
            path.display()
        );
        self.files.insert(to.to_owned(), bytes);
        Ok(())
    }

    fn add_files(&mut self, dir: &Path, paths: &[String], to: &str) -> Result<()> {
        let root = dir.canonicalize()?;
        for path in paths {
            let shown = dir.join(path);
            // Git also lists tracked files that were deleted.
            let Ok(real) = shown.canonicalize() else {
                continue;
            };
            let mut excluded = self.excluded.iter();
            if excluded.any(|other| real.starts_with(other) && !root.starts_with(other))
                || real
                    .iter()
                    .any(|part| OF_GIT.iter().any(|name| part == *name))
            {
                continue;
            }
            let within = real.strip_prefix(&root).ok().filter(|_| real.is_file());
            let within = within.with_context(|| {
                format!(
                    "{} is a link to a folder or to the outside: {TOO_LARGE}",
                    shown.display()
                )
            })?;
            let bytes = read(&shown)?;
            if is_credential(within, &bytes) || is_credential(Path::new(path), &[]) {
                self.withheld.insert(path.clone());
                continue;
            }
            let size = bytes.len() as u64;
            if self.files.insert(format!("{to}/{path}"), bytes).is_none() {
                self.size += size;
            }
            ensure!(
                self.size <= MAX_TOTAL_BYTES,
                "{} is too large: {TOO_LARGE}",
                dir.display()
            );
        }
        Ok(())
    }

    pub(super) fn notes(&self) -> Vec<Text> {
        let omitted = [
            (
                "Not copied, because they may hold credentials: ",
                &self.withheld,
            ),
            (
                "Left out of the copied folders, because Git ignores them: ",
                &self.ignored_by_git,
            ),
        ];
        omitted
            .into_iter()
            .filter(|(_, paths)| !paths.is_empty())
            .map(|(lead, paths)| Text::from(lead).join(Text::list(paths, 10)).ended())
            .collect()
    }
}

/// With the line ends that the repository will have.
fn read(path: &Path) -> Result<Vec<u8>> {
    let shown = path.display();
    let found = path
        .metadata()
        .with_context(|| format!("cannot read {shown}"))?;
    ensure!(found.is_file(), "{shown} is not a regular file");
    ensure!(
        found.len() <= MAX_FILE_BYTES,
        "{shown} exceeds 1 MiB: {TOO_LARGE}"
    );
    let bytes = fs::read(path).with_context(|| format!("cannot read {shown}"))?;
    Ok(as_text(&bytes).into_owned())
}

pub(super) fn read_text(path: &Path) -> Result<String> {
    String::from_utf8(read(path)?).with_context(|| format!("{} is not text", path.display()))
}

/// Whether Git tracks more in this folder than a placeholder such as `.gitkeep`.
pub(super) fn has_tracked_files(dir: &Path) -> bool {
    let tracked = git::elsewhere(dir, &["ls-files", "-z"]).unwrap_or_default();
    let mut names = tracked
        .split_terminator('\0')
        .filter_map(|path| path.rsplit('/').next());
    names.any(|name| !name.starts_with('.'))
}

/// `git ls-files`, also outside of a repository, and in a folder that one ignores as a whole.
fn git_files(dir: &Path, options: &[&str]) -> Result<String> {
    const LIST: &[&str] = &["ls-files", "-z", "--others", "--exclude-standard"];
    let known = git::elsewhere(dir, &[LIST, &["--cached"][..]].concat());
    if known.is_ok_and(|files| !files.is_empty()) {
        return git::elsewhere(dir, &[LIST, options].concat());
    }
    let empty = tempfile::tempdir()?;
    git::elsewhere(empty.path(), &["init", "--quiet", "--bare"])?;
    let git_dir = format!("--git-dir={}", empty.path().display());
    let alone = [git_dir.as_str(), "--work-tree=."];
    git::elsewhere(dir, &[&alone[..], LIST, options].concat())
}

/// Only for a note, so a failure of Git does not count.
fn ignored(dir: &Path) -> Vec<String> {
    let printed = git_files(dir, &["--ignored", "--directory"]).unwrap_or_default();
    printed.split_terminator('\0').map(str::to_owned).collect()
}

/// The files that Git does not ignore, also in submodules.
fn listed(dir: &Path) -> Result<Vec<String>> {
    let printed = git_files(dir, &["--cached"])?;
    ensure!(
        !printed.contains('\u{fffd}'),
        "{} has a file whose name is not UTF-8",
        dir.display()
    );
    let mut paths = Vec::new();
    for path in printed.split_terminator('\0') {
        let (path, inner) = (path.trim_end_matches('/'), dir.join(path));
        if path == "." {
            // A submodule that is not checked out lists itself.
        } else if inner.is_dir() && !inner.is_symlink() {
            paths.extend(listed(&inner)?.iter().map(|file| format!("{path}/{file}")));
        } else {
            paths.push(path.to_owned());
        }
    }
    Ok(paths)
}

pub(super) fn is_credential(path: &Path, bytes: &[u8]) -> bool {
    let has_telling_name = path.iter().filter_map(|part| part.to_str()).any(|name| {
        let ending = name.rsplit(['.', '-', '_']).next().unwrap_or(name);
        let is_template = ["dist", "example", "sample", "template"].contains(&ending);
        (name.starts_with(".env") || name.ends_with(".env")) && !is_template
            || name.split('.').any(|part| part == "env") && AFTER_ENV.contains(&ending)
            || CREDENTIALS.split(' ').any(|known| known == name)
    });
    let text = str::from_utf8(bytes).unwrap_or_default();
    let has_key = text.lines().any(|line| {
        line.starts_with("-----BEGIN ") && line.contains("PRIVATE KEY")
            || line.starts_with("AGE-SECRET-KEY-")
            || line.contains("\"private_key\"") && line.contains("\"-----BEGIN ")
            || path.ends_with(".npmrc") && line.contains("_auth") && !line.contains("${")
    });
    has_telling_name || has_key
}
