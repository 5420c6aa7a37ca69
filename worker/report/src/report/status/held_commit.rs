//! Tells which nodes hold what a commit gives. A node whose files did not change with the newest
//! commit still names an older one, and is up to date all the same.

use std::collections::{BTreeMap, BTreeSet};

use windlass_engine::observed::Observed;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{Digest, NodeName, NodePath};
use windlass_model::release::{Bundle, FileMeta, ReleaseMeta};

use crate::report::commands::of_nodes;

/// The newest commit that nodes hold.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HeldCommit {
    pub commit: String,
    /// Empty where it is not known.
    pub subject: String,
    /// Those that hold what it gives.
    pub nodes: BTreeSet<NodeName>,
    /// When it was rolled out, as people read it.
    pub since: Option<String>,
}

/// The nodes that hold what this bundle has for them. `None` where that cannot be told: without all
/// secrets and certificates a commit may give other files than it gave where it was rolled.
pub fn holders(bundle: &Bundle, observed: &Observed) -> Option<BTreeSet<NodeName>> {
    let is_whole = bundle.incomplete.is_empty() && bundle.pending.is_empty();
    let held = of_nodes(observed);
    let has_same = |node: &NodeName, held: &ReleaseMeta| {
        let given = bundle.releases.get(node);
        given.is_some_and(|given| is_same(held, &given.meta, is_whole))
    };
    let (named, others): (Vec<_>, Vec<_>) = held
        .into_iter()
        .partition(|(_, held)| held.commit == bundle.commit);
    // Where not even these come out the same, a difference says nothing.
    let is_reliable = is_whole && named.iter().all(|(node, held)| has_same(node, held));
    let (same, different): (Vec<_>, Vec<_>) = others
        .into_iter()
        .partition(|(node, held)| has_same(node, held));
    let nodes = named.into_iter().chain(same);
    (different.is_empty() || is_reliable).then(|| nodes.map(|(node, _)| node.clone()).collect())
}

fn is_same(held: &ReleaseMeta, given: &ReleaseMeta, with_secrets: bool) -> bool {
    let files = |release: &ReleaseMeta| -> BTreeMap<NodePath, (Digest, String, String)> {
        let files = release.files.iter();
        let compared = files.filter(|(_, file)| with_secrets || !file.secret);
        let entry = |(path, file): (&NodePath, &FileMeta)| {
            let content = (file.digest, file.mode.clone(), file.owner.clone());
            (path.clone(), content)
        };
        compared.map(entry).collect_map()
    };
    held.digest == given.digest || files(held) == files(given)
}

#[cfg(test)]
mod tests {
    use windlass_engine::observed::NodeObservation;
    use windlass_engine::plan::fixtures::{bundle, node, path, release, state};
    use windlass_model::codes::plan::LOCKED;
    use windlass_model::finding::Finding;
    use windlass_model::release::Release;

    use super::*;

    const OLD: &str = "1111111111111111111111111111111111111111";
    const NEW: &str = "2222222222222222222222222222222222222222";

    fn made(name: &str, commit: &str, text: &str, secret: &str) -> Release {
        let files = [("/etc/text", "app", text), ("/etc/key", "app", secret)];
        let mut release = release(name, commit, &files, Vec::new(), Vec::new());
        if let Some(file) = release.meta.files.get_mut(&path("/etc/key")) {
            file.secret = true;
        }
        release
    }

    #[test]
    fn a_node_whose_files_did_not_change_holds_the_newest_commit() {
        let held = [
            made("changed", NEW, "new", "key"),
            made("same", OLD, "own", "key"),
            made("behind", OLD, "old", "key"),
        ];
        let seen = held.iter().map(|release| {
            let state = NodeObservation::State(Box::new(state(Some(release))));
            (release.meta.node.clone(), state)
        });
        let mut observed = Observed {
            nodes: seen.collect(),
            ..Observed::default()
        };
        let given = |key: &str| {
            let texts = [("changed", "new"), ("same", "own"), ("behind", "new")];
            let releases = texts.map(|(name, text)| made(name, NEW, text, key));
            bundle(NEW, releases.to_vec())
        };
        let both = BTreeSet::from([node("changed"), node("same")]);
        assert_eq!(holders(&given("key"), &observed), Some(both.clone()));
        let mut without_keys = given("stand-in");
        without_keys.incomplete = vec![Finding::error(LOCKED, "a secret is missing")];
        assert_eq!(holders(&without_keys, &observed), None);
        observed.nodes.remove(&node("behind"));
        assert_eq!(holders(&without_keys, &observed), Some(both));
    }
}
