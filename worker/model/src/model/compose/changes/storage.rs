//! Decides which data a changed service no longer finds. An application starts well on empty storage,
//! so no gate would notice.

use std::collections::{BTreeMap, BTreeSet};

use super::deployed::Deployed;
use crate::model::compose::mounts::{DATA, is_system_path};
use crate::model::compose::stack::{DatabaseEngine, Mount, NETWORK_FILE_SYSTEMS, Service, Storage};

/// Storage that outlives a container.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Medium {
    Volume {
        name: String,
        driver: Option<String>,
        options: BTreeMap<String, String>,
    },
    /// `STACK/VOLUME`.
    Shared(String),
    Path(String),
}

impl Medium {
    /// A network share is the same under another name, and with other mount options.
    fn has_data_of(&self, other: &Self) -> bool {
        self == other
            || self
                .share()
                .is_some_and(|share| Some(share) == other.share())
    }

    /// The device and the server's address.
    fn share(&self) -> Option<(&String, Option<&str>)> {
        let Self::Volume { options, .. } = self else {
            return None;
        };
        options
            .get("type")
            .filter(|kind| NETWORK_FILE_SYSTEMS.contains(&kind.as_str()))?;
        let mut flags = options.get("o").map_or("", String::as_str).split(',');
        Some((
            options.get("device")?,
            flags.find_map(|flag| flag.strip_prefix("addr=")),
        ))
    }
}

/// Where a path of a container is stored.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct DataPlace {
    pub(super) medium: Medium,
    /// The rest of the path within a volume.
    pub(super) below: String,
    /// Of local storage.
    pub(super) node: Option<String>,
}

pub(super) struct Detachment<'a> {
    /// In the old container.
    pub(super) path: &'a str,
    pub(super) before: DataPlace,
    pub(super) after: Option<DataPlace>,
}

/// What follows `folder` in a path at or below it.
pub(super) fn below<'a>(path: &'a str, folder: &str) -> Option<&'a str> {
    let rest = path.strip_prefix(folder.trim_end_matches('/'))?;
    (rest.is_empty() || rest.starts_with('/')).then_some(rest)
}

pub(super) fn medium(mount: &Mount) -> Option<Medium> {
    let source = mount.source().to_owned();
    let option = |name: &str| mount.option(name).unwrap_or_default();
    match &mount.storage {
        Storage::Tmpfs { .. } => None,
        Storage::Shared { .. } => Some(Medium::Shared(source)),
        Storage::Bind { .. } if is_system_path(&source) => None,
        Storage::Bind { .. } => Some(Medium::Path(source)),
        Storage::Volume { .. } if source.is_empty() || option("type") == "tmpfs" => None,
        Storage::Volume { .. } if option("o").split(',').any(|flag| flag == "bind") => Some(
            Medium::Path(option("device").trim_end_matches('/').to_owned()),
        ),
        Storage::Volume {
            driver, options, ..
        } => Some(Medium::Volume {
            name: source,
            driver: driver.clone(),
            options: options.clone(),
        }),
    }
}

pub(super) fn mount_at<'a>(service: &'a Service, path: &str) -> Option<&'a Mount> {
    let mounts = service.mounts.iter();
    mounts
        .filter(|mount| below(path, &mount.target).is_some())
        .max_by_key(|mount| mount.target.len())
}

pub(super) fn place_of(service: &Service, path: &str) -> Option<DataPlace> {
    let mount = mount_at(service, path)?;
    let (medium, rest) = match (medium(mount)?, below(path, &mount.target)?) {
        (Medium::Path(folder), rest) => (Medium::Path(folder + rest), ""),
        volume => volume,
    };
    let node = service.only_node().filter(|_| !mount.is_remote());
    Some(DataPlace {
        medium,
        below: rest.to_owned(),
        node: node.map(ToString::to_string),
    })
}

/// A database server's engine, and where it has its files. An image that the owner built from a
/// well-known one is recognised by its mount.
pub(super) fn database(deployed: Deployed<'_>) -> Option<(DatabaseEngine, DataPlace)> {
    let service = deployed.service;
    if let Some(server) = deployed.server() {
        return Some((server.engine, place_of(service, &server.data)?));
    }
    let is_mariadb = service
        .environment
        .keys()
        .any(|name| name.starts_with("MARIADB_"));
    let mut written = service.mounts.iter().filter(|mount| !mount.is_read_only());
    written.find_map(|mount| {
        let engine = match mount.target.as_str() {
            "/var/lib/postgresql" | "/var/lib/postgresql/data" => DatabaseEngine::Postgres,
            "/var/lib/mysql" if is_mariadb => DatabaseEngine::Mariadb,
            "/var/lib/mysql" => DatabaseEngine::Mysql,
            "/data/db" => DatabaseEngine::Mongo,
            _ => return None,
        };
        Some((engine, place_of(service, &mount.target)?))
    })
}

/// The mount with a database server's files.
pub(super) fn database_mount(deployed: Deployed<'_>) -> Option<&Mount> {
    mount_at(deployed.service, &deployed.server()?.data)
}

/// A path of the node that is only read, such as a certificate.
fn is_configuration(mount: &Mount) -> bool {
    mount.is_read_only()
        && matches!(mount.storage, Storage::Bind { .. })
        && below(mount.source(), DATA).is_none()
}

fn compare<'a>(old: &Service, path: &'a str, after: Option<DataPlace>) -> Option<Detachment<'a>> {
    let mount = mount_at(old, path).filter(|mount| !is_configuration(mount))?;
    let before = place_of(old, path)?;
    // A move to another node is reported for the service that writes.
    let is_kept = after.as_ref().is_some_and(|after| {
        after.medium.has_data_of(&before.medium)
            && after.below == before.below
            && (mount.is_read_only() || after.node == before.node)
    });
    (!is_kept).then_some(Detachment {
        path,
        before,
        after,
    })
}

/// A database's mount may move if its data folder moves along.
pub(super) fn of_database<'a>(old: Deployed<'a>, new: Deployed<'a>) -> Option<Detachment<'a>> {
    let after = place_of(new.service, &new.server()?.data);
    compare(old.service, &old.server()?.data, after)
}

/// All that `of_database` does not cover.
pub(super) fn of_mounts<'a>(old: Deployed<'a>, new: Deployed<'a>) -> Vec<Detachment<'a>> {
    let has_files = |mount: &Mount| {
        let mut files = new.service.files.iter();
        files.any(|file| below(&file.target, &mount.target).is_some())
    };
    // A new mount within an old one hides what is there. Configuration is meant to.
    let covering = new.service.mounts.iter();
    let covering = covering.filter(|mount| !mount.is_read_only() && !has_files(mount));
    let mounts = old.service.mounts.iter().chain(covering);
    let mut paths: BTreeSet<&str> = mounts.map(|mount| mount.target.as_str()).collect();
    if let (Some(server), Some(_)) = (old.server(), new.server()) {
        paths.remove(server.data.as_str());
        if let Some(mount) = database_mount(old) {
            paths.remove(mount.target.as_str());
        }
    }
    let paths = paths.into_iter();
    paths
        .filter_map(|path| compare(old.service, path, place_of(new.service, path)))
        .collect()
}
