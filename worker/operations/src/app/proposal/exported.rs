//! Takes the variables that a platform has exported, without those that end with the old application.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use windlass_report::report::message::Text;

use super::AppProposal;
use super::values::{self, VariableRole};
use crate::app::options::DatabaseOption;
use crate::app::platform::ServerKind;
use crate::app::platform::export::{self, Variables};
use crate::app::source::folder::read_text;
use crate::app::source::given::AppSource;
use crate::app::source::paths;
use crate::app::words::{find, find_all, is_match};

const ADDRESS_PART: &str = r"\A(DATABASE|DB|HOST(NAME)?|NAME|PASS(WORD)?|PORT|USER(NAME)?)\z";
const PLATFORM_HOST: &str = r"[\w.-]*\.(?:herokuapp\.com|fly\.dev)\b";

/// A variable that must get the address of a new server.
pub(super) struct WantedServer {
    pub(super) kind: ServerKind,
    /// The path of its former address, such as the number of a Redis database.
    pub(super) path: String,
    pub(super) file: &'static str,
}

/// Sets the proposal's `exported`, unless `--env-file` is an ordinary env file. Returns the
/// variables that had the address of one of the platform's servers.
pub(super) fn read(
    source: &mut AppSource,
    proposal: &mut AppProposal,
) -> Result<BTreeMap<String, WantedServer>> {
    let Some(mut values) = parsed(source, proposal)? else {
        return Ok(BTreeMap::new());
    };
    // A file of the owner's own may have only the secrets.
    if export::is_from_platform(&values) {
        source.declaration.omit_unexported(&values);
    }
    let file = "--env-file";
    let servers = take_old_servers(&mut values, file, proposal);
    let own = values.extract_if(.., |name, _| export::is_own(name));
    let own = Vec::from_iter(own.map(|(name, _)| name));
    if !own.is_empty() {
        let names = Text::list(own, 6).plain();
        proposal.row("left out", format!("the platform's {names}"), file);
    }
    for (name, value) in &mut values {
        move_to_site(name, value, file, proposal);
    }
    proposal.exported = Some(values);
    Ok(servers)
}

fn parsed(source: &AppSource, proposal: &AppProposal) -> Result<Option<Variables>> {
    let Some(path) = &proposal.options.env_file else {
        return Ok(None);
    };
    let text = read_text(path)?;
    ensure!(
        !text.trim().is_empty() || source.declaration.files.is_empty(),
        "{} is empty: export the variables again, or omit --env-file",
        path.display()
    );
    if let Some(values) = export::parse_evident(&path.display().to_string(), &text)? {
        return Ok(Some(values));
    }
    let quoted = export::parse_quoted(&text);
    // No other program writes these escapes.
    let is_escaped = quoted.is_some() && [r"\!", r"\`", r"'\''"].iter().any(|it| text.contains(it));
    let values = match quoted {
        Some(values) => values,
        None => {
            let file = paths::read_env(path)?;
            let values = file.values();
            if file
                .assignments()
                .any(|(name, _)| !values.contains_key(name))
            {
                return Ok(None);
            }
            values
        }
    };
    let is_exported =
        is_escaped || !source.declaration.files.is_empty() || export::is_from_platform(&values);
    Ok(is_exported.then_some(values))
}

/// Removes their addresses from `values`. With `--database none`, the old database stays in use.
pub(super) fn take_old_servers(
    values: &mut Variables,
    file: &'static str,
    proposal: &mut AppProposal,
) -> BTreeMap<String, WantedServer> {
    let retains_database = proposal.options.settings.database == Some(DatabaseOption::None);
    let old = values.iter().filter_map(|(name, value)| {
        let kind = export::old_server(name, value)?;
        let host = export::host_of(value)?;
        (kind == ServerKind::Redis || !retains_database).then_some((host, kind))
    });
    let old = BTreeMap::from_iter(old);
    let mut servers = BTreeMap::new();
    values.retain(|name, value| {
        let Some(&kind) = export::host_of(value).and_then(|host| old.get(&host)) else {
            return true;
        };
        let path = find(r"://(?:[^/]*@)?[^/]+(/[\w-]*)", value).unwrap_or_default();
        servers.insert(name.clone(), WantedServer { kind, path, file });
        false
    });
    // Owners also copy an address's parts into DB_HOST and its like.
    let hosts = values.iter().filter(|(_, value)| old.contains_key(*value));
    let prefixes =
        Vec::from_iter(hosts.filter_map(|(name, _)| find(r"\A(\w*)HOST(?:NAME)?\z", name)));
    let parts = values.extract_if(.., |name, _| {
        let mut endings = prefixes.iter().filter_map(|it| name.strip_prefix(it));
        endings.any(|ending| is_match(ADDRESS_PART, ending))
    });
    let left_out = Vec::from_iter(servers.keys().cloned().chain(parts.map(|(name, _)| name)));
    if !left_out.is_empty() {
        let names = Text::list(left_out, 4).plain();
        proposal.row("left out", format!("the old address in {names}"), file);
    }
    servers
}

/// Puts the site's host in the place of the platform's, where the variable is the application's own address.
pub(super) fn move_to_site(name: &str, value: &mut String, file: &str, proposal: &mut AppProposal) {
    let hosts = BTreeSet::from_iter(find_all(PLATFORM_HOST, value, "$0"));
    if hosts.is_empty() {
        return;
    }
    let is_own = ["HOST", "APP_HOST", "APPLICATION_HOST", "HOSTNAME"].contains(&name)
        || matches!(
            values::role(name, &proposal.app.name),
            VariableRole::PublicUrl | VariableRole::PublicHost | VariableRole::AllowedHosts
        );
    if is_own && !name.starts_with("FRONTEND") {
        for host in hosts.iter().rev() {
            *value = value.replace(host, proposal.host());
        }
        proposal.row(name, "with the site's host instead of the platform's", file);
    } else {
        let words = "{} names a host of the old platform. If that is this application, run `windlass app env {} {}=VALUE`.";
        let target = proposal.app.name.clone();
        proposal.warn(words, [name, &target, name]);
    }
}
