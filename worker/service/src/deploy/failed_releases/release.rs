//! Decides what belongs to a failed release, and what tries it again. No I/O.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use windlass_adapters::git::earlier_files::EarlierFiles;
use windlass_adapters::queue::EventKind;
use windlass_adapters::store::reports::Report;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::OutcomeExt as _;
use windlass_model::release::{Bundle, ReleaseMeta};
use windlass_model::snapshot::Snapshot;

/// All changes of a roll that changed a stack and was rolled back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FailedRelease {
    pub(crate) report: Report,
    pub(super) files: EarlierFiles,
}

/// Which failed releases a roll tries again, although nothing of them has changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Retried {
    None,
    /// Those that wait, as for an image.
    Waiting,
    All,
}

impl Retried {
    /// A commit's own changes go first, so that nothing else can fail them.
    pub(super) fn of(trigger: &str, is_rolled_out: bool) -> Self {
        match trigger {
            _ if !is_rolled_out => Self::None,
            _ if trigger == EventKind::Asked.word() => Self::All,
            _ if trigger == EventKind::Sweep.word() => Self::Waiting,
            _ => Self::None,
        }
    }

    pub(super) fn includes(self, release: &FailedRelease) -> bool {
        self == Self::All || self == Self::Waiting && release.report.outcome.waits_for_action()
    }
}

pub(super) fn changed<'s>(one: &'s Snapshot, other: &'s Snapshot) -> BTreeSet<&'s String> {
    let paths = one.entries.keys().chain(other.entries.keys());
    paths
        .filter(|path| one.entries.get(*path) != other.entries.get(*path))
        .collect()
}

fn stack_of(path: &str) -> Option<&str> {
    Some(path.strip_prefix("stacks/")?.split_once('/')?.0)
}

impl FailedRelease {
    pub(crate) fn stacks(&self) -> BTreeSet<&str> {
        self.files
            .keys()
            .filter_map(|path| stack_of(path))
            .collect()
    }

    /// Its stacks, and its files that belong to none of them.
    pub(crate) fn subjects(&self) -> Vec<&str> {
        let stacks = self.stacks();
        let others = self
            .files
            .keys()
            .filter(|path| application_of(path, &stacks).is_none() && !path.starts_with('.'));
        stacks
            .iter()
            .copied()
            .chain(others.map(String::as_str))
            .collect()
    }

    /// Whether its stacks are as in this bundle on some node, unless no node that answers has them.
    pub(super) fn are_stacks_as_in(&self, bundle: &Bundle, observed: &Observed) -> bool {
        self.stacks().into_iter().all(|stack| {
            let folder = format!("/stacks/{stack}/");
            let digests = |release: &ReleaseMeta| {
                let files = release
                    .files
                    .iter()
                    .filter(|(path, _)| path.as_str().contains(&folder));
                Vec::from_iter(files.map(|(_, file)| file.digest))
            };
            let pairs = bundle.releases.iter().filter_map(|(node, release)| {
                Some((
                    digests(observed.state(node)?.current.as_ref()?),
                    digests(&release.meta),
                ))
            });
            let pairs = Vec::from_iter(
                pairs.filter(|(live, wanted)| !live.is_empty() || !wanted.is_empty()),
            );
            pairs.is_empty() || pairs.iter().any(|(live, wanted)| live == wanted)
        })
    }

    /// Whether `next` has all its files as they are live.
    pub(crate) fn is_absent(&self, live: &Snapshot, next: &Snapshot) -> bool {
        self.files
            .keys()
            .all(|path| live.entries.get(path) == next.entries.get(path))
    }

    /// Whether `now` may correct or revert it: one of its files has changed, or one of its applications'.
    pub(super) fn is_changed(&self, failed: &Snapshot, now: &Snapshot) -> bool {
        let own = self.stacks();
        let all = BTreeSet::from_iter(now.entries.keys().filter_map(|path| stack_of(path)));
        changed(failed, now).into_iter().any(|path| {
            self.files.contains_key(path)
                || path.starts_with("registries/")
                || application_of(path, &all).is_some_and(|name| own.contains(name))
        })
    }
}

/// The stack that a file belongs to, or is named after.
fn application_of<'a>(path: &'a str, stacks: &BTreeSet<&'a str>) -> Option<&'a str> {
    let (folder, file) = path.split_once('/')?;
    if !["databases", "forwards", "secrets", "sites"].contains(&folder) {
        return stack_of(path);
    }
    let name = file.replace(['_', '.'], "-");
    stacks
        .iter()
        .copied()
        .rfind(|stack| name.starts_with(&format!("{stack}-")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_belongs_to_the_stack_with_the_longest_fitting_name() {
        for (path, stack) in [
            ("stacks/wiki/app/a", Some("wiki")),
            ("sites/shop.yaml", Some("shop")),
            ("secrets/shop_db.age", Some("shop")),
            ("secrets/shop_test_db.age", Some("shop-test")),
            ("sites/shopping.yaml", None),
            ("nodes/shop.yaml", None),
        ] {
            assert_eq!(
                application_of(path, &["shop", "shop-test"].into()),
                stack,
                "{path}"
            );
        }
    }
}
