//! The components that the program contains, which complete the snapshot of a repository that pins
//! them.

use std::fmt::Debug;

use windlass_model::snapshot::Snapshot;
use windlass_report::preview::built_in::BuiltInUpdate;

pub trait BuiltInComponents: Debug + Send + Sync {
    /// Adds the files of the pinned components, if the program has their release.
    fn expanded(&self, snapshot: Snapshot) -> Snapshot;

    /// The part of a change that only adds, removes or updates built-in components.
    fn update_between(&self, old: &Snapshot, new: &Snapshot) -> Option<BuiltInUpdate>;
}
