//! Reads what commits have of one application, mostly from the ids in their trees.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use git2::{Oid, Repository, Tree};
use windlass_engine::releases::{AppFiles, AppVersion, NAMED_FOLDERS, application_of};
use windlass_model::ids::Digest;
use windlass_model::release::RolledFiles;

use super::mirror::{Mirror, find};
use super::{GitError, app_version, checkout, credit, libgit2, tree};

/// So many earlier commits are searched for the one that has changed the application.
const SEARCHED_COMMITS: usize = 200;

/// The application's stack and files, each with the id of its content.
type Areas = BTreeMap<String, Oid>;

pub struct AppReader {
    repository: Repository,
    /// The cluster's folder in the repository.
    folder: PathBuf,
    name: String,
    /// By commit.
    areas: BTreeMap<Oid, Areas>,
    /// By commit: the one that has last changed the application.
    last_changes: BTreeMap<Oid, Oid>,
    /// By the id of the stack's folder.
    versions: BTreeMap<Oid, Option<AppVersion>>,
}

impl AppReader {
    pub fn of_checkout(dir: &Path, name: &str) -> Result<Self, GitError> {
        let (repository, folder) = checkout::repository_and_folder(dir)?;
        Ok(Self::new(repository, &folder, name))
    }

    pub(super) fn of_mirror(mirror: &Mirror, name: &str) -> Result<Self, GitError> {
        libgit2::apply();
        Ok(Self::new(mirror.open()?, mirror.folder(), name))
    }

    fn new(repository: Repository, folder: &str, name: &str) -> Self {
        Self {
            repository,
            folder: folder.trim_matches('/').into(),
            name: name.to_owned(),
            areas: BTreeMap::new(),
            last_changes: BTreeMap::new(),
            versions: BTreeMap::new(),
        }
    }

    /// `None` if a commit is missing, or has no such application.
    pub fn files(&mut self, rolled: &RolledFiles) -> Option<AppFiles> {
        let stack = format!("stacks/{}/", self.name);
        let areas = self.rolled_areas(rolled)?;
        let version = self.version(*areas.get(&stack)?)?;
        let mut origins = [&rolled.commit].into_iter().chain(rolled.earlier.values());
        let whole = origins.find(|it| self.areas_of(it).as_ref() == Some(&areas));
        let origin = whole.map_or_else(|| rolled.origin(&stack), String::as_str);
        let change = self.last_change(Oid::from_str(origin).ok()?);
        let change = self.repository.find_commit(change).ok()?;
        let root = self.root(Oid::from_str(&rolled.commit).ok()?)?;
        let parts = areas.iter();
        Some(AppFiles {
            digest: Digest::of_parts(parts.flat_map(|(path, id)| [path.as_bytes(), id.as_bytes()])),
            registries: root.get_name("registries").map(|it| it.id().to_string()),
            version,
            commit: change.id().to_string(),
            subject: tree::subject(&change),
            author: credit::author(&change),
        })
    }

    /// Whether the repository has all commits of these files.
    pub fn has_commits(&mut self, rolled: &RolledFiles) -> bool {
        self.rolled_areas(rolled).is_some()
    }

    /// Whether one of these areas belongs to the application in this commit.
    pub fn has_any(&mut self, commit: &str, areas: &BTreeSet<String>) -> bool {
        let own = self.areas_of(commit).unwrap_or_default();
        own.keys().any(|area| areas.contains(area))
    }

    /// The changes that lead from `base` to the commit, the oldest first.
    pub fn changes_since(&mut self, commit: &str, base: &AppFiles) -> Vec<AppFiles> {
        let is_later = |it: &AppFiles| it.digest != base.digest && it.commit != base.commit;
        let mut changes = Vec::from_iter(self.changes(commit).take_while(is_later));
        changes.reverse();
        changes
    }

    /// Whether this commit or an earlier one has that version.
    pub fn has_had(&mut self, commit: &str, version: &AppVersion) -> bool {
        self.changes(commit).any(|it| it.version.is_like(version))
    }

    /// The application after each of its changes up to this commit, the newest first.
    fn changes(&mut self, commit: &str) -> impl Iterator<Item = AppFiles> {
        let mut next = Some(commit.to_owned());
        let changes = std::iter::from_fn(move || {
            let files = self.files(&RolledFiles::whole(&next.take()?))?;
            let change = find(&self.repository, &files.commit).ok()?;
            next = change.parent_id(0).ok().map(|id| id.to_string());
            Some(files)
        });
        changes.take(SEARCHED_COMMITS)
    }

    fn rolled_areas(&mut self, rolled: &RolledFiles) -> Option<Areas> {
        let mut areas = self.areas_of(&rolled.commit)?;
        for (area, origin) in &rolled.earlier {
            areas.remove(area);
            areas.extend(self.areas_of(origin)?.remove_entry(area));
        }
        Some(areas)
    }

    fn areas_of(&mut self, commit: &str) -> Option<Areas> {
        let id = find(&self.repository, commit).ok()?.id();
        self.areas(id)
    }

    fn areas(&mut self, commit: Oid) -> Option<Areas> {
        if let Some(known) = self.areas.get(&commit) {
            return Some(known.clone());
        }
        let areas = self.read_areas(commit)?;
        self.areas.insert(commit, areas.clone());
        Some(areas)
    }

    fn read_areas(&self, commit: Oid) -> Option<Areas> {
        let root = self.root(commit)?;
        let entries = |folder: &str| {
            let id = root.get_name(folder).map(|it| it.id());
            let tree = id.and_then(|id| self.repository.find_tree(id).ok());
            tree.as_ref().map(app_version::entries).unwrap_or_default()
        };
        let stacks = entries("stacks");
        let names = BTreeSet::from_iter(stacks.keys().cloned());
        let (own, mut areas) = (BTreeSet::from([self.name.clone()]), Areas::new());
        if let Some(id) = stacks.get(&self.name) {
            areas.insert(format!("stacks/{}/", self.name), *id);
        }
        for folder in NAMED_FOLDERS {
            for (file, id) in entries(folder) {
                let path = format!("{folder}/{file}");
                // The first test spares most files the comparison with every stack.
                if application_of(&path, &own).is_some()
                    && application_of(&path, &names) == Some(self.name.as_str())
                {
                    areas.insert(path, id);
                }
            }
        }
        Some(areas)
    }

    fn root(&self, commit: Oid) -> Option<Tree<'_>> {
        let tree = self.repository.find_commit(commit).ok()?.tree().ok()?;
        if self.folder.as_os_str().is_empty() {
            return Some(tree);
        }
        let id = tree.get_path(&self.folder).ok()?.id();
        self.repository.find_tree(id).ok()
    }

    fn version(&mut self, stack: Oid) -> Option<AppVersion> {
        let read = || app_version::read(&self.repository, stack);
        self.versions.entry(stack).or_insert_with(read).clone()
    }

    /// Follows the parent that has the same files, so that a merge is not taken for the change.
    fn last_change(&mut self, start: Oid) -> Oid {
        let (own, mut commit) = (self.areas(start), start);
        for _ in 0..SEARCHED_COMMITS {
            if let Some(known) = self.last_changes.get(&commit) {
                commit = *known;
                break;
            }
            let found = self.repository.find_commit(commit);
            let parents = found.map(|it| Vec::from_iter(it.parent_ids()));
            let mut parents = parents.unwrap_or_default().into_iter();
            match parents.find(|parent| self.areas(*parent) == own) {
                Some(parent) => commit = parent,
                None => break,
            }
        }
        self.last_changes.insert(start, commit);
        commit
    }
}
