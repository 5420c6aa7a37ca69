//! How the worker reaches nodes and probes gates. A trait, so that tests can deploy to nodes that
//! fail on purpose.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use windlass_adapters::node::{CONNECT_TIMEOUT, Nodes, SshLogin, SshTarget};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_adapters::probe::NetProber;
use windlass_model::model::Model;

pub(crate) trait Fleet: Send + Sync + 'static {
    type Nodes: NodeWriter + 'static;
    type Prober: Prober + 'static;

    /// The nodes that the definitions name, at their addresses there.
    fn nodes(&self, model: &Model) -> io::Result<Self::Nodes>;
    fn prober(&self) -> Arc<Self::Prober>;
}

/// Over SSH.
pub(crate) struct SshFleet {
    pub key: Option<PathBuf>,
    pub prober: Arc<NetProber>,
}

impl Fleet for SshFleet {
    type Nodes = Nodes;
    type Prober = NetProber;

    fn nodes(&self, model: &Model) -> io::Result<Nodes> {
        let login = SshLogin {
            key: self.key.clone(),
            connect_timeout: CONNECT_TIMEOUT,
        };
        Nodes::from_model(model, login, SshTarget::all(model))
    }

    fn prober(&self) -> Arc<NetProber> {
        Arc::clone(&self.prober)
    }
}
