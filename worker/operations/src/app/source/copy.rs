//! Reads the files of an application's folder that belong into the cluster's repository: not what
//! Git or Docker ignores, no credentials, and nothing behind a link that leaves the folder.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, ensure};
use windlass_model::finding::Finding;
use windlass_model::snapshot::MAX_TOTAL_BYTES;
use windlass_report::report::message::Text;

use super::folder::{
    TOO_LARGE, docker_ignore, ignored, is_credential, is_public_env_file, is_tracked, listed, read,
};
use super::git_context::GitContext;
use super::stored;
use super::stored::BuildSources;
use crate::app::compose::file::{ComposeFile, context};
use crate::setup::change::RepoChange;
use crate::setup::placement;

/// They would change how the cluster's repository stores the copy.
const OF_GIT: [&str; 3] = [".git", ".gitattributes", ".gitmodules"];

/// What becomes of a build context that is a commit.
#[derive(Clone, Default)]
pub(crate) enum SourceStorage {
    /// Sources are stored in the repository at this path.
    Stored(PathBuf),
    #[default]
    Copied,
    /// The component `stacks` is too old for stored sources.
    Unsupported,
}

impl SourceStorage {
    pub(crate) fn of(cluster: &Path, change: &RepoChange) -> Self {
        match placement::has_feature(change, "stored_sources") {
            true => Self::Stored(cluster.to_owned()),
            false => Self::Unsupported,
        }
    }
}

#[derive(Default)]
pub(crate) struct FolderCopy {
    /// The clone of a Git URL, whose links must not lead to the owner's files.
    pub(crate) confined_to: Option<PathBuf>,
    /// The top of the application's checkout.
    pub(crate) root: PathBuf,
    pub(crate) storage: SourceStorage,
    /// The stored contexts, by what the stack has in their place and by their Dockerfiles.
    pub(crate) pins: BTreeMap<(String, String), GitContext>,
    /// Whether a context is in a Git checkout, and can be stored once it is committed.
    pub(crate) is_from_git: bool,
    /// About the Dockerfiles of stored sources, which `check` does not read.
    pub(crate) findings: Vec<Finding>,
    /// Whether sources were pinned or copied, and why.
    outcomes: Vec<Text>,
    /// Committed files that may hold credentials.
    exposed: BTreeSet<String>,
    /// Files whose bytes or executable bit the copy changes.
    altered: BTreeSet<String>,
    lost_links: BTreeSet<String>,
    /// The copied files, by their paths in the stack's folder.
    pub(crate) files: BTreeMap<String, Vec<u8>>,
    /// Canonical paths that a folder around them is copied without.
    pub(crate) excluded: Vec<PathBuf>,
    withheld: BTreeSet<String>,
    /// What Docker would have found in the owner's folder, such as `dist/`.
    ignored_by_git: BTreeSet<String>,
    size: u64,
}

impl FolderCopy {
    pub(crate) fn exclude(&mut self, path: &Path) {
        self.excluded.extend(path.canonicalize());
    }

    pub(crate) fn add_context(&mut self, dir: &Path, dockerfile: &str, to: &str) -> Result<()> {
        let (ignore, ignore_file) = docker_ignore(dir, dockerfile)?;
        let missed = ignored(dir).into_iter();
        self.ignored_by_git
            .extend(missed.filter(|path| !ignore.excludes(path)));
        if self.pin(dir, dockerfile, to)? {
            return Ok(());
        }
        let dockerfile = dockerfile.trim_start_matches("./");
        let mut paths = listed(dir)?;
        paths.retain(|path| !ignore.excludes(path));
        paths.extend(ignore_file);
        ensure!(
            !dockerfile.starts_with('/') && !dockerfile.split('/').any(|part| part == ".."),
            "{dockerfile} is outside of its build context {}: move it there",
            dir.display()
        );
        paths.push(dockerfile.to_owned());
        let why = self.outcomes.last().map(Text::plain).unwrap_or_default();
        self.add_files(dir, &paths, to)
            .map_err(|error| anyhow!("{error:#}. {why}"))
    }

    /// Stores the context's commit instead of copying it, if that is all there is to it.
    fn pin(&mut self, dir: &Path, dockerfile: &str, to: &str) -> Result<bool> {
        let key = (to.to_owned(), dockerfile.to_owned());
        if self.pins.contains_key(&key) {
            return Ok(true);
        }
        let reason = match (stored::root_of(&self.root), self.storage.clone()) {
            (Some(root), _) if !dir.canonicalize()?.starts_with(&root) => Text::fill(
                "{} is outside of the application's repository",
                [dir.to_string_lossy()],
            ),
            (None, _) => Text::from("their folder has no Git commit"),
            (Some(_), SourceStorage::Copied) => {
                Text::told("the stack has a copy; `--pin` takes their commit instead")
            }
            (Some(_), SourceStorage::Unsupported) => Text::told(
                "the components are too old for commits: run `windlass component update`",
            ),
            (Some(root), SourceStorage::Stored(cluster))
                if cluster.canonicalize()?.starts_with(&root) =>
            {
                Text::from("the cluster is in the same repository")
            }
            (Some(root), SourceStorage::Stored(cluster)) => {
                let sources = BuildSources::read(&root, dir, dockerfile, &self.excluded)?;
                self.is_from_git = true;
                if let Some(edits) = sources.edits() {
                    Text::from("they have uncommitted edits: ").join(edits)
                } else if sources.is_tracked() {
                    self.store(&sources, &cluster, key)?;
                    return Ok(true);
                } else {
                    Text::from("Git ignores them")
                }
            }
        };
        self.tell(
            Text::from("The sources are copied, because ")
                .join(reason)
                .ended(),
        );
        Ok(false)
    }

    pub(crate) fn store(
        &mut self,
        sources: &BuildSources,
        cluster: &Path,
        key: (String, String),
    ) -> Result<()> {
        self.withheld.extend(sources.withheld.iter().cloned());
        let context = sources.store(cluster, &mut self.exposed)?;
        self.tell(match sources.edits() {
            Some(edits) => Text::from("The sources are copied to the branch windlass-sources with uncommitted edits: ").join(edits).ended(),
            None => Text::fill("The sources are pinned to the commit {}. A push takes its files to the branch windlass-sources.", [format!("{:.7}", context.revision)]),
        });
        self.pins.insert(key, context);
        Ok(())
    }

    fn tell(&mut self, outcome: Text) {
        if !self.outcomes.contains(&outcome) {
            self.outcomes.push(outcome);
        }
    }

    /// The contexts of the services whose sources were stored.
    pub(crate) fn pinned(&self, compose: &ComposeFile) -> Vec<(String, String)> {
        let pinned = compose
            .services()
            .into_iter()
            .filter_map(|(name, service)| {
                let written = compose.value(context(&service)?)?;
                let to = written
                    .trim_start_matches("./")
                    .trim_end_matches('/')
                    .to_owned();
                Some((
                    name,
                    self.pins
                        .get(&(to, compose.dockerfile(&service)))?
                        .to_string(),
                ))
            });
        pinned.collect()
    }

    /// A file or folder that a container mounts, and so cannot do without.
    pub(crate) fn add_mounted(&mut self, path: &Path, to: &str) -> Result<()> {
        let real = path.canonicalize()?;
        ensure!(
            self.confined_to.iter().all(|root| real.starts_with(root)),
            "{to} leads out of the repository"
        );
        if path.is_dir() {
            let missed = ignored(path).into_iter();
            self.ignored_by_git
                .extend(missed.map(|file| format!("{to}/{file}")));
            return self.add_files(path, &listed(path)?, to);
        }
        let bytes = read(path)?;
        ensure!(
            !is_credential(Path::new(to), &bytes) && !self.excluded.contains(&real),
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
            let Some(real) = shown.canonicalize().ok().filter(|real| !real.is_dir()) else {
                self.lost_links
                    .extend(shown.is_symlink().then(|| path.clone()));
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
                format!("{} is a link to the outside: {TOO_LARGE}", shown.display())
            })?;
            let bytes = read(&shown)?;
            let is_public = || is_public_env_file(&real, &bytes) && is_tracked(&real);
            if (is_credential(within, &bytes) || is_credential(Path::new(path), &[]))
                && !is_public()
            {
                self.withheld.insert(path.clone());
                continue;
            }
            let (size, original) = (bytes.len() as u64, real.metadata()?);
            let is_program = bytes.starts_with(b"#!") || bytes.starts_with(b"\x7fELF");
            if size != original.len() || original.permissions().mode() & 0o100 != 0 && !is_program {
                self.altered.insert(path.clone());
            }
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

    pub(crate) fn notes(&self) -> Vec<Text> {
        let omitted = [
            (
                "Not copied, because they may hold credentials: ",
                &self.withheld,
            ),
            ("Links that a copy cannot keep: ", &self.lost_links),
            (
                "The copy changes the line ends, encoding or executable bit of: ",
                &self.altered,
            ),
            (
                "The commit has files that may hold credentials, and the cluster's repository gets them unencrypted unless .dockerignore lists them: ",
                &self.exposed,
            ),
            ("Left out, because Git ignores them: ", &self.ignored_by_git),
        ];
        let lists = omitted
            .into_iter()
            .filter(|(_, paths)| !paths.is_empty())
            .map(|(lead, paths)| Text::from(lead).join(Text::list(paths, 10)).ended());
        self.outcomes.iter().cloned().chain(lists).collect()
    }
}
