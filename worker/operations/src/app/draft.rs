//! What `app add` collects for a stack, besides its Compose file.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use windlass_model::encrypted_secrets;
use windlass_model::model::compose_syntax::{expanded, variables_in};
use windlass_report::report::message::Text;

use super::compose_file::literal;
use super::folder::FolderCopy;
use super::options::{AppAddition, AppDatabase};
use super::paths;
use super::sealing::StackSecrets;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;

/// With these names, `--secret` is for fetching the sources.
const GIT_SECRETS: [&str; 2] = ["GIT_AUTH_TOKEN", "GIT_SSH_KEY"];

pub(super) struct StackDraft<'a> {
    pub(super) name: String,
    pub(super) args: &'a AppAddition,
    /// The variables of the command line, in Compose's syntax.
    pub(super) settings: BTreeMap<String, String>,
    pub(super) secrets: StackSecrets,
    /// For `x-secrets`.
    pub(super) generated: Vec<String>,
    /// Build secrets, each with its name in the repository.
    pub(super) git_secrets: Vec<(&'a str, String)>,
    pub(super) copy: FolderCopy,
    /// The TCP ports in each service's Dockerfile.
    pub(super) exposed: BTreeMap<String, Vec<u16>>,
    pub(super) notes: Vec<Text>,
}

impl<'a> StackDraft<'a> {
    pub(super) fn new(name: &str, args: &'a AppAddition, change: &RepoChange) -> Result<Self> {
        let existing = encrypted_secrets::all(change.snapshot());
        let mut draft = Self {
            name: name.to_owned(),
            args,
            settings: BTreeMap::new(),
            secrets: StackSecrets {
                stack: name.to_owned(),
                existing: existing.map(|secret| secret.name.to_owned()).collect(),
                values: BTreeMap::new(),
            },
            generated: Vec::new(),
            git_secrets: Vec::new(),
            copy: FolderCopy::default(),
            exposed: BTreeMap::new(),
            notes: Vec::new(),
        };
        draft.set_database(change)?;
        draft.set_variables();
        draft.read_env_file()?;
        Ok(draft)
    }

    fn set_database(&mut self, change: &RepoChange) -> Result<()> {
        let Some(kind) = self.args.database else {
            return Ok(());
        };
        let (mut name, mut secret) = (self.name.clone(), self.secrets.name_for("db"));
        if kind == AppDatabase::Postgres {
            self.generated.push(secret.clone());
        } else if let Ok(text) = change.text(&format!("databases/{name}.yaml")) {
            let field = |key| Some(yaml_edit::get(&text, &[key])?.as_str()?.to_owned());
            let (defined, option) = match field("engine").as_deref() {
                Some("postgresql") => (AppDatabase::PostgresCluster, "postgres-cluster"),
                _ => (AppDatabase::MariaDb, "mariadb"),
            };
            ensure!(
                kind == defined,
                "databases/{name}.yaml has another engine: give --database {option}, or another --name"
            );
            (name, secret) = (
                field("name").unwrap_or(name),
                field("password").unwrap_or(secret),
            );
            self.notes.push(Text::fill(
                "The stack uses the existing database {}.",
                [&name],
            ));
        }
        let scheme = if kind == AppDatabase::MariaDb {
            "mysql"
        } else {
            "postgresql"
        };
        let url = format!("{scheme}://{name}:${{{secret}}}@db/{name}");
        self.settings.insert("DATABASE_URL".to_owned(), url);
        if let Some(variable) = &self.args.database_password {
            self.settings
                .insert(variable.clone(), format!("${{{secret}}}"));
        }
        self.secrets.existing.insert(secret);
        Ok(())
    }

    fn set_variables(&mut self) {
        let args = self.args;
        for name in &args.generated {
            let secret = self.secrets.name_for(name);
            self.settings.insert(name.clone(), format!("${{{secret}}}"));
            self.secrets.existing.insert(secret.clone());
            self.generated.push(secret);
        }
        for (name, value) in &args.environment {
            let value = literal(value);
            let value = self.secrets.if_password(name, &value).unwrap_or(value);
            self.settings.insert(name.clone(), value);
        }
        for (name, value) in &args.secrets {
            if GIT_SECRETS.contains(&name.as_str()) {
                self.git_secrets
                    .push((name, self.secrets.store(name, value.reveal())));
            } else {
                self.settings
                    .insert(name.clone(), self.secrets.reference(name, value.reveal()));
            }
        }
    }

    /// The other options override the file.
    fn read_env_file(&mut self) -> Result<()> {
        let Some(path) = &self.args.env_file else {
            return Ok(());
        };
        self.copy.exclude(path);
        let (mut file, mut values) = (paths::read_env(path)?, BTreeMap::new());
        for entry in &mut file.entries {
            let Some((name, value)) = entry.assignment.take() else {
                continue;
            };
            let place = format!("{}:{}", path.display(), entry.line);
            let full = expanded(&value, &values).with_context(|| {
                format!("{place}: {name} uses a variable without a value. If its `$` is literal, put the value in single quotes")
            })?;
            if !self.settings.contains_key(&name) {
                ensure!(
                    variables_in(&value).all(|used| !self.settings.contains_key(used)),
                    "{place}: {name} uses a variable that another option replaces"
                );
                entry.set(&name, &literal(&full));
            }
            values.insert(name, full);
        }
        self.secrets
            .seal(&path.display().to_string(), &mut file, &BTreeSet::new())?;
        self.settings.extend(file.assignments().cloned());
        Ok(())
    }
}
