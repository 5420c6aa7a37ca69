//! The example cluster with a few changes, for tests.

#![expect(clippy::unwrap_used, reason = "only tests use this")]

use std::sync::Arc;

use windlass_model::finding::Location;
use windlass_model::model::ports::Protocol;
use windlass_model::model::{Model, example, load};
use windlass_model::release::{Audience, OfferedPort};

use super::{PublicChange, Surface, between};

/// A file, a passage in it, and what takes its place. Without a passage, the whole file; without
/// either, the file goes.
pub type Edit<'a> = (&'a str, &'a str, &'a str);

pub fn model(edits: &[Edit<'_>]) -> Arc<Model> {
    let mut snapshot = example::snapshot();
    for (path, from, to) in edits {
        if from.is_empty() && to.is_empty() {
            assert!(snapshot.entries.remove(*path).is_some(), "no {path}");
            continue;
        }
        let old = snapshot.file(path).unwrap_or_default();
        let old = String::from_utf8(old.to_vec()).unwrap();
        assert!(old.contains(from), "{path} does not hold {from:?}");
        let new = match *from {
            "" => (*to).to_owned(),
            from => old.replacen(from, to, 1),
        };
        example::put(&mut snapshot, path, &new);
    }
    let loaded = load(&snapshot);
    let model = loaded.model;
    model.unwrap_or_else(|| panic!("{edits:#?}: {:#?}", loaded.findings))
}

/// Ports that everyone may connect to, on these nodes.
pub fn open(nodes: &[&str], first: u16, last: u16) -> Vec<OfferedPort> {
    let ports = nodes.iter().map(|node| OfferedPort {
        node: node.parse().unwrap(),
        component: "firewall".parse().unwrap(),
        protocol: Protocol::Tcp,
        first,
        last,
        on: None,
        to: Audience::Everyone,
        listens: true,
        at: Location::new("cluster.yaml", 38, 9),
    });
    ports.collect()
}

/// From the example with the first edits to the one with the second ones.
pub fn changes(base: &[Edit<'_>], result: &[Edit<'_>]) -> Vec<PublicChange> {
    let [base, result] = [base, result].map(|edits| Surface::new(&model(edits), &[]));
    between(Some(&base), &result)
}
