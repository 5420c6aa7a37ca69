//! Stores a build's files from the application's commit as a Git tree in the cluster's repository.
//! The tree has the submodules' files too, but no history and nothing that the build cannot read.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail, ensure};
use git2::{Index, IndexEntry, IndexTime, ObjectFormat, Oid, Repository};
use windlass_adapters::git::stored_sources::{MOST_BYTES, MOST_FILES};
use windlass_model::model::DockerIgnore;
use windlass_model::model::compose_syntax::STORED_TREE;
use windlass_model::snapshot::MAX_FILE_BYTES;
use windlass_report::report::message::Text;

use super::dockerfile;
use super::folder::{FolderListing, docker_ignore, read_text};
use super::git_context::GitContext;
use super::omitted::{FileOrigin, OmittedFiles, start_of};
use super::sensitive::{declares_password, is_declaration, is_template};
use crate::app::image;
use crate::app::names::{file_name, folder_of, is_yaml, normalized};
use crate::setup::git;
use crate::shell_word::quoted;

const PLACEHOLDERS: [&str; 3] = [".gitignore", ".gitkeep", ".keep"];
const FILE: u32 = 0o100_644;
const PROGRAM: u32 = 0o100_755;
const LINK: u32 = 0o120_000;
const SUBMODULE: u32 = 0o160_000;
const LFS_POINTER: &[u8] = b"version https://git-lfs.github.com/spec/";

/// The top folder of the checkout that has `dir`. A SHA-256 repository counts as none, because the
/// cluster's repository cannot hold its objects.
pub(crate) fn root_of(dir: &Path) -> Option<PathBuf> {
    let repository = Repository::discover(dir).ok()?;
    if repository.object_format() != ObjectFormat::Sha1 {
        return None;
    }
    repository.head().ok()?;
    repository.workdir()?.canonicalize().ok()
}

/// The files of one build. All paths are absolute.
pub(crate) struct BuildSources {
    root: PathBuf,
    pub(super) context: PathBuf,
    /// The Dockerfile and the files that name exclusions, which Docker always reads.
    recipe: Vec<PathBuf>,
    /// The files and folders that the build can read.
    read: Vec<PathBuf>,
    ignore: DockerIgnore,
    /// What the stack has by itself: the Compose file, env files, secrets and data.
    private: Vec<PathBuf>,
    /// The paths that the Dockerfile copies by name, and so cannot do without.
    needed: Vec<PathBuf>,
    /// The uncommitted files that are left out.
    omitted: OmittedFiles,
    /// The committed files that are stored whatever they hold.
    kept: BTreeSet<PathBuf>,
    repositories: Vec<Repository>,
    committed: BTreeMap<PathBuf, CommittedFile>,
    uncommitted: BTreeSet<PathBuf>,
    /// The files among them that Git no longer tracks, although they may still be there.
    removed: BTreeSet<PathBuf>,
}

struct CommittedFile {
    /// An index of `repositories`.
    repository: usize,
    id: Oid,
    mode: u32,
}

impl BuildSources {
    /// An edit below `private` does not count, because the stack has that file or folder by itself.
    pub(crate) fn read(
        root: &Path,
        dir: &Path,
        dockerfile: &str,
        private: &[PathBuf],
    ) -> Result<Self> {
        let context = dir
            .canonicalize()
            .with_context(|| format!("there is no {}", dir.display()))?;
        let file = normalized(&context.join(dockerfile));
        ensure!(
            context.starts_with(root) && file.starts_with(root),
            "{dockerfile} is outside of {}",
            root.display()
        );
        let stage = dockerfile::read(&read_text(&file).unwrap_or_default(), None);
        let copied = stage.copied.iter();
        let needed = Vec::from_iter(copied.map(|path| normalized(&context.join(path))));
        // Otherwise each change to the application would also replace its database.
        let read = match image::is_companion(&stage.base) && !stage.may_read_all {
            true => needed.clone(),
            false => vec![context.clone()],
        };
        let own_ignore = normalized(&context.join(format!("{dockerfile}.dockerignore")));
        let mut sources = Self {
            root: root.to_owned(),
            private: private
                .iter()
                .filter(|path| !context.starts_with(path))
                .cloned()
                .collect(),
            needed,
            omitted: OmittedFiles::default(),
            kept: BTreeSet::new(),
            recipe: vec![file, own_ignore, context.join(".dockerignore")],
            read,
            ignore: docker_ignore(dir, dockerfile)?.0,
            context,
            repositories: Vec::new(),
            committed: BTreeMap::new(),
            uncommitted: BTreeSet::new(),
            removed: BTreeSet::new(),
        };
        for paths in [&mut sources.recipe, &mut sources.read] {
            let targets = Vec::from_iter(paths.iter().filter_map(|path| path.canonicalize().ok()));
            paths.extend(targets);
        }
        match root_of(root).filter(|top| top == root) {
            Some(_) => drop(sources.read_checkout(root)?),
            None => sources.read_folder()?,
        }
        Ok(sources)
    }

    /// Reads a folder that has no commit.
    fn read_folder(&mut self) -> Result<()> {
        let (root, listing) = (self.root.clone(), FolderListing::of(&self.root)?);
        for path in &listing.tracked {
            self.add_edit(root.join(path), FileOrigin::Tracked);
        }
        for path in &listing.loose {
            self.add_edit(root.join(path), FileOrigin::Loose);
        }
        for (folder, path) in &listing.untracked {
            self.add_untracked(root.join(folder).components().as_path(), path);
        }
        Ok(())
    }

    fn add_edit(&mut self, path: PathBuf, origin: FileOrigin) {
        if !self.is_used(&path) || self.is_private(&path) {
            return;
        }
        let within = path.strip_prefix(&self.root).unwrap_or(&path);
        // A link is stored without its target's content.
        let start = if path.is_symlink() {
            Vec::new()
        } else {
            start_of(&path)
        };
        if self
            .omitted
            .screen(&self.root, within, &start, origin)
            .is_some()
        {
            self.uncommitted.insert(path);
        }
    }

    /// Only the Dockerfile and its exclusions need not be tracked, because the command itself names them.
    fn add_untracked(&mut self, checkout: &Path, within: &str) {
        let path = checkout.join(within);
        if self.recipe.contains(&path) {
            self.removed.remove(&path);
            self.add_edit(path, FileOrigin::Tracked);
        } else if self.is_used(&path) && !self.is_private(&path) {
            self.omitted.add_untracked(checkout, Path::new(within));
        }
    }

    /// Returns the checkout's commit.
    fn read_checkout(&mut self, dir: &Path) -> Result<Oid> {
        let (opened, mut index) = (Repository::open(dir)?, Index::new()?);
        index.read_tree(&opened.head()?.peel_to_tree()?)?;
        let (commit, repository) = (opened.refname_to_id("HEAD")?, self.repositories.len());
        self.repositories.push(opened);
        let mut submodules = staged_submodules(dir)?;
        for IndexEntry { path, id, mode, .. } in index.iter() {
            let path = dir.join(OsStr::from_bytes(&path));
            if mode != SUBMODULE {
                // Docker keeps a folder whose placeholder is excluded.
                let is_placeholder = PLACEHOLDERS.contains(&file_name(&path));
                if self.is_used(&path) || is_placeholder && self.is_within(&path) {
                    self.committed.insert(
                        path,
                        CommittedFile {
                            repository,
                            id,
                            mode,
                        },
                    );
                }
            } else if let Some(committed) = submodules.get_mut(&path) {
                *committed = Some(id);
            } else if self.is_used(&path) {
                self.uncommitted.insert(path);
            }
        }
        for (path, committed) in submodules {
            let mut read = self.read.iter().chain(&self.recipe);
            if !self.is_used(&path) && !read.any(|inner| inner.starts_with(&path)) {
                continue;
            }
            ensure!(
                path.join(".git").exists(),
                "the submodule {} is not checked out: run `git submodule update --init --recursive` in {}, or list it in .dockerignore. For a Git URL, clone it first",
                self.relative(&path).display(),
                quoted(&self.root.to_string_lossy())
            );
            if Some(self.read_checkout(&path)?) != committed {
                self.uncommitted.insert(path);
            }
        }
        self.read_edits(dir)?;
        Ok(commit)
    }

    fn read_edits(&mut self, dir: &Path) -> Result<()> {
        let status = [
            "status",
            "--porcelain",
            "-z",
            "--untracked-files=all",
            "--no-renames",
            "--ignore-submodules",
        ];
        let printed = git::elsewhere(dir, &status)?;
        for (state, path) in printed.split('\0').filter_map(|it| it.split_at_checked(3)) {
            if state.starts_with('?') {
                self.add_untracked(dir, path);
            } else if state == "D  " {
                let path = dir.join(path);
                self.removed.insert(path.clone());
                self.uncommitted
                    .extend(self.committed.contains_key(&path).then_some(path));
            } else {
                self.add_edit(dir.join(path), FileOrigin::Tracked);
            }
        }
        Ok(())
    }

    fn relative<'p>(&self, path: &'p Path) -> &'p Path {
        path.strip_prefix(&self.root).unwrap_or(path)
    }

    fn is_within(&self, path: &Path) -> bool {
        self.read
            .iter()
            .chain(&self.recipe)
            .any(|outer| path.starts_with(outer))
    }

    /// Whether Docker would take it.
    fn is_used(&self, path: &Path) -> bool {
        let is_ignored = path
            .strip_prefix(&self.context)
            .is_ok_and(|inner| self.ignore.excludes(&inner.to_string_lossy()));
        self.recipe.iter().any(|file| file == path) || self.is_within(path) && !is_ignored
    }

    fn is_private(&self, path: &Path) -> bool {
        self.private.iter().any(|outer| path.starts_with(outer))
    }

    /// Names the uncommitted edits, if there are any.
    pub(crate) fn edits(&self) -> Option<Text> {
        let paths = self
            .uncommitted
            .iter()
            .map(|path| self.relative(path).to_string_lossy());
        (!self.uncommitted.is_empty()).then(|| Text::list(paths, 3))
    }

    /// Whether the commit has anything of the context, which Git may ignore as a whole.
    pub(crate) fn is_tracked(&self) -> bool {
        !self.committed.is_empty()
            && (self.committed.contains_key(&self.recipe[0]) || !self.recipe[0].exists())
    }

    fn refuse_oversize(&self) -> Result<()> {
        let mut size = 0;
        for path in self
            .uncommitted
            .iter()
            .filter(|path| !self.committed.contains_key(*path))
            .chain(self.committed.keys())
        {
            size += path.symlink_metadata().map_or(0, |found| found.len());
        }
        ensure!(
            size <= MOST_BYTES && self.committed.len() + self.uncommitted.len() <= MOST_FILES,
            "the sources in {} exceed {} MiB or {MOST_FILES} files: build the image elsewhere, and add that",
            self.context.display(),
            MOST_BYTES >> 20
        );
        Ok(())
    }

    /// Keeps the files that the `stored` tree has unchanged, which the cluster's repository has anyway.
    /// Returns its other files that would now be left out.
    pub(crate) fn keep_stored(
        &mut self,
        cluster: &Path,
        stored: &GitContext,
    ) -> Result<Vec<String>> {
        let target = Repository::discover(cluster)?;
        let known = stored
            .stored_tree()
            .and_then(|id| target.find_tree(id.parse().ok()?).ok());
        let (mut lost, mut unchanged) = (Vec::new(), BTreeSet::new());
        for (path, file) in &self.committed {
            let shown = self.relative(path);
            match known.as_ref().and_then(|tree| tree.get_path(shown).ok()) {
                Some(entry) if entry.id() == file.id => _ = unchanged.insert(path.clone()),
                Some(_) if !is_declaration(file_name(path)) => {
                    let blob = self.repositories[file.repository].find_blob(file.id)?;
                    let kept = self.screen(path, blob.content(), &mut OmittedFiles::default());
                    lost.extend(kept.is_none().then(|| shown.display().to_string()));
                }
                _ => {}
            }
        }
        self.kept = unchanged;
        Ok(lost)
    }

    pub(crate) fn keep_all(&mut self) {
        self.kept = self.committed.keys().cloned().collect();
    }

    /// Returns what is stored of a file with these bytes.
    fn screen<'b>(
        &self,
        path: &Path,
        bytes: &'b [u8],
        omitted: &mut OmittedFiles,
    ) -> Option<Cow<'b, [u8]>> {
        if bytes.is_empty() || self.kept.contains(path) {
            return Some(bytes.into());
        }
        let origin = match self.repeats_secrets(path, bytes) {
            true => FileOrigin::Encrypted,
            false => FileOrigin::Tracked,
        };
        omitted.screen(&self.root, self.relative(path), bytes, origin)
    }

    /// Returns the context for the stack. `omitted` gets the files that are left out.
    /// `clone` is the scratch checkout of a Git URL.
    pub(crate) fn store(
        &self,
        cluster: &Path,
        omitted: &mut OmittedFiles,
        clone: Option<&Path>,
    ) -> Result<GitContext> {
        self.refuse_oversize()?;
        omitted.extend(&self.omitted);
        let (target, mut index) = (Repository::discover(cluster)?, Index::new()?);
        let mut add = |path: &Path, mode, bytes: &[u8]| -> Result<()> {
            let kept = match mode {
                LINK => Some(bytes.into()),
                _ => self.screen(path, bytes, omitted),
            };
            if let Some(bytes) = kept {
                index.add(&index_entry(
                    self.relative(path),
                    mode,
                    target.blob(&bytes)?,
                ))?;
            }
            Ok(())
        };
        for (path, file) in self
            .committed
            .iter()
            .filter(|(path, _)| !self.uncommitted.contains(*path))
        {
            let blob = self.repositories[file.repository].find_blob(file.id)?;
            match blob.content().starts_with(LFS_POINTER) {
                true => add(path, file.mode, &self.large_file(path)?)?,
                false => add(path, file.mode, blob.content())?,
            }
        }
        for path in self.uncommitted.difference(&self.removed) {
            if let Ok(to) = path.read_link() {
                add(path, LINK, to.as_os_str().as_bytes())?;
            } else if path.is_file() {
                let is_program = path.metadata()?.permissions().mode() & 0o100 != 0;
                let mode = if is_program { PROGRAM } else { FILE };
                add(path, mode, &fs::read(path)?)?;
            }
        }
        let mut needed = self.needed.iter();
        let is_stored = |path: &Path| index.get_path(self.relative(path), 0).is_some();
        if let Some(why) =
            needed.find_map(|path| omitted.explain(path, clone).filter(|_| !is_stored(path)))
        {
            bail!("the Dockerfile copies {why}");
        }
        let checkout = self
            .repositories
            .first()
            .filter(|_| self.uncommitted.is_empty());
        let commit = checkout
            .map(|checkout| checkout.refname_to_id("HEAD"))
            .transpose()?;
        let tree = index.write_tree_to(&target)?;
        Ok(GitContext {
            url: format!("{STORED_TREE}{tree}"),
            revision: commit.map(|id| id.to_string()).unwrap_or_default(),
            folder: self.relative(&self.context).display().to_string(),
        })
    }

    fn large_file(&self, path: &Path) -> Result<Vec<u8>> {
        let content = fs::read(path)?;
        ensure!(
            !content.starts_with(LFS_POINTER),
            "{} is in Git LFS: install git-lfs, and run `git lfs pull`",
            self.relative(path).display()
        );
        Ok(content)
    }

    /// Whether the file has in plain text what the stack has encrypted, or data.
    fn repeats_secrets(&self, path: &Path, bytes: &[u8]) -> bool {
        let name = file_name(path);
        self.is_private(path)
            && !PLACEHOLDERS.contains(&name)
            && !is_template(name)
            && (!is_yaml(name) || declares_password(name, &String::from_utf8_lossy(bytes)))
    }
}

/// The submodules that the checkout tracks, also those that no commit has yet.
fn staged_submodules(dir: &Path) -> Result<BTreeMap<PathBuf, Option<Oid>>> {
    let printed = git::elsewhere(dir, &["ls-files", "--stage", "-z"])?;
    let entries = printed.split('\0').filter(|it| it.starts_with("160000 "));
    let paths = entries.filter_map(|entry| Some(dir.join(entry.split_once('\t')?.1)));
    Ok(paths.map(|path| (path, None)).collect())
}

fn index_entry(path: &Path, mode: u32, id: Oid) -> IndexEntry {
    let never = IndexTime::new(0, 0);
    IndexEntry {
        ctime: never,
        mtime: never,
        dev: 0,
        ino: 0,
        mode,
        uid: 0,
        gid: 0,
        file_size: 0,
        id,
        flags: 0,
        flags_extended: 0,
        path: path.as_os_str().as_bytes().to_vec(),
    }
}

/// Makes `to` a checkout of a stored tree, for reading. It gets no links, and large files stay empty.
pub(crate) fn unpack(cluster: &Path, tree: &str, to: &Path) -> Result<()> {
    let repository = Repository::discover(cluster)?;
    let mut index = Repository::init(to)?.index()?;
    index.read_tree(
        &repository
            .find_object(Oid::from_str(tree)?, None)?
            .peel_to_tree()?,
    )?;
    index.write()?;
    for entry in index.iter().filter(|it| [FILE, PROGRAM].contains(&it.mode)) {
        let path = normalized(&to.join(OsStr::from_bytes(&entry.path)));
        ensure!(
            path.starts_with(to),
            "{tree} has a path that leads out of it"
        );
        fs::create_dir_all(folder_of(&path))?;
        let blob = repository.find_blob(entry.id)?;
        let is_small = blob.size() as u64 <= MAX_FILE_BYTES;
        fs::write(path, if is_small { blob.content() } else { &[] })?;
    }
    Ok(())
}

/// Keeps `git gc` from deleting the trees before they are pushed.
pub(crate) fn retain<'c>(
    cluster: &Path,
    contexts: impl Iterator<Item = &'c GitContext>,
) -> Result<()> {
    for tree in contexts.filter_map(GitContext::stored_tree) {
        git::run(
            cluster,
            &["update-ref", &format!("refs/windlass/trees/{tree}"), tree],
        )?;
    }
    Ok(())
}
