//! One connection for each node, shared by all calls. After an activation it is replaced, so that
//! everything that follows, above all `extend` and `confirm`, proves that the node accepts new
//! connections. If several calls wait for the same connection, one dials and all get its error, so
//! that an unreachable node delays them once and not one after the other.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Instant;

use tempfile::TempDir;
use tokio::sync::{Mutex, Semaphore};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;

use super::failover::first_success;
use super::own_node;
use super::session::Connection;
use super::ssh_config::{JumpNode, SshLogin, SshTarget, write_config};
use crate::ports::NodeError;

/// sshd's `MaxStartups` drops logins from the eleventh on, and a jump node gets those of all nodes
/// behind it.
const JUMPS_AT_ONCE: usize = 8;

pub(super) struct Pool {
    login: SshLogin,
    /// Dropped before `dir`: a connection is closed through its control socket.
    nodes: BTreeMap<NodeName, Slot>,
    /// Control sockets, known hosts and configurations. Its path must be short, because that of a
    /// Unix socket is limited.
    dir: TempDir,
    jumps: Semaphore,
}

struct Slot {
    target: SshTarget,
    /// The same machine through each of its further jump nodes.
    fallbacks: Vec<SshTarget>,
    held: Mutex<Held>,
}

#[derive(Default)]
struct Held {
    connection: Option<Arc<Connection>>,
    /// When dialling last failed, and why.
    failed: Option<(Instant, NodeError)>,
    /// Which way worked last, counting from `target`. It is tried first, so that a jump node that is
    /// down delays one login and not all.
    way: usize,
}

impl Pool {
    pub(super) fn new(login: SshLogin, targets: BTreeMap<NodeName, SshTarget>) -> io::Result<Self> {
        let dir = tempfile::Builder::new().prefix("wl-").tempdir()?;
        let nodes = targets
            .into_iter()
            .map(|(node, target)| {
                let slot = Slot {
                    target,
                    fallbacks: Vec::new(),
                    held: Mutex::default(),
                };
                (node, slot)
            })
            .collect_map();
        Ok(Self {
            login,
            dir,
            nodes,
            jumps: Semaphore::new(JUMPS_AT_ONCE),
        })
    }

    /// Only nodes that the pool may dial serve as jump nodes.
    pub(super) fn with_further_jumps(mut self, model: &Model) -> Self {
        for (name, node) in &model.nodes {
            let fallbacks = node.jumps().skip(1).filter_map(|jump| {
                let through = JumpNode {
                    name: jump.value.clone(),
                    target: self.target(jump).ok()?.clone(),
                };
                Some(SshTarget {
                    jump: Some(Box::new(through)),
                    ..self.target(name).ok()?.clone()
                })
            });
            let fallbacks = fallbacks.collect();
            if let Some(slot) = self.nodes.get_mut(name) {
                slot.fallbacks = fallbacks;
            }
        }
        self
    }

    /// Dials this machine at its local address first, also as the jump node of another. sshd may
    /// admit only the configured way, so that remains as a fallback.
    pub(super) fn without_hairpin(mut self, model: &Model) -> Self {
        let local = |name: &NodeName, target: &SshTarget| {
            own_node::local_target(model.nodes.get(name)?, target)
        };
        for (name, slot) in &mut self.nodes {
            let shortcut = match slot.target.jump.as_deref() {
                None => local(name, &slot.target),
                Some(jump) => local(&jump.name, &jump.target).map(|target| SshTarget {
                    jump: Some(Box::new(JumpNode {
                        name: jump.name.clone(),
                        target,
                    })),
                    ..slot.target.clone()
                }),
            };
            if let Some(shortcut) = shortcut {
                let configured = std::mem::replace(&mut slot.target, shortcut);
                slot.fallbacks.insert(0, configured);
            }
        }
        self
    }

    pub(super) fn names(&self) -> Vec<NodeName> {
        self.nodes.keys().cloned().collect()
    }

    pub(super) fn target(&self, node: &NodeName) -> Result<&SshTarget, NodeError> {
        self.slot(node).map(|slot| &slot.target)
    }

    /// The node's connection, and whether it is new because there was no working one.
    pub(super) async fn connection(
        &self,
        node: &NodeName,
    ) -> Result<(Arc<Connection>, bool), NodeError> {
        let slot = self.slot(node)?;
        let requested = Instant::now();
        let mut held = slot.held.lock().await;
        if let Some(connection) = held.connection.as_ref()
            && connection.is_alive().await
        {
            return Ok((Arc::clone(connection), false));
        }
        held.connection = None;
        if let Some((_, why)) = held.failed.as_ref().filter(|(at, _)| *at > requested) {
            return Err(why.clone());
        }
        let dialled = self.dial(node, slot, held.way).await;
        held.failed = dialled
            .as_ref()
            .err()
            .map(|why| (Instant::now(), why.clone()));
        let (way, connection) = dialled?;
        let connection = Arc::new(connection);
        held.way = way;
        held.connection = Some(Arc::clone(&connection));
        Ok((connection, true))
    }

    async fn dial(
        &self,
        node: &NodeName,
        slot: &Slot,
        preferred: usize,
    ) -> Result<(usize, Connection), NodeError> {
        let (dir, target) = (self.dir.path(), &slot.target);
        let config = write_config(dir, node, target, &slot.fallbacks).map_err(|error| {
            let why = format!("cannot write to {}: {error}", dir.display());
            NodeError::Unreachable {
                node: node.clone(),
                why,
            }
        })?;
        let key_owner = |text: &str| {
            let mut all = self.nodes.iter();
            let other = all.find(|(_, slot)| slot.target.is_shown_in(text));
            other.map(|(name, _)| name.clone())
        };
        let _permit = match target.jump {
            Some(_) => self.jumps.acquire().await.ok(),
            None => None,
        };
        let mut attempts = Vec::new();
        for (way, target) in std::iter::once(target).chain(&slot.fallbacks).enumerate() {
            let attempt = Connection::dial(dir, &config, node, target, &self.login, key_owner);
            attempts.push((way, attempt));
        }
        attempts.sort_by_key(|(way, _)| *way != preferred);
        first_success(node, attempts).await
    }

    /// Drops the node's connection, so that the next call dials.
    pub(super) async fn retire(&self, node: &NodeName) {
        if let Ok(slot) = self.slot(node) {
            slot.held.lock().await.connection = None;
        }
    }

    fn slot(&self, node: &NodeName) -> Result<&Slot, NodeError> {
        self.nodes.get(node).ok_or_else(|| NodeError::Unreachable {
            node: node.clone(),
            why: "it has no file in nodes/".to_owned(),
        })
    }
}
