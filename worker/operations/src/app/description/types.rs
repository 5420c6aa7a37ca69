//! The parts of an application's description.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use windlass_model::ids::NodeName;

use crate::app::options::{AppDatabase, AppRedis, AppVolume};
use crate::app::words::is_match;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct AppDescription {
    pub(crate) name: String,
    /// The services that run the application's image, the main one first.
    pub(crate) services: Vec<String>,
    pub(crate) site: AppSite,
    pub(crate) further_sites: Vec<FurtherSite>,
    pub(crate) database: Option<DescribedDatabase>,
    /// A database that is defined under the application's name, and that a new one would take over.
    pub(crate) unused_database: Option<DescribedDatabase>,
    pub(crate) redis: Option<DescribedRedis>,
    /// The command of the job `migrate`.
    pub(crate) migration: Option<String>,
    pub(crate) volumes: Vec<AppVolume>,
    /// The variables that all of `services` have alike, in Compose's syntax.
    pub(crate) variables: BTreeMap<String, String>,
    /// The names of the variables in which they differ.
    pub(crate) uneven_variables: BTreeSet<String>,
    /// The node that the owner has chosen for new data.
    pub(crate) node: Option<NodeName>,
    /// Whether the derivation may also conclude what no option asks for.
    pub(crate) guesses: bool,
    /// The container's folders with uploads, and those with database files.
    pub(crate) upload_folders: Vec<PathBuf>,
    pub(crate) database_folders: Vec<PathBuf>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct AppSite {
    /// The site's definition. `None` until it is written.
    pub(crate) file: Option<String>,
    /// The hosts that are no wildcards, the main one first.
    pub(crate) hosts: Vec<String>,
    /// The service that answers visitors, and its container's port.
    pub(crate) service: String,
    pub(crate) port: u16,
    pub(crate) health: Option<HealthPath>,
    pub(crate) has_password: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct HealthPath {
    pub(crate) path: String,
    /// Whether it accepts `LENIENT_STATUSES`, as a guessed path does.
    pub(crate) is_lenient: bool,
}

impl HealthPath {
    /// A first page often leads to a login, and `curl -f` accepts a redirect too.
    pub(crate) const LENIENT_STATUSES: [u16; 8] = [200, 204, 301, 302, 303, 307, 308, 401];
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FurtherSite {
    pub(crate) service: String,
    pub(crate) port: u16,
    /// What precedes the main site's host, such as `api.`.
    pub(crate) subdomain: String,
    pub(crate) path: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DescribedDatabase {
    /// `None` stands for a container of MariaDB or MySQL, which no option adds.
    pub(crate) kind: Option<AppDatabase>,
    /// The name of its file in `databases/`, or of its service.
    pub(crate) definition: String,
    /// The name of the database and of its user.
    pub(crate) login: String,
    /// The reference to its secret, if the password is one.
    pub(crate) password: Option<String>,
    /// The purposes of further databases beside it, such as `cache`.
    pub(crate) further: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DescribedRedis {
    pub(crate) service: String,
    /// `None` stands for another compatible server.
    pub(crate) program: Option<AppRedis>,
}

impl DescribedRedis {
    /// The address of the service that `--redis` and `--valkey` add.
    pub(crate) const ADDRESS: &str = "redis://redis:6379";
}

impl AppDescription {
    pub(crate) fn main_service(&self) -> &str {
        self.services.first().map_or("", String::as_str)
    }

    pub(crate) fn database_kind(&self) -> Option<AppDatabase> {
        self.database.as_ref()?.kind
    }

    pub(crate) fn has_variable(&self, name: &str) -> bool {
        self.variables.contains_key(name) || self.uneven_variables.contains(name)
    }

    /// Whether a container's folder evidently holds only uploads and static files.
    pub(crate) fn is_shareable(&self, folder: &str) -> bool {
        const NAMES: &str =
            r"/(assets|attachments|avatars|media\w*|public\w*|static\w*|\w*uploads?)(/|$)";
        let is_near =
            |other: &PathBuf| other.starts_with(folder) || Path::new(folder).starts_with(other);
        let name = folder.rsplit('/').next().unwrap_or_default();
        let is_named = is_match(NAMES, folder) && !is_match(r"data|db\b|sqlite", name);
        let is_guessed = |uploads: &PathBuf| {
            uploads == Path::new(folder) || is_near(uploads) && folder.ends_with("/storage")
        };
        (is_named || self.upload_folders.iter().any(is_guessed))
            && !self.database_folders.iter().any(is_near)
    }
}
