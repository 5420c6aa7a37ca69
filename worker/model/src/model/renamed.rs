//! Finds nodes that have another name in another commit. The host key that their files pin
//! identifies them.

use std::collections::{BTreeMap, BTreeSet};

use super::{Defined, Model, Node};
use crate::collect::CollectMap as _;
use crate::ids::NodeName;

type Found<'a> = Vec<(&'a NodeName, &'a Defined<Node>)>;

impl Model {
    /// Old name → the name in `new`. A key that several nodes share identifies none of them.
    pub fn renamed_in(&self, new: &Self) -> BTreeMap<NodeName, NodeName> {
        let (removed, added) = (self.only_here(new), new.only_here(self));
        let renamed = removed.iter().filter_map(|(old, node)| {
            let (name, node) = alone_with_its_key(node, &added)?;
            let (back, _) = alone_with_its_key(node, &removed)?;
            (back == *old).then(|| ((*old).clone(), name.clone()))
        });
        renamed.collect_map()
    }

    fn only_here(&self, other: &Self) -> Found<'_> {
        let nodes = self.nodes.iter();
        nodes
            .filter(|(name, _)| !other.nodes.contains_key(*name))
            .collect()
    }
}

fn alone_with_its_key<'a>(
    node: &Node,
    others: &Found<'a>,
) -> Option<(&'a NodeName, &'a Defined<Node>)> {
    // The text after a key is a comment.
    let key = |text: &str| text.split_whitespace().nth(1).map(str::to_owned);
    let own: Vec<_> = node.ssh.host_keys.iter().map(|at| key(at)).collect();
    let is_same = |other: &Node| {
        let mut keys = other.ssh.host_keys.iter().map(|at| key(at));
        keys.any(|key| key.is_some() && own.contains(&key))
    };
    let mut same = others.iter().filter(|(_, other)| is_same(other));
    let first = same.next().copied();
    first.filter(|_| same.next().is_none())
}

/// A node's host keys without their comments.
pub fn host_keys(node: &Node) -> BTreeSet<&str> {
    let keys = node.ssh.host_keys.iter();
    keys.filter_map(|key| key.split_whitespace().nth(1))
        .collect()
}
