//! Judges the hosts that variables name, against the project's services.

use std::collections::BTreeMap;

use super::doubts::VariableDoubt;
use super::values::VariableRole;
use super::{AppProject, AppProposal, values};
use crate::app::compose::file::{flow, leaves};
use crate::app::words::{find, find_all, has_word, is_match};

pub(super) const DATABASES: &str = "sql|postg|maria|mongo|pgvector|timescale";
pub(super) const CACHES: &str = "redis|valkey|keydb";
/// Each matches the schemes and the images of one engine.
const ENGINES: [&str; 4] = [
    "postg|pgvector|timescale",
    "mysql|maria|trilogy",
    "mongo",
    CACHES,
];
const HOST_IN_URL: &str = r"\A[\w+:]+://(?:[^/]*@)?([\w.-]+)";
/// The keys that give a container further names.
const NAMING_KEYS: [&str; 5] = [
    "container_name",
    "extra_hosts",
    "hostname",
    "links",
    "networks",
];

/// The host or socket that a variable tells its program to connect to.
pub(super) fn host_in(name: &str, value: &str) -> Option<String> {
    let is_host =
        is_match("(?i)(^|^PG|_)(HOST|HOSTNAME|SERVER|DOMAIN)$", name) || values::is_local(value);
    find(HOST_IN_URL, value)
        .filter(|_| !is_match(r"\A(file|null):", value))
        .or_else(|| {
            find(r"\A([A-Za-z/][\w./-]*|127\.0\.0\.1)(?::\d+)?\z", value)
                .filter(|host| is_host && !has_word("true false null none", host))
        })
}

/// Whether the variable has the address of an SQL or MongoDB server.
pub(super) fn is_for_database(name: &str, value: &str) -> bool {
    is_match(
        r"\A(jdbc:)?(postg|mysql|maria|mongo|trilogy|ecto)\S*://",
        value,
    ) || !value.starts_with("http")
        && is_match(
            r"(?i)(^|_)(DB|SQL|MYSQL|MARIADB|PG|POSTGRES\w*|DATABASE)_*(HOST|HOSTNAME|SERVER|URL|URI)$",
            name,
        )
}

pub(super) fn is_for_cache(name: &str, value: &str) -> bool {
    value.starts_with("redis://") || is_match("(?i)(REDIS|VALKEY)_*(HOST|HOSTNAME|URL)$", name)
}

/// What the project's containers can reach besides the internet.
pub(super) struct StackHosts {
    names: Vec<String>,
    /// The mounts of all services, which may share a socket.
    mounts: String,
    backends: BTreeMap<String, String>,
    uses_host_network: bool,
}

impl StackHosts {
    pub(super) fn of(project: &AppProject, proposal: &AppProposal) -> Self {
        let (mut names, mut mounts) = (Vec::new(), String::new());
        let services = project.compose.services();
        for (name, keys) in &services {
            let naming = NAMING_KEYS.iter().filter_map(|key| keys.get(key));
            let texts = naming.flat_map(|node| leaves(node, &[]));
            for text in texts.filter_map(|leaf| project.compose.value(leaf)) {
                names.extend(text.split([':', '=']).map(str::to_owned));
            }
            names.push(name.clone());
            mounts.extend(keys.get("volumes").map(flow));
        }
        names.extend(proposal.app.database_kind().map(|_| "db".to_owned()));
        names.extend(proposal.app.redis.as_ref().map(|_| "redis".to_owned()));
        Self {
            names,
            mounts,
            backends: project.backends.clone(),
            uses_host_network: services
                .iter()
                .any(|(_, keys)| keys.get("network_mode").is_some()),
        }
    }

    pub(super) fn has(&self, host: &str) -> bool {
        self.names.iter().any(|name| name == host)
    }

    /// Whether it is an example, a developer's own computer, or a service that the stack lacks.
    pub(super) fn lacks(&self, host: &str) -> bool {
        if self.has(host) {
            false
        } else if host.starts_with('/') {
            !self.mounts.contains(host)
        } else if is_match(r"\A(localhost|127\.0\.0\.1)\z", host) {
            !self.uses_host_network
        } else {
            !host.contains('.') || values::is_local(host)
        }
    }

    /// The value with the project's only fitting server in the place of a host that does not exist,
    /// and that server.
    pub(super) fn pointed_at_backend(&self, name: &str, value: &str) -> Option<(String, String)> {
        let host = host_in(name, value).filter(|host| self.lacks(host))?;
        let kind = match find(r"\A(?:jdbc:)?([\w+]+)://", value) {
            Some(scheme) => ENGINES
                .into_iter()
                .find(|engine| is_match(engine, &scheme))?,
            None if is_for_cache(name, value) => CACHES,
            None => is_for_database(name, value).then_some(DATABASES)?,
        };
        let fitting = self.backends.iter();
        let fitting = Vec::from_iter(fitting.filter(|(_, image)| is_match(kind, image)));
        let [(server, _)] = fitting[..] else {
            return None;
        };
        // The port was the one that the developer's computer published.
        let pattern = format!(
            r"\A(.*(?:@|://))?{}(?::\d+)?([/?].*)?\z",
            regex::escape(&host)
        );
        let template = format!("${{1}}{server}${{2}}");
        let new = find_all(&pattern, value, &template).pop()?;
        Some((new, server.clone()))
    }
}

/// Reports the variables that lead nowhere. `received` has the values that the application gets.
pub(super) fn check(
    project: &AppProject,
    received: &BTreeMap<String, String>,
    proposal: &mut AppProposal,
) {
    let hosts = StackHosts::of(project, proposal);
    for (name, value) in received {
        let is_replaced = project.given.contains_key(name)
            || proposal.app.variables.contains_key(name)
            || proposal.app.redis.is_some() && is_for_cache(name, value);
        if !is_replaced
            && proposal.url.starts_with("https:")
            && !values::is_foreign(name)
            && is_match(
                r"(PROTOCOL|SCHEME)(=http|\w*SSL=false)\z",
                &format!("{name}={value}"),
            )
        {
            let better = if value == "http" { "https" } else { "true" };
            proposal.doubt(VariableDoubt::PlainHttp(better), name);
        }
        let Some(host) = host_in(name, value).filter(|_| !is_replaced) else {
            continue;
        };
        let is_itself = has_word("BIND HEALTH HEALTHCHECK INTERNAL LISTEN", name)
            || host == "0.0.0.0"
            || value.contains(&format!("localhost:{}", proposal.app.site.port));
        if is_itself || proposal.app.site.hosts.contains(&host) {
            continue;
        }
        let role = values::role(name, &proposal.app.name);
        if hosts.lacks(&host) && !proposal.is_in_domain(&host) {
            proposal.doubt(VariableDoubt::Unreachable, name);
        } else if matches!(role, VariableRole::PublicUrl | VariableRole::PublicHost)
            && !hosts.has(&host)
            && !proposal.host().ends_with(&host)
        {
            proposal.doubt(VariableDoubt::OtherSite, name);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_host_that_does_not_exist_gives_way_to_the_stack_s_server() {
        let hosts = StackHosts {
            names: ["rows", "queue", "old"].map(str::to_owned).into(),
            mounts: "[sockets:/run/shared]".to_owned(),
            backends: BTreeMap::from([
                ("rows".to_owned(), "postgres:17".to_owned()),
                ("queue".to_owned(), "valkey/valkey:8".to_owned()),
            ]),
            uses_host_network: false,
        };
        for (name, value, expected) in [
            ("DB_HOST", "/run/postgresql", Some("rows")),
            ("DB_HOST", "/run/shared", None),
            ("PGHOST", "postgres", Some("rows")),
            ("DB_HOST", "old", None),
            ("DB_HOST", "db.shop.net", None),
            ("DB_URI", "bolt://localhost", None),
            ("SMTP_HOST", "localhost", None),
            ("DATABASE_URL", "sqlite:///a.db", None),
            (
                "BROKER",
                "redis://127.0.0.1:6380/1",
                Some("redis://queue/1"),
            ),
            (
                "STORE",
                "postgres://localhost:b@localhost:5433/c?d",
                Some("postgres://localhost:b@rows/c?d"),
            ),
        ] {
            let new = hosts.pointed_at_backend(name, value).map(|(new, _)| new);
            assert_eq!(new.as_deref(), expected, "{name}={value}");
        }
    }
}
