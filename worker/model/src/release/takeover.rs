//! Decides what a machine is asked before it gets something new: whether files of others are in the
//! places of the release's own, and what its components would end.

use std::collections::BTreeMap;

use globset::{GlobBuilder, GlobMatcher};

use super::{Question, ReleaseMeta};
use crate::collect::CollectMap as _;
use crate::ids::{ComponentName, Digest, NodePath};

impl Question {
    /// Patterns were checked when the component was loaded.
    fn waited_for<'a>(&self, mut new: impl Iterator<Item = &'a NodePath>) -> bool {
        let globs = self.when.iter();
        let globs =
            globs.filter_map(|glob| GlobBuilder::new(glob).literal_separator(true).build().ok());
        let globs: Vec<GlobMatcher> = globs.map(|glob| glob.compile_matcher()).collect();
        new.any(|path| globs.iter().any(|glob| glob.is_match(path.as_str())))
    }
}

/// All that one node is asked.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Questions {
    /// Files that the previous release does not have: the digest of their content, and whether it
    /// is secret.
    pub files: BTreeMap<NodePath, (Digest, bool)>,
    pub commands: Vec<Question>,
}

impl Questions {
    pub fn changed(release: &ReleaseMeta, before: Option<&ReleaseMeta>) -> Self {
        let is_new = |path: &NodePath| before.is_none_or(|old| !old.files.contains_key(path));
        let files = release.files.iter().filter(|(path, _)| is_new(path));
        let files: BTreeMap<NodePath, (Digest, bool)> = files
            .map(|(path, file)| (path.clone(), (file.digest, file.secret)))
            .collect_map();
        let had = |name: &ComponentName| {
            before.is_some_and(|old| old.components.iter().any(|own| &own.name == name))
        };
        let is_due = |had: bool, question: &Question| !had || question.waited_for(files.keys());
        let commands = release.components.iter().flat_map(|own| {
            let had = had(&own.name);
            own.takeover.iter().filter(move |it| is_due(had, it))
        });
        Self {
            commands: commands.cloned().collect(),
            files,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.files.is_empty() && self.commands.is_empty()
    }
}
