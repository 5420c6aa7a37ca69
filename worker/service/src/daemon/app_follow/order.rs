//! What the worker and its child process exchange about one release, as JSON. It holds no secret.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use windlass_adapters::git::transport::{GitAccess, GitSettings};
use windlass_model::model::follow_rule::FollowRule;

pub const COMMAND: &str = "release-followed";
/// Followed by the stack and the version.
pub const RELEASE_TRAILER: &str = "Windlass-Follow: ";
/// Followed by the blob id of the application's Compose file in that version.
pub const COMPOSE_TRAILER: &str = "Windlass-Compose: ";
/// A machine has this file while it is rebuilt, and its worker orders no release meanwhile.
pub const REBUILD_MARK: &str = "/var/lib/windlass-rebuild";

#[derive(Debug, Serialize, Deserialize)]
pub struct ReleaseOrder {
    pub rule: FollowRule,
    /// A commit id, or `NAME:TAG@DIGEST`.
    pub version: String,
    /// Unused for an image.
    pub application: GitAccess,
    pub cluster: ReleaseTarget,
    /// The cluster's commit to build on, and the mirror that has it.
    pub base: String,
    pub mirror: PathBuf,
    pub scratch: PathBuf,
}

impl ReleaseOrder {
    /// Where the child clones the cluster's repository.
    pub fn clone_dir(&self) -> PathBuf {
        self.scratch.join("cluster")
    }
}

/// The cluster's repository.
#[derive(Debug, Serialize, Deserialize)]
pub struct ReleaseTarget {
    pub url: String,
    pub branch: String,
    pub folder: String,
    pub settings: GitSettings,
    /// The worker's key for the nodes.
    pub node_key: Option<PathBuf>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReleaseFailure {
    /// A fetch or the worker itself failed.
    Interrupted(String),
    /// The version's files cannot be stored.
    Unusable(String),
    NotPushed(String),
    /// The paths of the running release's files that have changed, and may hold credentials.
    Credentials(Vec<String>),
}
