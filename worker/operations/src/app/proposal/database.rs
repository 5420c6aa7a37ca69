//! Finds the application's database, and makes sure that a variable has its address.

use std::collections::BTreeMap;

use anyhow::Result;
use windlass_model::model::compose_syntax::variables_in;
use windlass_report::report::message::Text;

use super::addresses::{DATABASES, StackHosts, host_in, is_for_database};
use super::frameworks::Topic;
use super::project::UNKNOWN;
use super::project_service::ProjectService;
use super::{AppProject, AppProposal, ClusterTraits, settings};
use crate::app::compose::secrets::secret_name;
use crate::app::description::{AppDescription, DescribedRedis};
use crate::app::options::AppDatabase;
use crate::app::words::{find, is_match};

/// A variable that describes the database. The group is what it has of it.
const DATABASE_PART: &str = r"^(?:DJANGO_|SPRING_)?(?:DB|SQL|POSTGRES|DATABASE|DATASOURCE|MYSQL|SQLALCHEMY_DATABASE)_(HOST|PORT|NAME|DATABASE|DB|USER|USERNAME|PASSWORD|PASS|URL|URI|CONNECTION)$";
const MARIADB: &str = "(?i)^(my|maria|trilogy)";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ProposedDatabase {
    /// The cluster or the stack creates it, without tables.
    Empty,
    External,
    None,
}

pub(super) fn propose(
    project: &AppProject,
    application: &ProjectService,
    cluster: &ClusterTraits,
    proposal: &mut AppProposal,
) -> Result<ProposedDatabase> {
    let former = project.environment(&application.keys);
    let hosts = StackHosts::of(project, proposal);
    let mut received = settings::received(project, application);
    received.retain(|name, value| {
        project.given.contains_key(name)
            || !is_for_database(name, value)
            || !value.is_empty() && host_in(name, value).is_none_or(|host| !hosts.lacks(&host))
    });
    let addresses = received.iter().filter(|(name, value)| {
        is_for_database(name, value) && !is_match("^(sqlite|file:)", value)
    });
    let addresses = Text::list(addresses.map(|(name, _)| name), 2).plain();
    let mut backends = project.backends.iter();
    let container = backends.find(|(_, image)| is_match(DATABASES, image));
    let source = proposal.database_source.unwrap_or("--database");
    if proposal.app.database_kind().is_some() {
        describe(project, application, &former, source, proposal);
    } else if let Some((server, _)) = container {
        let is_named = |value: &String| {
            value
                .split([':', '/', '@', '=', ';'])
                .any(|it| it == server)
        };
        let naming = received.iter().filter(|(_, value)| is_named(value));
        match Text::list(naming.map(|(name, _)| name), 2).plain() {
            names if names.is_empty() && addresses.is_empty() => {
                connect(project, application, server, &received, proposal);
            }
            names => {
                let names = if addresses.is_empty() {
                    names
                } else {
                    addresses
                };
                let value = format!("the service {server}, in {names}");
                proposal.row("database", value, &project.shown);
            }
        }
    } else if !addresses.is_empty() {
        proposal.row(
            "database",
            format!("the one in {addresses}"),
            &project.shown,
        );
        return Ok(ProposedDatabase::External);
    } else {
        let is_open = !received.contains_key("DATABASE_URL") && !hosts.has("db");
        let guessed = is_open.then(|| guess(project, application, cluster, proposal));
        let Some((kind, file)) = guessed.flatten() else {
            return Ok(ProposedDatabase::None);
        };
        proposal.app.require_database(kind)?;
        describe(project, application, &former, file, proposal);
    }
    Ok(ProposedDatabase::Empty)
}

/// The variables that the code reads, or that the project's files give it.
fn known(project: &AppProject, application: &ProjectService) -> BTreeMap<String, String> {
    let mut all = settings::received(project, application);
    all.retain(|name, _| !project.given.contains_key(name));
    all.extend(settings::read(project, application));
    all
}

pub(super) fn kind_for(is_mariadb: bool, cluster: &ClusterTraits) -> AppDatabase {
    match is_mariadb {
        true => AppDatabase::MariaDb,
        false if cluster.has_private_network => AppDatabase::PostgresCluster,
        false => AppDatabase::Postgres,
    }
}

/// The database that the code can be told of, and the file that asks for it.
fn guess<'a>(
    project: &AppProject,
    application: &'a ProjectService,
    cluster: &ClusterTraits,
    proposal: &mut AppProposal,
) -> Option<(AppDatabase, &'a str)> {
    let is_given = proposal.options.settings.database.is_some();
    if is_given || !proposal.app.guesses || !application.is_built {
        return None;
    }
    let code = &application.code;
    let fact = code
        .first(Topic::Database)
        .filter(|fact| fact.value != "sqlite")?;
    let read = known(project, application);
    let takes = |parts: &[&str]| {
        let mut found = read.keys().filter_map(|name| find(DATABASE_PART, name));
        found.any(|part| parts.contains(&part.as_str()))
    };
    // With a choice of engines, a further variable would have to make it.
    let has_choice = code.first(Topic::Sqlite).is_some();
    let is_mariadb = is_match(MARIADB, &fact.value);
    let kind = kind_for(is_mariadb, cluster);
    let option = if is_mariadb { "mariadb" } else { "postgres" };
    let is_possible = cluster.has_private_network || kind != AppDatabase::MariaDb;
    if is_possible && (takes(&["URL", "URI"]) || takes(&["HOST"]) && !has_choice) {
        return Some((kind, &fact.file));
    }
    if !has_choice {
        let words = "{} has a database driver, but the application gets no database. `windlass app set {} --database {}` passes one in DATABASE_URL.";
        let target = proposal.target.clone();
        proposal.warn(words, [fact.file.as_str(), &target, option]);
    }
    None
}

/// The variables for a database that the code reads and does not get. Their values have `{host}`,
/// `{user}`, `{name}`, `{password}` and `{url}`.
fn parts(
    read: &BTreeMap<String, String>,
    received: &BTreeMap<String, String>,
    is_mariadb: bool,
) -> BTreeMap<String, String> {
    let has_url = read.contains_key("DATABASE_URL");
    let lacking = read
        .keys()
        .filter(|name| !received.contains_key(*name) && (!has_url || *name == "DATABASE_URL"));
    let values = lacking.filter_map(|name| {
        let value = match (find(DATABASE_PART, name)?.as_str(), is_mariadb) {
            ("HOST", _) => "{host}",
            ("PORT", true) => "3306",
            ("PORT", false) => "5432",
            ("CONNECTION", true) => "mysql",
            ("CONNECTION", false) => "pgsql",
            ("PASSWORD" | "PASS", _) => "{password}",
            ("USER" | "USERNAME", _) => "{user}",
            ("URL", true) if name.starts_with("SPRING_") => "jdbc:mysql://{host}/{name}",
            ("URL", false) if name.starts_with("SPRING_") => "jdbc:postgresql://{host}/{name}",
            ("URL" | "URI", _) => "{url}",
            _ => "{name}",
        };
        Some((name.clone(), value.to_owned()))
    });
    values.collect()
}

/// The scheme that the application's driver needs for this engine, as its code or its `former` URL tells.
fn scheme(application: &ProjectService, former: Option<&String>, is_mariadb: bool) -> String {
    let former = former.and_then(|url| find(r"\A((?:mysql|mariadb|trilogy|postg)[\w+]*)://", url));
    let mut known = application
        .code
        .all(Topic::Scheme)
        .map(|it| it.value.clone())
        .chain(former);
    let usual = if is_mariadb { "mysql" } else { "postgresql" };
    let fitting = known.find(|scheme| is_match(MARIADB, scheme) == is_mariadb);
    fitting.unwrap_or_else(|| usual.to_owned())
}

/// A database's address and login, in Compose's syntax.
struct Connection<'a> {
    scheme: &'a str,
    host: &'a str,
    user: &'a str,
    password: &'a str,
    name: &'a str,
}

impl Connection<'_> {
    /// Fills in a value of `parts`.
    fn fill(&self, value: &str) -> String {
        let url = format!("{}://{{user}}:{{password}}@{{host}}/{{name}}", self.scheme);
        value
            .replace("{url}", &url)
            .replace("{host}", self.host)
            .replace("{user}", self.user)
            .replace("{name}", self.name)
            .replace("{password}", self.password)
    }
}

/// Names the new Redis in `REDIS_URL`. The number of the database in the `former` variables stays.
pub(super) fn connect_redis(former: &BTreeMap<String, String>, proposal: &mut AppProposal) {
    let number = former
        .get("REDIS_URL")
        .and_then(|url| find(r"\Arediss?://[^/]*/(\d+)", url));
    let url = format!(
        "{}/{}",
        DescribedRedis::ADDRESS,
        number.as_deref().unwrap_or("0")
    );
    let (variables, redis) = (&mut proposal.app.variables, proposal.app.redis.as_ref());
    variables.extend(redis.map(|_| ("REDIS_URL".to_owned(), url)));
}

/// Names the description's new database in the variables that the code reads. The `former` variables
/// may tell the driver's scheme, and `source` is for the table.
pub(super) fn describe(
    project: &AppProject,
    application: &ProjectService,
    former: &BTreeMap<String, String>,
    source: &str,
    proposal: &mut AppProposal,
) {
    let Some(database) = proposal.app.database.clone() else {
        return;
    };
    let (is_mariadb, kind) = match database.kind {
        Some(AppDatabase::MariaDb) => (true, "the cluster's MariaDB"),
        Some(AppDatabase::Postgres) => (false, "a PostgreSQL container"),
        _ => (false, "the cluster's PostgreSQL"),
    };
    let received = settings::received(project, application);
    // The files cannot have the login of a new database, but they may have that of their own.
    let has_own = project.backends.values().any(|it| is_match(DATABASES, it));
    let fixed = if has_own { &received } else { &project.given };
    let mut values = parts(&known(project, application), fixed, is_mariadb);
    values.insert("DATABASE_URL".to_owned(), "{url}".to_owned());
    let others = if values.len() > 1 {
        " and its parts"
    } else {
        ""
    };
    proposal.row(
        "database",
        format!("{kind}, in DATABASE_URL{others}"),
        source,
    );
    let connection = Connection {
        scheme: &scheme(application, former.get("DATABASE_URL"), is_mariadb),
        host: "db",
        user: &database.login,
        password: database.password.as_deref().unwrap_or_default(),
        name: &database.login,
    };
    let filled = values
        .into_iter()
        .map(|(name, it)| (name, connection.fill(&it)));
    proposal.app.variables.extend(filled);
    let secrets = variables_in(connection.password).map(str::to_owned);
    proposal.secrets.existing.extend(secrets);
    if !proposal.app.guesses {
        return;
    }
    let code = &application.code;
    let mut engines = code.all(Topic::Database);
    if engines.all(|it| is_match(MARIADB, &it.value) != is_mariadb || it.value == "sqlite")
        && let Some(fact) = code.first(Topic::Database)
    {
        let words = "{} asks for another engine than {}, so the image may lack its driver.";
        proposal.warn(words, [&fact.file, kind]);
    }
    for fact in code.all(Topic::FurtherDatabase) {
        let variable = format!("{}_DATABASE_URL", fact.value.to_ascii_uppercase());
        if !received.contains_key(&variable) {
            proposal.row("database", format!("{kind}, in {variable}"), &fact.file);
            add_further(&mut proposal.app, &fact.value, variable, &connection);
        }
    }
}

fn add_further(app: &mut AppDescription, purpose: &str, variable: String, main: &Connection<'_>) {
    let name = &format!("{}-{purpose}", app.name);
    let password = &format!("${{{}}}", secret_name(&app.name, "db"));
    // The user of a container may create databases.
    let is_container = app.database_kind() == Some(AppDatabase::Postgres);
    let user = if is_container { main.user } else { name };
    let further = Connection {
        user,
        password,
        name,
        ..*main
    };
    app.variables.insert(variable, further.fill("{url}"));
    if let Some(database) = &mut app.database {
        database.further.push(purpose.to_owned());
    }
}

/// Names a database among the project's services, which no variable of the application names yet.
fn connect(
    project: &AppProject,
    application: &ProjectService,
    server: &str,
    received: &BTreeMap<String, String>,
    proposal: &mut AppProposal,
) {
    let is_mariadb = is_match("mysql|maria", &project.backends[server]);
    let read = settings::read(project, application);
    let lacking = parts(&read, received, is_mariadb);
    let has_address = lacking.values().any(|it| is_match(r"\{(host|url)\}", it));
    if has_address
        && proposal.app.guesses
        && let Some([user, password, name]) = login(project, server, is_mariadb, proposal)
    {
        let scheme = &scheme(application, None, is_mariadb);
        let connection = Connection {
            scheme,
            host: server,
            user: &user,
            password: &password,
            name: &name,
        };
        let filled = lacking
            .iter()
            .map(|(name, it)| (name.clone(), connection.fill(it)));
        proposal.app.variables.extend(filled);
        let names = Text::list(lacking.keys(), 2).plain();
        let value = format!("the service {server}, in {names}");
        return proposal.row("database", value, &project.shown);
    }
    let value = format!("the service {server}; no address found");
    proposal.row("database", value, &project.shown);
    // An image may have the service's name as its default, but not a password that was made here.
    let of_server = project.compose.service(server).ok();
    let has_new_password = of_server
        .is_some_and(|keys| project.environment(&keys).values().any(|it| it == UNKNOWN))
        && received
            .keys()
            .all(|name| find(DATABASE_PART, name).is_none());
    let is_in_code = is_match(
        &format!(r#"["'@/]{}["':/]"#, regex::escape(server)),
        &application.code.settings,
    );
    if has_new_password || application.is_built && !is_in_code {
        let words = "Nothing tells {} how to reach {}. Give it the address and the login with `windlass app env {} NAME=VALUE`.";
        let target = proposal.target.clone();
        proposal.warn(words, [application.name.as_str(), server, &target]);
    }
}

/// The user, password and database that the server's image creates, in Compose's syntax.
/// `None` if they are not in its variables, or would need escaping in a URL.
fn login(
    project: &AppProject,
    server: &str,
    is_mariadb: bool,
    proposal: &mut AppProposal,
) -> Option<[String; 3]> {
    let keys = project.compose.service(server).ok()?;
    let (written, values) = (
        project.written_environment(&keys),
        project.environment(&keys),
    );
    let setting = |ending: &str| {
        let pattern = format!("^(POSTGRES|MYSQL|MARIADB)_({ending})$");
        written.iter().find(|(name, _)| is_match(&pattern, name))
    };
    let (user, database) = (setting("USER"), setting("DB|DATABASE"));
    let password = match user {
        None if is_mariadb => setting("ROOT_PASSWORD"),
        _ => setting("PASSWORD"),
    };
    let is_plain = |name: &String| {
        values
            .get(name)
            .is_some_and(|value| value == UNKNOWN || is_match(r"\A[\w.~-]+\z", value))
    };
    let mut all = [user, database, password].into_iter().flatten();
    if !all.all(|(name, _)| is_plain(name)) || is_mariadb && database.is_none() {
        return None;
    }
    let usual = if is_mariadb { "root" } else { "postgres" };
    let user = user.map_or(usual, |(_, value)| value.as_str());
    let database = database.map_or(user, |(_, value)| value.as_str());
    let (name, password) = password?;
    let password = match variables_in(password).next() {
        Some(_) => password.clone(),
        None => proposal.secrets.reference(name, password),
    };
    Some([user.to_owned(), password, database.to_owned()])
}
