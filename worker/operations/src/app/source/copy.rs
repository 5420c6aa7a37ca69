//! Reads the files of an application's folder that belong into the cluster's repository: not what
//! Git does not track or Docker ignores, no credentials, and nothing behind a link that leaves the folder.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use windlass_model::finding::Finding;
use windlass_model::snapshot::MAX_TOTAL_BYTES;
use windlass_report::report::message::Text;

use super::folder::{
    FolderListing, TOO_LARGE, docker_ignore, ignored, is_in_checkout, is_tracked, read,
};
use super::git_context::GitContext;
use super::omitted::{FileOrigin, OmittedFiles, start_of};
use super::stored;
use super::stored::BuildSources;
use crate::app::compose::file::{ComposeFile, context};
use crate::app::names::{file_name, folder_of};

/// They would change how the cluster's repository stores the copy.
const OF_GIT: [&str; 3] = [".git", ".gitattributes", ".gitmodules"];

/// What becomes of a build context that is a commit.
#[derive(Clone, Default)]
pub(crate) enum SourceStorage {
    /// Sources are stored in the repository at this path.
    Stored(PathBuf),
    #[default]
    Copied,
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
    /// The folder and the Dockerfile of each build that is stored or copied.
    pub(crate) contexts: BTreeSet<(PathBuf, String)>,
    pub(crate) omitted: OmittedFiles,
    /// Files whose bytes or executable bit the copy changes.
    altered: BTreeSet<String>,
    lost_links: BTreeSet<String>,
    /// The copied files, by their paths in the stack's folder.
    pub(crate) files: BTreeMap<String, Vec<u8>>,
    /// Canonical paths that a folder around them is copied without.
    pub(crate) excluded: Vec<PathBuf>,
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
        self.contexts
            .insert((dir.to_owned(), dockerfile.to_owned()));
        let dockerfile = dockerfile.trim_start_matches("./");
        ensure!(
            !dockerfile.starts_with('/') && !dockerfile.split('/').any(|part| part == ".."),
            "{dockerfile} is outside of its build context {}: move it there",
            dir.display()
        );
        let recipe = Vec::from_iter(ignore_file.into_iter().chain([dockerfile.to_owned()]));
        let why = self.outcomes.last().map(Text::plain).unwrap_or_default();
        self.add_folder(dir, &recipe, &|path| !ignore.excludes(path), to)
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
                    Text::from("Git does not track them")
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
        let context = sources.store(cluster, &mut self.omitted, self.confined_to.as_deref())?;
        self.contexts
            .insert((sources.context.clone(), key.1.clone()));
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
            return self.add_folder(path, &[], &|_| true, to);
        }
        let origin = match is_tracked(&real) {
            true => FileOrigin::Tracked,
            false => FileOrigin::Loose,
        };
        let (top, start) = (top_of(folder_of(&real)), start_of(&real));
        let mut omitted = OmittedFiles::default();
        let kept = omitted.screen(&top, real.strip_prefix(&top)?, &start, origin);
        let advice = "list it under `env_file` or `secrets` instead, where it gets encrypted";
        if let Some(why) = omitted.explain(&real, self.confined_to.as_deref()) {
            bail!("it mounts {why}. For credentials, {advice}");
        }
        ensure!(
            kept.is_some_and(|kept| *kept == *start) && !self.excluded.contains(&real),
            "{} may hold credentials: {advice}",
            path.display()
        );
        self.files.insert(to.to_owned(), read(path)?);
        Ok(())
    }

    /// Names a mounted file or folder of which Git tracks nothing, and of which the stack keeps its copy.
    pub(crate) fn skip_untracked(&mut self, path: &Path) {
        let name = Path::new(file_name(path));
        self.omitted.add_untracked(folder_of(path), name);
    }

    /// Whether a folder around the file, below `root`, is copied without it.
    fn is_excluded(&self, root: &Path, file: &Path) -> bool {
        let mut excluded = self.excluded.iter();
        excluded.any(|other| file.starts_with(other) && !root.starts_with(other))
            || file
                .iter()
                .any(|part| OF_GIT.iter().any(|name| part == *name))
    }

    /// Copies the files that `is_used` selects, and those of the `recipe` even if Git does not track them.
    fn add_folder(
        &mut self,
        dir: &Path,
        recipe: &[String],
        is_used: &dyn Fn(&str) -> bool,
        to: &str,
    ) -> Result<()> {
        let (root, mut listing) = (dir.canonicalize()?, FolderListing::of(dir)?);
        for (folder, path) in &listing.untracked {
            let whole = format!("{folder}{path}");
            if is_used(&whole)
                && !recipe.contains(&whole)
                && !self.is_excluded(&root, &root.join(&whole))
            {
                let checkout = root.join(folder);
                self.omitted
                    .add_untracked(checkout.components().as_path(), Path::new(path));
            }
        }
        listing
            .loose
            .retain(|path| is_used(path) && !recipe.contains(path));
        listing
            .tracked
            .retain(|path| is_used(path) && !recipe.contains(path));
        self.add_files(dir, &listing.loose, FileOrigin::Loose, to)?;
        self.add_files(dir, &listing.tracked, FileOrigin::Tracked, to)?;
        self.add_files(dir, recipe, FileOrigin::Tracked, to)
    }

    fn add_files(
        &mut self,
        dir: &Path,
        paths: &[String],
        origin: FileOrigin,
        to: &str,
    ) -> Result<()> {
        let root = dir.canonicalize()?;
        let top = top_of(&root);
        for path in paths {
            let shown = dir.join(path);
            // Git also lists tracked files that were deleted.
            let Some(real) = shown.canonicalize().ok().filter(|real| !real.is_dir()) else {
                self.lost_links
                    .extend(shown.is_symlink().then(|| path.clone()));
                continue;
            };
            if self.is_excluded(&root, &real) {
                continue;
            }
            let within = real.strip_prefix(&root).ok().filter(|_| real.is_file());
            let within = within.with_context(|| {
                format!("{} is a link to the outside: {TOO_LARGE}", shown.display())
            })?;
            if origin == FileOrigin::Tracked
                && shown.is_symlink()
                && is_tracked(&shown)
                && !is_tracked(&real)
            {
                self.omitted.add_untracked(&root, within);
                continue;
            }
            // A link is judged by both of its names. A file that is left out may exceed the limit of `read`.
            let (start, link) = (start_of(&real), root.join(path));
            let mut screen = |file: &Path| {
                let kept = self
                    .omitted
                    .screen(&top, file.strip_prefix(&top).ok()?, &start, origin);
                kept.map(|kept| (*kept != *start).then(|| kept.into_owned()))
            };
            let Some(changed) = screen(&real).filter(|_| link == real || screen(&link).is_some())
            else {
                continue;
            };
            let bytes = changed.map_or_else(|| read(&shown), Ok)?;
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
            ("Links that a copy cannot keep: ", &self.lost_links),
            (
                "The copy changes the line ends, encoding or executable bit of: ",
                &self.altered,
            ),
            ("Left out, because Git ignores them: ", &self.ignored_by_git),
        ];
        let lists = omitted
            .into_iter()
            .filter(|(_, paths)| !paths.is_empty())
            .map(|(lead, paths)| Text::from(lead).join(Text::list(paths, 10)).ended());
        let left_out = self.omitted.notes(self.confined_to.as_deref());
        let outcomes = self.outcomes.iter().cloned();
        outcomes.chain(left_out).chain(lists).collect()
    }
}

/// The folder from which the paths of Git's attributes count. `dir` is canonical.
fn top_of(dir: &Path) -> PathBuf {
    let top = stored::root_of(dir).filter(|_| is_in_checkout(dir));
    top.unwrap_or_else(|| dir.to_owned())
}
