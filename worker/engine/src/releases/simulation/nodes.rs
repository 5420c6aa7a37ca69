//! Three nodes, of which one may be away.

use windlass_model::ids::Digest;
use windlass_model::release::RolledFiles;

use super::branch::Tree;
use crate::releases::{NodeReleases, PlannedTurns, ReleaseRecord};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Content {
    pub(super) tree: Tree,
    pub(super) certificate: u8,
}

impl Content {
    pub(super) fn digest(self) -> Digest {
        let ([a, b], [c, d]) = (self.tree.versions, self.tree.settings);
        Digest::of(&[a, b, c, d, self.tree.cluster, self.certificate])
    }
}

pub(super) struct Nodes {
    /// What the nodes report that answer, and what they run.
    pub(super) up: Vec<NodeReleases>,
    pub(super) contents: Vec<Content>,
    away: Option<(NodeReleases, Content)>,
    generation: u64,
}

impl Nodes {
    pub(super) fn new() -> Self {
        let node = |name: &str| NodeReleases {
            name: name.parse().unwrap(),
            release: Content::default().digest(),
            files: RolledFiles::whole("0"),
            generation: 1,
            rejected: None,
            record: None,
        };
        Self {
            up: ["vps1", "vps2", "vps3"].map(node).into(),
            contents: vec![Content::default(); 3],
            away: None,
            generation: 1,
        }
    }

    pub(super) fn leave(&mut self, index: usize) {
        self.come_back();
        self.away = Some((self.up.remove(index), self.contents.remove(index)));
    }

    pub(super) fn come_back(&mut self) {
        if let Some((node, content)) = self.away.take() {
            self.up.push(node);
            self.contents.push(content);
        }
    }

    pub(super) fn running(&self) -> Vec<RolledFiles> {
        self.up.iter().map(|node| node.files.clone()).collect()
    }

    pub(super) fn store(&mut self, record: &ReleaseRecord) {
        for node in &mut self.up {
            node.record = Some(record.clone());
        }
    }

    pub(super) fn plan(&self, target: Content) -> PlannedTurns {
        let bundle = target.digest();
        let outdated = self.up.iter().filter(|node| node.release != bundle);
        let mut turns = PlannedTurns {
            bundle,
            generation: 0,
            targets: outdated.map(|node| (node.name.clone(), bundle)).collect(),
        };
        if !turns.targets.is_empty() {
            turns.generation = self.generation + 1;
        }
        turns
    }

    /// Gives at most this many nodes their turn.
    pub(super) fn confirm(&mut self, target: Content, files: &RolledFiles, most: usize) {
        self.generation += 1;
        let all = self.up.iter_mut().zip(&mut self.contents);
        for (node, content) in all.filter(|(_, it)| **it != target).take(most) {
            *content = target;
            (node.release, node.files) = (target.digest(), files.clone());
            (node.generation, node.rejected) = (self.generation, None);
        }
    }

    pub(super) fn reject(&mut self, release: Digest, is_at_fault: bool) {
        self.generation += 1;
        for node in &mut self.up {
            node.rejected = is_at_fault.then_some((self.generation, release));
        }
    }

    /// As `windlass rollback` does. The nodes no longer report the earlier turn's generation.
    pub(super) fn undo(&mut self, content: Content, files: &RolledFiles) {
        self.contents.fill(content);
        for node in &mut self.up {
            node.rejected = Some((node.generation, node.release));
            (node.release, node.files, node.generation) = (content.digest(), files.clone(), 0);
        }
    }
}
