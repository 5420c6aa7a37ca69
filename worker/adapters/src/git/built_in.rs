//! Gives the readers of snapshots the components that the program contains. Their released
//! signatures have no argument for that, so the crate that embeds the files registers them when the
//! program is linked. Without a registration, every pin is refused as unknown.

use windlass_model::pin::EXPANSION_FILE;
use windlass_model::snapshot::Snapshot;
use windlass_report::preview::built_in::BuiltInUpdate;

pub trait BuiltInComponents: Sync {
    /// Adds the files of the pinned components, if the program has their release.
    fn expand(&self, snapshot: &mut Snapshot);

    /// The part of a change that only adds, removes or updates built-in components.
    fn update_between(&self, old: &Snapshot, new: &Snapshot) -> Option<BuiltInUpdate>;
}

pub struct BuiltInRegistration(pub fn() -> &'static dyn BuiltInComponents);

inventory::collect!(BuiltInRegistration);

fn registered() -> Option<&'static dyn BuiltInComponents> {
    let registration = inventory::iter::<BuiltInRegistration>.into_iter().next()?;
    Some(registration.0())
}

/// A repository's files, with those of its pinned components.
pub fn expanded(mut snapshot: Snapshot) -> Snapshot {
    // A crafted tree can have any path.
    snapshot.entries.remove(EXPANSION_FILE);
    if let Some(components) = registered() {
        components.expand(&mut snapshot);
    }
    snapshot
}

pub fn update_between(old: &Snapshot, new: &Snapshot) -> Option<BuiltInUpdate> {
    registered()?.update_between(old, new)
}
