//! Finds where stacks use a secret as something other than a database's login. A new value could
//! then make data unreadable.

use std::collections::BTreeMap;

use super::stack::Service;
use super::text::{Interpolated, Piece};
use crate::model::Model;

const DATABASES: &str = "DB DATABASE DATASOURCE SQL PG PGSQL PSQL POSTGRES POSTGRESQL POSTGIS MYSQL MYSQL2 MYSQLADMIN MARIADB TRILOGY ECTO PGPASSWORD DBPASS DBPASSWORD";
const PASSWORD_ENDINGS: [&str; 5] = ["PASSWORD", "PASSWD", "PASS", "PWD", "PW"];
/// A name with one of these is about something else, whichever database it mentions.
const OTHER_SUBJECTS: [&str; 7] = ["CRYPT", "CIPHER", "KEY", "SALT", "REDIS", "MONGO", "SSL"];

/// For each such secret, its first such place, as in "`APP_KEY` of the stack `shop`".
pub fn uses_beyond_logins(model: &Model) -> BTreeMap<String, String> {
    let mut places = BTreeMap::new();
    for stack in model.stacks() {
        for (label, text) in stack.services.values().flat_map(settings) {
            for secret in other_uses(label, &text) {
                let place = || format!("`{label}` of the stack `{}`", stack.name);
                places.entry(secret).or_insert_with(place);
            }
        }
    }
    places
}

/// Every text of a service, after the name that tells its purpose.
fn settings(service: &Service) -> Vec<(&str, String)> {
    let variables = || service.environment.iter();
    let mut settings = Vec::from_iter(variables().map(|(name, it)| (name.as_str(), it.0.clone())));
    for file in &service.files {
        let readers = variables().filter(|(_, value)| value.0 == file.target);
        let mut labels = Vec::from_iter(readers.map(|(name, _)| name.as_str()));
        if labels.is_empty() {
            labels.push(&file.target);
        }
        let text = file.text.clone().unwrap_or_default().0;
        settings.extend(labels.into_iter().map(|label| (label, text.clone())));
    }
    let line = |words: Option<&Vec<Interpolated>>| {
        Vec::from_iter(words.into_iter().flatten().map(Interpolated::as_str)).join(" ")
    };
    let labels = service.labels.iter();
    let labels = labels.map(|(name, value)| format!("{name}={}\n", value.0));
    let test = service.healthcheck.as_ref().and_then(|it| it.test.as_ref());
    settings.extend([
        ("entrypoint", line(service.entrypoint.as_ref())),
        ("command", line(service.command.as_ref())),
        ("labels", labels.collect()),
        ("healthcheck", format!("test={}", line(test))),
    ]);
    settings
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
    use serde_json::{Value, json};

    use super::*;
    use crate::model::{example, load_partly};

    /// `service` has Compose's keys, and `file` for the target and text of a mounted file.
    fn is_only_login(service: &Value) -> bool {
        let mut stack = json!({ "x-secrets": ["s"], "services": { "web": service } });
        let web = stack["services"]["web"].as_object_mut().unwrap();
        web.insert("image".into(), "shop:1".into());
        if let Some(file) = web.remove("file") {
            web.insert(
                "configs".into(),
                json!([{ "source": "a", "target": file[0] }]),
            );
            stack["configs"] = json!({ "a": { "content": file[1] } });
        }
        let mut snapshot = example::snapshot();
        example::put(
            &mut snapshot,
            "components/stacks/kinds/stacks.json",
            r#"{ "reader": "compose" }"#,
        );
        example::put(
            &mut snapshot,
            "stacks/shop/compose.yaml",
            &stack.to_string(),
        );
        let model = load_partly(&snapshot).unwrap();
        assert!(
            model
                .services()
                .flat_map(Service::texts)
                .any(|it| it.0.contains("${s}"))
        );
        uses_beyond_logins(&model).is_empty()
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
        let file = |target: &str, text: &str| json!([target, text]);
        let read_as = |names: [&str; 2]| {
            let environment = json!({ names[0]: "/run/a", names[1]: "/run/a" });
            json!({ "environment": environment, "file": file("/run/a", "${s}") })
        };
        for (service, expected) in [
            (read_as(["POSTGRES_PASSWORD_FILE", "DB_PASS_FILE"]), true),
            (read_as(["POSTGRES_PASSWORD_FILE", "APP_KEY_FILE"]), false),
            (
                json!({ "file": file("/run/secrets/db_password", "${s}") }),
                true,
            ),
            (
                json!({ "file": file("/run/secrets/master", "${s}") }),
                false,
            ),
            (
                json!({ "file": file("/database.yml", "a:\n  password: ${s}") }),
                true,
            ),
            (
                json!({ "file": file("/database.yml", "salt: ${s}") }),
                false,
            ),
            (
                json!({ "healthcheck": { "test": ["CMD", "mysqladmin", "ping", "-p${s}"] } }),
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
