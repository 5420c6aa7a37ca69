//! Names the files of a roll: a commit, with some areas taken from earlier commits. An area is the
//! folder of a stack or component, with its last `/`, or any other file.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use windlass_model::model::revocations;
use windlass_model::pin::CLUSTER;
use windlass_model::release::ReleaseMeta;
use windlass_model::snapshot::Snapshot;
use windlass_model::stored::{Extensible as _, Extension};

/// For each area, the commit that has the version in use, or that lacks the area.
pub type EarlierFiles = BTreeMap<String, String>;

/// A release carries it if anything was left out.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RolledFiles {
    pub commit: String,
    pub earlier: EarlierFiles,
}

impl Extension for RolledFiles {
    const NAME: &'static str = "rolled-files";
    const VERSION: u32 = 1;
    const REQUIRED: bool = false;
}

impl RolledFiles {
    pub fn whole(commit: &str) -> Self {
        Self {
            commit: commit.to_owned(),
            earlier: EarlierFiles::new(),
        }
    }

    pub fn of_release(release: &ReleaseMeta) -> Self {
        let stored = release.extension().unwrap_or_default();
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

pub fn stack_of(path: &str) -> Option<&str> {
    Some(path.strip_prefix("stacks/")?.split_once('/')?.0)
}

/// Whether a file can change a release. The README and Git's own files cannot.
pub(super) fn is_definition(path: &str) -> bool {
    !path.starts_with('.') && !path.starts_with("docs/") && path != "README.md"
}

/// The stack that a file belongs to, or is named after.
pub(super) fn application_of<'a>(path: &'a str, stacks: &'a BTreeSet<String>) -> Option<&'a str> {
    let (folder, file) = path.split_once('/')?;
    if !["databases", "forwards", "secrets", "sites"].contains(&folder) {
        return stack_of(path);
    }
    let name = file.replace(['_', '.'], "-");
    let mut names = stacks.iter().map(String::as_str);
    names.rfind(|stack| name.starts_with(&format!("{stack}-")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_belongs_to_the_stack_with_the_longest_fitting_name() {
        let stacks = ["shop", "shop-test"].map(str::to_owned).into();
        for (path, stack) in [
            ("stacks/wiki/app/a", Some("wiki")),
            ("sites/shop.yaml", Some("shop")),
            ("secrets/shop_db.age", Some("shop")),
            ("secrets/shop_test_db.age", Some("shop-test")),
            ("sites/shopping.yaml", None),
            ("nodes/shop.yaml", None),
        ] {
            assert_eq!(application_of(path, &stacks), stack, "{path}");
        }
    }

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
