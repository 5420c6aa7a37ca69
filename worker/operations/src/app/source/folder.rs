//! Lists and reads the files of an application's folder, and tells which may hold credentials.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::DockerIgnore;
use windlass_model::snapshot::{MAX_FILE_BYTES, as_text};

use crate::app::compose::env_file::EnvFile;
use crate::app::compose::secrets::is_readable;
use crate::setup::git;

pub(crate) const TOO_LARGE: &str = "list what the image does not need in .dockerignore, or commit the sources in a Git repository of their own";
const CREDENTIALS: &str =
    ".aws .envrc .envs .git-credentials .kamal .netrc .pgpass .pypirc .ssh master.key";
/// The words that make `env` a credentials file, as in `env.production` or `live.env.bak`, but not `env.py`.
const AFTER_ENV: [&str; 7] = [
    "backup",
    "bak",
    "local",
    "old",
    "prod",
    "production",
    "staging",
];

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

/// The paths that Git ignores. They are only for a note, so a failure of Git does not count.
pub(crate) fn ignored(dir: &Path) -> Vec<String> {
    let printed = git_files(dir, &["--ignored", "--directory"]).unwrap_or_default();
    printed.split_terminator('\0').map(str::to_owned).collect()
}

/// The files that Git does not ignore, also in submodules.
pub(crate) fn listed(dir: &Path) -> Result<Vec<String>> {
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

pub(crate) fn is_credential(path: &Path, bytes: &[u8]) -> bool {
    let has_telling_name = path.iter().filter_map(|part| part.to_str()).any(|name| {
        let ending = name.rsplit(['.', '-', '_']).next().unwrap_or(name);
        let is_template = ["dist", "example", "sample", "template"].contains(&ending)
            || name.trim_start_matches('.') == "example.env";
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

/// Whether it is an env file in which no value looks like a secret.
pub(crate) fn is_public_env_file(path: &Path, bytes: &[u8]) -> bool {
    let is_env = path
        .file_name()
        .is_some_and(|name| name.to_string_lossy().contains(".env"));
    is_env
        && EnvFile::parse("", &String::from_utf8_lossy(bytes)).is_ok_and(|file| is_readable(&file))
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
