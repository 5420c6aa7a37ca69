//! Reads the app.json of Heroku and Dokku.

use anyhow::{Context as _, Result, anyhow, ensure};
use serde_json::Value;

use super::declaration::{Document, items};
use super::{APP_JSON, Declaration, Declared, DeclaredValue, Omission, Process, ServerKind};
use crate::app::names::label;
use crate::app::words::{find, is_match};

const READ: &str = "addons buildpacks cron env formation healthchecks scripts";
/// These describe the application to people.
const DESCRIPTIVE: &str = "$schema description keywords logo name repository success_url website";
const SCHEDULE: &str =
    r"\A(@(hourly|daily|weekly|monthly|yearly|annually|midnight)|[\w*/,-]+( [\w*/,-]+){4})\z";

fn declared<T>(value: T) -> Declared<T> {
    let file = APP_JSON;
    Declared { value, file }
}

pub(super) fn read(path: &str, text: &str, declaration: &mut Declaration) -> Result<()> {
    // Expo and others have a file of the same name.
    if !is_match(&format!(r#""({})""#, READ.replace(' ', "|")), text) {
        return Ok(());
    }
    let root: Value = serde_json::from_str(text)
        .map_err(|error| anyhow!("{path}:{}: this is no valid JSON: {error}", error.line()))?;
    if READ.split(' ').all(|key| root.get(key).is_none()) {
        return Ok(());
    }
    let document = Document { path, text };
    declaration.files.push(APP_JSON);
    declaration.omit_others(APP_JSON, &root, "", &format!("{READ} {DESCRIPTIVE}"));
    read_variables(&document, &root, declaration)?;
    read_addons(&document, &root, declaration)?;
    read_scripts(&document, &root, declaration)?;
    read_cron(&document, &root, declaration)?;
    for name in document.keys(&root, "formation").unwrap_or_default() {
        read_quantity(name, &root["formation"][name], declaration);
    }
    // The schema once had a list here.
    for entry in root["formation"].as_array().into_iter().flatten() {
        read_quantity(
            entry["process"].as_str().unwrap_or("web"),
            entry,
            declaration,
        );
    }
    for check in items(&root["healthchecks"]["web"]).iter().rev() {
        let path = document.path_in(check)?.map(declared);
        declaration.health = path.or_else(|| declaration.health.take());
    }
    for entry in items(&root["buildpacks"]) {
        let url = entry["url"].as_str().or(entry.as_str());
        let url = url.with_context(|| document.mistake(&root, "buildpacks", "a list of URLs"))?;
        let official =
            r"(?:\Aheroku/|heroku/heroku-buildpack-)(go|nodejs|php|python|ruby)(?:\z|[.#@])";
        match find(official, url) {
            Some(language) => declaration.buildpacks.push(language),
            // The start of a URL may hold a login.
            None => {
                let name = url.trim_end_matches('/').rsplit('/').next();
                declaration.omit(Omission::Buildpack, APP_JSON, name.unwrap_or_default());
            }
        }
    }
    Ok(())
}

fn read_variables(document: &Document<'_>, root: &Value, to: &mut Declaration) -> Result<()> {
    for name in document.keys(root, "env")? {
        let entry = &root["env"][name];
        let text = match entry.is_object() {
            true => document.text(entry, "value")?,
            false => document.maybe_empty(&root["env"], name)?,
        };
        let value = match text {
            _ if entry["generator"] == "secret" => DeclaredValue::Generated,
            Some(text) => DeclaredValue::Text(text),
            None if entry["required"] == false || entry["required"] == "false" => continue,
            None => DeclaredValue::Required,
        };
        to.variables.insert(name.to_owned(), declared(value));
    }
    Ok(())
}

fn read_addons(document: &Document<'_>, root: &Value, to: &mut Declaration) -> Result<()> {
    for addon in items(&root["addons"]) {
        let plan = addon["plan"].as_str().or(addon.as_str());
        let plan = plan.with_context(|| document.mistake(root, "addons", "a list of plans"))?;
        let name = plan.split(':').next().unwrap_or(plan);
        let (kind, prefix) = match name {
            "heroku-postgresql" | "dokku-postgres" | "postgresql" | "postgres" => {
                (ServerKind::Postgres, "DATABASE")
            }
            "dokku-mysql" | "dokku-mariadb" | "mysql" => (ServerKind::MySql, "DATABASE"),
            "jawsdb" => (ServerKind::MySql, "JAWSDB"),
            "jawsdb-maria" => (ServerKind::MySql, "JAWSDB_MARIA"),
            "cleardb" => (ServerKind::MySql, "CLEARDB_DATABASE"),
            "heroku-redis" | "dokku-redis" | "redis" => (ServerKind::Redis, "REDIS"),
            "rediscloud" => (ServerKind::Redis, "REDISCLOUD"),
            "redistogo" => (ServerKind::Redis, "REDISTOGO"),
            "openredis" => (ServerKind::Redis, "OPENREDIS"),
            _ => {
                let reason = match is_match("scheduler|cron", name) {
                    true => Omission::Scheduler,
                    false => Omission::Addon,
                };
                to.omit(reason, APP_JSON, name);
                continue;
            }
        };
        let prefix = addon["as"]
            .as_str()
            .filter(|it| is_match(r"\A[A-Z]\w*\z", it))
            .unwrap_or(prefix);
        // A second database would silently share the first one's tables.
        if kind != ServerKind::Redis && to.servers.values().any(|it| it.value != ServerKind::Redis)
        {
            to.omit(
                Omission::Addon,
                APP_JSON,
                format!("a second database ({name})"),
            );
        } else {
            to.servers.insert(format!("{prefix}_URL"), declared(kind));
        }
    }
    Ok(())
}

/// Heroku runs `postdeploy` only once, for a new review application, and it often loads sample data.
fn read_scripts(document: &Document<'_>, root: &Value, to: &mut Declaration) -> Result<()> {
    let scripts = &root["scripts"];
    for name in document.keys(root, "scripts")? {
        if name != "dokku" {
            let reason = match name {
                "postdeploy" => Omission::Script,
                _ => Omission::Setting,
            };
            to.omit(reason, APP_JSON, format!("scripts.{name}"));
        }
    }
    for name in document.keys(scripts, "dokku")? {
        if name != "predeploy" {
            to.omit(Omission::Script, APP_JSON, format!("scripts.dokku.{name}"));
        }
    }
    if let Some(first) = document.text(&scripts["dokku"], "predeploy")? {
        to.release = Some(declared(match to.release.take() {
            Some(release) if release.value != first => format!("({first}) && ({})", release.value),
            _ => first,
        }));
    }
    Ok(())
}

fn read_cron(document: &Document<'_>, root: &Value, to: &mut Declaration) -> Result<()> {
    for (index, job) in items(&root["cron"]).iter().enumerate() {
        let both = document
            .text(job, "command")?
            .zip(document.text(job, "schedule")?);
        let (command, schedule) = both
            .with_context(|| document.mistake(root, "cron", "a list of commands with schedules"))?;
        let schedule = Vec::from_iter(schedule.split_whitespace()).join(" ");
        ensure!(
            is_match(SCHEDULE, &schedule),
            document.mistake(job, "schedule", "cron's five fields, or @hourly to @yearly")
        );
        let schedule = Some(schedule);
        let process = declared(Process { command, schedule });
        to.processes.insert(format!("cron-{}", index + 1), process);
    }
    Ok(())
}

fn read_quantity(name: &str, entry: &Value, to: &mut Declaration) {
    let quantity = find(r#"\A"?(\d+)"#, &entry["quantity"].to_string());
    let quantity: u64 = quantity.and_then(|it| it.parse().ok()).unwrap_or(1);
    let service = label(name).map(|it| it.to_string()).unwrap_or_default();
    if quantity == 0 && to.processes.remove(&service).is_some() {
        to.omit(Omission::ManualProcess, APP_JSON, name);
    } else if quantity > 1 {
        to.omit(Omission::Scale, APP_JSON, format!("{quantity} of {name}"));
    }
}
