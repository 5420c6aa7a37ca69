//! What the platforms' files declare, in one form. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;
use windlass_model::collect::prefer;

use super::file_names::FLY_TOML;
use super::server_kind::ServerKind;
use super::{Omission, export};
use crate::app::names::label;
use crate::app::options::AppVolume;
use crate::app::words::is_match;

const MOST_PROCESSES: usize = 40;
/// Procfiles also name commands that are run manually or on a laptop, which Heroku never starts.
const MANUAL_NAME: &str = r"\A(assets|bash|build|console|css|db|dev|js|migrations?|(post|pre)-?deploy|postgres(ql)?|rake|redis|shell|tailwind|tests?|vite|watch|webpack(er)?|(db-?)?(create|downgrade|drop|init|migrate|reset|rollback|seed|setup|upgrade)(-?db)?)\z";
const MANUAL_COMMAND: &str = r"\b(rails (c|console)|manage\.py shell\w*|tinker)\b|([: ]|--)watch(\z|[ :=])|dev-server|\A(redis-server|mailcatcher|mailhog)\b|\A[^&;]*\b(db:\w+|migrate|seed|loaddata)\b[^&;]*\z";
/// The programs that work off a queue, whatever their queues are called.
const QUEUE_COMMAND: &str = r"\b(celery\b.* (beat|worker)|dramatiq|good_job|horizon|jobs:work|messenger:consume|qcluster|queue:(listen|work)|resque:\w+|rq ?worker|run_huey|schedule:work|sidekiq|solid_queue:start)\b";
const WORKER_NAME: &str = "beat|bot|clock|consumer|cron|jobs|listener|queue|scheduler|worker";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Declared<T> {
    pub(crate) value: T,
    pub(crate) file: &'static str,
}

/// A background worker or a cron job.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Process {
    pub(crate) command: String,
    pub(crate) schedule: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DeclaredValue {
    Text(String),
    Generated,
    /// The owner must give it.
    Required,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Declaration {
    pub(crate) files: Vec<&'static str>,
    pub(crate) web: Option<Declared<String>>,
    pub(crate) release: Option<Declared<String>>,
    /// By the names of their services.
    pub(crate) processes: BTreeMap<String, Declared<Process>>,
    pub(crate) port: Option<Declared<u16>>,
    pub(crate) health: Option<Declared<String>>,
    pub(crate) mounts: Vec<AppVolume>,
    pub(crate) variables: BTreeMap<String, Declared<DeclaredValue>>,
    /// The variable with each server's address.
    pub(crate) servers: BTreeMap<String, Declared<ServerKind>>,
    pub(crate) buildpacks: Vec<String>,
    pub(crate) dockerfile: Option<String>,
    pub(crate) image: Option<String>,
    pub(crate) target: Option<String>,
    pub(crate) build_arguments: BTreeMap<String, String>,
    /// What is not taken over, by reason and file.
    pub(crate) omitted: BTreeMap<(Omission, &'static str), BTreeSet<String>>,
}

impl Declaration {
    pub(crate) fn omit(&mut self, reason: Omission, file: &'static str, what: impl Into<String>) {
        let known = self.omitted.entry((reason, file)).or_default();
        known.insert(what.into());
    }

    /// Omits the keys of a table that are not among the `read` ones, and have a value.
    pub(super) fn omit_others(&mut self, file: &'static str, table: &Value, at: &str, read: &str) {
        for (key, value) in table.as_object().into_iter().flatten() {
            if !read.split_whitespace().any(|known| known == key) && !is_empty(value) {
                self.omit(Omission::Setting, file, format!("{at}{key}"));
            }
        }
    }

    pub(super) fn add_worker(&mut self, file: &'static str, name: &str, command: &str) {
        let service = label(name).map(|it| it.to_string());
        let is_manual = is_match(MANUAL_COMMAND, command) && !is_match(QUEUE_COMMAND, command);
        match service.filter(|it| !is_manual && !is_match(MANUAL_NAME, it)) {
            Some(service) if service != "web" && !self.processes.contains_key(&service) => {
                let value = Process {
                    command: command.to_owned(),
                    schedule: None,
                };
                self.processes.insert(service, Declared { value, file });
            }
            Some(_) => self.omit(Omission::ReplacedProcess, file, name),
            None => self.omit(Omission::ManualProcess, file, name),
        }
    }

    /// The processes of a Procfile that nothing shows to be background workers. Heroku and Dokku
    /// start only those that are scaled, and no file tells which.
    pub(crate) fn doubtful_workers(&self) -> Vec<&String> {
        let doubtful = self.processes.iter().filter(|(name, it)| {
            it.file == super::PROCFILE
                && !is_match(WORKER_NAME, name)
                && !is_match(QUEUE_COMMAND, &it.value.command)
        });
        doubtful.map(|(name, _)| name).collect()
    }

    /// app.json has the values for a new application, often a review application's. One that the
    /// running application lacks would change its behaviour.
    pub(crate) fn omit_unexported(&mut self, exported: &export::Variables) {
        let unused = self.variables.extract_if(.., |name, it| {
            it.file == super::APP_JSON
                && matches!(it.value, DeclaredValue::Text(_))
                && !exported.contains_key(name)
        });
        for (name, declared) in Vec::from_iter(unused) {
            self.omit(Omission::Unexported, declared.file, name);
        }
    }

    /// Keeps the processes, the port and the build, as `--no-guess` keeps a Compose file's services.
    pub(crate) fn omit_additions(&mut self) {
        let release = self
            .release
            .take()
            .map(|it| (it.file, "release".to_owned()));
        let variables = std::mem::take(&mut self.variables).into_iter();
        let servers = std::mem::take(&mut self.servers).into_iter();
        let mounts = std::mem::take(&mut self.mounts).into_iter();
        let all = (release.into_iter())
            .chain(variables.map(|(name, it)| (it.file, name)))
            .chain(servers.map(|(name, it)| (it.file, name)))
            .chain(mounts.map(|it| (FLY_TOML, it.path)));
        for (file, what) in all {
            self.omit(Omission::NoGuess, file, what);
        }
    }

    /// Leaves out a web process that the application's own image cannot have been started with.
    pub(crate) fn fit_to_own_image(&mut self) {
        let is_on_fly = self.files.contains(&FLY_TOML);
        let is_unused = |web: &mut Declared<String>| {
            is_on_fly && web.file == super::PROCFILE || web.value.contains("heroku-php-")
        };
        if let Some(web) = self.web.take_if(is_unused) {
            self.omit(Omission::Setting, web.file, "web");
        }
    }

    /// Fly sets no `PORT`, so that of fly.toml is the application's own.
    pub(super) fn omit_platform_variables(&mut self) {
        let own = self.variables.extract_if(.., |name, it| {
            export::is_own(name) && (name != "PORT" || it.file != FLY_TOML)
        });
        for (name, declared) in Vec::from_iter(own) {
            self.omit(Omission::Setting, declared.file, name);
        }
    }

    pub(super) fn verify(&self) -> Result<()> {
        let files = self.files.join(" and ");
        ensure!(
            self.processes.len() <= MOST_PROCESSES,
            "{files}: more than {MOST_PROCESSES} processes are declared"
        );
        for name in self.variables.keys().chain(self.build_arguments.keys()) {
            ensure!(
                is_match(r"\A[A-Za-z_]\w*\z", name),
                "{files}: `{name}` is no name for a variable: use letters, digits and `_`"
            );
        }
        Ok(())
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.is_empty(),
        Value::Object(entries) => entries.is_empty(),
        other => other.is_null(),
    }
}

/// A parsed file, whose errors name the line of a key.
pub(super) struct Document<'a> {
    pub(super) path: &'a str,
    pub(super) text: &'a str,
}

impl Document<'_> {
    /// Several tables may have the key, so the line that also has the value is preferred.
    pub(super) fn mistake(&self, table: &Value, key: &str, expected: &str) -> String {
        let pattern = format!(r#"(^|[\s"'.\[{{]){}["']?\s*[:=\]]"#, regex::escape(key));
        let mut lines = Vec::from_iter(
            self.text
                .lines()
                .zip(1..)
                .filter(|it| is_match(&pattern, it.0)),
        );
        prefer(&mut lines, |it| {
            it.0.contains(table[key].to_string().trim_matches('"'))
        });
        let line = lines.first().map_or(1, |it| it.1);
        format!("{}:{line}: `{key}` must be {expected}", self.path)
    }

    /// A single value. Numbers and switches count as text, and an empty text is none.
    pub(super) fn text(&self, table: &Value, key: &str) -> Result<Option<String>> {
        let text = self.maybe_empty(table, key)?;
        Ok(text.filter(|text| !text.trim().is_empty()))
    }

    pub(super) fn maybe_empty(&self, table: &Value, key: &str) -> Result<Option<String>> {
        let text = match &table[key] {
            Value::Null => return Ok(None),
            Value::String(text) => Some(text.clone()),
            single @ (Value::Number(_) | Value::Bool(_)) => Some(single.to_string()),
            _ => None,
        };
        let text = text.filter(|text| !text.contains('\0'));
        text.with_context(|| self.mistake(table, key, "a text"))
            .map(Some)
    }

    pub(super) fn keys<'v>(&self, table: &'v Value, key: &str) -> Result<Vec<&'v str>> {
        let value = &table[key];
        ensure!(
            value.is_object() || is_empty(value),
            self.mistake(table, key, "a table of names and values")
        );
        let entries = value.as_object().into_iter().flatten();
        Ok(entries.map(|(name, _)| name.as_str()).collect())
    }

    /// A health check's path, with the slash that Fly lets one omit.
    pub(super) fn path_in(&self, check: &Value) -> Result<Option<String>> {
        let path = self.text(check, "path")?;
        Ok(path.map(|path| format!("/{}", path.trim_start_matches('/'))))
    }
}

/// A list's items, or the single value that stands in its place.
pub(super) fn items(value: &Value) -> &[Value] {
    match value {
        Value::Array(items) => items,
        Value::Null => &[],
        single => std::slice::from_ref(single),
    }
}
