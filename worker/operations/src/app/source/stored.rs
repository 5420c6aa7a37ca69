//! Stores a build's files from the application's commit as a Git tree in the cluster's repository.
//! The tree has the submodules' files too, but no history and nothing that the build cannot read.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use git2::{Index, IndexEntry, IndexTime, Oid, Repository};
use windlass_adapters::git::stored_sources::{MOST_BYTES, MOST_FILES};
use windlass_model::model::DockerIgnore;
use windlass_model::model::compose_syntax::STORED_TREE;
use windlass_model::snapshot::MAX_FILE_BYTES;
use windlass_report::report::message::Text;

use super::dockerfile;
use super::folder::{docker_ignore, is_credential, is_public_env_file, listed, read_text};
use super::git_context::GitContext;
use crate::app::image;
use crate::app::names::{file_name, folder_of, is_yaml, normalized};
use crate::app::words::is_match;
use crate::setup::{git, source_branch};
use crate::shell_word::quoted;

const LITERAL_PASSWORD: &str =
    r#"(PASSWORD|PASS|SECRET|KEY|KEY_BASE|TOKEN)(: |=)["']?\w|://\w*:\w+@"#;
const FILE: u32 = 0o100_644;
const PROGRAM: u32 = 0o100_755;
const LINK: u32 = 0o120_000;
const SUBMODULE: u32 = 0o160_000;
const LFS_POINTER: &[u8] = b"version https://git-lfs.github.com/spec/";

/// The top folder of the checkout that has `dir`.
pub(crate) fn root_of(dir: &Path) -> Option<PathBuf> {
    let repository = Repository::discover(dir).ok()?;
    repository.head().ok()?;
    repository.workdir()?.canonicalize().ok()
}

/// The files of one build. All paths are absolute.
pub(crate) struct BuildSources {
    root: PathBuf,
    context: PathBuf,
    /// The Dockerfile and the files that name exclusions, which Docker always reads.
    recipe: Vec<PathBuf>,
    /// The files and folders that the build can read.
    read: Vec<PathBuf>,
    ignore: DockerIgnore,
    /// What the stack has by itself: the Compose file, env files, secrets and data.
    private: Vec<PathBuf>,
    /// Uncommitted files that may hold credentials.
    pub(crate) withheld: Vec<String>,
    repositories: Vec<Repository>,
    committed: BTreeMap<PathBuf, CommittedFile>,
    uncommitted: BTreeSet<PathBuf>,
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
        // Otherwise each change to the application would also replace its database.
        let read = match image::is_companion(&stage.base) && !stage.may_read_all {
            true => stage
                .copied
                .iter()
                .map(|path| normalized(&context.join(path)))
                .collect(),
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
            withheld: Vec::new(),
            recipe: vec![file, own_ignore, context.join(".dockerignore")],
            read,
            ignore: docker_ignore(dir, dockerfile)?.0,
            context,
            repositories: Vec::new(),
            committed: BTreeMap::new(),
            uncommitted: BTreeSet::new(),
        };
        for paths in [&mut sources.recipe, &mut sources.read] {
            let targets = Vec::from_iter(paths.iter().filter_map(|path| path.canonicalize().ok()));
            paths.extend(targets);
        }
        let mut edited = Vec::new();
        match root_of(root).filter(|top| top == root) {
            Some(_) => drop(sources.read_checkout(root, &mut edited)?),
            None => edited.extend(listed(root)?.iter().map(|path| root.join(path))),
        }
        edited.retain(|path| sources.is_used(path) && !sources.is_private(path));
        let withheld = Vec::from_iter(edited.extract_if(.., |path| sources.is_withheld(path)));
        sources.withheld = withheld
            .iter()
            .map(|path| sources.relative(path).display().to_string())
            .collect();
        sources.uncommitted.extend(edited);
        Ok(sources)
    }

    /// Returns the checkout's commit.
    fn read_checkout(&mut self, dir: &Path, edited: &mut Vec<PathBuf>) -> Result<Oid> {
        let (opened, mut index) = (Repository::open(dir)?, Index::new()?);
        index.read_tree(&opened.head()?.peel_to_tree()?)?;
        let (commit, repository) = (opened.refname_to_id("HEAD")?, self.repositories.len());
        self.repositories.push(opened);
        for IndexEntry { path, id, mode, .. } in index.iter() {
            let path = dir.join(OsStr::from_bytes(&path));
            if mode != SUBMODULE {
                // Docker keeps a folder whose placeholder is excluded.
                let is_placeholder =
                    [".gitignore", ".gitkeep", ".keep"].contains(&file_name(&path));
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
            } else if self.is_used(&path)
                || self
                    .read
                    .iter()
                    .chain(&self.recipe)
                    .any(|inner| inner.starts_with(&path))
            {
                ensure!(
                    path.join(".git").exists(),
                    "the submodule {} is not checked out: run `git submodule update --init --recursive` in {}, or list it in .dockerignore. For a Git URL, clone it first",
                    self.relative(&path).display(),
                    quoted(&self.root.to_string_lossy())
                );
                if self.read_checkout(&path, edited)? != id {
                    self.uncommitted.insert(path);
                }
            }
        }
        let status = [
            "status",
            "--porcelain",
            "-z",
            "--untracked-files=all",
            "--no-renames",
            "--ignore-submodules",
        ];
        let printed = git::elsewhere(dir, &status)?;
        edited.extend(
            printed
                .split('\0')
                .filter_map(|entry| Some(dir.join(entry.get(3..)?))),
        );
        Ok(commit)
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

    fn is_withheld(&self, edited: &Path) -> bool {
        let text = read_text(edited).unwrap_or_default();
        let is_public =
            self.committed.contains_key(edited) && is_public_env_file(edited, text.as_bytes());
        is_credential(self.relative(edited), text.as_bytes()) && !is_public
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

    /// The committed files that may hold credentials, unless the `stored` tree has them unchanged.
    pub(crate) fn new_credentials(
        &self,
        cluster: &Path,
        stored: &GitContext,
    ) -> Result<Vec<String>> {
        let target = Repository::discover(cluster)?;
        let known = stored
            .stored_tree()
            .and_then(|id| target.find_tree(id.parse().ok()?).ok());
        let mut found = Vec::new();
        for (path, file) in &self.committed {
            let shown = self.relative(path);
            let before = known.as_ref().and_then(|tree| tree.get_path(shown).ok());
            if file.mode == LINK || before.is_some_and(|entry| entry.id() == file.id) {
                continue;
            }
            let blob = self.repositories[file.repository].find_blob(file.id)?;
            if blob.size() > 0 && self.is_exposed(path, blob.content()) {
                found.push(shown.display().to_string());
            }
        }
        Ok(found)
    }

    /// Returns the context for the stack. `exposed` gets the stored files that may hold credentials.
    pub(crate) fn store(
        &self,
        cluster: &Path,
        exposed: &mut BTreeSet<String>,
    ) -> Result<GitContext> {
        self.refuse_oversize()?;
        let (target, mut index) = (Repository::discover(cluster)?, Index::new()?);
        let mut has_credentials = false;
        let mut add = |path: &Path, mode, bytes: &[u8]| {
            index.add(&index_entry(self.relative(path), mode, target.blob(bytes)?))
        };
        for (path, file) in self
            .committed
            .iter()
            .filter(|(path, _)| !self.uncommitted.contains(*path))
        {
            let (blob, shown) = (
                self.repositories[file.repository].find_blob(file.id)?,
                self.relative(path),
            );
            let bytes = blob.content();
            if self.is_exposed(path, bytes) {
                has_credentials = true;
                exposed.insert(shown.display().to_string());
            }
            if bytes.starts_with(LFS_POINTER) {
                let content = fs::read(path)?;
                ensure!(
                    !content.starts_with(LFS_POINTER),
                    "{} is in Git LFS: install git-lfs, and run `git lfs pull`",
                    shown.display()
                );
                add(path, file.mode, &content)?;
            } else {
                add(path, file.mode, bytes)?;
            }
        }
        for path in &self.uncommitted {
            if let Ok(to) = path.read_link() {
                add(path, LINK, to.as_os_str().as_bytes())?;
            } else if path.is_file() {
                let is_program = path.metadata()?.permissions().mode() & 0o100 != 0;
                add(
                    path,
                    if is_program { PROGRAM } else { FILE },
                    &fs::read(path)?,
                )?;
            }
        }
        let checkout = self
            .repositories
            .first()
            .filter(|_| self.uncommitted.is_empty());
        let commit = checkout
            .map(|checkout| checkout.refname_to_id("HEAD"))
            .transpose()?;
        let tree = index.write_tree_to(&target)?;
        if has_credentials {
            source_branch::mark_exposed(&target, tree)?;
        }
        Ok(GitContext {
            url: format!("{STORED_TREE}{tree}"),
            revision: commit.map(|id| id.to_string()).unwrap_or_default(),
            folder: self.relative(&self.context).display().to_string(),
        })
    }

    fn is_exposed(&self, path: &Path, bytes: &[u8]) -> bool {
        (self.repeats_secrets(path, bytes) || is_credential(self.relative(path), bytes))
            && !is_public_env_file(path, bytes)
    }

    /// Whether the file has in plain text what the stack has encrypted, or data.
    fn repeats_secrets(&self, path: &Path, bytes: &[u8]) -> bool {
        match is_yaml(file_name(path)) {
            true => {
                self.is_private(path) && is_match(LITERAL_PASSWORD, &String::from_utf8_lossy(bytes))
            }
            false => self.is_private(path) && !bytes.is_empty(),
        }
    }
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
