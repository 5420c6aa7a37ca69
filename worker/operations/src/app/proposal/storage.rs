//! Proposes the application's database, its volumes and its migration.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::frameworks::{CodeFact, Topic, code};
use super::project_service::ProjectService;
use super::{AppProject, AppProposal, ClusterTraits, settings};
use crate::app::compose_file::{flow, items};
use crate::app::names::{file_name, label, normalized, relative};
use crate::app::options::AppDatabase;
use crate::app::words::{find, has_word, is_match};

const MIGRATES: &str = r"migrate\b|db:prepare";
/// A variable that describes the database. The group is what it has of it.
const DATABASE_PART: &str = r"^(?:DJANGO_)?(?:DB|SQL|POSTGRES|DATABASE|MYSQL)_(HOST|PORT|NAME|DATABASE|DB|USER|USERNAME|PASSWORD|PASS|URL|CONNECTION)$";

pub(super) fn propose(
    project: &AppProject,
    application: &ProjectService,
    cluster: &ClusterTraits,
    proposal: &mut AppProposal,
) {
    let (mut received, read) = (
        settings::received(project, application),
        settings::read(project, application),
    );
    received.retain(|name, value| !settings::is_local_server(project, name, value));
    let has_container = project
        .backends
        .values()
        .any(|image| is_match("sql|postg|maria|mongo|pgvector|timescale", image));
    let has_external = received.iter().any(|(name, value)| {
        is_match("(DB|SQL|PG|POSTGRES|DATABASE)_?(HOST|URL|URI)$", name)
            && !value.is_empty()
            && !is_match("^(sqlite|file:)", value)
    });
    let is_chosen = has_container
        || has_external
        || received.contains_key("DATABASE_URL")
        || project.compose.service("db").is_ok()
        || proposal.args.wants_no_database;
    if proposal.args.database.is_some() {
        describe_database(application, &read, &received, "--database", proposal);
    } else if let Some((kind, file)) =
        database(application, &read, cluster).filter(|_| !is_chosen && application.is_built)
    {
        proposal.args.database = Some(kind);
        describe_database(application, &read, &received, file, proposal);
    }
    for (name, path) in proposal.args.volumes.clone() {
        proposal.row(&format!("volume {name}"), path, "--volume");
    }
    let has_server = has_container || proposal.args.database.is_some();
    let sqlite = application
        .code
        .first(Topic::Sqlite)
        .filter(|_| !has_server && !has_external);
    let mut is_kept = has_server;
    if let Some(folder) = sqlite.and_then(|fact| keep(project, application, fact, proposal)) {
        point_to_sqlite(application, &folder, &received, proposal);
        proposal.database_folders.push(folder);
        is_kept = true;
    } else if sqlite.is_some() {
        proposal.database_folders.push("/".into());
    }
    for fact in application.code.all(Topic::Uploads) {
        let folder = keep(project, application, fact, proposal);
        proposal.uploads.extend(folder);
    }
    if let Some(line) = proposal.args.migrate.clone() {
        proposal.row(
            "migration",
            if line.contains('=') {
                "as given".to_owned()
            } else {
                line
            },
            "--migrate",
        );
    } else if is_kept && application.is_built {
        migration(project, application, proposal);
    }
}

/// Sets the variables that put the database file into this folder.
fn point_to_sqlite(
    application: &ProjectService,
    folder: &Path,
    received: &BTreeMap<String, String>,
    proposal: &mut AppProposal,
) {
    for fact in application.code.all(Topic::SqliteVariable) {
        let assignment = fact.value.replace("{folder}", &folder.to_string_lossy());
        if let Some((name, value)) = assignment
            .split_once('=')
            .filter(|(name, _)| !received.contains_key(*name))
        {
            proposal.settings.insert(name.to_owned(), value.to_owned());
            proposal.row(name, value, &fact.file);
        }
    }
}

/// The database that the code can be told of, and the file that asks for it.
fn database<'a>(
    application: &'a ProjectService,
    read: &BTreeMap<String, String>,
    cluster: &ClusterTraits,
) -> Option<(AppDatabase, &'a str)> {
    let code = &application.code;
    let fact = code
        .first(Topic::Database)
        .filter(|fact| fact.value != "sqlite")?;
    let takes_url = read.contains_key("DATABASE_URL")
        || is_match(r"dj_database_url|env\.db\w*\(", &code.settings);
    // With a choice of engines, a further variable would have to make it.
    let takes_parts = read
        .keys()
        .any(|name| find(DATABASE_PART, name).is_some_and(|part| part == "HOST"))
        && code.first(Topic::Sqlite).is_none();
    let kind = match is_match("(?i)^(my|maria|trilogy)", &fact.value) {
        true => cluster
            .has_private_network
            .then_some(AppDatabase::MariaDb)?,
        false if cluster.has_private_network => AppDatabase::PostgresCluster,
        false => AppDatabase::Postgres,
    };
    (takes_url || takes_parts).then_some((kind, &fact.file))
}

fn describe_database(
    application: &ProjectService,
    read: &BTreeMap<String, String>,
    received: &BTreeMap<String, String>,
    source: &str,
    proposal: &mut AppProposal,
) {
    let (code, is_mariadb) = (
        &application.code,
        proposal.args.database == Some(AppDatabase::MariaDb),
    );
    let parts = read
        .keys()
        .filter(|name| !received.contains_key(*name) && !read.contains_key("DATABASE_URL"));
    for name in parts.map(String::as_str).chain(["DATABASE_URL"]) {
        let value = match (find(DATABASE_PART, name).as_deref(), is_mariadb) {
            (None, _) => continue,
            (Some("HOST"), _) => "db",
            (Some("PORT"), true) => "3306",
            (Some("PORT"), false) => "5432",
            (Some("CONNECTION"), true) => "mysql",
            (Some("CONNECTION"), false) => "pgsql",
            (Some("PASSWORD" | "PASS"), _) => "{password}",
            (Some("URL"), _) => "{url}",
            (Some(_), _) => "{name}",
        };
        proposal
            .database_settings
            .insert(name.to_owned(), value.to_owned());
    }
    let kind = match proposal.args.database {
        Some(AppDatabase::MariaDb) => "MariaDB",
        Some(AppDatabase::Postgres) => "a PostgreSQL container",
        _ => "PostgreSQL",
    };
    let others = if proposal.database_settings.len() > 1 {
        " and its parts"
    } else {
        ""
    };
    proposal.row(
        "database",
        format!("{kind}, in DATABASE_URL{others}"),
        source,
    );
    if let Some(fact) = code.first(Topic::Database).filter(|_| {
        code.all(Topic::Database).all(|fact| {
            is_match("(?i)^(my|maria|trilogy)", &fact.value) != is_mariadb || fact.value == "sqlite"
        })
    }) {
        proposal.warn(
            "{} asks for another engine than {}, so the image may lack its driver.",
            [&fact.file, kind],
        );
    }
    let scheme = code
        .first(Topic::Scheme)
        .filter(|fact| fact.value.starts_with("post") != is_mariadb);
    proposal.database_scheme = scheme.map(|fact| fact.value.clone());
    for fact in code.all(Topic::FurtherDatabase) {
        let variable = format!("{}_DATABASE_URL", fact.value.to_ascii_uppercase());
        if !received.contains_key(&variable) {
            proposal.further_databases.push(fact.value.clone());
            proposal.row("database", format!("{kind}, in {variable}"), &fact.file);
        }
    }
}

/// The application's folder in the container.
fn home(application: &ProjectService) -> Option<PathBuf> {
    let stage = &application.stage;
    let home = stage
        .context_at
        .as_ref()
        .map(|dir| dir.join(&application.code.root))
        .or_else(|| stage.workdir.clone());
    home.filter(|dir| !dir.to_string_lossy().contains('$'))
}

/// Gives the fact's folder a volume unless it has one, and returns its path in the container.
fn keep(
    project: &AppProject,
    application: &ProjectService,
    fact: &CodeFact,
    proposal: &mut AppProposal,
) -> Option<PathBuf> {
    let mounted = mounted(project, application, proposal);
    let home = home(application).or_else(|| fact.value.starts_with('/').then(PathBuf::new));
    let Some(folder) = home.map(|home| normalized(&home.join(&fact.value))) else {
        if mounted.is_empty() {
            proposal.warn(
                "{} keeps data in {}, which no volume holds: give `--volume NAME:PATH`.",
                [&fact.file, &fact.value],
            );
        }
        return mounted.into_iter().find(|path| path.ends_with(&fact.value));
    };
    if mounted.iter().any(|outer| folder.starts_with(outer)) {
        return Some(folder);
    }
    let within = normalized(&Path::new(&application.code.root).join(&fact.value));
    let files = Vec::from_iter(
        application
            .files
            .iter()
            .filter(|file| Path::new(file).starts_with(&within)),
    );
    // A volume would keep the first release's code for ever.
    if fact.value == "."
        || files
            .iter()
            .any(|file| is_match(r"\.(exs?|go|[cm]?[jt]s|php|prisma|py|rb|sql)$", file))
    {
        let values = settings::received(project, application).into_values();
        if !values.into_iter().any(|value| {
            mounted
                .iter()
                .any(|path| value.contains(&*path.to_string_lossy()))
        }) {
            let words = "{} keeps {} among the code in {}, so each restart loses it. Move it to a folder of its own and give `--volume data:FOLDER`.";
            let what = if fact.topic == Topic::Sqlite {
                "an SQLite database"
            } else {
                "a folder of uploads"
            };
            proposal.warn(words, [&fact.file, what, &folder.to_string_lossy()]);
        }
        return None;
    }
    add_volume(project, application, fact, &folder, &files, proposal)?;
    Some(folder)
}

/// The container's folders that have a volume.
fn mounted(
    project: &AppProject,
    application: &ProjectService,
    proposal: &AppProposal,
) -> Vec<PathBuf> {
    let compose = &project.compose;
    let written = items(&application.keys, "volumes")
        .iter()
        .filter_map(|item| {
            compose
                .field(item, "target")
                .or_else(|| find(r"^(?:[^.]|\.\.?/[^:.])[^:]*:([^:]+)", &compose.value(item)?))
        });
    let given = proposal.args.volumes.iter().map(|(_, path)| path.clone());
    let declared = application
        .stage
        .volumes
        .iter()
        .filter(|_| !project.is_compose)
        .cloned();
    Vec::from_iter(written.chain(given).chain(declared).map(PathBuf::from))
}

/// `files` are those that the sources have in the folder.
fn add_volume(
    project: &AppProject,
    application: &ProjectService,
    fact: &CodeFact,
    folder: &Path,
    files: &[&String],
    proposal: &mut AppProposal,
) -> Option<()> {
    let compose = &project.compose;
    let name = label(&fact.value)?.to_string();
    if files
        .iter()
        .any(|file| !file_name(Path::new(file)).starts_with('.'))
    {
        proposal.warn(
            "The volume at {} hides the files that later releases have there.",
            [folder.to_string_lossy()],
        );
    }
    let is_taken = compose
        .section("volumes")
        .iter()
        .any(|(other, _)| *other == name)
        || proposal
            .args
            .volumes
            .iter()
            .any(|(other, _)| *other == name);
    // Docker gives a new volume to root unless the image has its folder. A data folder goes to the container's user.
    let is_writable = !files.is_empty() && application.stage.context_at.is_some()
        || ["", "root", "0"].contains(&application.stage.user.as_str())
        || is_match(
            &format!(r"(mkdir|chown).*\b{}\b", regex::escape(file_name(folder))),
            &code(&application.recipe),
        );
    let source = if is_writable && !is_taken {
        name.clone()
    } else {
        format!("./volumes/{name}")
    };
    let contents = if fact.topic == Topic::Sqlite {
        "SQLite"
    } else {
        "uploads"
    };
    proposal.row(
        &format!("volume {name}"),
        format!("{} ({contents})", folder.display()),
        &fact.file,
    );
    proposal
        .args
        .volumes
        .push((source, folder.display().to_string()));
    Some(())
}

fn migration(project: &AppProject, application: &ProjectService, proposal: &mut AppProposal) {
    let code = &application.code;
    let Some(fact) = code
        .first(Topic::Migration)
        .or_else(|| code.first(Topic::SourceMigration))
    else {
        return;
    };
    let entrypoint = application.entrypoint(project);
    let takes_command = entrypoint.is_empty()
        || is_match(r"\$\{?[@*]", &entrypoint)
        || has_word("tini dumb", &entrypoint) && entrypoint.ends_with("--");
    // An indented line may depend on a condition.
    let always_migrates = entrypoint
        .lines()
        .any(|line| is_match(MIGRATES, line) && !(takes_command && line.starts_with([' ', '\t'])));
    let has_job = project
        .compose
        .section("services")
        .iter()
        .any(|(name, keys)| {
            name.starts_with("migrat")
                || is_match(&format!("{MIGRATES}|completed_successfully"), &flow(keys))
        });
    if has_job || always_migrates || is_match(MIGRATES, &application.command(project)) {
        return proposal.row("migration", "the application's own", &project.shown);
    }
    let workdir = application
        .stage
        .workdir
        .as_deref()
        .unwrap_or_else(|| Path::new("/"));
    let root = home(application).filter(|home| !relative(home, workdir).is_empty());
    let line = fact.value.replace(
        "{root}",
        &root
            .map(|home| home.join("").display().to_string())
            .unwrap_or_default(),
    );
    let runner = find(
        r"\A((?:uv|poetry|pipenv) run )",
        &application.command(project),
    )
    .unwrap_or_default();
    if takes_command && (fact.topic == Topic::Migration || application.stage.context_at.is_some()) {
        proposal.row("migration", format!("{runner}{line}"), &fact.file);
        proposal.args.migrate = Some(runner + &line);
    } else {
        proposal.warn("No migration was found that the image can run. Unless it migrates automatically, give `--migrate '{}'`.", [line]);
    }
}
