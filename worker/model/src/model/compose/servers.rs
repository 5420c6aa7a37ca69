//! The well-known database images, and where each keeps its data.

use std::fmt;
use std::ops::Range;

use serde::Serialize;

use self::DatabaseEngine::{
    Cassandra, Clickhouse, Couchdb, Elasticsearch, Influxdb, Mariadb, Mongo, Mssql, Mysql, Neo4j,
    Postgres, Redis,
};
use super::image_name::ImageName;
use super::keys;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum DatabaseEngine {
    Postgres,
    Mariadb,
    Mysql,
    Mongo,
    Redis,
    Elasticsearch,
    Influxdb,
    Clickhouse,
    Couchdb,
    Cassandra,
    Neo4j,
    Mssql,
}

impl fmt::Display for DatabaseEngine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Postgres => "PostgreSQL",
            Self::Mariadb => "MariaDB",
            Self::Mysql => "MySQL",
            Self::Mongo => "MongoDB",
            Self::Redis => "Redis",
            Self::Elasticsearch => "Elasticsearch",
            Self::Influxdb => "InfluxDB",
            Self::Clickhouse => "ClickHouse",
            Self::Couchdb => "CouchDB",
            Self::Cassandra => "Cassandra",
            Self::Neo4j => "Neo4j",
            Self::Mssql => "SQL Server",
        })
    }
}

impl DatabaseEngine {
    /// The options and configuration keys that move the data folder.
    pub(super) fn data_options(self) -> &'static str {
        match self {
            Self::Postgres => "-D data_directory",
            Self::Mariadb | Self::Mysql => "--datadir datadir",
            Self::Mongo => "--dbpath dbPath",
            Self::Redis => "--dir dir",
            Self::Elasticsearch => "-Epath.data path.data",
            Self::Influxdb => "--data-dir --engine-path",
            _ => "",
        }
    }
}

/// What a `command` or `entrypoint` runs to start one of these servers.
pub(super) const PROGRAMS: &str = "postgres mysqld mysqld_safe mariadbd mariadbd-safe mongod redis-server valkey-server \
    keydb-server elasticsearch eswrapper opensearch influxd influxdb3 clickhouse-server couchdb cassandra neo4j sqlservr";

/// A service that runs a database server, as templates get it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DatabaseServer {
    pub engine: DatabaseEngine,
    pub(super) major: Option<u32>,
    /// The data folder in the container.
    pub(super) data: String,
    #[serde(skip)]
    pub(super) layout: &'static ImageLayout,
    /// False if it runs a program that we do not know, and only its mounts suggest a server.
    #[serde(skip)]
    pub(super) is_certain: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct ImageLayout {
    pub(super) engine: DatabaseEngine,
    /// `OWNER/NAME`, or `NAME` of any owner, because mirrors and derived images keep the layout.
    names: &'static str,
    majors: Range<u32>,
    /// Where the image expects a mount.
    pub(super) mount: &'static str,
    /// The data folder's path below `mount`.
    below: &'static str,
    /// Whether `mount` is a `VOLUME` of the image, which hides that part of a mount further up.
    pub(super) is_volume: bool,
    /// The environment variable that moves the data folder.
    pub(super) variable: &'static str,
}

impl ImageLayout {
    pub(super) fn data(&self, major: Option<u32>) -> String {
        let below = match major {
            Some(major) => self.below.replace("MAJOR", &major.to_string()),
            None if self.below.contains("MAJOR") => String::new(),
            None => self.below.to_owned(),
        };
        format!("{}{below}", self.mount)
    }
}

const fn row(
    engine: DatabaseEngine,
    names: &'static str,
    majors: Range<u32>,
    mount: &'static str,
    below: &'static str,
    is_volume: bool,
    variable: &'static str,
) -> ImageLayout {
    ImageLayout {
        engine,
        names,
        majors,
        mount,
        below,
        is_volume,
        variable,
    }
}

pub(super) const POSTGRES_BEFORE_18: &str = "/var/lib/postgresql/data";
pub(super) const POSTGRES_SINCE_18: &str = "/var/lib/postgresql";
const POSTGRES: &str = "postgres postgresql postgis pgvector pgvecto-rs vchord-postgres pgautoupgrade timescaledb paradedb";
const ANY: Range<u32> = 0..u32::MAX;

/// Of an image's rows, the first is for a tag without a version.
#[rustfmt::skip]
static LAYOUTS: &[ImageLayout] = &[
    row(Postgres, POSTGRES, 18..u32::MAX, POSTGRES_SINCE_18, "/MAJOR/docker", true, "PGDATA"),
    row(Postgres, POSTGRES, 0..18, POSTGRES_BEFORE_18, "", true, "PGDATA"),
    row(Postgres, "ankane/pgvector", ANY, POSTGRES_BEFORE_18, "", true, "PGDATA"),
    row(Postgres, "bitnami/postgresql bitnami/postgresql-repmgr", ANY, "/bitnami/postgresql", "/data", true, "POSTGRESQL_DATA_DIR"),
    row(Postgres, "timescaledb-ha", ANY, "/home/postgres/pgdata", "/data", false, "PGDATA"),
    row(Postgres, "kartoza/postgis", ANY, "/var/lib/postgresql", "/MAJOR/main", false, "DATADIR"),
    row(Postgres, "sameersbn/postgresql kkimurak/sameersbn-postgresql", ANY, "/var/lib/postgresql", "/MAJOR/main", false, "PG_DATADIR"),
    row(Postgres, "percona-distribution-postgresql", ANY, "/data/db", "", true, "PGDATA"),
    row(Mariadb, "mariadb mariadb-aria alpine-mariadb", ANY, "/var/lib/mysql", "", true, ""),
    row(Mariadb, "bitnami/mariadb bitnami/mariadb-galera", ANY, "/bitnami/mariadb", "/data", false, ""),
    row(Mariadb, "linuxserver/mariadb", ANY, "/config", "/databases", true, "DATADIR"),
    row(Mysql, "mysql mysql-server mysql/community-server percona percona-server", ANY, "/var/lib/mysql", "", true, ""),
    row(Mysql, "bitnami/mysql", ANY, "/bitnami/mysql/data", "", false, ""),
    row(Mongo, "mongo mongodb mongodb-community-server mongodb-enterprise-server percona-server-mongodb", ANY, "/data/db", "", true, ""),
    row(Mongo, "bitnami/mongodb", ANY, "/bitnami/mongodb", "/data/db", false, ""),
    row(Redis, "redis redis-stack redis-stack-server valkey keydb", ANY, "/data", "", false, ""),
    row(Redis, "bitnami/redis", ANY, "/bitnami/redis/data", "", false, "REDIS_DATA_DIR"),
    row(Redis, "sameersbn/redis", ANY, "/var/lib/redis", "", false, "REDIS_DATA_DIR"),
    row(Redis, "bitnami/valkey", ANY, "/bitnami/valkey/data", "", false, "VALKEY_DATA_DIR"),
    row(Elasticsearch, "elasticsearch elasticsearch-oss", ANY, "/usr/share/elasticsearch/data", "", false, "path.data"),
    row(Elasticsearch, "opensearch", ANY, "/usr/share/opensearch/data", "", false, "path.data"),
    row(Elasticsearch, "bitnami/elasticsearch", ANY, "/bitnami/elasticsearch/data", "", false, ""),
    row(Elasticsearch, "bitnami/opensearch", ANY, "/bitnami/opensearch/data", "", false, ""),
    row(Influxdb, "influxdb", 2..3, "/var/lib/influxdb2", "", true, "INFLUXD_ENGINE_PATH"),
    row(Influxdb, "influxdb", 0..2, "/var/lib/influxdb", "", true, "INFLUXDB_DATA_DIR"),
    row(Influxdb, "influxdb", 3..u32::MAX, "/home/influxdb3/.influxdb3", "", false, "INFLUXDB3_DB_DIR"),
    row(Influxdb, "bitnami/influxdb", ANY, "/bitnami/influxdb", "", false, ""),
    row(Clickhouse, "clickhouse clickhouse-server", ANY, "/var/lib/clickhouse", "", true, ""),
    row(Clickhouse, "bitnami/clickhouse", ANY, "/bitnami/clickhouse", "/data", false, ""),
    row(Couchdb, "couchdb", ANY, "/opt/couchdb/data", "", true, ""),
    row(Couchdb, "bitnami/couchdb", ANY, "/bitnami/couchdb", "/data", false, ""),
    row(Cassandra, "cassandra", ANY, "/var/lib/cassandra", "", true, ""),
    row(Cassandra, "bitnami/cassandra", ANY, "/bitnami/cassandra", "/data", false, ""),
    row(Neo4j, "neo4j", ANY, "/data", "", true, ""),
    row(Neo4j, "bitnami/neo4j", ANY, "/bitnami/neo4j", "/data", false, ""),
    row(Mssql, "mssql/server azure-sql-edge", ANY, "/var/opt/mssql", "/data", false, "MSSQL_DATA_DIR"),
];

pub(super) struct KnownImage {
    pub(super) major: Option<u32>,
    /// Several if the layout depends on a version that the tag does not tell.
    pub(super) layouts: Vec<&'static ImageLayout>,
}

pub(super) fn known_image(image: &str) -> Option<KnownImage> {
    let ImageName {
        owner,
        base: name,
        tag,
        ..
    } = ImageName::parse(image);
    let owner = match owner.unwrap_or_default() {
        "bitnamilegacy" | "bitnamisecure" => "bitnami",
        owner => owner,
    };
    let named = |name: &str| -> Vec<&'static ImageLayout> {
        LAYOUTS
            .iter()
            .filter(|layout| keys::has(layout.names, name))
            .collect()
    };
    let mut layouts = named(&format!("{owner}/{name}"));
    if layouts.is_empty() {
        layouts = named(name);
    }
    let major = major(layouts.first()?.engine, tag.unwrap_or_default());
    layouts.retain(|layout| major.is_none_or(|major| layout.majors.contains(&major)));
    Some(KnownImage { major, layouts })
}

fn major(engine: DatabaseEngine, tag: &str) -> Option<u32> {
    let number = |text: &str| {
        text.split(|c: char| !c.is_ascii_digit())
            .next()?
            .parse::<u32>()
            .ok()
    };
    let leading = number(tag.trim_start_matches("version-").trim_start_matches('v'));
    if engine != Postgres {
        return leading;
    }
    // The tag of an image with an extension may begin with that extension's version: `2.17-pg16`.
    let marked = tag
        .split(['-', '_'])
        .find_map(|part| number(part.strip_prefix("pg")?));
    marked.or(leading).filter(|major| (9..100).contains(major))
}
