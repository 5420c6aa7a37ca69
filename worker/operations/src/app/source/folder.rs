//! Lists and reads the files of an application's folder.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::DockerIgnore;
use windlass_model::snapshot::{MAX_FILE_BYTES, as_text};

use crate::setup::git;

pub(crate) const TOO_LARGE: &str = "list what the image does not need in .dockerignore, or commit the sources in a Git repository of their own";

/// Reads a file with the line ends that the repository will have.
pub(crate) fn read(path: &Path) -> Result<Vec<u8>> {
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

pub(crate) fn read_text(path: &Path) -> Result<String> {
    String::from_utf8(read(path)?).with_context(|| format!("{} is not text", path.display()))
}

/// Whether the file in `dir` is a link that leaves the application's repository, or enters Git's own
/// folder. Somebody else's repository must not name the owner's files.
pub(crate) fn leads_outside(dir: &Path, file: &str) -> bool {
    let path = dir.join(file);
    if !path.is_symlink() {
        return false;
    }
    let (Ok(dir), Ok(target)) = (dir.canonicalize(), path.canonicalize()) else {
        return true;
    };
    let root = dir.ancestors().find(|it| it.join(".git").exists());
    let inner = target.strip_prefix(root.unwrap_or(&dir));
    !inner.is_ok_and(|inner| inner.iter().all(|part| part != ".git"))
}

/// Whether Git tracks more in this folder than a placeholder such as `.gitkeep`.
pub(crate) fn has_tracked_files(dir: &Path) -> bool {
    let tracked = git::elsewhere(dir, &["ls-files", "-z"]).unwrap_or_default();
    let mut names = tracked
        .split_terminator('\0')
        .filter_map(|path| path.rsplit('/').next());
    names.any(|name| !name.starts_with('.'))
}

/// Runs Git as if `dir` were the top of a checkout that tracks nothing.
pub(crate) fn git_alone(dir: &Path, words: &[&str]) -> Result<String> {
    let empty = tempfile::tempdir()?;
    git::elsewhere(empty.path(), &["init", "--quiet", "--bare"])?;
    let git_dir = format!("--git-dir={}", empty.path().display());
    git::elsewhere(
        dir,
        &[&[git_dir.as_str(), "--work-tree=."][..], words].concat(),
    )
}

/// The output of `git ls-files`. It is empty outside of a checkout.
fn tracked_files(dir: &Path) -> Result<String> {
    match git::elsewhere(dir, &["ls-files", "-z"]) {
        // Another user's checkout must not pass for a plain folder. Git's message has the correction.
        Err(error) if error.to_string().contains("safe.directory") => Err(error),
        printed => Ok(printed.unwrap_or_default()),
    }
}

/// Whether Git tracks anything in the folder. A folder of which it tracks nothing counts as a plain one.
pub(crate) fn is_in_checkout(dir: &Path) -> bool {
    tracked_files(dir).is_ok_and(|files| !files.is_empty())
}

fn other_files(dir: &Path, is_in_checkout: bool, options: &[&str]) -> Result<String> {
    let words = [
        &["ls-files", "-z", "--others", "--exclude-standard"][..],
        options,
    ]
    .concat();
    match is_in_checkout {
        true => git::elsewhere(dir, &words),
        false => git_alone(dir, &words),
    }
}

/// The paths that Git ignores. They are only for a note, so a failure of Git does not count.
pub(crate) fn ignored(dir: &Path) -> Vec<String> {
    let printed = other_files(dir, is_in_checkout(dir), &["--ignored", "--directory"]);
    let printed = printed.unwrap_or_default();
    printed.split_terminator('\0').map(str::to_owned).collect()
}

/// A folder's files that Git does not ignore, also in submodules.
#[derive(Default)]
pub(crate) struct FolderListing {
    /// The files that Git tracks or has staged.
    pub(crate) tracked: Vec<String>,
    /// The files that are in no checkout.
    pub(crate) loose: Vec<String>,
    /// The other files of checkouts: the folder of the submodule, if any, and the path from there.
    pub(crate) untracked: Vec<(String, String)>,
}

impl FolderListing {
    pub(crate) fn of(dir: &Path) -> Result<Self> {
        let mut listing = Self::default();
        listing.add(dir, "")?;
        let mut released = listing.tracked.iter().chain(&listing.loose);
        ensure!(
            !released.any(|path| path.contains('\u{fffd}')),
            "{} has a file whose name is not UTF-8",
            dir.display()
        );
        Ok(listing)
    }

    /// `prefix` is the way to `dir`: empty, or with a slash at its end.
    fn add(&mut self, dir: &Path, prefix: &str) -> Result<()> {
        let tracked = tracked_files(dir)?;
        let is_in_checkout = !tracked.is_empty();
        let others = other_files(dir, is_in_checkout, &[])?;
        if is_in_checkout {
            let paths = others.split_terminator('\0');
            self.untracked
                .extend(paths.map(|path| (prefix.to_owned(), path.to_owned())));
        }
        let own = if is_in_checkout { tracked } else { others };
        for path in own.split_terminator('\0') {
            let (path, inner) = (path.trim_end_matches('/'), dir.join(path));
            if path == "." {
                // A submodule that is not checked out lists itself.
            } else if inner.is_dir() && !inner.is_symlink() {
                self.add(&inner, &format!("{prefix}{path}/"))?;
            } else if is_in_checkout {
                self.tracked.push(format!("{prefix}{path}"));
            } else {
                self.loose.push(format!("{prefix}{path}"));
            }
        }
        Ok(())
    }
}

/// The application's files: in a checkout only those that Git tracks.
pub(crate) fn listed(dir: &Path) -> Result<Vec<String>> {
    let listing = FolderListing::of(dir)?;
    Ok([listing.tracked, listing.loose].concat())
}

/// The files that `listed` leaves out, because Git neither tracks nor ignores them.
pub(crate) fn untracked(dir: &Path) -> Vec<String> {
    let files = FolderListing::of(dir).unwrap_or_default().untracked;
    Vec::from_iter(files.into_iter().map(|(folder, path)| folder + &path))
}

pub(crate) fn is_tracked(file: &Path) -> bool {
    let Ok(file) = std::path::absolute(file) else {
        return false;
    };
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    git::elsewhere(
        file.parent().unwrap_or(&file),
        &["ls-files", "--error-unmatch", "--", &name],
    )
    .is_ok()
}

/// The exclusions of a build, and the file that has them.
pub(crate) fn docker_ignore(
    dir: &Path,
    dockerfile: &str,
) -> Result<(DockerIgnore, Option<String>)> {
    let own = format!("{}.dockerignore", dockerfile.trim_start_matches("./"));
    let file = [own, ".dockerignore".to_owned()]
        .into_iter()
        .find(|name| dir.join(name).is_file());
    let patterns = file
        .as_ref()
        .map(|name| read_text(&dir.join(name)))
        .transpose()?;
    let ignore = DockerIgnore::new(&patterns.unwrap_or_default())
        .with_context(|| format!("{}: .dockerignore has an invalid pattern", dir.display()))?;
    Ok((ignore, file))
}
