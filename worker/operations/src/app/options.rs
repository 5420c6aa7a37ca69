//! The options of the commands, as the owner has typed them.

use std::path::PathBuf;

use windlass_model::ids::NodeName;
use windlass_model::model::names::{HostName, Label};
use windlass_model::secrets::SecretText;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AppDatabase {
    /// A database in the cluster's Galera.
    MariaDb,
    /// A service of the stack.
    Postgres,
    /// A database in the cluster's PostgreSQL.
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

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DatabaseOption {
    Kind(AppDatabase),
    /// The option names no kind, so the application's present database will do.
    Any,
    None,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppVolume {
    /// A volume's name, or a data folder that begins with `./`.
    pub source: String,
    /// The path in the container.
    pub path: String,
}

/// The options that `app add` and `app set` share.
#[derive(Debug, Clone, Default)]
pub struct AppSettings {
    pub hosts: Vec<HostName>,
    pub service: Option<String>,
    /// The container's port.
    pub port: Option<u16>,
    pub health: Option<String>,
    pub database: Option<DatabaseOption>,
    /// A further variable for the database's password.
    pub database_password: Option<String>,
    pub redis: Option<AppRedis>,
    pub migrate: Option<String>,
    pub volumes: Vec<AppVolume>,
    pub node: Option<NodeName>,
    /// Whether its sites ask visitors for a password.
    pub password: bool,
}

impl AppSettings {
    pub(crate) fn wants_database(&self) -> bool {
        self.database.is_some_and(|it| it != DatabaseOption::None)
    }

    pub(crate) fn concerns_site(&self) -> bool {
        !self.hosts.is_empty() || self.port.is_some() || self.health.is_some() || self.password
    }

    pub(crate) fn concerns_services(&self) -> bool {
        self.wants_database()
            || self.redis.is_some()
            || self.migrate.is_some()
            || !self.volumes.is_empty()
    }
}

/// The variables that `app add` and `app env` set, with their names.
#[derive(Clone, Default)]
pub struct VariableOptions {
    pub plain: Vec<(String, String)>,
    pub secrets: Vec<(String, SecretText)>,
}

/// A variable that gets a random value.
#[derive(Clone)]
pub struct GeneratedVariable {
    pub name: String,
    /// Whether the value has 64 characters instead of 32.
    pub is_long: bool,
}

/// Where an application's image comes from.
#[derive(Clone, Default)]
pub struct SourceOptions {
    /// A path, a Git URL, an image or an example.
    pub location: String,
    /// The Compose file or Dockerfile, and the latter's context, from the source's folder.
    pub file: Option<String>,
    pub context: Option<String>,
    pub build_arguments: Vec<(String, String)>,
    /// The registry's user and password.
    pub registry_login: Option<(String, SecretText)>,
    pub follow: Option<AppFollow>,
}

#[derive(Clone)]
pub struct AppFollow {
    pub branch: Option<String>,
    pub token: Option<SecretText>,
    pub user: Option<String>,
    pub forge: Option<String>,
    pub wait_for_ci: bool,
}

#[derive(Clone, Default)]
pub struct AddOptions {
    /// The command's arguments, for an error that completes them.
    pub typed: Vec<String>,
    pub name: Option<Label>,
    /// The application to copy, instead of a source.
    pub like: Option<Label>,
    pub source: SourceOptions,
    pub settings: AppSettings,
    pub variables: VariableOptions,
    pub generated: Vec<GeneratedVariable>,
    pub env_file: Option<PathBuf>,
    pub guesses: bool,
    /// Whether it may use the storage, outside servers and keys of another stack.
    pub shares_storage: bool,
    /// Whether background workers and cron jobs stay off until `app start`.
    pub stops_workers: bool,
    pub no_commit: bool,
}

impl AddOptions {
    /// Whether the options say what otherwise only a Compose file would.
    pub(crate) fn describes_application(&self) -> bool {
        let VariableOptions { plain, secrets } = &self.variables;
        !self.guesses
            || self.settings.concerns_services()
            || self.env_file.is_some()
            || secrets.iter().any(|(name, _)| name.starts_with("GIT_"))
            || plain.iter().any(|(name, _)| {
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
