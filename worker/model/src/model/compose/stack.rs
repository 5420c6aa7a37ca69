//! A stack's normal form. Rust code reads these types, and templates get their JSON, which has no
//! line numbers, so that moving a line changes nothing on a node.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

pub use super::servers::DatabaseEngine;
pub(crate) use super::servers::DatabaseServer;
pub use super::text::Interpolated;
use crate::ids::NodeName;
use crate::yaml::At;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Stack {
    pub name: String,
    pub file: String,
    pub database: Option<String>,
    pub secrets: BTreeSet<String>,
    pub private: BTreeMap<String, String>,
    pub version: String,
    pub order: Vec<String>,
    pub services: BTreeMap<String, Service>,
    pub images: BTreeSet<String>,
    // Components write a whole `Service` to the nodes, where a new field would be a change. So these
    // are here, by the service's name.
    pub servers: BTreeMap<String, DatabaseServer>,
    pub dependencies: BTreeMap<String, BTreeSet<String>>,
    /// Which of a service's `labels` come from `deploy.labels`.
    pub service_labels: BTreeMap<String, BTreeSet<String>>,
    /// The jobs that run after the published services.
    pub late_jobs: Vec<String>,
    /// Of the published and internal services.
    pub replacement: BTreeMap<String, Replacement>,
    /// By the first of the services that share the image.
    pub builds: BTreeMap<String, Build>,
    /// The services that `x-stopped` keeps from running.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub stopped: BTreeSet<String>,
}

/// All but the first are reasons why the old container stops first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Replacement {
    Beside,
    HostNetwork,
    Udp,
    Server,
    Owner,
    Volume,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Build {
    pub image: String,
    #[serde(flatten)]
    pub settings: BuildSettings,
    /// The Dockerfile's lines, unless another repository has it.
    pub instructions: Vec<String>,
    /// Of a folder, each as `MODE DIGEST SIZE PATH`, so that a diff has one line for a file.
    pub files: Vec<String>,
    /// Their contents, one after the other, in Base64. Only the JSON keeps them.
    pub(super) data: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct BuildSettings {
    #[serde(skip)]
    pub(super) folder: Option<String>,
    pub git: Option<PinnedCommit>,
    pub dockerfile: String,
    #[serde(skip)]
    pub(super) dockerfile_inline: Option<String>,
    pub target: Option<String>,
    pub args: BTreeMap<String, String>,
    pub labels: BTreeMap<String, String>,
    pub secrets: BTreeMap<String, Interpolated>,
    pub network: Option<String>,
    pub extra_hosts: Vec<ExtraHost>,
    pub no_cache: bool,
    pub pull: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct PinnedCommit {
    pub url: String,
    pub commit: String,
    pub folder: String,
}

impl Stack {
    /// The build that makes a service's image. `None` for an image that is pulled.
    pub fn build_of(&self, service: &Service) -> Option<&Build> {
        let mut builds = self.builds.values();
        builds.find(|build| build.image == service.image)
    }

    pub(super) fn databases(&self) -> impl Iterator<Item = (&Service, &DatabaseServer)> {
        self.servers
            .iter()
            .filter_map(|(name, server)| Some((self.services.get(name)?, server)))
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ServiceKind {
    Published,
    #[default]
    Internal,
    Job,
    Scheduled,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Service {
    pub name: At<String>,
    pub kind: ServiceKind,
    pub nodes: Vec<NodeName>,
    pub pinned: bool,
    pub replicas: At<u64>,
    pub global: At<bool>,
    pub schedule: Option<At<String>>,
    pub wait_healthy: bool,
    pub image: String,
    pub entrypoint: Option<Vec<Interpolated>>,
    pub command: Option<Vec<Interpolated>>,
    pub environment: BTreeMap<String, Interpolated>,
    pub labels: BTreeMap<String, Interpolated>,
    pub user: Option<String>,
    pub working_dir: Option<String>,
    pub hostname: Option<String>,
    pub stop_signal: Option<String>,
    pub init: Option<bool>,
    pub read_only: Option<bool>,
    pub tty: Option<bool>,
    pub stdin_open: Option<bool>,
    pub stop_grace_period: Option<u64>,
    pub group_add: Vec<String>,
    pub cap_add: Vec<String>,
    pub cap_drop: Vec<String>,
    pub sysctls: BTreeMap<String, String>,
    pub ulimits: Vec<Ulimit>,
    pub dns: Vec<String>,
    pub dns_search: Vec<String>,
    pub dns_opt: Vec<String>,
    pub extra_hosts: Vec<ExtraHost>,
    pub no_new_privileges: bool,
    pub logging: Option<Logging>,
    pub healthcheck: Option<Healthcheck>,
    pub limits: Resources,
    pub reservations: Resources,
    pub ports: Vec<At<PublishedPort>>,
    pub networks: Vec<Attachment>,
    pub mounts: Vec<Mount>,
    pub files: Vec<MountedFile>,
    #[serde(skip)]
    pub(super) wishes: Wishes,
}

/// What a service says that only the whole stack can settle.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Wishes {
    pub(super) dependencies: Vec<At<Dependency>>,
    /// Other services, each with a further name for it.
    pub(super) links: Vec<(String, String)>,
    pub(super) restart: At<Restart>,
    pub(super) constraints: Vec<At<Constraint>>,
    pub(super) local_data: Vec<At<LocalData>>,
    pub(super) shared_volume: Option<At<()>>,
    pub(super) service_labels: BTreeSet<String>,
    pub(super) replacement: Option<At<Replacement>>,
    /// The service's own `x-stopped`.
    pub(super) is_stopped: Option<bool>,
    /// An entry of `volumes` has an error, so `mounts` is incomplete.
    pub(super) has_unread_mount: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Dependency {
    pub(super) service: String,
    pub(super) condition: Condition,
    pub(super) required: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Condition {
    Started,
    Healthy,
    Completed,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Restart {
    #[default]
    Always,
    OnFailure,
    Never,
    /// `deploy.mode: replicated-job`.
    Job,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Constraint {
    /// On one of these nodes.
    On(Vec<String>),
    NotOn(String),
}

/// A volume or folder of which each node has a different one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct LocalData {
    pub(super) source: String,
    pub(super) writable: bool,
}

impl Service {
    /// The node that a hint proposes.
    pub(super) fn first_node(&self) -> &str {
        self.nodes.first().map_or("NODE", NodeName::as_str)
    }

    /// The node of a service that can run on no other.
    pub fn only_node(&self) -> Option<&NodeName> {
        self.nodes.first().filter(|_| self.nodes.len() == 1)
    }

    /// The paths at which its writes outlast the container.
    pub fn persistent_paths(&self) -> Vec<&str> {
        let mounts = self.mounts.iter().filter(|mount| mount.keeps_writes());
        mounts.map(|mount| mount.target.as_str()).collect()
    }

    pub(super) fn has_host_network(&self) -> bool {
        self.networks.iter().any(|network| network.name == "host")
    }

    pub(super) fn arguments(&self) -> impl Iterator<Item = &Interpolated> {
        let test = self.healthcheck.iter().flat_map(|check| &check.test);
        let lists = self.entrypoint.iter().chain(&self.command).chain(test);
        lists.flatten()
    }

    /// Every text that may have a secret, after its variable, label or file, or after "the command".
    pub fn settings(&self) -> impl Iterator<Item = (&str, &Interpolated)> {
        let named = self.environment.iter().chain(&self.labels);
        let files = self.files.iter();
        self.arguments()
            .map(|word| ("the command", word))
            .chain(named.map(|(name, text)| (name.as_str(), text)))
            .chain(files.filter_map(|file| Some((file.target.as_str(), file.text.as_ref()?))))
    }

    pub fn texts(&self) -> impl Iterator<Item = &Interpolated> {
        self.settings().map(|(_, text)| text)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Ulimit {
    pub name: String,
    pub soft: i64,
    pub hard: i64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ExtraHost {
    pub host: String,
    pub address: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Logging {
    pub driver: Option<String>,
    pub options: BTreeMap<String, String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Healthcheck {
    pub test: Option<Vec<Interpolated>>,
    pub interval: Option<u64>,
    pub timeout: Option<u64>,
    pub start_period: Option<u64>,
    pub retries: Option<u64>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Resources {
    pub memory: Option<u64>,
    pub cpus: Option<u64>,
    pub pids: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct PublishedPort {
    pub published: u16,
    pub target: u16,
    pub protocol: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Attachment {
    pub name: String,
    pub aliases: BTreeSet<String>,
    pub internal: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Mount {
    pub target: String,
    #[serde(flatten)]
    pub storage: Storage,
    /// The source as the file has it.
    #[serde(skip)]
    pub written: At<String>,
}

pub(super) const NETWORK_FILE_SYSTEMS: [&str; 6] =
    ["nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs"];

impl Mount {
    /// A volume's name or a node's path. It is empty for an anonymous volume and a tmpfs.
    pub fn source(&self) -> &str {
        match &self.storage {
            Storage::Volume { source, .. }
            | Storage::Shared { source, .. }
            | Storage::Bind { source, .. } => source,
            Storage::Tmpfs { .. } => "",
        }
    }

    pub fn is_read_only(&self) -> bool {
        match self.storage {
            Storage::Volume { read_only, .. }
            | Storage::Shared { read_only, .. }
            | Storage::Bind { read_only, .. } => read_only,
            Storage::Tmpfs { .. } => false,
        }
    }

    pub fn is_shared(&self) -> bool {
        matches!(self.storage, Storage::Shared { .. })
    }

    /// An entry of a volume's `driver_opts`.
    pub fn option(&self, name: &str) -> Option<&str> {
        match &self.storage {
            Storage::Volume { options, .. } => options.get(name).map(String::as_str),
            _ => None,
        }
    }

    /// Whether the next container finds what this one wrote.
    pub fn keeps_writes(&self) -> bool {
        !self.is_read_only() && !self.source().is_empty() && !self.has_type(&["tmpfs"])
    }

    /// Whether all nodes see the same files.
    pub fn is_remote(&self) -> bool {
        self.is_shared() || self.has_type(&NETWORK_FILE_SYSTEMS)
    }

    fn has_type(&self, types: &[&str]) -> bool {
        let Storage::Volume {
            driver, options, ..
        } = &self.storage
        else {
            return false;
        };
        driver
            .iter()
            .chain(options.get("type"))
            .any(|kind| types.contains(&kind.as_str()))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum Storage {
    Volume {
        source: String,
        read_only: bool,
        nocopy: bool,
        driver: Option<String>,
        options: BTreeMap<String, String>,
    },
    Shared {
        source: String,
        read_only: bool,
        nocopy: bool,
    },
    Bind {
        source: String,
        read_only: bool,
        create: bool,
    },
    Tmpfs {
        size: Option<u64>,
        mode: Option<u32>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct MountedFile {
    pub target: String,
    pub text: Option<Interpolated>,
    pub base64: Option<String>,
    pub mode: u32,
    pub uid: String,
    pub gid: String,
    pub secret: bool,
}
