//! Finds where stacks use a secret as something other than a database's login. A new value could
//! then make data unreadable.

use std::collections::BTreeMap;

use serde_json::Value;

use super::text::{Interpolated, Piece};
use crate::model::Model;

const DATABASES: &str = "DB DATABASE DATASOURCE SQL PG PGSQL PSQL POSTGRES POSTGRESQL POSTGIS MYSQL MYSQL2 MYSQLADMIN MARIADB TRILOGY ECTO PGPASSWORD DBPASS DBPASSWORD";
const PASSWORD_ENDINGS: [&str; 5] = ["PASSWORD", "PASSWD", "PASS", "PWD", "PW"];
/// A name with one of these is about something else, whichever database it mentions.
const OTHER_SUBJECTS: [&str; 7] = ["CRYPT", "CIPHER", "KEY", "SALT", "REDIS", "MONGO", "SSL"];

/// For each such secret, its first such place, as in "`APP_KEY` of the stack `shop`".
pub fn uses_beyond_logins(model: &Model) -> BTreeMap<String, String> {
    let mut places = BTreeMap::new();
    for (stack, definition) in model.definitions.get("stacks").into_iter().flatten() {
        let services = definition["services"].as_object().into_iter().flatten();
        for (label, text) in services.flat_map(|(_, service)| settings(service)) {
            for secret in other_uses(&label, &text) {
                let place = || format!("`{label}` of the stack `{stack}`");
                places.entry(secret).or_insert_with(place);
            }
        }
    }
    places
}

/// Every text of a service, after the name that tells its purpose.
fn settings(service: &Value) -> Vec<(String, String)> {
    let variables = || service["environment"].as_object().into_iter().flatten();
    let mut settings = Vec::from_iter(variables().map(|(name, it)| (name.clone(), joined(it))));
    for file in service["files"].as_array().into_iter().flatten() {
        let readers = variables().filter(|(_, value)| **value == file["target"]);
        let mut labels = Vec::from_iter(readers.map(|(name, _)| name.clone()));
        if labels.is_empty() {
            labels.push(joined(&file["target"]));
        }
        settings.extend(labels.into_iter().map(|it| (it, joined(&file["text"]))));
    }
    let rest = service.as_object().into_iter().flatten();
    let rest = rest.filter(|(key, _)| !["environment", "files"].contains(&key.as_str()));
    settings.extend(rest.map(|(key, value)| (key.clone(), joined(value))));
    settings
}

/// The words of a command stay on one line, and the entries of a map get a line each.
fn joined(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => Vec::from_iter(items.iter().map(joined)).join(" "),
        Value::Object(map) => {
            let entries = map
                .iter()
                .map(|(key, it)| format!("{key}={}\n", joined(it)));
            entries.collect()
        }
        _ => String::new(),
    }
}

fn other_uses(label: &str, text: &str) -> Vec<String> {
    /// Bounds the work for a long line with many secrets.
    const MOST_CONTEXT: usize = 500;
    let label = label.trim_end_matches("_FILE");
    let mut secrets = Vec::new();
    for line in text.lines().filter(|line| line.contains("${")) {
        let line = Interpolated(line.to_owned());
        let (mut before, mut pieces) = (String::new(), line.pieces().peekable());
        while let Some(piece) = pieces.next() {
            let name = match piece {
                Piece::Literal(literal) => {
                    before += literal;
                    continue;
                }
                Piece::Reference(name) => name,
            };
            let precedes_host =
                matches!(pieces.peek(), Some(Piece::Literal(it)) if it.starts_with('@'));
            let near =
                &before[before.ceil_char_boundary(before.len().saturating_sub(MOST_CONTEXT))..];
            if !is_login(&format!("{label}={near}").to_uppercase(), precedes_host) {
                secrets.push(name.to_owned());
            }
            before.push('x');
        }
    }
    secrets
}

/// `before` is the text up to the secret, in capitals.
fn is_login(before: &str, precedes_host: bool) -> bool {
    if precedes_host && before.ends_with(':') {
        // Go's drivers write `user:password@tcp(host)`, without a scheme.
        let scheme = before.rsplit_once("://").map(|(start, _)| last_name(start));
        return scheme.is_none_or(mentions_database);
    }
    let name = last_name(before.trim_end_matches([' ', '=', ':', '"', '\'']));
    let is_password = name == "-P" || PASSWORD_ENDINGS.iter().any(|end| name.ends_with(end));
    // A bare `password` belongs to what precedes it, as in `host=db password=…`.
    let is_bare = ["P", "PASSWORD", "PWD"].contains(&name.trim_start_matches('-'));
    is_password
        && mentions_database(if is_bare { before } else { name })
        && !OTHER_SUBJECTS.iter().any(|word| name.contains(word))
}

fn last_name(text: &str) -> &str {
    let is_separator = |c: char| !c.is_ascii_alphanumeric() && !"_-.+".contains(c);
    text.rsplit(is_separator).next().unwrap_or_default()
}

fn mentions_database(text: &str) -> bool {
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric());
    words.any(|word| DATABASES.split(' ').any(|it| it == word))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn is_only_login(service: &Value) -> bool {
        let settings = settings(service);
        (settings.iter()).all(|(label, text)| other_uses(label, text).is_empty())
    }

    #[test]
    fn a_variable_is_a_login_only_if_it_says_so() {
        for (name, value, expected) in [
            ("POSTGRES_PASSWORD", "${s}", true),
            ("MARIADB_ROOT_PASSWORD", "${s}", true),
            ("PGPASSWORD", "${s}", true),
            ("WORDPRESS_DB_PASSWORD", "${s}", true),
            ("DB_POSTGRESDB_PASSWORD", "${s}", true),
            ("GITEA__database__PASSWD", "${s}", true),
            ("SPRING_DATASOURCE_PASSWORD", "${s}", true),
            ("DATABASE_URL", "mysql://shop:${s}@db/shop", true),
            ("URL", "postgresql+psycopg://shop:${s}@db/shop", true),
            ("DSN", "shop:${s}@tcp(db)/shop", true),
            ("DSN", "host=db user=shop password='${s}'", true),
            ("N8N_ENCRYPTION_KEY", "${s}", false),
            ("SECRET_KEY", "prefix-${s}", false),
            ("ADMIN_PASSWORD", "${s}", false),
            ("PASSWORD", "${s}", false),
            ("PGADMIN_DEFAULT_PASSWORD", "${s}", false),
            ("DB_ENCRYPTION_PASSWORD", "${s}", false),
            ("REDIS_DB_PASSWORD", "${s}", false),
            ("DATABASE_URL", "redis://:${s}@cache", false),
            ("DATABASE_URL", "mysql://a:${s}@db/a?key=${s}", false),
        ] {
            let service = json!({ "environment": { name: value } });
            assert_eq!(is_only_login(&service), expected, "{name}={value}");
        }
    }

    #[test]
    fn files_and_commands_count_too() {
        let file = |target: &str, text: &str| json!([{ "target": target, "text": text }]);
        let read_as = |names: [&str; 2]| {
            let environment = json!({ names[0]: "/run/a", names[1]: "/run/a" });
            json!({ "environment": environment, "files": file("/run/a", "${s}") })
        };
        for (service, expected) in [
            (read_as(["POSTGRES_PASSWORD_FILE", "DB_PASS_FILE"]), true),
            (read_as(["POSTGRES_PASSWORD_FILE", "APP_KEY_FILE"]), false),
            (
                json!({ "files": file("/run/secrets/db_password", "${s}") }),
                true,
            ),
            (
                json!({ "files": file("/run/secrets/master", "${s}") }),
                false,
            ),
            (
                json!({ "files": file("/database.yml", "a:\n  password: ${s}") }),
                true,
            ),
            (
                json!({ "files": file("/database.yml", "salt: ${s}") }),
                false,
            ),
            (
                json!({ "healthcheck": { "test": ["mysqladmin", "ping", "-p${s}"] } }),
                true,
            ),
            (
                json!({ "command": ["redis-server", "--requirepass", "${s}"] }),
                false,
            ),
            (json!({ "labels": { "auth": "${s}" } }), false),
        ] {
            assert_eq!(is_only_login(&service), expected, "{service}");
        }
    }
}
