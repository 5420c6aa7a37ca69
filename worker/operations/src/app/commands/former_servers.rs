//! Keeps `app set` from turning an application away from its data when it adds a database or Redis.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use windlass_model::model::stack::Stack;
use windlass_report::report::message::Text;

use crate::app::derive::StackDraft;
use crate::app::derive::stack_values::{leads_nowhere, revealed};
use crate::app::description::AppDescription;
use crate::app::options::{AppDatabase, AppSettings, DatabaseOption};
use crate::app::source::dockerfile::BuildStage;
use crate::app::words::{has_word, is_match};
use crate::shell_word::quoted;

const URL: &str = "DATABASE_URL";
const HOST: &str = "HOST HOSTNAME SERVER";

/// The addresses that the new servers replace, by their variables. One that may lead to data is refused.
pub(super) fn replaced_addresses(
    draft: &StackDraft<'_>,
    stack: &Stack,
    app: &AppDescription,
    settings: &AppSettings,
) -> Result<BTreeMap<String, String>> {
    let database = (settings.wants_database() && app.database.is_none()).then_some(URL);
    let redis = (settings.redis.is_some() && app.redis.is_none()).then_some("REDIS_URL");
    let (name, mut addresses) = (&app.name, BTreeMap::new());
    for variable in database.into_iter().chain(redis) {
        let text = variables(stack, app).remove(variable).unwrap_or_default();
        let url = revealed(draft.session, &draft.change, stack, &text).filter(|url| {
            url.is_empty() || url.contains("://") && leads_nowhere(&draft.before, stack, url)
        });
        let url = url.with_context(|| format!(
            "{name} already has {variable}, and a new server would start empty. To leave that data behind, first run `windlass app env {name} --unset {variable}`; `windlass help moving-in` explains how to bring it along"
        ))?;
        addresses.insert(variable.to_owned(), url);
    }
    Ok(addresses)
}

/// If `--database` names no kind, the former address tells the engine.
pub(super) fn with_former_engine(
    settings: &AppSettings,
    former: &BTreeMap<String, String>,
) -> AppSettings {
    let mut settings = settings.clone();
    if settings.database == Some(DatabaseOption::Any)
        && former.get(URL).is_some_and(|it| it.starts_with("postg"))
    {
        settings.database = Some(DatabaseOption::Kind(AppDatabase::Postgres));
    }
    settings
}

/// The main service's variables, in Compose's syntax.
fn variables(stack: &Stack, app: &AppDescription) -> BTreeMap<String, String> {
    let service = stack.services.get(app.main_service()).into_iter();
    let all = service.flat_map(|service| &service.environment);
    all.map(|(name, value)| (name.clone(), value.as_str().to_owned()))
        .collect()
}

/// An application that is getting its first database.
pub(super) struct NewDatabase<'a> {
    pub(super) stack: &'a Stack,
    pub(super) old: &'a AppDescription,
    pub(super) settings: &'a AppSettings,
    /// The application's image, if the repository has its sources.
    pub(super) image: Option<&'a BuildStage>,
}

impl NewDatabase<'_> {
    /// Tells what the database changes. While another variable leads to data, the owner decides when
    /// to switch: half of a login would reach neither database.
    pub(super) fn review(&self, draft: &mut StackDraft<'_>, new: &mut AppDescription) {
        let Self {
            stack,
            old,
            settings,
            image,
        } = self;
        let mut login = new.variables.clone();
        login.retain(|name, value| {
            let is_given = name == URL || settings.database_password.as_ref() == Some(name);
            !is_given && old.variables.get(name) != Some(value)
        });
        let is_guessed = old.migration.is_none() && settings.migrate.is_none();
        if self.warn_of_other_databases(draft, &login, new.variables.get(URL)) {
            for name in std::mem::take(&mut login).into_keys() {
                match old.variables.get(&name) {
                    Some(value) => new.variables.insert(name, value.clone()),
                    None => new.variables.remove(&name),
                };
            }
            if let Some(line) = new.migration.take_if(|_| is_guessed) {
                let words = "The new database has no tables. Once the application uses it, run `windlass app set {} --migrate {}`.";
                draft
                    .warnings
                    .push(Text::fill(words, [&old.name, &quoted(&line)]));
            }
        }
        let service = stack.services.get(old.main_service());
        if let Some(folder) = service.and_then(|it| it.persistent_paths().first().copied()) {
            let words = "The new database starts empty. If the application has kept its database in a folder such as {}, that data stays behind: see `windlass help moving-in`.";
            draft.warnings.push(Text::fill(words, [folder]));
        }
        let names = [URL].into_iter().chain(login.keys().map(String::as_str));
        let start = Text::from("The new database, at the host db, is named in ");
        draft.notes.push(start.join(Text::list(names, 10)).ended());
        if let Some(line) = new.migration.as_ref().filter(|_| is_guessed) {
            let words = "The new job migrate runs {} before each release.";
            draft.notes.push(Text::fill(words, [line]));
        }
        if image.is_none() {
            let words = "The repository lacks the application's sources. If it reads other variables or needs another scheme, such as mysql+pymysql, set them with `windlass app env {}`. If it does not create its tables, add --migrate.";
            draft.notes.push(Text::fill(words, [&old.name]));
        }
    }

    /// Returns whether the application may have data in another database.
    fn warn_of_other_databases(
        &self,
        draft: &mut StackDraft<'_>,
        login: &BTreeMap<String, String>,
        url: Option<&String>,
    ) -> bool {
        let mut others = self.image.map(BuildStage::environment).unwrap_or_default();
        others.extend(variables(self.stack, self.old));
        others.retain(|name, value| name != URL && !value.is_empty());
        // Without a variable for the address, the code may have it, and only the login shows.
        let has_address = others
            .iter()
            .any(|(name, value)| names_database(name, value));
        others.retain(|name, value| match has_address {
            true => names_database(name, value) && value != "db",
            false => login.contains_key(name) && has_word("PASS PASSWORD", name),
        });
        let leads_to_data = |(name, value): (&String, &String)| {
            let value = revealed(draft.session, &draft.change, self.stack, value);
            !names_database(name, "")
                || value.is_none_or(|it| !leads_nowhere(&draft.before, self.stack, &it))
        };
        let has_data = others.iter().any(leads_to_data);
        let withheld = login.iter().filter(|_| has_data);
        let withheld =
            Vec::from_iter(withheld.map(|(name, value)| quoted(&format!("{name}={value}"))));
        for (name, value) in &others {
            let own = match url.filter(|_| value.contains("://")) {
                _ if login.contains_key(name) && !has_data => continue,
                _ if login.contains_key(name) => None,
                Some(url) => Some(url.as_str()),
                None if has_word(HOST, name) && !login.is_empty() => Some("db"),
                None => Some("VALUE"),
            };
            // The application's files have chosen the name.
            let own = own.map(|value| quoted(&format!("{name}={value}")));
            let arguments = Vec::from_iter(own.into_iter().chain(withheld.clone())).join(" ");
            let words = "{} still names another database, which the application may go on using. To use the new, empty one, run `windlass app env {} {}`.";
            draft
                .warnings
                .push(Text::fill(words, [name, &self.old.name, &arguments]));
        }
        has_data
    }
}

/// Whether the variable has the address or the file of a database.
fn names_database(name: &str, value: &str) -> bool {
    let is_address = name == "PGHOST"
        || has_word(
            "DB DATABASE DATASOURCE MARIADB MYSQL POSTGRES POSTGRESQL SQL",
            name,
        ) && (has_word("DSN URI URL", name) || has_word(HOST, name));
    is_address || is_match(r"(?i)sqlite|\.db(\?|\z)", value) && !name.contains("GEO")
}
