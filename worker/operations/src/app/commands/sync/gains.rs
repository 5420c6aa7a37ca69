//! Names the secrets, mounts and privileges that a stack gains. It compares normal forms, so an env
//! file, an anchor or a variable hides none of them.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use windlass_model::model::Model;
use windlass_report::report::escape::clean;

use crate::app::compose::document::{flow, pairs};
use crate::setup::placement;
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
    /// The same for a restriction that ends.
    Without(String),
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Grant {
    access: Access,
    /// Such as "read-only"; may be empty.
    manner: String,
    /// A service, or its build.
    user: String,
}

const PRIVILEGES: [&str; 3] = ["cap_add", "group_add", "sysctls"];
const RESTRICTIONS: [&str; 4] = ["cap_drop", "no_new_privileges", "read_only", "user"];

pub(super) fn text(name: &str, before: &Model, after: &Model) -> String {
    let [old, new] = [before, after].map(|model| placement::stack(model, name));
    let mut gained = &grants(new) - &grants(old);
    let own_network = Access::Network(format!("{name}_default"));
    gained.retain(|grant| grant.access != own_network);
    gained.extend(lifted(old, new));
    if gained.is_empty() {
        return format!("{name} gains no secret, mount or privilege.\n");
    }
    let stacks = after.definitions.get("stacks").into_iter().flatten();
    let others = stacks.filter(|(other, _)| other.as_str() != name);
    let others = Vec::from_iter(others.map(|(other, stack)| (other.as_str(), grants(stack))));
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

fn grants(stack: &Value) -> BTreeSet<Grant> {
    let mut all = BTreeSet::new();
    let mut add = |user: &str, access: Access, manner: String| {
        let user = user.to_owned();
        all.insert(Grant {
            access,
            manner,
            user,
        });
    };
    for (name, service) in pairs(&stack["services"]) {
        for access in secrets(stack, &service).chain(of_service(stack, &service)) {
            add(&name, access, String::new());
        }
        for (access, manner) in items(&service["mounts"]).filter_map(mount) {
            add(&name, access, manner);
        }
    }
    for (name, build) in pairs(&stack["builds"]) {
        let network = (build["network"] == "host").then(|| Access::Network("host".to_owned()));
        for access in secrets(stack, &build["secrets"]).chain(network) {
            add(&format!("the build of {name}"), access, String::new());
        }
    }
    all
}

/// Those that any text within `part` refers to.
fn secrets(stack: &Value, part: &Value) -> impl Iterator<Item = Access> {
    let text = part.to_string().replace("$$", "");
    let names = items(&stack["secrets"]).map(plain);
    names
        .filter(move |name| text.contains(&format!("${{{name}}}")))
        .map(Access::Secret)
}

/// All but its secrets and `mounts`.
fn of_service(stack: &Value, service: &Value) -> Vec<Access> {
    let database = stack["database"].as_str().map(str::to_owned);
    let mut all = Vec::from_iter(database.map(Access::Database));
    all.extend(items(&service["files"]).map(|file| Access::File(plain(&file["target"]))));
    all.extend(items(&service["networks"]).map(|it| Access::Network(plain(&it["name"]))));
    for port in items(&service["ports"]) {
        let (number, protocol) = (&port["published"], plain(&port["protocol"]));
        all.push(Access::Port(format!("{number}/{protocol}")));
    }
    let mut privileges = settings(service, &PRIVILEGES);
    let user = service["user"].as_str().unwrap_or_default();
    if matches!(user.split(':').next(), Some("root" | "0")) {
        privileges.insert(format!("user: {user}"));
    }
    // Docker itself connects for these drivers, outside of the container's firewall.
    let driver = service["logging"]["driver"].as_str();
    if let Some(driver) = driver.filter(|it| !["json-file", "local", "none"].contains(it)) {
        privileges.insert(format!("logging.driver: {driver}"));
    }
    all.extend(privileges.into_iter().map(Access::Privilege));
    all
}

/// A volume's options can make it any folder or device of the node, so they belong to its manner.
fn mount(mount: &Value) -> Option<(Access, String)> {
    let source = plain(&mount["source"]);
    let access = match mount["type"].as_str()? {
        "bind" => Access::NodePath(source),
        "shared" => Access::SharedVolume(source),
        "volume" if !source.is_empty() => Access::Volume(source),
        _ => return None,
    };
    let is_read_only = mount["read_only"] == true;
    let mode = if is_read_only {
        "read-only"
    } else {
        "writable"
    };
    let mut manner = vec![mode.to_owned()];
    manner.extend(settings(mount, &["driver"]));
    for (key, value) in pairs(&mount["options"]) {
        let value = plain(&value);
        let value = if key == "o" {
            shown(&key, &value)
        } else {
            value
        };
        manner.push(format!("{key}: {value}"));
    }
    Some((access, manner.join(", ")))
}

/// The restrictions that a remaining service loses.
fn lifted(old: &Value, new: &Value) -> Vec<Grant> {
    let mut all = Vec::new();
    for (name, service) in pairs(&new["services"]) {
        let lost = &restrictions(&old["services"][&name]) - &restrictions(&service);
        all.extend(lost.into_iter().map(|setting| Grant {
            access: Access::Without(setting),
            manner: String::new(),
            user: name.clone(),
        }));
    }
    all
}

fn restrictions(service: &Value) -> BTreeSet<String> {
    let mut all = settings(service, &RESTRICTIONS);
    let networks = Vec::from_iter(items(&service["networks"]));
    if !networks.is_empty() && networks.iter().all(|it| it["internal"] == true) {
        all.insert("internal: true".to_owned());
    }
    all
}

/// Each value of these keys as `KEY: VALUE`, unless it is absent or false.
fn settings(of: &Value, keys: &[&str]) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for key in keys {
        let values = match &of[*key] {
            Value::Null | Value::Bool(false) => Vec::new(),
            Value::Array(items) => items.iter().map(plain).collect(),
            Value::Object(entries) => entries
                .iter()
                .map(|(name, value)| format!("{name}={}", plain(value)))
                .collect(),
            single => vec![plain(single)],
        };
        all.extend(values.iter().map(|value| format!("{key}: {value}")));
    }
    all
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| flow(value), str::to_owned)
}
