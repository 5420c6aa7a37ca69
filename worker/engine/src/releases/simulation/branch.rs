//! The cluster's branch. A commit's id is its position.

use std::collections::BTreeSet;

use windlass_model::release::RolledFiles;

use crate::releases::BranchHistory;

pub(super) const APPS: [&str; 2] = ["shop", "wiki"];
pub(super) const FOLDERS: [&str; 2] = ["stacks/shop/", "stacks/wiki/"];
pub(super) const CLUSTER: &str = "cluster.yaml";

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Tree {
    pub(super) versions: [u8; 2],
    /// The owner changes both applications' settings in one commit.
    pub(super) settings: [u8; 2],
    pub(super) cluster: u8,
}

pub(super) struct Branch {
    pub(super) trees: Vec<Tree>,
    /// The followers' last commit for each application.
    pub(super) released: [Option<usize>; 2],
    pub(super) hides_commits: bool,
}

pub(super) fn position(commit: &str) -> usize {
    commit.parse().unwrap()
}

impl Branch {
    pub(super) fn head(&self) -> usize {
        self.trees.len() - 1
    }

    pub(super) fn tip(&self) -> Tree {
        self.trees[self.head()]
    }

    pub(super) fn has_had(&self, app: usize, version: u8) -> bool {
        self.trees.iter().any(|tree| tree.versions[app] == version)
    }

    /// The version that `app rollback` chooses in a checkout at this commit.
    pub(super) fn previous(&self, app: usize, commit: usize) -> Option<u8> {
        let mut versions = self.trees[..commit].iter().map(|tree| tree.versions[app]);
        versions.rfind(|version| *version < self.trees[commit].versions[app])
    }

    pub(super) fn compose(&self, files: &RolledFiles) -> Tree {
        let of = |area| self.trees[position(files.origin(area))];
        let [shop, wiki] = FOLDERS.map(of);
        Tree {
            versions: [shop.versions[0], wiki.versions[1]],
            settings: [shop.settings[0], wiki.settings[1]],
            cluster: of(CLUSTER).cluster,
        }
    }

    fn areas(&self, one: usize, other: usize) -> BTreeSet<String> {
        let (one, other, mut areas) = (self.trees[one], self.trees[other], BTreeSet::new());
        for (app, folder) in FOLDERS.into_iter().enumerate() {
            if (one.versions[app], one.settings[app]) != (other.versions[app], other.settings[app])
            {
                areas.insert(folder.to_owned());
            }
        }
        if one.cluster != other.cluster {
            areas.insert(CLUSTER.to_owned());
        }
        areas
    }
}

impl BranchHistory for Branch {
    fn changed(&self, one: &str, other: &str) -> Option<BTreeSet<String>> {
        Some(self.areas(position(one), position(other)))
    }

    fn commits(&self, from: &str, to: &str) -> Vec<(String, BTreeSet<String>)> {
        let ids = (position(from) + 1..=position(to)).filter(|_| !self.hides_commits);
        ids.map(|id| (id.to_string(), self.areas(id - 1, id)))
            .collect()
    }

    fn contains(&self, newer: &str, older: &str) -> bool {
        position(newer) >= position(older)
    }

    fn stacks(&self, _: &str) -> BTreeSet<String> {
        APPS.map(str::to_owned).into()
    }

    fn is_trusted(&self, _: &str) -> bool {
        true
    }

    fn is_renewal(&self, _: &str) -> bool {
        false
    }
}
