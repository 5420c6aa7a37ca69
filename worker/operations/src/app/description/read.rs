//! Reads a description from the definitions. A command reads only the parts that it may change, so
//! that an unusual site does not keep the owner from setting a variable.

use anyhow::{Result, bail, ensure};
use windlass_model::collect::prefer;
use windlass_model::model::compose_syntax::ImageName;
use windlass_model::model::stack::{DatabaseEngine, ServiceKind, Stack};
use windlass_model::model::{Model, Site};

use super::types::{AppDescription, AppSite, DescribedDatabase, DescribedRedis, HealthPath};
use crate::app::compose::file::{ComposeFile, leaves};
use crate::app::compose::mounts::WrittenMount;
use crate::app::compose::secrets::sole_secret;
use crate::app::options::{AppDatabase, AppRedis, AppSettings, AppVolume};

impl AppDescription {
    /// An application of this name that has nothing yet.
    pub(crate) fn empty(name: &str, model: &Model) -> Self {
        Self {
            name: name.to_owned(),
            unused_database: cluster_database(model, name),
            ..Self::default()
        }
    }

    /// Reads the services that run the image of `service`, or else the owner's own image.
    pub(crate) fn read_services(
        &mut self,
        model: &Model,
        stack: &Stack,
        compose: &ComposeFile,
        service: Option<&str>,
    ) -> Result<()> {
        let services = compose.application(service)?.into_iter();
        self.services = services.map(|(name, _)| name).collect();
        let own = Vec::from_iter(self.services.iter().filter_map(|it| stack.services.get(it)));
        for (name, value) in own.iter().flat_map(|service| &service.environment) {
            if own.iter().all(|it| it.environment.get(name) == Some(value)) {
                self.variables
                    .insert(name.clone(), value.as_str().to_owned());
            } else {
                self.uneven_variables.insert(name.clone());
            }
        }
        let mounts = WrittenMount::all(compose).into_iter();
        let mounts = mounts.filter(|mount| mount.service == self.main_service());
        self.volumes = Vec::from_iter(mounts.map(|mount| AppVolume {
            source: mount.source,
            path: mount.target,
        }));
        self.database = match &stack.database {
            Some(name) => cluster_database(model, name),
            None => container_database(stack),
        };
        self.redis = redis(stack);
        let job = stack.services.get("migrate");
        if job.is_some_and(|job| job.kind == ServiceKind::Job) {
            let keys = compose.service("migrate")?;
            let words = keys
                .get("command")
                .into_iter()
                .flat_map(|it| leaves(it, &[]));
            let line = Vec::from_iter(words.filter_map(|word| word.text())).join(" ");
            let line = line.strip_prefix("sh -c ").unwrap_or(&line);
            self.migration = Some(line.replace("$$", "$"));
        }
        Ok(())
    }

    /// Reads the site that leads to the service of the settings, or else the main one.
    pub(crate) fn read_site(
        &mut self,
        model: &Model,
        stack: &Stack,
        settings: &AppSettings,
    ) -> Result<()> {
        let (name, service) = (&self.name, settings.service.as_deref());
        let mut sites = Vec::from_iter(model.sites.values());
        sites.retain(|site| site.stack() == Some(name.as_str()));
        let has_password = sites
            .iter()
            .all(|site| site.auth.is_some() && (site.tls.is_some() || !site.is_whole()));
        let served_by = |site: &Site| target(stack, site).map(|(service, _)| service);
        if let Some(service) = service
            && (settings.port.is_some() || settings.health.is_some())
        {
            ensure!(
                sites
                    .iter()
                    .any(|site| served_by(site).is_none_or(|own| own == service)),
                "--port and --health are for a site, and none leads to {service}: omit --service, or name the service that answers visitors"
            );
        }
        prefer(&mut sites, |site| {
            service.is_some() && served_by(site) == service
        });
        prefer(&mut sites, |site| {
            *site.file == format!("sites/{name}.yaml")
        });
        prefer(&mut sites, |site| site.is_whole());
        let site = match sites[..] {
            [site] => site,
            [] => bail!("no site has `on: {{ stack: {name} }}`: see `windlass help sites`"),
            _ => bail!("several sites lead to {name}: give --service, or edit the site's file"),
        };
        // A service in the node's network publishes nothing.
        let (service, port) =
            target(stack, site).unwrap_or_else(|| ("", site.port.map_or(0, |it| it.get())));
        let exact = site.hosts.iter().filter(|host| !host.is_wildcard());
        let statuses = site.health.status.iter().map(|status| status.value);
        self.site = AppSite {
            file: Some(site.file.to_string()),
            hosts: exact.map(|host| host.as_str().to_owned()).collect(),
            service: service.to_owned(),
            port,
            health: Some(HealthPath {
                path: site.health.path.as_str().to_owned(),
                is_lenient: statuses.eq(HealthPath::LENIENT_STATUSES),
            }),
            has_password,
        };
        Ok(())
    }
}

/// The service that publishes a site's port, and the container's port.
fn target<'s>(stack: &'s Stack, site: &Site) -> Option<(&'s str, u16)> {
    let published = site.port?.get();
    stack.services.iter().find_map(|(name, service)| {
        let mut ports = service.ports.iter();
        let port = ports.find(|it| it.published == published && it.protocol == "tcp")?;
        Some((name.as_str(), port.target))
    })
}

fn cluster_database(model: &Model, name: &str) -> Option<DescribedDatabase> {
    let keys = model.definitions.get("databases")?.get(name)?;
    Some(DescribedDatabase {
        kind: Some(match keys["engine"].as_str() {
            Some("postgresql") => AppDatabase::PostgresCluster,
            _ => AppDatabase::MariaDb,
        }),
        definition: name.to_owned(),
        login: keys["name"].as_str().unwrap_or(name).to_owned(),
        password: keys["password"].as_str().map(|it| format!("${{{it}}}")),
        further: Vec::new(),
    })
}

fn container_database(stack: &Stack) -> Option<DescribedDatabase> {
    use DatabaseEngine::{Mariadb, Mysql, Postgres};
    let mut servers = stack.servers.iter();
    let (name, server) = servers.find(|(_, it)| matches!(it.engine, Postgres | Mariadb | Mysql))?;
    let variables = &stack.services.get(name)?.environment;
    let variable = |ending: &str| {
        let mut names = ["POSTGRES", "MARIADB", "MYSQL"].iter();
        names.find_map(|start| Some(variables.get(&format!("{start}_{ending}"))?.as_str()))
    };
    let password = variable("PASSWORD").filter(|it| sole_secret(it).is_some());
    Some(DescribedDatabase {
        kind: (server.engine == Postgres).then_some(AppDatabase::Postgres),
        definition: name.clone(),
        login: variable("USER").unwrap_or_default().to_owned(),
        password: password.map(str::to_owned),
        further: Vec::new(),
    })
}

fn redis(stack: &Stack) -> Option<DescribedRedis> {
    let mut servers = stack.servers.iter();
    let (service, _) = servers.find(|(_, it)| it.engine == DatabaseEngine::Redis)?;
    let image = ImageName::parse(&stack.services.get(service)?.image).base;
    let mut programs = [AppRedis::Redis, AppRedis::Valkey].into_iter();
    Some(DescribedRedis {
        service: service.clone(),
        program: programs.find(|program| program.name() == image),
    })
}
