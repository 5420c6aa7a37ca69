//! Finds the node on which a rollback runs a component's `once`. That action acts on the whole
//! cluster, so running it over the files of a node that is behind would downgrade the cluster.

use std::collections::BTreeMap;

use windlass_model::collect::CollectMap as _;
use windlass_model::fence::generation;
use windlass_model::ids::{ComponentName, Digest, NodeName, NodePath};
use windlass_model::release::ReleaseMeta;

use super::input::Input;
use crate::observed::NodeState;

type Digests<'a> = BTreeMap<&'a NodePath, Digest>;

/// A node that has the component, with the files that its `once` reads.
struct Holder<'a> {
    held: Digests<'a>,
    target: Digests<'a>,
    /// The generation of the roll that brought its release; 0 if an older agent confirmed that.
    roll: u64,
    confirmed_roll: u64,
}

pub(super) struct Holders<'a>(BTreeMap<&'a NodeName, Holder<'a>>);

impl<'a> Holders<'a> {
    pub(super) fn new(input: &Input<'a>, name: &ComponentName) -> Self {
        let digests = |release: &'a ReleaseMeta| -> Digests<'a> {
            let files = release.once_files(name).into_iter();
            files.map(|(path, file)| (path, file.digest)).collect_map()
        };
        let holder = |node: &NodeName, target: &'a ReleaseMeta| {
            let state: &'a NodeState = input.observed.state(node)?;
            state.component(name)?;
            Some(Holder {
                held: digests(state.current.as_ref()?),
                target: digests(target),
                roll: generation(input.release_fences.get(node).copied().unwrap_or(0)),
                confirmed_roll: state.confirmed_fence().map_or(0, generation),
            })
        };
        let releases = input.bundle.releases.iter();
        Self(
            releases
                .filter_map(|(node, release)| Some((node, holder(node, &release.meta)?)))
                .collect_map(),
        )
    }

    /// Higher is newer. Where the nodes have not recorded their rolls, the majority counts.
    fn rank(&self, holder: &Holder<'_>) -> (u64, usize, u64) {
        let alike = self.0.values().filter(|other| other.held == holder.held);
        (holder.roll, alike.count(), holder.confirmed_roll)
    }

    /// Whether a node with a newer release has another version of a file that both are to share.
    pub(super) fn is_behind(&self, node: &NodeName) -> bool {
        let Some(holder) = self.0.get(node) else {
            return true;
        };
        let rank = self.rank(holder);
        self.0.values().any(|other| {
            let mut paths = holder.held.keys().chain(other.held.keys());
            paths.any(|path| {
                holder.target.get(path) == other.target.get(path)
                    && holder.held.get(path) != other.held.get(path)
            }) && self.rank(other) > rank
        })
    }

    /// Of these nodes the first with the newest files. `None` if all are behind: then the roll only
    /// catches up, and the cluster keeps what the others have.
    pub(super) fn newest<'n>(&self, nodes: &'n [NodeName]) -> Option<&'n NodeName> {
        nodes
            .iter()
            .filter(|node| !self.is_behind(node))
            .min_by_key(|node| std::cmp::Reverse(self.0.get(*node).map(|holder| holder.roll)))
    }
}
