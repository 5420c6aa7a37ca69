//! Commands with live input and output, and forwarded ports, over a node's pinned connection.

use std::net::SocketAddr;

use tokio::process::Command;
use windlass_model::ids::NodeName;

use super::agent::Nodes;
use super::refusal::with_sources;
use crate::ports::NodeError;

impl Nodes {
    /// An `ssh` that runs a shell text as root. It works while `self` lives.
    pub async fn root_command(
        &self,
        node: &NodeName,
        script: &str,
        arguments: &[&str],
        terminal: bool,
    ) -> Result<Command, NodeError> {
        let argv = self.as_root(node, script, arguments)?;
        let (connection, _) = self.pool.connection(node).await?;
        Ok(connection.client(&argv, terminal))
    }

    pub async fn forward_port(
        &self,
        node: &NodeName,
        local: SocketAddr,
        remote: SocketAddr,
    ) -> Result<(), NodeError> {
        let (connection, _) = self.pool.connection(node).await?;
        let forwarded = connection.forward_port(local, remote).await;
        forwarded.map_err(|error| NodeError::Unreachable {
            node: node.clone(),
            why: with_sources(&error),
        })
    }
}
