//! What the nodes have answered about their releases at one time, and how their record is replaced.

use std::collections::BTreeMap;

use anyhow::Result;
use futures_util::future::join_all;
use windlass_adapters::git::GitError;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::ports::NodeWriter;
use windlass_engine::observed::Observed;
use windlass_engine::releases::{NodeReleases, ReleaseRecord, ReleaseState, is_credible};
use windlass_engine::stored::{RECORD_NAME, node_releases, record_bytes, stored_record};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, Digest, NodeName};
use windlass_model::release::RolledFiles;

use super::notes;

pub(in crate::deploy) struct ReleaseReading {
    pub(super) nodes: Vec<NodeReleases>,
    pub(super) record: ReleaseRecord,
    /// The digest of each node's copy, so that a write replaces nothing newer.
    copies: BTreeMap<NodeName, Digest>,
}

impl ReleaseReading {
    pub(super) async fn of(
        observed: &Observed,
        fences: &BTreeMap<NodeName, u64>,
        source: &GitSource,
    ) -> Result<Self, GitError> {
        let nodes = node_releases(observed, fences);
        let record = match ReleaseRecord::newest(&nodes) {
            Some(newest) => {
                notes::delete(source);
                newest.clone()
            }
            None => notes::read(source, &nodes).await?.unwrap_or_default(),
        };
        let copies = observed.nodes.keys().filter_map(|name| {
            let bytes = stored_record(observed.state(name)?)?;
            Some((name.clone(), Digest::of(bytes)))
        });
        Ok(Self {
            copies: copies.collect_map(),
            nodes,
            record,
        })
    }

    pub(in crate::deploy) fn state(&self) -> ReleaseState {
        self.record.state(&self.nodes)
    }

    pub(in crate::deploy) fn running(&self) -> Vec<RolledFiles> {
        self.nodes
            .iter()
            .map(|node| self.record.files_of(node).clone())
            .collect()
    }

    /// Keeps what the nodes' commits lack, for the tasks that read those commits between rolls.
    pub(super) async fn cache_files(&self, source: &GitSource) -> Result<(), GitError> {
        let (running, live) = (self.running(), self.state().live);
        let mut all = running.clone();
        all.retain(|files| !files.earlier.is_empty());
        // A node that is behind may name the same commit.
        all.retain(|files| live.as_ref().is_none_or(|live| live.commit != files.commit));
        all.extend(live);
        all.retain(|files| source.known_files(&files.commit).as_ref() != Some(files));
        if !all.is_empty() {
            let credible = source.with_history(move |history| {
                all.retain(|files| is_credible(files, &running, history));
                all
            });
            credible.await?.iter().for_each(|it| source.cache_files(it));
        }
        Ok(())
    }

    /// Writes the record to the nodes that lack it. A failure stops no roll: at worst, a failed
    /// release is tried once more.
    pub(super) async fn store(&self, nodes: &impl NodeWriter) -> Result<()> {
        let (name, bytes): (ComponentName, _) = (RECORD_NAME.parse()?, record_bytes(&self.record)?);
        let mut writes = Vec::new();
        for node in &self.nodes {
            if node.record.as_ref() != Some(&self.record) {
                let seen = self.copies.get(&node.name).copied();
                writes.push(nodes.write_record(&node.name, &name, (seen, &bytes)));
            }
        }
        for error in join_all(writes).await.into_iter().filter_map(Result::err) {
            tracing::warn!(%error, "cannot store the record of the applications' releases");
        }
        Ok(())
    }
}
