//! A stack as templates get it. It has no line numbers, so moving a line changes nothing on a node.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::servers::DatabaseServer;
use super::text::Interpolated;
use crate::ids::NodeName;
use crate::yaml::At;

#[derive(Debug, Default, Serialize)]
pub(super) struct Stack {
    pub(super) name: String,
    pub(super) file: String,
    pub(super) database: Option<String>,
    pub(super) secrets: BTreeSet<String>,
    pub(super) private: BTreeMap<String, String>,
    pub(super) version: String,
    pub(super) order: Vec<String>,
    pub(super) services: BTreeMap<String, Service>,
    pub(super) images: BTreeSet<String>,
    // Components write a whole `Service` to the nodes, where a new field would be a change. So these
    // are here, by the service's name.
    pub(super) servers: BTreeMap<String, DatabaseServer>,
    pub(super) dependencies: BTreeMap<String, BTreeSet<String>>,
    /// Which of a service's `labels` come from `deploy.labels`.
    pub(super) service_labels: BTreeMap<String, BTreeSet<String>>,
    /// The jobs that run after the published services.
    pub(super) late_jobs: Vec<String>,
    /// Of the published and internal services.
    pub(super) replacement: BTreeMap<String, Replacement>,
    /// By the first of the services that share the image.
    pub(super) builds: BTreeMap<String, Build>,
}

/// All but the first are reasons why the old container stops first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Replacement {
    Beside,
    HostNetwork,
    Udp,
    Server,
    Owner,
    Volume,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Build {
    pub(super) image: String,
    #[serde(flatten)]
    pub(super) settings: BuildSettings,
    /// The Dockerfile's lines, unless another repository has it.
    pub(super) instructions: Vec<String>,
    /// Of a folder, each as `MODE DIGEST SIZE PATH`, so that a diff has one line for a file.
    pub(super) files: Vec<String>,
    /// Their contents, one after the other, in Base64.
    pub(super) data: String,
}

#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct BuildSettings {
    #[serde(skip)]
    pub(super) folder: Option<String>,
    pub(super) git: Option<PinnedCommit>,
    pub(super) dockerfile: String,
    #[serde(skip)]
    pub(super) dockerfile_inline: Option<String>,
    pub(super) target: Option<String>,
    pub(super) args: BTreeMap<String, String>,
    pub(super) labels: BTreeMap<String, String>,
    pub(super) secrets: BTreeMap<String, Interpolated>,
    pub(super) network: Option<String>,
    pub(super) extra_hosts: Vec<ExtraHost>,
    pub(super) no_cache: bool,
    pub(super) pull: bool,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct PinnedCommit {
    pub(super) url: String,
    pub(super) commit: String,
    pub(super) folder: String,
}

impl Stack {
    pub(super) fn databases(&self) -> impl Iterator<Item = (&Service, &DatabaseServer)> {
        self.servers
            .iter()
            .filter_map(|(name, server)| Some((self.services.get(name)?, server)))
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum ServiceKind {
    Published,
    #[default]
    Internal,
    Job,
    Scheduled,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Service {
    pub(super) name: At<String>,
    pub(super) kind: ServiceKind,
    pub(super) nodes: Vec<NodeName>,
    pub(super) pinned: bool,
    pub(super) replicas: At<u64>,
    pub(super) global: At<bool>,
    pub(super) schedule: Option<At<String>>,
    pub(super) wait_healthy: bool,
    pub(super) image: String,
    pub(super) entrypoint: Option<Vec<Interpolated>>,
    pub(super) command: Option<Vec<Interpolated>>,
    pub(super) environment: BTreeMap<String, Interpolated>,
    pub(super) labels: BTreeMap<String, Interpolated>,
    pub(super) user: Option<String>,
    pub(super) working_dir: Option<String>,
    pub(super) hostname: Option<String>,
    pub(super) stop_signal: Option<String>,
    pub(super) init: Option<bool>,
    pub(super) read_only: Option<bool>,
    pub(super) tty: Option<bool>,
    pub(super) stdin_open: Option<bool>,
    pub(super) stop_grace_period: Option<u64>,
    pub(super) group_add: Vec<String>,
    pub(super) cap_add: Vec<String>,
    pub(super) cap_drop: Vec<String>,
    pub(super) sysctls: BTreeMap<String, String>,
    pub(super) ulimits: Vec<Ulimit>,
    pub(super) dns: Vec<String>,
    pub(super) dns_search: Vec<String>,
    pub(super) dns_opt: Vec<String>,
    pub(super) extra_hosts: Vec<ExtraHost>,
    pub(super) no_new_privileges: bool,
    pub(super) logging: Option<Logging>,
    pub(super) healthcheck: Option<Healthcheck>,
    pub(super) limits: Resources,
    pub(super) reservations: Resources,
    pub(super) ports: Vec<At<PublishedPort>>,
    pub(super) networks: Vec<Attachment>,
    pub(super) mounts: Vec<Mount>,
    pub(super) files: Vec<MountedFile>,
    #[serde(skip)]
    pub(super) wishes: Wishes,
}

/// What a service says that only the whole stack can settle.
#[derive(Debug, Default)]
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
    /// An entry of `volumes` has an error, so `mounts` is incomplete.
    pub(super) has_unread_mount: bool,
}

#[derive(Debug)]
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

#[derive(Debug, Clone)]
pub(super) enum Constraint {
    On(String),
    NotOn(String),
}

/// A volume or folder of which each node has a different one.
#[derive(Debug)]
pub(super) struct LocalData {
    pub(super) source: String,
    pub(super) writable: bool,
}

impl Service {
    /// The node that a hint proposes.
    pub(super) fn first_node(&self) -> &str {
        self.nodes.first().map_or("NODE", NodeName::as_str)
    }

    pub(super) fn has_host_network(&self) -> bool {
        self.networks.iter().any(|network| network.name == "host")
    }

    pub(super) fn arguments(&self) -> impl Iterator<Item = &Interpolated> {
        let test = self.healthcheck.iter().flat_map(|check| &check.test);
        let lists = self.entrypoint.iter().chain(&self.command).chain(test);
        lists.flatten()
    }

    pub(super) fn texts(&self) -> impl Iterator<Item = &Interpolated> {
        self.arguments()
            .chain(self.environment.values())
            .chain(self.labels.values())
            .chain(self.files.iter().filter_map(|file| file.text.as_ref()))
    }
}

#[derive(Debug, Serialize)]
pub(super) struct Ulimit {
    pub(super) name: String,
    pub(super) soft: i64,
    pub(super) hard: i64,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct ExtraHost {
    pub(super) host: String,
    pub(super) address: String,
}

#[derive(Debug, Serialize)]
pub(super) struct Logging {
    pub(super) driver: Option<String>,
    pub(super) options: BTreeMap<String, String>,
}

#[derive(Debug, Serialize)]
pub(super) struct Healthcheck {
    pub(super) test: Option<Vec<Interpolated>>,
    pub(super) interval: Option<u64>,
    pub(super) timeout: Option<u64>,
    pub(super) start_period: Option<u64>,
    pub(super) retries: Option<u64>,
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Resources {
    pub(super) memory: Option<u64>,
    pub(super) cpus: Option<u64>,
    pub(super) pids: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub(super) struct PublishedPort {
    pub(super) published: u16,
    pub(super) target: u16,
    pub(super) protocol: &'static str,
}

#[derive(Debug, Clone, Serialize)]
pub(super) struct Attachment {
    pub(super) name: String,
    pub(super) aliases: BTreeSet<String>,
    pub(super) internal: bool,
}

#[derive(Debug, Serialize)]
pub(super) struct Mount {
    pub(super) target: String,
    #[serde(flatten)]
    pub(super) storage: Storage,
    /// The source as the file has it.
    #[serde(skip)]
    pub(super) written: At<String>,
}

pub(super) const NETWORK_FILE_SYSTEMS: [&str; 6] =
    ["nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs"];

impl Mount {
    /// Whether the next container finds what this one wrote.
    pub(super) fn keeps_writes(&self) -> bool {
        match &self.storage {
            Storage::Volume {
                source, read_only, ..
            } => !read_only && !source.is_empty() && !self.has_type(&["tmpfs"]),
            Storage::Shared { read_only, .. } | Storage::Bind { read_only, .. } => !read_only,
            Storage::Tmpfs { .. } => false,
        }
    }

    /// Whether all nodes see the same files.
    pub(super) fn is_remote(&self) -> bool {
        matches!(self.storage, Storage::Shared { .. }) || self.has_type(&NETWORK_FILE_SYSTEMS)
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

#[derive(Debug, Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub(super) enum Storage {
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

#[derive(Debug, Clone, Serialize)]
pub(super) struct MountedFile {
    pub(super) target: String,
    pub(super) text: Option<Interpolated>,
    pub(super) base64: Option<String>,
    pub(super) mode: u32,
    pub(super) uid: String,
    pub(super) gid: String,
    pub(super) secret: bool,
}
