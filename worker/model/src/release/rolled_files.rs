//! Names the files of a roll: a commit, with some areas taken from earlier commits. An area is the
//! folder of a stack or component, with its last `/`, or any other file.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::ReleaseMeta;
use crate::model::revocations;
use crate::pin::CLUSTER;
use crate::snapshot::Snapshot;

/// For each area, the commit that has the version in use, or that lacks the area.
pub type EarlierFiles = BTreeMap<String, String>;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolledFiles {
    pub commit: String,
    pub earlier: EarlierFiles,
}

impl RolledFiles {
    pub fn whole(commit: &str) -> Self {
        Self {
            commit: commit.to_owned(),
            earlier: EarlierFiles::new(),
        }
    }

    pub fn of_release(release: &ReleaseMeta) -> Self {
        let stored = release.rolled_files.clone();
        stored.unwrap_or_else(|| Self::whole(&release.commit))
    }

    /// The commit that this file or area is read from.
    pub fn origin(&self, path: &str) -> &str {
        self.earlier.get(area_of(path)).unwrap_or(&self.commit)
    }

    /// Replaces the earlier areas in the commit's snapshot.
    pub fn compose<E>(
        &self,
        mut snapshot: Snapshot,
        read: impl Fn(&str) -> Result<Snapshot, E>,
    ) -> Result<Snapshot, E> {
        for commit in BTreeSet::from_iter(self.earlier.values()) {
            let areas = Vec::from_iter(self.earlier.iter().filter(|(_, from)| *from == commit));
            let is_taken = |path: &str| areas.iter().any(|(area, _)| is_within(path, area));
            let earlier = read(commit)?.entries.into_iter();
            snapshot.entries.retain(|path, _| !is_taken(path));
            snapshot
                .entries
                .extend(earlier.filter(|(path, _)| is_taken(path)));
        }
        Ok(snapshot)
    }
}

pub fn area_of(path: &str) -> &str {
    // With an earlier cluster.yaml, the record would look like a readmission of its keys.
    if path == revocations::FILE {
        return CLUSTER;
    }
    let inside = ["stacks/", "components/"]
        .into_iter()
        .find_map(|folder| Some(path.strip_prefix(folder)?.split_once('/')?.1));
    &path[..path.len() - inside.map_or(0, str::len)]
}

fn is_within(path: &str, area: &str) -> bool {
    path == area || area_of(path) == area || area.ends_with('/') && path.starts_with(area)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_record_of_revocations_is_left_out_with_the_cluster_s_file() {
        let files = RolledFiles {
            commit: "new".to_owned(),
            earlier: [(CLUSTER.to_owned(), "old".to_owned())].into(),
        };
        let new = Snapshot::of_texts("new", [(revocations::FILE, "2")]);
        let composed = files.compose(new, |commit| Ok::<_, ()>(Snapshot::of_texts(commit, [])));
        assert_eq!(composed, Ok(Snapshot::of_texts("new", [])));
    }

    #[test]
    fn an_earlier_folder_replaces_all_files_of_its_stack_and_no_other() {
        let old = [("stacks/a/gone", "1"), ("stacks/ab/x", "1")];
        let new = [
            ("stacks/a/new", "2"),
            ("stacks/ab/x", "2"),
            ("sites/a", "2"),
        ];
        let areas = ["stacks/a/new", "sites/a"].map(|it| (area_of(it).into(), "old".into()));
        let files = RolledFiles {
            commit: "new".to_owned(),
            earlier: areas.into(),
        };
        let read = |commit: &str| Ok::<_, ()>(Snapshot::of_texts(commit, old));
        assert_eq!(
            files.compose(Snapshot::of_texts("new", new), read),
            Ok(Snapshot::of_texts("new", [old[0], new[1]]))
        );
    }
}
