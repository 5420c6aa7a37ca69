//! Names the secrets, mounts and privileges that a stack gains. It compares normal forms, so an env
//! file, an anchor or a variable hides none of them.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::model::Model;
use windlass_model::model::stack::{Interpolated, Mount, Service, Stack, Storage};
use windlass_report::report::escape::clean;

use crate::app::compose::secrets::shown;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Access {
    Secret(String),
    Database(String),
    NodePath(String),
    Volume(String),
    SharedVolume(String),
    File(String),
    Network(String),
    Port(String),
    /// A key of the normal form and one of its values, such as `cap_add: NET_ADMIN`.
    Privilege(String),
    /// A restriction that ends, in the same form.
    Without(String),
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Grant {
    access: Access,
    /// How it has access, such as "read-only". It may be empty.
    manner: String,
    /// A service, or its build.
    user: String,
}

/// `after` has the stack `new`.
pub(super) fn text(old: &Stack, new: &Stack, after: &Model) -> String {
    let name = &new.name;
    let mut gained = &grants(new) - &grants(old);
    let own_network = Access::Network(format!("{name}_default"));
    gained.retain(|grant| grant.access != own_network);
    gained.extend(lifted(old, new));
    if gained.is_empty() {
        return format!("{name} gains no secret, mount or privilege.\n");
    }
    let others = after.stacks().filter(|other| other.name != *name);
    let others = Vec::from_iter(others.map(|other| (other.name.as_str(), grants(other))));
    let mut users: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for grant in &gained {
        let key = (&grant.access, grant.manner.as_str());
        users.entry(key).or_default().push(&grant.user);
    }
    let mut text = format!("{name} gains:\n");
    for ((access, manner), users) in users {
        let mut line = format!("  {}", access.words());
        if !manner.is_empty() {
            line += &format!(" ({manner})");
        }
        line += &format!(", for {}", users.join(", "));
        let sharing = others
            .iter()
            .filter(|(_, all)| access.is_shareable() && all.iter().any(|it| it.access == *access));
        let sharing = Vec::from_iter(sharing.map(|(other, _)| *other));
        if !sharing.is_empty() {
            line += &format!("; ALSO USED BY {}", sharing.join(", "));
        }
        text += &clean(&line);
        text.push('\n');
    }
    text
}

impl Access {
    fn words(&self) -> String {
        match self {
            Self::Secret(name) => format!("the secret {name}"),
            Self::Database(name) => format!("the database {name}"),
            Self::NodePath(path) => format!("the node's path {path}"),
            Self::Volume(name) => format!("the volume {name}"),
            Self::SharedVolume(name) => format!("the shared volume {name}"),
            Self::File(target) => format!("a file at {target}"),
            Self::Network(name) if name == "host" => "the node's own network".to_owned(),
            Self::Network(name) => format!("the network {name}"),
            Self::Port(port) => format!("the node's port {port}"),
            Self::Privilege(setting) => setting.clone(),
            Self::Without(setting) => format!("the end of {setting}"),
        }
    }

    /// Whether two stacks that have it reach the same thing.
    fn is_shareable(&self) -> bool {
        !matches!(self, Self::File(_) | Self::Privilege(_) | Self::Without(_))
    }
}

fn grants(stack: &Stack) -> BTreeSet<Grant> {
    let mut all = BTreeSet::new();
    let mut add = |user: &str, access: Access, manner: String| {
        let user = user.to_owned();
        all.insert(Grant {
            access,
            manner,
            user,
        });
    };
    for (name, service) in &stack.services {
        for access in secrets(stack, service.texts()).chain(of_service(stack, service)) {
            add(name, access, String::new());
        }
        for (access, manner) in service.mounts.iter().filter_map(mount) {
            add(name, access, manner);
        }
    }
    for (name, build) in &stack.builds {
        let network = build.settings.network.clone().filter(|it| it == "host");
        for access in
            secrets(stack, build.settings.secrets.values()).chain(network.map(Access::Network))
        {
            add(&format!("the build of {name}"), access, String::new());
        }
    }
    all
}

/// The secrets that these texts refer to.
fn secrets<'a>(
    stack: &Stack,
    texts: impl Iterator<Item = &'a Interpolated>,
) -> impl Iterator<Item = Access> {
    let names = texts.flat_map(Interpolated::references);
    names
        .filter(|name| stack.secrets.contains(*name))
        .map(|name| Access::Secret(name.to_owned()))
}

/// All that a service can access, except for its secrets and `mounts`.
fn of_service(stack: &Stack, service: &Service) -> Vec<Access> {
    let mut all = Vec::from_iter(stack.database.clone().map(Access::Database));
    all.extend(
        service
            .files
            .iter()
            .map(|it| Access::File(it.target.clone())),
    );
    all.extend(
        service
            .networks
            .iter()
            .map(|it| Access::Network(it.name.clone())),
    );
    let ports = service.ports.iter();
    all.extend(ports.map(|it| Access::Port(format!("{}/{}", it.published, it.protocol))));
    let root = service
        .user
        .iter()
        .filter(|it| matches!(it.split(':').next(), Some("root" | "0")));
    // Docker itself connects for these drivers, outside of the container's firewall.
    let driver = service.logging.iter().flat_map(|logging| &logging.driver);
    let driver = driver.filter(|it| !["json-file", "local", "none"].contains(&it.as_str()));
    let privileges = (service.cap_add.iter().map(|it| format!("cap_add: {it}")))
        .chain(
            service
                .group_add
                .iter()
                .map(|it| format!("group_add: {it}")),
        )
        .chain(
            service
                .sysctls
                .iter()
                .map(|(name, value)| format!("sysctls: {name}={value}")),
        )
        .chain(root.map(|it| format!("user: {it}")))
        .chain(driver.map(|it| format!("logging.driver: {it}")));
    all.extend(privileges.map(Access::Privilege));
    all
}

/// A volume's options can make it any folder or device of the node, so they belong to its manner.
fn mount(mount: &Mount) -> Option<(Access, String)> {
    let source = Some(mount.source().to_owned()).filter(|it| !it.is_empty())?;
    let mode = if mount.is_read_only() {
        "read-only"
    } else {
        "writable"
    };
    let mut manner = vec![mode.to_owned()];
    let access = match &mount.storage {
        Storage::Tmpfs { .. } => return None,
        Storage::Bind { .. } => Access::NodePath(source),
        Storage::Shared { .. } => Access::SharedVolume(source),
        Storage::Volume {
            driver, options, ..
        } => {
            manner.extend(driver.iter().map(|it| format!("driver: {it}")));
            manner.extend(options.iter().map(|(key, value)| match key.as_str() {
                "o" => format!("o: {}", shown(key, value)),
                _ => format!("{key}: {value}"),
            }));
            Access::Volume(source)
        }
    };
    Some((access, manner.join(", ")))
}

/// The restrictions that a remaining service loses.
fn lifted(old: &Stack, new: &Stack) -> Vec<Grant> {
    let mut all = Vec::new();
    for (name, service) in &new.services {
        let former = old.services.get(name).map(restrictions).unwrap_or_default();
        all.extend(
            (&former - &restrictions(service))
                .into_iter()
                .map(|setting| Grant {
                    access: Access::Without(setting),
                    manner: String::new(),
                    user: name.clone(),
                }),
        );
    }
    all
}

fn restrictions(service: &Service) -> BTreeSet<String> {
    let is_internal = !service.networks.is_empty() && service.networks.iter().all(|it| it.internal);
    let switches = [
        ("no_new_privileges", service.no_new_privileges),
        ("read_only", service.read_only == Some(true)),
        ("internal", is_internal),
    ];
    let switches = switches.into_iter().filter(|(_, is_on)| *is_on);
    (switches.map(|(key, _)| format!("{key}: true")))
        .chain(service.cap_drop.iter().map(|it| format!("cap_drop: {it}")))
        .chain(service.user.iter().map(|it| format!("user: {it}")))
        .collect()
}
