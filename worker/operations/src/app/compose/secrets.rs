//! Decides which of an application's values become secrets. Git never forgets, so a value of an env
//! file stays readable only if it is evidently harmless, or cannot be a secret where it is used.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use windlass_model::encrypted_secrets;
use windlass_model::model::compose_syntax::{
    expanded, first_assignment, is_password, variables_in,
};
use windlass_model::model::is_confidential_line;
use windlass_model::secrets::SecretText;
use windlass_model::snapshot::Snapshot;

use super::env_file::EnvFile;
use super::passwords;
use crate::app::words::{find, has_token, has_word, is_match};

/// The last words of the names of harmless variables.
const HARMLESS: &str = "ADAPTER ADDRESS BACKEND BUCKET CHANNEL CLIENT CONCURRENCY CONNECTION CURRENCY DATABASE DB DEBUG DIR \
    DISK DOMAIN DRIVER EMAIL ENDPOINT ENGINE ENV ENVIRONMENT FILE FILENAME FORMAT FROM GID HOST HOSTNAME HOSTS INTERVAL \
    LABEL LANG LANGUAGE LENGTH LEVEL LIMIT LOCALE MODE MODULE NAME ORIGIN ORIGINS PATH PGDATA PGID POLICY PORT PREFIX \
    PROFILES PROTOCOL PROVIDER PUID REGION ROOT SCHEME SERVER SIZE SSLMODE STORE TAG THEME TIMEOUT TIMEZONE TITLE TTL \
    TYPE TZ UID URI URL USER USERNAME VERSION WORKERS ZONE";
/// The variables that a build writes into the scripts of a page.
pub(crate) const FOR_BROWSERS: &str = "^(NEXT_PUBLIC|VITE|REACT_APP|VUE_APP)_";
const SWITCHES: [&str; 9] = ["", "0", "1", "true", "false", "yes", "no", "on", "off"];
/// The length of a secret's name, which leaves room for a number.
const LONGEST_NAME: usize = 56;

/// The new secrets of one stack.
#[derive(Clone, Default)]
pub(crate) struct StackSecrets {
    pub(crate) stack: String,
    /// The secrets of the repository, which are never replaced.
    pub(crate) existing: BTreeSet<String>,
    pub(crate) values: BTreeMap<String, SecretText>,
    /// The names that `x-secrets` must list.
    pub(crate) generated: Vec<String>,
}

impl StackSecrets {
    pub(crate) fn of(stack: &str, snapshot: &Snapshot) -> Self {
        let existing = encrypted_secrets::all(snapshot);
        Self {
            stack: stack.to_owned(),
            existing: existing.map(|secret| secret.name.to_owned()).collect(),
            ..Self::default()
        }
    }

    pub(crate) fn name_for(&self, variable: &str) -> String {
        secret_name(&self.stack, variable)
    }

    /// Returns the name of a secret that will be generated. Its end gives the length.
    pub(crate) fn generate(&mut self, variable: &str, is_long: bool) -> String {
        let mut name = self.name_for(variable);
        if is_long && !name.ends_with("key_base") {
            name += "_64";
        }
        self.existing.insert(name.clone());
        self.generated.push(name.clone());
        name
    }

    /// Returns the secret's name.
    pub(crate) fn store(&mut self, variable: &str, value: &str) -> String {
        let first = self.name_for(variable);
        let (mut name, mut number) = (first.clone(), 1);
        while self.existing.contains(&name)
            || self
                .values
                .get(&name)
                .is_some_and(|other| other.reveal() != value)
        {
            number += 1;
            name = format!("{first}_{number}");
        }
        self.values.insert(name.clone(), SecretText::new(value));
        name
    }

    /// Returns what to write in the value's place. A secret does not keep line ends at its end.
    pub(crate) fn reference(&mut self, variable: &str, value: &str) -> String {
        let (value, end) = value.split_at(value.trim_end_matches(['\n', '\r']).len());
        format!("${{{}}}{end}", self.store(variable, value))
    }

    /// Returns a reference for a value that the owner has written openly, if it is a literal password.
    pub(crate) fn if_password(&mut self, name: &str, value: &str) -> Option<String> {
        let is_literal = variables_in(value).next().is_none();
        let value = value.replace("$$", "$");
        (is_literal && is_secret(name, &value)).then(|| self.reference(name, &value))
    }

    /// `structural`: the variables that are used where no secret can be, such as in `image`.
    pub(crate) fn seal(
        &mut self,
        path: &str,
        file: &mut EnvFile,
        structural: &BTreeSet<String>,
    ) -> Result<()> {
        for entry in &mut file.entries {
            let Some((name, value)) = entry.assignment.clone() else {
                entry.text = without_old_secret(&entry.text);
                continue;
            };
            let blanks = variables_in(&value).map(|used| (used.to_owned(), String::new()));
            let blanks = BTreeMap::from_iter(blanks);
            let written = expanded(&value.replace(":?", "?"), &blanks);
            if blanks.is_empty() {
                let value = value.replace("$$", "$");
                let may_stay = structural.contains(&name) || is_harmless(&name, &value);
                if is_password(&name, &value) || !may_stay {
                    entry.set(&name, &self.reference(&name, &value));
                }
            } else {
                ensure!(
                    written
                        .is_some_and(|text| !is_password(&name, text.trim()) && !has_token(&text)),
                    "{path}:{}: {name} mixes a secret with variables. Put the value in single quotes if \
                     its `$` is literal, or give the secret a variable of its own",
                    entry.line
                );
            }
        }
        Ok(())
    }
}

/// Secrets are shared by the cluster, so the name begins with the stack's.
pub(crate) fn secret_name(stack: &str, variable: &str) -> String {
    let lead = if stack.starts_with(char::is_numeric) {
        "_"
    } else {
        ""
    };
    let name = format!("{lead}{stack}_{variable}").to_ascii_lowercase();
    let mut name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
    name.truncate(LONGEST_NAME);
    name
}

/// The secret that a value in Compose's syntax consists of.
pub(crate) fn sole_secret(value: &str) -> Option<String> {
    find(r"\A\$\{(\w+)\}\z", value)
}

/// Whether sealing would leave the whole file as it is.
pub(crate) fn is_readable(file: &EnvFile) -> bool {
    file.entries.iter().all(|entry| match &entry.assignment {
        Some((name, value)) => is_harmless(name, value) && !is_password(name, value),
        None => without_old_secret(&entry.text) == entry.text,
    })
}

pub(crate) fn is_secret(name: &str, value: &str) -> bool {
    is_password(name, value) || has_login(value)
}

/// A value in Compose's syntax, for the terminal. If it may hold a password, only its variables show.
pub(crate) fn shown(name: &str, value: &str) -> String {
    let used = Vec::from_iter(variables_in(value).map(|name| format!("${{{name}}}")));
    let rest = used
        .iter()
        .fold(value.to_owned(), |rest, used| rest.replace(used, ""));
    let may_be_secret = is_secret(name, &rest)
        || is_confidential_line(&format!("{name}={rest}"))
        || !passwords::in_command(&rest).is_empty()
        || is_match(r#"[ "]-p\w|redis-cli.* -a"#, &rest);
    match (may_be_secret && !rest.is_empty(), used.is_empty()) {
        (false, _) => value.to_owned(),
        (true, true) => "(hidden)".to_owned(),
        (true, false) => format!("(hidden, with {})", used.join(", ")),
    }
}

fn is_harmless(name: &str, value: &str) -> bool {
    let last = name.rsplit('_').next().unwrap_or(name).to_ascii_uppercase();
    let has_harmless_name = HARMLESS.split(' ').any(|word| word == last)
        || value.len() <= 5
            && value.bytes().all(|byte| byte.is_ascii_digit())
            && !has_word("CODE PIN", name);
    let may_have_login = value.contains(['=', '?']) || value.contains('@') && value.contains(':');
    let may_grant_access = is_match(
        "(?i)HOOK|(PASS|PASSWORD|PW|SECRET|TOKEN|KEY)_(CLIENT|ROOT|SERVER|STORE)$",
        name,
    );
    SWITCHES.contains(&value.trim().to_ascii_lowercase().as_str())
        || is_match(FOR_BROWSERS, name)
        || has_harmless_name && !may_have_login && !may_grant_access && !has_token(value)
}

/// Finds `Host=db;Password=x`, `jdbc:…?password=x` and `https://TOKEN@host`.
fn has_login(value: &str) -> bool {
    let parts = value.split([';', '&', '?', ',', ' ']);
    let mut settings = parts.filter_map(|part| part.split_once('='));
    let url = value.split_once("://");
    let login = url.and_then(|(_, rest)| rest.split('/').next()?.split_once('@'));
    settings.any(|(name, text)| is_password(name, text))
        || login.is_some_and(|(user, _)| has_token(user))
}

/// A password that was commented out may still be valid.
fn without_old_secret(comment: &str) -> String {
    let Some((before, _)) = comment.split_once('=') else {
        let is_secret = has_token(comment) && !comment.contains("://") || is_password("", comment);
        return if is_secret && comment.contains('#') {
            "#"
        } else {
            comment
        }
        .to_owned();
    };
    let start = before.trim_end().rfind([' ', '#']).map_or(0, |at| at + 1);
    match first_assignment(&comment[start..]) {
        Some((name, Some(value))) if is_harmless(name, &value) => comment.to_owned(),
        _ if !before.contains(char::is_alphanumeric) => comment.to_owned(),
        _ if has_token(before) || is_password("", before) => "#".to_owned(),
        _ => format!("{before}="),
    }
}
