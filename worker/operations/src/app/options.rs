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

pub struct AppAddition {
    pub source: String,
    pub name: Option<Label>,
    pub hosts: Vec<HostName>,
    pub service: Option<String>,
    /// The container's.
    pub port: Option<u16>,
    pub health: Option<String>,
    pub database: Option<AppDatabase>,
    /// A further variable for the database's password.
    pub database_password: Option<String>,
    pub migrate: Option<String>,
    pub environment: Vec<(String, String)>,
    pub env_file: Option<PathBuf>,
    pub secrets: Vec<(String, SecretText)>,
    /// Variables that get a random value.
    pub generated: Vec<String>,
    /// Names, each with its path in the container.
    pub volumes: Vec<(Label, String)>,
    /// User and password.
    pub registry_login: Option<(String, SecretText)>,
    pub node: Option<NodeName>,
    pub no_commit: bool,
}

pub struct AppRelease {
    pub name: Label,
    /// A tag, an image, a Git revision or a folder.
    pub version: String,
    pub service: Option<String>,
    pub push: bool,
    pub no_commit: bool,
}
