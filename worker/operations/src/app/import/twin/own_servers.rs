//! Gives a copy an empty database and Redis in the place of the original's outside ones.

use std::collections::BTreeMap;

use anyhow::Result;
use windlass_model::model::stack::{DatabaseEngine, Stack};
use windlass_report::report::message::Text;

use super::verdict::{SettingVerdict, prefix, scheme};
use crate::app::compose::file::literal;
use crate::app::derive::stack_values::{self, host_of};
use crate::app::derive::{self, Difference, StackDraft};
use crate::app::description::{AppDescription, DescribedRedis};
use crate::app::options::{AppDatabase, AppRedis};
use crate::app::words::{find, is_match};
use crate::setup::placement;

/// A variable's decrypted value, and what becomes of it.
pub(super) type JudgedVariables = BTreeMap<String, (String, SettingVerdict)>;

/// Returns the new values of the variables that name the new servers.
pub(super) fn add(
    draft: &mut StackDraft<'_>,
    stack: &Stack,
    app: &mut AppDescription,
    variables: &JudgedVariables,
) -> Result<BTreeMap<String, String>> {
    use DatabaseEngine::{Mariadb, Mysql, Postgres, Redis};
    let old = AppDescription {
        services: app.services.clone(),
        node: app.node.clone(),
        ..AppDescription::empty(&app.name, &draft.before)
    };
    let (mut new, mut values) = (old.clone(), BTreeMap::new());
    let has = |service: &str, engines: &[DatabaseEngine]| {
        let mut servers = stack.servers.values();
        stack.services.contains_key(service) || servers.any(|it| engines.contains(&it.engine))
    };
    if stack.database.is_none()
        && !has("db", &[Postgres, Mariadb, Mysql])
        && let Some((main, address)) = main_address(variables, SettingVerdict::Database)
        && let Some(kind) = database_kind(draft, &old, main, variables)?
    {
        new.require_database(kind)?;
        values = database_values(&new, address, variables);
        let start = Text::from("Instead of the outside database, it gets an empty one, in ");
        draft
            .notes
            .push(start.join(Text::list(values.keys(), 10)).ended());
        app.database.clone_from(&new.database);
    }
    if !has("redis", &[Redis]) && main_address(variables, SettingVerdict::Redis).is_some() {
        new.redis = Some(DescribedRedis {
            service: "redis".to_owned(),
            program: Some(AppRedis::Redis),
        });
        values.extend(redis_values(variables));
        if !variables.contains_key("REDIS_URL") {
            let url = format!("{}/0", DescribedRedis::ADDRESS);
            new.variables.insert("REDIS_URL".to_owned(), url);
        }
    }
    stack_values::rewrite(draft, |it| values.get(it.name).cloned())?;
    let difference = Difference {
        old: &old,
        new: &new,
        existing: Some(stack),
    };
    derive::apply(draft, &difference)?;
    Ok(values)
}

/// The variable and its address. The shortest name is the main one, as `DATABASE_URL` is beside `CACHE_DATABASE_URL`.
fn main_address(variables: &JudgedVariables, kind: SettingVerdict) -> Option<(&str, &str)> {
    let addresses = variables.iter().filter(|(_, (_, it))| *it == kind);
    let (name, (value, _)) =
        addresses.min_by_key(|(name, (value, _))| (scheme(value).is_none(), name.len()))?;
    Some((name, value))
}

/// `None` if nothing tells the engine, or if the cluster cannot run it.
fn database_kind(
    draft: &StackDraft<'_>,
    app: &AppDescription,
    main: &str,
    variables: &JudgedVariables,
) -> Result<Option<AppDatabase>> {
    let value = |name: &str| variables.get(name).map_or("", |(value, _)| value.as_str());
    let start = prefix(main).unwrap_or_default();
    let endings = ["PORT", "CONNECTION", "CLIENT", "ENGINE", "ADAPTER", "TYPE"];
    let mut hints = vec![scheme(value(main)).unwrap_or_default(), main.to_owned()];
    hints.extend(endings.map(|ending| value(&format!("{start}{ending}")).to_owned()));
    hints.push(value(start.trim_end_matches('_')).to_owned());
    let is_mariadb = hints.iter().find_map(|hint| match hint {
        _ if is_match(r"(?i)mysql|maria|trilogy|\A3306\z", hint) => Some(true),
        _ => is_match(r"(?i)postg|\Apg|\A5432\z", hint).then_some(false),
    });
    let (model, unused) = (&draft.before, app.unused_database.as_ref());
    let runs = |role| model.nodes.values().any(|node| node.has_role(role));
    Ok(match is_mariadb {
        Some(true) => {
            let network = placement::private_network(&draft.change, model, "galera")?;
            (runs("galera") || network.is_some()).then_some(AppDatabase::MariaDb)
        }
        Some(false)
            if runs("postgresql")
                || unused.is_some_and(|it| it.kind == Some(AppDatabase::PostgresCluster)) =>
        {
            Some(AppDatabase::PostgresCluster)
        }
        Some(false) => Some(AppDatabase::Postgres),
        None => None,
    })
}

/// The variables with the main address, or with its host, and their other parts.
fn database_values(
    app: &AppDescription,
    main: &str,
    variables: &JudgedVariables,
) -> BTreeMap<String, String> {
    let mut values = BTreeMap::new();
    let Some(database) = &app.database else {
        return values;
    };
    let (login, password) = (
        &database.login,
        database.password.as_deref().unwrap_or_default(),
    );
    let port = match database.kind {
        Some(AppDatabase::MariaDb) => "3306",
        _ => "5432",
    };
    for (name, (address, verdict)) in variables {
        let new = match scheme(address) {
            _ if *verdict != SettingVerdict::Database => continue,
            None if host_of(address) == host_of(main) => "db".to_owned(),
            Some(it) if address == main && it.starts_with("jdbc:") => format!("{it}://db/{login}"),
            Some(it) if address == main => format!("{it}://{login}:{password}@db/{login}"),
            _ => continue,
        };
        values.insert(name.clone(), new);
        for (endings, value) in [
            ("NAME DATABASE DB USER USERNAME", login.as_str()),
            ("PASS PASSWORD", password),
            ("PORT", port),
            ("SSLMODE", "prefer"),
        ] {
            let parts = parts(name, endings, variables).into_iter();
            values.extend(parts.map(|part| (part, value.to_owned())));
        }
    }
    values
}

/// The number of each database stays.
fn redis_values(variables: &JudgedVariables) -> BTreeMap<String, String> {
    let mut values = BTreeMap::new();
    let addresses = variables.iter();
    for (name, (address, _)) in addresses.filter(|(_, (_, it))| *it == SettingVerdict::Redis) {
        let number = find(r"://(?:[^/]*@)?[^/]*(/\d+)", address).unwrap_or_default();
        let new = match scheme(address) {
            Some(_) => literal(&format!("{}{number}", DescribedRedis::ADDRESS)),
            None => "redis".to_owned(),
        };
        values.insert(name.clone(), new);
        for (endings, value) in [("PASS PASSWORD USER USERNAME", ""), ("PORT", "6379")] {
            let parts = parts(name, endings, variables).into_iter();
            values.extend(parts.map(|part| (part, value.to_owned())));
        }
    }
    values
}

/// The variables with these endings that belong to an address.
fn parts(address: &str, endings: &str, variables: &JudgedVariables) -> Vec<String> {
    let Some(start) = prefix(address) else {
        return Vec::new();
    };
    let names = endings.split(' ').map(|ending| format!("{start}{ending}"));
    names.filter(|name| variables.contains_key(name)).collect()
}
