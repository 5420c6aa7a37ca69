//! What the owner has chosen for an application that is added or released.

use std::path::PathBuf;

use windlass_model::ids::NodeName;
use windlass_model::model::names::{HostName, Label};
use windlass_model::secrets::SecretText;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppDatabase {
    /// In the cluster's Galera.
    MariaDb,
    /// A service of the stack.
    Postgres,
    /// In the cluster's PostgreSQL.
    PostgresCluster,
}

/// The program of the service `redis`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppRedis {
    Redis,
    Valkey,
}

impl AppRedis {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Redis => "redis",
            Self::Valkey => "valkey",
        }
    }
}

#[derive(Clone, Default)]
pub struct AppAddition {
    /// The command's arguments, for an error that completes them.
    pub typed: Vec<String>,
    pub source: String,
    /// The Compose file or Dockerfile, and the latter's context, from the source's folder.
    pub file: Option<String>,
    pub context: Option<String>,
    pub build_arguments: Vec<(String, String)>,
    pub guesses: bool,
    pub wants_no_database: bool,
    pub name: Option<Label>,
    pub hosts: Vec<HostName>,
    pub service: Option<String>,
    /// The container's.
    pub port: Option<u16>,
    pub health: Option<String>,
    pub database: Option<AppDatabase>,
    /// A further variable for the database's password.
    pub database_password: Option<String>,
    pub redis: Option<AppRedis>,
    /// Whether its sites ask visitors for a password.
    pub password: bool,
    /// Whether it may use the volumes, folders, networks and database of another stack.
    pub shares_storage: bool,
    pub migrate: Option<String>,
    pub environment: Vec<(String, String)>,
    pub env_file: Option<PathBuf>,
    pub secrets: Vec<(String, SecretText)>,
    /// Variables that get a random value, each with whether that has 64 characters.
    pub generated: Vec<(String, bool)>,
    /// Names or data folders, each with its path in the container.
    pub volumes: Vec<(String, String)>,
    /// User and password.
    pub registry_login: Option<(String, SecretText)>,
    pub node: Option<NodeName>,
    pub follow: Option<AppFollow>,
    pub no_commit: bool,
}

#[derive(Clone)]
pub struct AppFollow {
    pub branch: Option<String>,
    pub token: Option<SecretText>,
    pub user: Option<String>,
    pub forge: Option<String>,
    pub wait_for_ci: bool,
}

impl AppAddition {
    /// Whether the options say what otherwise only a Compose file would.
    pub(crate) fn describes_application(&self) -> bool {
        !self.guesses
            || self.database.is_some()
            || self.redis.is_some()
            || self.migrate.is_some()
            || self.env_file.is_some()
            || !self.volumes.is_empty()
            || self
                .secrets
                .iter()
                .any(|(name, _)| name.starts_with("GIT_"))
            || self.environment.iter().any(|(name, _)| {
                name.contains("REDIS") || name.contains("DATABASE") || name.starts_with("DB_")
            })
    }
}

pub struct AppRelease {
    pub name: Label,
    /// A tag, an image, a Git revision or a folder.
    pub version: String,
    pub service: Option<String>,
    /// Replaces copied sources with their commit.
    pub pin: bool,
    pub push: bool,
    pub no_commit: bool,
}
