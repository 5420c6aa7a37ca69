//! Gives previews read access to nodes, without any way to write. Connections are kept for the next
//! preview while the definitions name the same machines: logging in takes longer than reading, and
//! a pull request is rarely previewed only once.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use windlass_adapters::node::{CONNECT_TIMEOUT, Nodes, SshLogin, SshTarget};
use windlass_adapters::ports::{NodeError, NodeReader};
use windlass_engine::observed::NodeState;
use windlass_model::ids::{NodeName, NodePath};
use windlass_model::model::Model;

/// As long as `ssh` keeps an unused connection. Not longer, because the connections' files are in
/// the temporary folder, which systems clean up.
const KEPT: Duration = Duration::from_secs(90);

pub trait ReadOnlyFleet: Send + Sync + 'static {
    type Nodes: NodeReader + 'static;

    /// The nodes that these definitions name. Pass the watched branch's model, never a pull
    /// request's: a stranger could name any address there.
    fn readers(&self, model: &Model) -> io::Result<Arc<Self::Nodes>>;
}

/// Nodes without the methods that change them. The inner value is private, so no caller can reach
/// those.
pub struct ReadOnly<N>(N);

impl<N> ReadOnly<N> {
    pub fn new(nodes: N) -> Self {
        Self(nodes)
    }
}

impl<N: NodeReader> NodeReader for ReadOnly<N> {
    async fn status(&self, node: &NodeName) -> Result<NodeState, NodeError> {
        self.0.status(node).await
    }

    async fn glance(&self, node: &NodeName) -> Result<NodeState, NodeError> {
        self.0.glance(node).await
    }

    async fn read_files(
        &self,
        node: &NodeName,
        paths: &[NodePath],
    ) -> Result<BTreeMap<NodePath, Vec<u8>>, NodeError> {
        self.0.read_files(node, paths).await
    }

    async fn logs(
        &self,
        node: &NodeName,
        unit: &str,
        lines: u32,
    ) -> Result<Vec<String>, NodeError> {
        self.0.logs(node, unit, lines).await
    }

    async fn listening(&self, node: &NodeName) -> Result<BTreeSet<u16>, NodeError> {
        self.0.listening(node).await
    }
}

/// Over SSH.
pub(crate) struct SshReadOnlyFleet {
    key: Option<PathBuf>,
    last: Mutex<Option<Last>>,
}

struct Last {
    used: Instant,
    targets: BTreeMap<NodeName, SshTarget>,
    jumps: Vec<Vec<NodeName>>,
    nodes: Arc<ReadOnly<Nodes>>,
}

impl SshReadOnlyFleet {
    pub(crate) fn new(key: Option<PathBuf>) -> Self {
        let last = Mutex::default();
        Self { key, last }
    }
}

impl ReadOnlyFleet for SshReadOnlyFleet {
    type Nodes = ReadOnly<Nodes>;

    fn readers(&self, model: &Model) -> io::Result<Arc<Self::Nodes>> {
        let targets = SshTarget::all(model);
        let jumps: Vec<Vec<NodeName>> = (model.nodes.values())
            .map(|node| node.jumps().map(|jump| jump.value.clone()).collect())
            .collect();
        let mut last = self.last.lock();
        let is_good = |last: &&mut Last| {
            last.targets == targets && last.jumps == jumps && last.used.elapsed() < KEPT
        };
        if let Some(last) = last.as_mut().filter(is_good) {
            last.used = Instant::now();
            return Ok(Arc::clone(&last.nodes));
        }
        let login = SshLogin {
            key: self.key.clone(),
            connect_timeout: CONNECT_TIMEOUT,
        };
        let nodes = Nodes::from_model(model, login, targets.clone())?;
        let nodes = Arc::new(ReadOnly::new(nodes));
        *last = Some(Last {
            used: Instant::now(),
            targets,
            jumps,
            nodes: Arc::clone(&nodes),
        });
        Ok(nodes)
    }
}

#[cfg(test)]
mod tests {
    use windlass_model::model;
    use windlass_model::snapshot::Snapshot;

    use super::*;

    fn model(address: &str) -> Arc<Model> {
        let cluster = "name: example\ndomain: example.org\nnetworks: { public: 10.80.0.0/24 }\norder: [vps1]\nedge: { role: edge, network: public }\n";
        let node = format!(
            "roles: [edge]\naddresses: {{ public: {address} }}\nssh:\n  network: public\n  host_keys:\n    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f\n"
        );
        let files = [("cluster.yaml", cluster), ("nodes/vps1.yaml", &node)];
        model::load(&Snapshot::of_texts("c", files)).model.unwrap()
    }

    #[test]
    fn connections_are_kept_as_long_as_the_machines_are_the_same() {
        let readers = SshReadOnlyFleet::new(None);
        let first = readers.readers(&model("10.80.0.1")).unwrap();
        let same = readers.readers(&model("10.80.0.1")).unwrap();
        assert!(Arc::ptr_eq(&first, &same));
        let moved = readers.readers(&model("10.80.0.2")).unwrap();
        assert!(!Arc::ptr_eq(&first, &moved));
    }
}
