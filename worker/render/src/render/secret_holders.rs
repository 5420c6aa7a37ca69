//! Finds the nodes whose release depends on a secret, by rendering with another value for it.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::collect::CollectMap as _;
use windlass_model::encrypted_secrets::{self, public_path_of};
use windlass_model::ids::{Digest, NodeName};
use windlass_model::secrets::{STAND_IN_SECRET, SecretText};

use super::{Inputs, RenderCache, render};

/// For each secret of the repository. Where rendering fails, every node counts.
pub fn secret_holders(inputs: Inputs<'_>) -> BTreeMap<String, BTreeSet<NodeName>> {
    let mut cache = RenderCache::default();
    let mut digests = |inputs: Inputs<'_>| -> BTreeMap<NodeName, Digest> {
        let bundle = render(inputs, &mut cache).bundle;
        let releases = bundle.into_iter().flat_map(|bundle| bundle.releases);
        releases
            .map(|(node, it)| (node, it.meta.digest))
            .collect_map()
    };
    let usual = digests(inputs);
    let holders = encrypted_secrets::all(inputs.snapshot).map(|secret| {
        let (mut snapshot, mut materials) = (inputs.snapshot.clone(), inputs.materials.clone());
        // Its public half then gets a stand-in, too.
        snapshot.entries.remove(&public_path_of(secret.name));
        let other = SecretText::new(&STAND_IN_SECRET.replacen('d', "e", 1));
        materials.secrets.insert(secret.name.to_owned(), other);
        let changed = digests(Inputs {
            snapshot: &snapshot,
            materials: &materials,
            ..inputs
        });
        let nodes = inputs.model.nodes.keys();
        let holders =
            nodes.filter(|it| !usual.contains_key(*it) || usual.get(*it) != changed.get(*it));
        (secret.name.to_owned(), holders.cloned().collect())
    });
    holders.collect_map()
}
