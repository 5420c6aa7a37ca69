//! The options that describe an application, in `windlass app add` and `windlass app set`.

use anyhow::{Context as _, Result, ensure};
use clap::{Args, ValueEnum};
use windlass_model::ids::NodeName;
use windlass_model::model::names::HostName;
use windlass_operations::app::{AppDatabase, AppRedis, AppSettings, AppVolume, DatabaseOption};

use super::app_variables::check_names;

#[derive(Debug, Args)]
pub(super) struct AppOptionArgs {
    /// The host name of its site; may be repeated.
    #[arg(long = "host", value_name = "NAME", value_delimiter = ',')]
    hosts: Vec<HostName>,
    /// The container's HTTP port.
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    port: Option<u16>,
    /// The application's service, if a Compose file has several candidates.
    #[arg(long)]
    service: Option<String>,
    /// A path that responds with status 200 while the application is healthy.
    #[arg(long, value_name = "PATH")]
    health: Option<String>,
    /// Create a database (default: mariadb), and pass it in DATABASE_URL. `postgres` is a container in the stack; `postgres-cluster` can fail over.
    #[arg(long, value_name = "KIND")]
    database: Option<Option<DatabaseChoice>>,
    /// Also pass the database's password in this variable.
    #[arg(long, value_name = "NAME", requires = "database")]
    database_password: Option<String>,
    /// Add a Redis container to the stack, and pass it in REDIS_URL.
    #[arg(long)]
    redis: bool,
    /// Like --redis, with Valkey.
    #[arg(long, conflicts_with = "redis")]
    valkey: bool,
    /// Run this in the new image before each release.
    #[arg(long, value_name = "COMMAND", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    migrate: Option<String>,
    /// Keep this folder of the container in a volume, or with ./NAME in a data folder that its user owns; may be repeated.
    #[arg(long, value_name = "NAME:PATH", value_parser = volume)]
    volume: Vec<AppVolume>,
    /// The node for its volumes (default: the first that runs stacks).
    #[arg(long)]
    node: Option<NodeName>,
    /// Require a password from visitors (basic auth), which is generated and stored as a secret.
    #[arg(long)]
    password: bool,
}

impl AppOptionArgs {
    pub(super) fn read(self) -> Result<AppSettings> {
        check_names(self.database_password.iter())?;
        let redis = self.redis.then_some(AppRedis::Redis);
        Ok(AppSettings {
            hosts: self.hosts,
            service: self.service,
            port: self.port,
            health: self.health,
            database: (self.database)
                .map(|kind| kind.map_or(DatabaseOption::Any, DatabaseChoice::option)),
            database_password: self.database_password,
            redis: redis.or_else(|| self.valkey.then_some(AppRedis::Valkey)),
            migrate: self.migrate,
            volumes: self.volume,
            node: self.node,
            password: self.password,
        })
    }
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum DatabaseChoice {
    #[value(alias = "mysql")]
    Mariadb,
    #[value(alias = "postgresql")]
    Postgres,
    #[value(alias = "postgresql-cluster")]
    PostgresCluster,
    None,
}

impl DatabaseChoice {
    fn option(self) -> DatabaseOption {
        match self {
            Self::Mariadb => DatabaseOption::Kind(AppDatabase::MariaDb),
            Self::Postgres => DatabaseOption::Kind(AppDatabase::Postgres),
            Self::PostgresCluster => DatabaseOption::Kind(AppDatabase::PostgresCluster),
            Self::None => DatabaseOption::None,
        }
    }
}

fn volume(text: &str) -> Result<AppVolume> {
    const FILE_ENDINGS: &str =
        "cfg conf db duckdb env ini json log sqlite sqlite3 toml txt xml yaml yml";
    let ending = text.rsplit_once('.').map(|(_, ending)| ending);
    ensure!(
        !FILE_ENDINGS.split(' ').any(|known| ending == Some(known)),
        "a volume is a folder, and this looks like a file: give the folder that holds it, or end the path with `/`"
    );
    // Docker's rule for the name of a volume.
    let is_name = |name: &str| {
        name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c))
    };
    let split = text.split_once(':').filter(|(source, path)| {
        let folder = source.strip_prefix("./");
        path.starts_with('/')
            && !path.trim_matches('/').is_empty()
            && folder.map_or_else(|| is_name(source), |it| it.split('/').all(is_name))
    });
    split
        .map(|(source, path)| AppVolume { source: source.to_owned(), path: path.trim_end_matches('/').to_owned() })
        .context("write a name of letters, digits, `_` and `-`, and a folder below the container's `/`: uploads:/app/uploads")
}
