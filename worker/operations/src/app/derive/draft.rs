//! What `app add` collects for a stack, besides its Compose file.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context as _, Result, ensure};
use windlass_model::model::compose_syntax::{expanded, variables_in};
use windlass_model::yaml::Written;
use windlass_report::report::message::Text;

use crate::app::compose::file::{ComposeFile, literal};
use crate::app::source::copy::FolderCopy;
use crate::app::options::{AppAddition, AppDatabase};
use crate::app::proposal::AppProposal;
use crate::app::compose::secrets::{FOR_BROWSERS, StackSecrets, is_secret};
use crate::app::words::is_match;
use crate::app::compose::given_value;
use crate::app::source::paths;
use crate::setup::change::RepoChange;
use crate::setup::yaml_edit;

/// With these names, `--secret` is for fetching the sources.
const GIT_SECRETS: [&str; 2] = ["GIT_AUTH_TOKEN", "GIT_SSH_KEY"];

/// The address of the service that `--redis` and `--valkey` add.
pub(crate) const REDIS: &str = "redis://redis:6379";

pub(crate) struct StackDraft<'a> {
    pub(crate) name: String,
    pub(crate) proposal: &'a AppProposal,
    pub(crate) args: &'a AppAddition,
    /// The variables of the command line, in Compose's syntax.
    pub(crate) settings: BTreeMap<String, String>,
    pub(crate) secrets: StackSecrets,
    /// Build secrets, each with its name in the repository.
    pub(crate) git_secrets: Vec<(&'a str, String)>,
    pub(crate) copy: FolderCopy,
    pub(crate) warnings: Vec<Text>,
    pub(crate) notes: Vec<Text>,
}

impl<'a> StackDraft<'a> {
    pub(crate) fn new(proposal: &'a AppProposal, change: &RepoChange) -> Result<Self> {
        let mut draft = Self {
            name: proposal.secrets.stack.clone(),
            proposal,
            args: &proposal.args,
            settings: proposal.settings.clone(),
            secrets: proposal.secrets.clone(),
            git_secrets: Vec::new(),
            copy: FolderCopy::default(),
            warnings: Vec::new(),
            notes: Vec::new(),
        };
        draft.set_database(change)?;
        draft.set_variables()?;
        draft.read_env_file()?;
        Ok(draft)
    }

    /// The services that run the application's image, the main one first.
    pub(crate) fn application(&self, compose: &ComposeFile) -> Result<Vec<(String, Written)>> {
        let names = self.proposal.application.iter();
        names
            .map(|name| Ok((name.clone(), compose.service(name)?)))
            .collect()
    }

    /// Those of `--build-arg`, and the variables that the Dockerfile declares. `written` is the Compose file.
    pub(crate) fn build_arguments(&mut self, written: &str) -> Result<BTreeMap<String, String>> {
        let given = self.args.build_arguments.iter();
        let mut all =
            BTreeMap::from_iter(given.map(|(name, value)| (name.clone(), literal(value))));
        let Some(declared) = &self.proposal.arguments else {
            ensure!(
                all.is_empty(),
                "--build-arg needs an application that is built from its files"
            );
            return Ok(all);
        };
        for (name, value) in &all {
            ensure!(
                !is_secret(name, value) || is_match(FOR_BROWSERS, name),
                "the image would keep the build argument {name}: see `windlass help builds` for build secrets"
            );
        }
        for name in
            &(declared | &self.settings.keys().cloned().collect()) - &all.keys().cloned().collect()
        {
            let (value, is_public) = (self.settings.get(&name), is_match(FOR_BROWSERS, &name));
            let words = match value {
                Some(_) if !declared.contains(&name) && is_public => {
                    "The build does not get {}: declare it with ARG in the Dockerfile."
                }
                Some(_) if !declared.contains(&name) => continue,
                Some(value) if variables_in(value).next().is_some() => {
                    "The build does not get {}, because it is encrypted. If it is no secret, give it with --build-arg."
                }
                Some(value) => {
                    self.notes
                        .push(Text::fill("The build gets {} too.", [&name]));
                    all.insert(name, value.clone());
                    continue;
                }
                None if is_public && !written.contains(&name) => {
                    "The build gets no value for {}: give it with -e, unless its default suits."
                }
                None => continue,
            };
            self.warnings.push(Text::fill(words, [name]));
        }
        Ok(all)
    }

    fn set_database(&mut self, change: &RepoChange) -> Result<()> {
        let Some(kind) = self.args.database else {
            return Ok(());
        };
        let (mut name, mut secret) = (self.name.clone(), self.secrets.name_for("db"));
        if kind == AppDatabase::Postgres {
            self.secrets.generated.push(secret.clone());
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
        let scheme = self.proposal.database_scheme.as_deref().unwrap_or(scheme);
        let password = format!("${{{secret}}}");
        let url = format!("{scheme}://{name}:{password}@db/{name}");
        for (variable, value) in &self.proposal.database_settings {
            let value = value
                .replace("{name}", &name)
                .replace("{password}", &password)
                .replace("{url}", &url);
            self.settings.insert(variable.clone(), value);
        }
        self.set_further_databases(kind, scheme, &name);
        self.settings.insert("DATABASE_URL".to_owned(), url);
        if let Some(variable) = &self.args.database_password {
            self.settings
                .insert(variable.clone(), format!("${{{secret}}}"));
        }
        self.secrets.existing.insert(secret);
        Ok(())
    }

    /// `name` is that of the main database and its user.
    fn set_further_databases(&mut self, kind: AppDatabase, scheme: &str, name: &str) {
        for purpose in &self.proposal.further_databases {
            let (further, password) = (
                format!("{}-{purpose}", self.name),
                self.secrets.name_for("db"),
            );
            // The user of a container may create databases.
            let user = if kind == AppDatabase::Postgres {
                name
            } else {
                &further
            };
            let variable = format!("{}_DATABASE_URL", purpose.to_ascii_uppercase());
            self.settings.insert(
                variable,
                format!("{scheme}://{user}:${{{password}}}@db/{further}"),
            );
        }
    }

    fn set_variables(&mut self) -> Result<()> {
        let args = self.args;
        if args.redis.is_some() {
            let url = format!("{REDIS}/0");
            self.settings.insert("REDIS_URL".to_owned(), url);
        }
        let mut keys = BTreeMap::new();
        for (name, is_long) in &args.generated {
            let key = self.proposal.same_key.get(name).unwrap_or(name);
            let secret = keys
                .entry((key, *is_long))
                .or_insert_with(|| self.secrets.generate(name, *is_long));
            self.settings.insert(name.clone(), format!("${{{secret}}}"));
        }
        for (name, value) in &args.environment {
            let is_built_in = self.proposal.arguments.iter().any(|it| it.contains(name));
            let (secrets, notes) = (&mut self.secrets, &mut self.notes);
            let value = given_value::written((name, value), is_built_in, secrets, notes)?;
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
        Ok(())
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
