//! Warns of changes to variables that a database image reads only when it creates its files. The
//! application would use the new value, and the database keep the old one.

use super::deployed::Deployed;
use crate::codes::plan::FIRST_START_ONLY;
use crate::finding::Finding;
use crate::model::compose::stack::DatabaseEngine::{
    self, Elasticsearch, Influxdb, Mariadb, Mongo, Mssql, Mysql, Neo4j, Postgres,
};
use crate::model::compose::text::{Interpolated, Piece};
use crate::snapshot::Snapshot;
use crate::yaml::as_tree;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Setting {
    Password,
    RootPassword,
    User,
    Database,
    Options,
}

/// Engines, and the variables for one setting, the preferred one first. Each also has a `_FILE` form.
#[rustfmt::skip]
const VARIABLES: &[(&[DatabaseEngine], Setting, &str)] = &[
    (&[Postgres], Setting::Password, "POSTGRES_PASSWORD POSTGRESQL_PASSWORD"),
    (&[Postgres], Setting::RootPassword, "POSTGRES_POSTGRES_PASSWORD POSTGRESQL_POSTGRES_PASSWORD"),
    (&[Postgres], Setting::User, "POSTGRES_USER POSTGRESQL_USERNAME"),
    (&[Postgres], Setting::Database, "POSTGRES_DB POSTGRESQL_DATABASE"),
    (&[Postgres], Setting::Options, "POSTGRES_INITDB_ARGS"),
    (&[Postgres], Setting::Options, "POSTGRES_INITDB_WALDIR"),
    (&[Postgres], Setting::Options, "POSTGRES_HOST_AUTH_METHOD"),
    (&[Mariadb, Mysql], Setting::Password, "MARIADB_PASSWORD MYSQL_PASSWORD"),
    (&[Mariadb, Mysql], Setting::RootPassword, "MARIADB_ROOT_PASSWORD MYSQL_ROOT_PASSWORD"),
    (&[Mariadb, Mysql], Setting::User, "MARIADB_USER MYSQL_USER"),
    (&[Mariadb, Mysql], Setting::Database, "MARIADB_DATABASE MYSQL_DATABASE"),
    (&[Mariadb, Mysql], Setting::Options, "MARIADB_ROOT_HOST MYSQL_ROOT_HOST"),
    (&[Mariadb], Setting::Options, "MARIADB_PASSWORD_HASH"),
    (&[Mariadb], Setting::Options, "MARIADB_ROOT_PASSWORD_HASH"),
    (&[Mongo], Setting::Password, "MONGO_INITDB_ROOT_PASSWORD MONGODB_INITDB_ROOT_PASSWORD MONGODB_ROOT_PASSWORD"),
    (&[Mongo], Setting::User, "MONGO_INITDB_ROOT_USERNAME MONGODB_INITDB_ROOT_USERNAME MONGODB_ROOT_USER"),
    (&[Mongo], Setting::Database, "MONGO_INITDB_DATABASE MONGODB_DATABASE"),
    (&[Mongo], Setting::Options, "MONGODB_USERNAME"),
    (&[Mongo], Setting::Options, "MONGODB_PASSWORD"),
    (&[Influxdb], Setting::Password, "DOCKER_INFLUXDB_INIT_PASSWORD INFLUXDB_ADMIN_PASSWORD"),
    (&[Influxdb], Setting::User, "DOCKER_INFLUXDB_INIT_USERNAME INFLUXDB_ADMIN_USER"),
    (&[Influxdb], Setting::Database, "DOCKER_INFLUXDB_INIT_BUCKET INFLUXDB_DB"),
    (&[Influxdb], Setting::Options, "DOCKER_INFLUXDB_INIT_ADMIN_TOKEN"),
    (&[Elasticsearch], Setting::Password, "OPENSEARCH_INITIAL_ADMIN_PASSWORD"),
    (&[Neo4j], Setting::Password, "NEO4J_AUTH"),
    (&[Mssql], Setting::Password, "MSSQL_SA_PASSWORD SA_PASSWORD"),
];

struct Assignment {
    variable: String,
    /// With the content of a mounted file in place of its path, and private values filled in.
    value: Interpolated,
}

impl Assignment {
    /// The value for a shell in the container, so that no text of the owner's is in a command.
    fn in_shell(&self) -> String {
        if self.variable.ends_with("_FILE") {
            format!("\"$(cat \"${}\")\"", self.variable)
        } else {
            format!("\"${}\"", self.variable)
        }
    }
}

fn assignment(deployed: Deployed<'_>, names: &str) -> Option<Assignment> {
    let service = deployed.service;
    let (variable, written) = names
        .split(' ')
        .flat_map(|name| [name.to_owned(), format!("{name}_FILE")])
        .find_map(|name| service.environment.get_key_value(&name))?;
    let file = service
        .files
        .iter()
        .find(|file| file.target == written.as_str());
    let content = file.and_then(|file| file.text.as_ref());
    let text = content.unwrap_or(written);
    let pieces = text.pieces().map(|piece| match piece {
        Piece::Literal(literal) => Interpolated::literal(literal).0,
        Piece::Reference(name) => match deployed.stack.private.get(name) {
            Some(literal) => Interpolated::literal(literal).0,
            None => Interpolated::reference(name).0,
        },
    });
    let value = pieces.collect::<String>().trim_end_matches('\n').to_owned();
    Some(Assignment {
        variable: variable.clone(),
        value: Interpolated(value),
    })
}

fn settings(engine: DatabaseEngine) -> impl Iterator<Item = (Setting, &'static str)> {
    let rows = VARIABLES.iter();
    rows.filter(move |(engines, ..)| engines.contains(&engine))
        .map(|(_, setting, names)| (*setting, *names))
}

fn user(deployed: Deployed<'_>, engine: DatabaseEngine) -> Option<Assignment> {
    let (_, names) = settings(engine).find(|(setting, _)| *setting == Setting::User)?;
    assignment(deployed, names)
}

fn default_value(
    deployed: Deployed<'_>,
    engine: DatabaseEngine,
    setting: Setting,
) -> Option<Interpolated> {
    let follows_user = engine == Postgres && matches!(setting, Setting::User | Setting::Database);
    follows_user.then(|| {
        user(deployed, engine).map_or_else(|| Interpolated::literal("postgres"), |user| user.value)
    })
}

/// The secrets in the passwords of a PostgreSQL, MariaDB or MySQL server.
pub(super) fn passwords(deployed: Deployed<'_>) -> Vec<String> {
    let Some(engine) = deployed.server().map(|server| server.engine) else {
        return Vec::new();
    };
    let mut secrets = Vec::new();
    for (setting, names) in settings(engine) {
        if matches!(engine, Postgres | Mariadb | Mysql)
            && matches!(setting, Setting::Password | Setting::RootPassword)
            && let Some(password) = assignment(deployed, names)
        {
            secrets.extend(password.value.references().map(str::to_owned));
        }
    }
    secrets
}

/// Each finding with its variable. `is_replaced`: whether the secret of this name has a new value.
pub(super) fn findings(
    old: Deployed<'_>,
    new: Deployed<'_>,
    engine: DatabaseEngine,
    snapshot: &Snapshot,
    is_replaced: &dyn Fn(&str) -> bool,
) -> Vec<(String, Finding)> {
    let changed = settings(engine).filter_map(|(setting, names)| {
        let value = |deployed| {
            let assigned = assignment(deployed, names).map(|assigned| assigned.value);
            assigned.or_else(|| default_value(deployed, engine, setting))
        };
        let (before, after) = (value(old), value(new)?);
        let variable = assignment(new, names)
            .or_else(|| assignment(old, names))?
            .variable;
        let cause = if before.as_ref() == Some(&after) {
            let secret = after.references().find(|name| is_replaced(name))?;
            format!("the secret `{secret}` changes `{variable}`")
        } else {
            format!("`{variable}` changes")
        };
        let message = format!(
            "{cause}, which {} reads only when it creates its database",
            new.title()
        );
        let steps = assignment(old, names)
            .and_then(|password| password_steps(old, engine, setting, &password, &after));
        let steps = steps.map(|steps| with_occasion(&steps, engine, snapshot));
        let hint = steps.unwrap_or_else(|| {
            "restore the value, or make the same change in the running database before you push: \
             `windlass help storage` has the steps"
                .to_owned()
        });
        Some((
            variable,
            Finding::warning(FIRST_START_ONLY, message).hint(hint),
        ))
    });
    changed.collect()
}

/// Copies of the component with the task `accept` change passwords in the roll.
fn with_occasion(steps: &str, engine: DatabaseEngine, snapshot: &Snapshot) -> String {
    const FILE: &str = "components/stacks/component.yaml";
    let component = snapshot
        .file(FILE)
        .and_then(|bytes| as_tree(FILE, bytes).ok());
    let task = component
        .as_ref()
        .and_then(|component| component.get("tasks")?.get("accept"));
    if task.is_none() || engine == Mongo {
        return format!("just before you push, {steps}");
    }
    format!(
        "the roll changes the password in the database, and new connections fail until the application is replaced. If the roll refuses, {steps}"
    )
}

/// `password` is the one that the running container has.
fn password_steps(
    running: Deployed<'_>,
    engine: DatabaseEngine,
    setting: Setting,
    password: &Assignment,
    new_value: &Interpolated,
) -> Option<String> {
    let named = match setting {
        Setting::Password => user(running, engine).map(|user| user.in_shell()),
        Setting::RootPassword => None,
        Setting::User | Setting::Database | Setting::Options => return None,
    };
    let superuser = if engine == Postgres {
        "postgres"
    } else {
        "root"
    };
    let (user, password) = (named.as_deref().unwrap_or(superuser), password.in_shell());
    let program = if engine == Mariadb {
        "mariadb"
    } else {
        "mysql"
    };
    let mysql = format!("MYSQL_PWD={password} {program} -u {user}");
    let (client, statement) = match (engine, setting) {
        (Postgres, _) => (
            format!("PGPASSWORD={password} psql -U {user} postgres"),
            "\\password",
        ),
        (Mariadb | Mysql, Setting::RootPassword) => (
            mysql,
            "ALTER USER IF EXISTS root@localhost IDENTIFIED BY 'NEW', root@'%' IDENTIFIED BY 'NEW';",
        ),
        (Mariadb, _) => (mysql, "SET PASSWORD = PASSWORD('NEW');"),
        (Mysql, _) => (mysql, "SET PASSWORD = 'NEW';"),
        (Mongo, _) => (
            format!("mongosh -u {user} admin"),
            "db.changeUserPassword('USER', 'NEW')",
        ),
        _ => return None,
    };
    let (stack, service) = running.key();
    let mut steps = format!(
        "run `windlass run stacks exec {stack} {service} -- sh -c '{client}'`, \
         and enter `{statement}` with the new password"
    );
    if let Some(secret) = new_value.references().next() {
        steps += &format!(", which `windlass secret edit {secret}` shows");
    }
    Some(steps)
}
