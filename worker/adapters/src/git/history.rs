//! The mirror's history, as the choice of releases reads it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use git2::{Commit, Oid, Repository, Sort};
use windlass_engine::releases::{BranchHistory, RENEWAL_TRAILER, stack_of};
use windlass_model::release::area_of;
use windlass_model::snapshot::Snapshot;

use super::mirror::{BranchMove, Mirror};

/// More commits than this are not told apart, and so stand or fall together.
const MOST_COMMITS: usize = 1000;

pub struct MirrorHistory<'a> {
    mirror: &'a Mirror,
    snapshots: RefCell<BTreeMap<String, Option<Rc<Snapshot>>>>,
}

impl<'a> MirrorHistory<'a> {
    pub(super) fn new(mirror: &'a Mirror) -> Self {
        let snapshots = RefCell::default();
        Self { mirror, snapshots }
    }

    /// Adds files that no commit has, such as a pull request's merge.
    pub fn add(&self, name: &str, snapshot: Snapshot) {
        let mut snapshots = self.snapshots.borrow_mut();
        snapshots.insert(name.to_owned(), Some(Rc::new(snapshot)));
    }

    pub fn snapshot(&self, commit: &str) -> Option<Rc<Snapshot>> {
        let read = || self.mirror.snapshot(commit).ok().map(Rc::new);
        let mut snapshots = self.snapshots.borrow_mut();
        let entry = snapshots.entry(commit.to_owned());
        entry.or_insert_with(read).clone()
    }

    /// The areas in which a commit differs from its first parent.
    pub fn own_areas(&self, commit: &str) -> Option<BTreeSet<String>> {
        let repository = self.mirror.open().ok()?;
        let commit = repository.find_commit(Oid::from_str(commit).ok()?).ok()?;
        self.areas(&repository, &commit)
    }

    pub fn parent(&self, commit: &str) -> Option<String> {
        self.read(commit, |it| Some(it.parent_id(0).ok()?.to_string()))
    }

    fn read<T>(&self, commit: &str, read: impl FnOnce(&Commit<'_>) -> Option<T>) -> Option<T> {
        let repository = self.mirror.open().ok()?;
        let commit = repository.find_commit(Oid::from_str(commit).ok()?).ok()?;
        read(&commit)
    }

    fn areas(&self, repository: &Repository, commit: &Commit<'_>) -> Option<BTreeSet<String>> {
        let parent = commit.parent(0).and_then(|parent| parent.tree()).ok();
        let diff = repository.diff_tree_to_tree(parent.as_ref(), Some(&commit.tree().ok()?), None);
        let (diff, folder) = (diff.ok()?, self.mirror.folder().trim_matches('/'));
        let areas = diff.deltas().filter_map(|delta| {
            let path = delta.new_file().path()?.strip_prefix(folder).ok()?;
            Some(area_of(path.to_str()?).to_owned())
        });
        Some(areas.collect())
    }

    fn walk(&self, from: &str, to: &str) -> Option<Vec<(String, BTreeSet<String>)>> {
        let repository = self.mirror.open().ok()?;
        let mut walk = repository.revwalk().ok()?;
        walk.set_sorting(Sort::TOPOLOGICAL | Sort::REVERSE).ok()?;
        walk.push_range(&format!("{from}..{to}")).ok()?;
        let mut commits = Vec::new();
        for id in walk {
            let commit = repository.find_commit(id.ok()?).ok()?;
            if commits.len() == MOST_COMMITS {
                return None;
            }
            if commit.parent_count() < 2 {
                commits.push((commit.id().to_string(), self.areas(&repository, &commit)?));
            }
        }
        Some(commits)
    }
}

impl BranchHistory for MirrorHistory<'_> {
    /// Compares snapshots, because only they have the pinned components.
    fn changed(&self, one: &str, other: &str) -> Option<BTreeSet<String>> {
        let (one, other) = (self.snapshot(one)?, self.snapshot(other)?);
        let paths = one.entries.keys().chain(other.entries.keys());
        let changed = paths.filter(|path| one.entries.get(*path) != other.entries.get(*path));
        Some(changed.map(|path| area_of(path).to_owned()).collect())
    }

    fn commits(&self, from: &str, to: &str) -> Vec<(String, BTreeSet<String>)> {
        self.walk(from, to).unwrap_or_default()
    }

    fn contains(&self, newer: &str, older: &str) -> bool {
        let step = self.mirror.step(older, newer);
        step.is_ok_and(|step| step != BranchMove::Rewound)
    }

    fn stacks(&self, commit: &str) -> BTreeSet<String> {
        let snapshot = self.snapshot(commit).unwrap_or_default();
        let stacks = snapshot.entries.keys().filter_map(|path| stack_of(path));
        stacks.map(str::to_owned).collect()
    }

    fn is_trusted(&self, commit: &str) -> bool {
        self.mirror.verify(commit).is_ok()
    }

    fn is_renewal(&self, commit: &str) -> bool {
        let message =
            |it: &Commit<'_>| Some(String::from_utf8_lossy(it.message_bytes()).into_owned());
        let message = self.read(commit, message).unwrap_or_default();
        message.contains(&format!("\n{RENEWAL_TRAILER}: "))
    }
}
