//! Adds a database or Redis to an application, unless that would leave its present data behind.

use std::collections::BTreeMap;

use anyhow::{Result, bail, ensure};
use serde_json::Value;
use windlass_model::model::Model;
use windlass_model::model::compose_syntax::ImageName;
use windlass_report::report::message::Text;

use crate::app::derive::volumes::build_stage;
use crate::app::compose::file::ComposeFile;
use crate::app::derive::draft::{REDIS, StackDraft};
use super::env;
use super::env::Assignments;
use crate::app::options::AppDatabase;
use crate::setup::{placement, yaml_edit};
use crate::setup::placement::entries;
use crate::app::proposal::AppProposal;
use crate::app::derive::{stack_values, services};
use crate::app::derive::stack_values::{host_of, is_loopback, revealed};
use super::summary::kept_folders;
use crate::app::words::{find, has_word, is_match};
use crate::checkout::Checkout;
use crate::setup::change::RepoChange;

const MARIADB_SCHEME: &str = r"\A((?:mysql|mariadb|trilogy)[\w+]*)://";
const POSTGRES_SCHEME: &str = r"\A(postg[\w+]*)://";

/// Drops the options for servers that the stack has.
pub(crate) fn review(
    session: &Checkout,
    change: &RepoChange,
    model: &Model,
    proposal: &mut AppProposal,
    takes_any_database: bool,
) -> Result<()> {
    let name = proposal.secrets.stack.clone();
    let stack = placement::stack(model, &name);
    let main = proposal.application.first().map_or("", String::as_str);
    // The address that a new server would replace must lead to no data.
    let replaced = |variable: &str| -> Result<String> {
        let text = stack["services"][main]["environment"][variable].as_str();
        let url = revealed(session, change, stack, text.unwrap_or_default());
        let is_unused = |url: &String| {
            url.is_empty() || url.contains("://") && leads_nowhere(model, stack, url)
        };
        match url.filter(is_unused) {
            Some(url) => Ok(url),
            None => bail!(
                "{name} already has {variable}, and a new server would start empty. To leave that data behind, first run `windlass app env {name} --unset {variable}`; `windlass help moving-in` explains how to bring it along"
            ),
        }
    };
    if let Some(wanted) = proposal.args.database {
        if has_database(change, stack, Some(wanted).filter(|_| !takes_any_database))? {
            proposal.args.database = None;
        } else {
            // The former scheme tells the engine, and may name the application's driver.
            let url = replaced("DATABASE_URL")?;
            let is_guessed = takes_any_database && url.starts_with("postg");
            let (kind, schemes) = match wanted {
                AppDatabase::MariaDb if is_guessed => (AppDatabase::Postgres, POSTGRES_SCHEME),
                AppDatabase::MariaDb => (wanted, MARIADB_SCHEME),
                _ => (wanted, POSTGRES_SCHEME),
            };
            proposal.args.database = Some(kind);
            proposal.database_scheme = find(schemes, &url);
        }
    }
    if let Some(wanted) = proposal.args.redis {
        let mut servers = entries(&stack["servers"]);
        if let Some((service, _)) = servers.find(|(_, it)| it["engine"] == "redis") {
            let image = stack["services"][service]["image"].as_str();
            ensure!(
                ImageName::parse(image.unwrap_or_default()).base == wanted.name(),
                "{name} already has the service {service} for this, and another server may not read its data"
            );
            proposal.args.redis = None;
        } else {
            replaced("REDIS_URL")?;
        }
    }
    Ok(())
}

/// Refuses a database of another kind than `wanted`.
fn has_database(change: &RepoChange, stack: &Value, wanted: Option<AppDatabase>) -> Result<bool> {
    let name = stack["name"].as_str().unwrap_or_default();
    if let Some(database) = stack["database"].as_str() {
        let file = format!("databases/{database}.yaml");
        let engine = yaml_edit::get(&change.text(&file)?, &["engine"]);
        let present = match engine.as_ref().and_then(Value::as_str) {
            Some("postgresql") => AppDatabase::PostgresCluster,
            _ => AppDatabase::MariaDb,
        };
        ensure!(
            wanted.is_none_or(|kind| kind == present),
            "{name} already has the database of {file}, and another kind would start empty: see \"Change the engine\" in `windlass help databases`"
        );
        return Ok(true);
    }
    let mut servers = entries(&stack["servers"]);
    let is_sql = |it: &Value| {
        ["postgres", "mariadb", "mysql"]
            .iter()
            .any(|sql| it == *sql)
    };
    let Some((service, server)) = servers.find(|(_, it)| is_sql(&it["engine"])) else {
        return Ok(false);
    };
    match (wanted, server["engine"] == "postgres") {
        (None, _) | (Some(AppDatabase::Postgres), true) => Ok(true),
        (Some(AppDatabase::PostgresCluster), true) => bail!(
            "{name} has its data in the service {service}. `windlass run stacks move-database {name}` moves it to the cluster's PostgreSQL: see `windlass help moving-in`"
        ),
        _ => bail!(
            "{name} has its data in the service {service}, and a second database would start empty: see `windlass help moving-in`"
        ),
    }
}

/// Whether an address names the container itself, or a service that none of the stack's networks has.
fn leads_nowhere(model: &Model, stack: &Value, address: &str) -> bool {
    let networks = |service: &Value| service["networks"].as_array().cloned().unwrap_or_default();
    let ours = Vec::from_iter(entries(&stack["services"]).flat_map(|(_, it)| networks(it)));
    let mut visible = placement::services(model)
        .flat_map(|(_, _, service)| networks(service))
        .filter(|network| ours.iter().any(|own| own["name"] == network["name"]));
    let is_file = is_match(r"\A(sqlite|file)", address);
    host_of(address).filter(|_| !is_file).is_some_and(|host| {
        let has_alias = |network: Value| {
            let mut aliases = network["aliases"].as_array().into_iter().flatten();
            aliases.any(|alias| *alias == host)
        };
        is_loopback(&host) || !host.contains('.') && !visible.any(has_alias)
    })
}

/// The application may prefer another variable to `DATABASE_URL`, and so never use the new database.
pub(crate) fn warn_of_other_databases(
    session: &Checkout,
    draft: &mut StackDraft<'_>,
    model: &Model,
) {
    let main = draft.proposal.application.first();
    let (Some(main), Some(url)) = (main, draft.settings.get("DATABASE_URL")) else {
        return;
    };
    let stack = placement::stack(model, &draft.name);
    let service = &stack["services"][main];
    let stage = build_stage(session, stack, service).unwrap_or_default();
    let mut values: BTreeMap<String, String> = stage.variables;
    values.retain(|name, _| stage.environment.contains(name));
    for (name, value) in entries(&service["environment"]) {
        values.insert(
            name.to_owned(),
            value.as_str().unwrap_or_default().to_owned(),
        );
    }
    if let Some(folder) = kept_folders(service).first() {
        let words = "The new database starts empty. If the application has kept its database in a folder such as {}, that data stays behind: see `windlass help moving-in`.";
        draft.warnings.push(Text::fill(words, [folder]));
    }
    for (name, value) in &values {
        let is_address = name == "PGHOST"
            || has_word("DB DATABASE MARIADB MYSQL POSTGRES POSTGRESQL", name)
                && has_word("DSN HOST URI URL", name);
        let is_file = is_match(r"(?i)sqlite|\.db(\?|\z)", value) && !name.contains("GEO");
        let is_other = !value.is_empty() && value != "db" && (is_address || is_file);
        if !is_other || draft.settings.contains_key(name) {
            continue;
        }
        let command = match value.contains("://") {
            true => format!("windlass app env {} '{name}={url}'", draft.name),
            false => format!("windlass app env {}", draft.name),
        };
        let words = "{} still names another database, which the application may go on using. To use the new, empty one, set it with `{}`.";
        draft.warnings.push(Text::fill(words, [name, &command]));
    }
}

/// Adds the servers, and points the application at them.
pub(crate) fn connect(
    draft: &mut StackDraft<'_>,
    change: &mut RepoChange,
    model: &Model,
    compose: &mut ComposeFile,
) -> Result<()> {
    if draft.args.redis.is_some() {
        let stack = placement::stack(model, &draft.name);
        let changed = stack_values::rewrite(change, &draft.name, compose, |value| {
            let is_host = has_word("REDIS VALKEY", value.name) && has_word("HOST", value.name);
            let new = match find(r"\A(rediss?://[^/]*)", value.text) {
                Some(server) => value.text.replacen(&server, REDIS, 1),
                None if is_host => "redis".to_owned(),
                None => return value.text.to_owned(),
            };
            if leads_nowhere(model, stack, value.text) {
                new
            } else {
                value.text.to_owned()
            }
        })?;
        // Its number of the database stays.
        if changed.contains("REDIS_URL") {
            draft.settings.remove("REDIS_URL");
        }
        let names = changed
            .iter()
            .map(String::as_str)
            .filter(|it| *it != "REDIS_URL");
        let names = Text::list(["REDIS_URL"].into_iter().chain(names), 10);
        let note = Text::from("The new service redis is named in ").join(names);
        draft.notes.push(note.ended());
    }
    if draft.args.database.is_some() {
        let words = "DATABASE_URL names the new database, at the host db. `windlass app env {}` lists it, and changes it if the application's driver needs another scheme, such as mysql+pymysql.";
        draft.notes.push(Text::fill(words, [&draft.name]));
    }
    let settings = draft.settings.iter();
    let values: Assignments<'_> = settings
        .map(|(name, value)| (name.as_str(), Some(value.clone())))
        .collect();
    if !values.is_empty() {
        env::set_for(compose, &draft.proposal.application, &values)?;
    }
    wiring::connect(draft, compose)
}
