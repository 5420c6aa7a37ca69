//! Applies options to a description, and refuses those that would leave data behind.

use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};

use super::types::{AppDescription, DescribedDatabase, DescribedRedis, HealthPath};
use crate::app::compose::secrets::secret_name;
use crate::app::names::file_name;
use crate::app::options::{AppDatabase, AppRedis, AppSettings, AppVolume, DatabaseOption};

impl AppDescription {
    pub(crate) fn with(&self, settings: &AppSettings) -> Result<Self> {
        // There is no `..`, so a new option does not compile until `add` and `set` handle it here.
        let AppSettings {
            hosts,
            // It has chosen the services and the site of `self`.
            service: _,
            port,
            health,
            database,
            database_password,
            redis,
            migrate,
            volumes,
            node,
            password,
        } = settings;
        let mut new = self.clone();
        if !hosts.is_empty() {
            new.site.hosts = hosts.iter().map(|host| host.as_str().to_owned()).collect();
        }
        new.site.port = port.unwrap_or(self.site.port);
        if let Some(path) = health.clone() {
            let is_lenient = false;
            new.site.health = Some(HealthPath { path, is_lenient });
        }
        new.site.has_password |= password;
        match database {
            Some(DatabaseOption::Kind(kind)) => new.require_database(*kind)?,
            Some(DatabaseOption::Any) if self.database.is_none() => {
                new.require_database(AppDatabase::MariaDb)?;
            }
            Some(DatabaseOption::Any | DatabaseOption::None) | None => {}
        }
        if let (Some(variable), Some(database)) = (database_password, &new.database) {
            let password = database.password.clone().with_context(|| {
                format!("the database's password is no secret of the repository: set {variable} with `windlass app env`")
            })?;
            new.variables.insert(variable.clone(), password);
        }
        if let Some(program) = redis {
            new.require_redis(*program)?;
        }
        new.migration = migrate.clone().or(new.migration);
        for (index, volume) in volumes.iter().enumerate() {
            let is_free = volumes[..index].iter().all(|it| it.path != volume.path);
            ensure!(is_free, "{} cannot have two volumes", volume.path);
            new.require_volume(volume);
        }
        new.node.clone_from(node);
        Ok(new)
    }

    pub(crate) fn require_database(&mut self, kind: AppDatabase) -> Result<()> {
        let name = &self.name;
        if let Some(present) = &self.database {
            let definition = &present.definition;
            match (present.kind, kind) {
                (Some(present), _) if present == kind => return Ok(()),
                (Some(AppDatabase::MariaDb | AppDatabase::PostgresCluster), _) => bail!(
                    "{name} already has the database of databases/{definition}.yaml, and another kind would start empty: see \"Change the engine\" in `windlass help databases`"
                ),
                (Some(AppDatabase::Postgres), AppDatabase::PostgresCluster) => bail!(
                    "{name} has its data in the service {definition}. `windlass run stacks move-database {name}` moves it to the cluster's PostgreSQL: see `windlass help moving-in`"
                ),
                _ => bail!(
                    "{name} has its data in the service {definition}, and a second database would start empty: see `windlass help moving-in`"
                ),
            }
        }
        let is_container = kind == AppDatabase::Postgres;
        let unused = self.unused_database.clone().filter(|_| !is_container);
        let database = unused.unwrap_or_else(|| DescribedDatabase {
            kind: Some(kind),
            definition: if is_container { "db" } else { name }.to_owned(),
            login: name.clone(),
            password: Some(format!("${{{}}}", secret_name(name, "db"))),
            further: Vec::new(),
        });
        let option = match database.kind {
            Some(AppDatabase::PostgresCluster) => "postgres-cluster",
            _ => "mariadb",
        };
        ensure!(
            database.kind == Some(kind),
            "databases/{name}.yaml has another engine: give --database {option}, or another --name"
        );
        self.database = Some(database);
        Ok(())
    }

    fn require_redis(&mut self, program: AppRedis) -> Result<()> {
        let redis = self.redis.get_or_insert_with(|| DescribedRedis {
            service: "redis".to_owned(),
            program: Some(program),
        });
        ensure!(
            redis.program == Some(program),
            "{} already has the service {} for this, and another server may not read its data",
            self.name,
            redis.service
        );
        Ok(())
    }

    /// The data folder `./volumes/NAME` meets the option `NAME`, but a volume does not meet `./NAME`.
    fn require_volume(&mut self, wanted: &AppVolume) {
        let is_met = |present: &AppVolume| {
            present.path == wanted.path
                && file_name(Path::new(&present.source)) == file_name(Path::new(&wanted.source))
                && (present.source.starts_with('.') || !wanted.source.starts_with('.'))
        };
        if !self.volumes.iter().any(is_met) {
            self.volumes.retain(|present| present.path != wanted.path);
            self.volumes.push(wanted.clone());
        }
    }
}
