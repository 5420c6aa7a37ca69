//! Tells from a file's name and content whether it may hold credentials or data. No I/O.

use std::borrow::Cow;
use std::path::Path;

use serde_json::{Map, Value};
use windlass_model::snapshot::as_text;

use crate::app::compose::env_file::EnvFile;
use crate::app::compose::passwords;
use crate::app::compose::secrets::{FOR_BROWSERS, is_readable, is_secret};
use crate::app::names::{file_name, is_yaml};
use crate::app::platform;
use crate::app::words::{find_all, has_token, has_word, is_match};

const CREDENTIALS: &str =
    ".aws .envrc .envs .git-credentials .kamal .netrc .pgpass .pypirc .ssh master.key";
/// The words that make `env` a credentials file, as in `env.production` or `live.env.bak`, but not `env.py`.
const AFTER_ENV: [&str; 7] = [
    "backup",
    "bak",
    "local",
    "old",
    "prod",
    "production",
    "staging",
];
/// In a file with such a name, any value of a secret's variable counts.
const EXPORT_WORDS: &str = "credentials dokku env export fly heroku secrets variables vars";
const MOST_BYTES_OF_VARIABLES: usize = 256 << 10;
const YAML_PASSWORD: &str = r#"(PASSWORD|PASS|SECRET|KEY|KEY_BASE|TOKEN)(: |=)["']?\w|://\w*:\w+@"#;
/// A variable of fly.toml or app.json.
const DECLARED_VARIABLE: &str =
    r#"\b([A-Z][A-Z0-9_]*)"?\s*[=:]\s*(?:\{[^}]*"value"\s*:\s*)?["']([^"'$]+)"#;
const DATA_NAME: &str = r"(?i)\.(aof|bson|db|dmp|duckdb|dump|log|mdb|pgdump|rdb|sqlite3?|sql\.(bz2|gz|xz|zip|zst))(-journal|-shm|-wal|\.bak|\.gz|\.old)?\z";
const ARCHIVE_NAME: &str = r"(?i)\.(csv|gz|jsonl?|sql|tar|tgz|xz|zip|zst)\z";
/// SQL with one of these words in its path belongs to the application.
const SQL_CODE_WORDS: &str = "changelog fixtures init initdb migrate migration migrations queries schema seed seeds structure";
const DUMP_HEADER: &str =
    r"^-- (PostgreSQL database (cluster )?dump|MySQL dump|MariaDB dump|phpMyAdmin|Adminer)";
const SQL_STATEMENT: &str = r"(?i)^\s*(ALTER|CREATE|DELETE|DROP|GRANT|SELECT|UPDATE|WITH)\s";
const SQL_ROWS: &str = r#"(?i)^(?:INSERT INTO|COPY) [`"]?([\w.]+)"#;

pub(crate) fn is_credential(path: &Path, bytes: &[u8]) -> bool {
    let has_telling_name = path.iter().filter_map(|part| part.to_str()).any(|name| {
        (name.starts_with(".env") || name.ends_with(".env")) && !is_template(name)
            || name.split('.').any(|part| part == "env") && AFTER_ENV.contains(&ending(name))
            || CREDENTIALS.split(' ').any(|known| known == name)
    });
    let bytes = decoded(bytes);
    let (name, text) = (file_name(path), str::from_utf8(&bytes).unwrap_or_default());
    let has_key = text.lines().any(|line| {
        line.starts_with("-----BEGIN ") && line.contains("PRIVATE KEY")
            || line.starts_with("AGE-SECRET-KEY-")
            || line.contains("\"private_key\"") && line.contains("\"-----BEGIN ")
            || path.ends_with(".npmrc") && line.contains("_auth") && !line.contains("${")
    });
    has_telling_name
        || has_key
        || is_declaration(name) && declares_password(name, text)
        || has_secret_variables(name, text)
}

/// Windows saves a command's output with a byte order mark, and often as UTF-16.
fn decoded(bytes: &[u8]) -> Cow<'_, [u8]> {
    match bytes.first() {
        Some(0xef | 0xfe | 0xff) => as_text(bytes),
        _ => bytes.into(),
    }
}

fn ending(name: &str) -> &str {
    name.rsplit(['.', '-', '_']).next().unwrap_or(name)
}

pub(crate) fn is_template(name: &str) -> bool {
    ["dist", "example", "sample", "template"].contains(&ending(name))
        || name.trim_start_matches('.') == "example.env"
}

/// Whether the file describes how to run the application, so that no build needs it.
pub(crate) fn is_declaration(name: &str) -> bool {
    platform::FILES.contains(&name) || is_yaml(name) && has_word("compose", name)
}

/// Whether a Compose file or a platform's file has a password in a variable or a command.
pub(crate) fn declares_password(name: &str, text: &str) -> bool {
    let has_variable = match is_yaml(name) {
        true => is_match(YAML_PASSWORD, text),
        false => assignments(DECLARED_VARIABLE, text)
            .iter()
            .any(|(name, value)| is_secret(name, value)),
    };
    // The items of a list become the words of one line.
    let words = text.split_whitespace().filter(|word| *word != "-");
    let line = Vec::from_iter(words).join(" ").replace([',', '['], " ");
    has_variable || !passwords::in_command(&line.replace(['"', '\''], "")).is_empty()
}

/// The first two groups of each match.
fn assignments(pattern: &str, text: &str) -> Vec<(String, String)> {
    let found = find_all(pattern, text, "$1=$2");
    let pairs = found.iter().filter_map(|it| it.split_once('='));
    Vec::from_iter(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())))
}

/// Whether the file is mostly variables, as a platform or a shell exports them, and one has a secret.
fn has_secret_variables(name: &str, text: &str) -> bool {
    let may_be_export = is_match(r"\A\.?[^.]*\z|\.(json|sh|txt|vars|ya?ml)\z", name);
    if !may_be_export || text.len() > MOST_BYTES_OF_VARIABLES || has_word("example sample", name) {
        return false;
    }
    let (count, variables) = match serde_json::from_str::<Map<String, Value>>(text) {
        Ok(all) => {
            let named = all
                .iter()
                .filter(|(name, _)| !name.contains(char::is_lowercase));
            let texts =
                named.filter_map(|(name, it)| Some((name.clone(), it.as_str()?.to_owned())));
            (all.len(), Vec::from_iter(texts))
        }
        Err(_) => (
            find_all(r"^[ \t]*[^#=\s]", text, "").len(),
            assignments(
                r#"^(?:export )?([A-Z][A-Z0-9_]*)(?:=|: +)["']?([^"'\r\n]*)"#,
                text,
            ),
        ),
    };
    // Translations have such names too, but no random values.
    let is_random = |value: &str| {
        !value.contains([' ', '$'])
            && match value.contains("://") {
                true => !value.contains("@localhost"),
                false => has_token(value) && value.contains(char::is_numeric),
            }
    };
    2 * variables.len() >= count
        && variables.iter().any(|(variable, value)| {
            is_secret(variable, value)
                && !is_match(FOR_BROWSERS, variable)
                && (is_random(value) || has_word(EXPORT_WORDS, name) && !value.starts_with('$'))
        })
}

/// Whether it is an env file in which no value looks like a secret.
pub(crate) fn is_public_env_file(path: &Path, bytes: &[u8]) -> bool {
    file_name(path).contains(".env")
        && EnvFile::parse("", &String::from_utf8_lossy(&decoded(bytes)))
            .is_ok_and(|file| is_readable(&file))
}

/// The env file without its comments, and with empty values for its secrets.
pub(crate) fn without_secrets(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut file = EnvFile::parse("", str::from_utf8(&decoded(bytes)).ok()?).ok()?;
    file.entries.retain(|entry| entry.assignment.is_some());
    for entry in &mut file.entries {
        if let Some((name, value)) = &entry.assignment
            && (is_secret(name, value) || has_token(value))
        {
            entry.text = format!("{name}=");
        }
    }
    Some(file.text().into())
}

/// Whether it is a database, a dump or a log. `start` is the beginning of the file.
pub(crate) fn is_data(path: &Path, start: &[u8]) -> bool {
    let plain = decoded(start);
    let (shown, text) = (path.to_string_lossy(), String::from_utf8_lossy(&plain));
    if is_match(DATA_NAME, &shown)
        || is_match(ARCHIVE_NAME, &shown) && has_word("backup backups dump dumps", &shown)
        || start.starts_with(b"SQLite format 3\0")
        || start.starts_with(b"PGDMP")
    {
        return true;
    }
    // A dump of the schema lists its migrations.
    let tables = find_all(SQL_ROWS, &text, "$1");
    let has_rows = tables.iter().any(|table| !table.contains("migrations"));
    let is_sql = shown.to_ascii_lowercase().ends_with(".sql");
    let is_code = has_word(SQL_CODE_WORDS, &shown);
    let is_dump = is_match(DUMP_HEADER, &text) && (is_sql || text.starts_with(['-', '/']));
    match is_code {
        true => is_dump && has_rows,
        false => is_dump || is_sql && (has_rows || !is_match(SQL_STATEMENT, &text)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Name, text, and whether it may hold credentials.
    #[rustfmt::skip]
    const FILES: &[(&str, &str, bool)] = &[
        ("vars.json", r#"{ "TITLE": "Shop", "MAIL_PASSWORD": "x" }"#, true),
        ("a.json", r#"{ "DATABASE_URL": "postgres://u:x@db/a" }"#, true),
        ("de.json", r#"{ "PASSWORD": "Passwortwiederherstellung" }"#, false),
        ("package.json", r#"{ "name": "a", "main": "b", "TOKEN": "a81b2c93d4e5" }"#, false),
        ("live", "# Shop\r\nexport API_KEY='a81b2c93d4e5'\r\nTZ=UTC\r\n", true),
        ("old.txt", "=== shop Config Vars\nSECRET_KEY: a81b2c93d4e5\n", true),
        ("env.sh", "export API_KEY=$(cat key)\n", false),
        ("vars.example.json", r#"{ "MAIL_PASSWORD": "x" }"#, false),
        ("Procfile", "web: serve --password x", true),
        ("Procfile", "web: serve --password $PASSWORD", false),
        ("fly.toml", "[env]\nMAIL_PASSWORD = 'x'", true),
        ("app.json", r#"{ "env": { "A_TOKEN": { "value": "x" } } }"#, true),
        ("app.json", r#"{ "env": { "A_TOKEN": { "generator": "secret" } } }"#, false),
        ("compose.yaml", "command:\n  - --requirepass\n  - x", true),
        ("compose.yaml", r#"test: ["CMD", "redis-cli", "-a", "x"]"#, true),
        ("compose.yaml", r#"test: [CMD, redis-cli, -a, "${X}"]"#, false),
    ];

    #[test]
    fn credentials_are_told_from_code_by_their_content() {
        for &(name, text, expected) in FILES {
            assert_eq!(
                is_credential(Path::new(name), text.as_bytes()),
                expected,
                "{name}: {text}"
            );
        }
    }

    #[test]
    fn dumps_and_databases_are_told_from_code() {
        let dump = "--\n-- PostgreSQL database dump\n--\n";
        for (path, text, expected) in [
            ("db.sqlite3-wal", "", true),
            ("var/store", "SQLite format 3\0", true),
            ("customers.sql", "", true),
            ("old/shop.sql.gz", "", true),
            (
                "old/customers.sql",
                "INSERT INTO customers VALUES (1);",
                true,
            ),
            ("backups/monday.tar", "", true),
            ("monday", dump, true),
            (
                "db/init.sql",
                &*format!("{dump}COPY public.users (id) FROM stdin;"),
                true,
            ),
            (
                "db/structure.sql",
                &*format!("{dump}INSERT INTO \"schema_migrations\" VALUES"),
                false,
            ),
            ("schema.sql", "CREATE TABLE a ();", false),
            ("migrations/2.sql", "INSERT INTO roles VALUES (1);", false),
            ("reports/sales.sql", "SELECT 1;", false),
            ("lib/dump.js", "", false),
            ("prices.csv", "", false),
        ] {
            assert_eq!(
                is_data(Path::new(path), text.as_bytes()),
                expected,
                "{path}"
            );
        }
    }
}
