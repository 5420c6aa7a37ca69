//! Deals with an SQLite file among the code, which each restart would lose. A variable moves it into
//! a volume, or the application is refused until one can.

use std::collections::BTreeSet;
use std::path::Path;

use super::frameworks::{CodeFact, Topic};
use super::opened_databases::OpenedDatabase;
use super::project_service::ProjectService;
use super::{AppProject, AppProposal, exposure, settings};
use crate::app::compose::file::literal;
use crate::app::names::file_name;
use crate::app::options::DatabaseOption;
use crate::app::source::code_fault::{CodeLine, code_lines};
use crate::app::words::{find, is_match};

/// The container's folder that the file moves to.
pub(super) const FOLDER: &str = "/data";
const PROBLEM: &str = "the SQLite database is among the code, so each restart would lose it";
/// A relative path in quotes. With further dots, it would be a module such as `django.db.backends.sqlite3`.
const FILE: &str = r#"["'](?:[\w.-]+/)*[\w-]+\.(?:db|sqlite3?)["']"#;

pub(super) enum DatabaseFate {
    /// A variable puts it into `FOLDER`.
    Moved,
    Refused,
    /// Nothing shows for certain where it is, or the owner has said that it needs no keeping.
    Unknown,
}

/// `fact` tells of the file. `path` is its path, if the variable that `fact` names has it.
pub(super) fn settle(
    project: &AppProject,
    application: &ProjectService,
    fact: &CodeFact,
    path: Option<&str>,
    proposal: &mut AppProposal,
) -> DatabaseFate {
    if !application.is_built || proposal.options.settings.database == Some(DatabaseOption::None) {
        return DatabaseFate::Unknown;
    }
    let received = settings::received(project, application);
    if let Some((path, value)) = path.zip(received.get(&fact.file)) {
        return refuse_value(&fact.file, value, path, proposal);
    }
    let fallbacks = application.code.all(Topic::SqliteFallback);
    let mut fallbacks = fallbacks.filter_map(|it| Some((it.value.split_once('=')?, &it.file)));
    if let Some(((name, value), file)) =
        fallbacks.find(|((name, _), _)| !received.contains_key(*name))
    {
        let value = value.replace("{folder}", FOLDER);
        return move_with(application, name, &value, file, proposal);
    }
    let django = exposure::django_settings(project, application, proposal);
    let lines = match application.dir.join(&fact.file).canonicalize() {
        _ if !django.is_empty() => django.sqlite_lines(),
        Ok(file) => code_lines(&file),
        Err(_) => Vec::new(),
    };
    let Some((first, (old, new))) = lines.iter().find_map(|it| Some((it, edit(it)?))) else {
        return DatabaseFate::Unknown;
    };
    let faults = &mut proposal.refusal.faults;
    faults.push(first.fault(PROBLEM, &old, &new));
    if django.is_empty() {
        let others = repetitions(application, first, &old);
        faults.extend(others.iter().map(|it| it.fault(PROBLEM, &old, &new)));
    }
    DatabaseFate::Refused
}

/// Settles a further file among the code. It gets a variable of its own, so that two databases do not become one.
pub(super) fn settle_further(
    application: &ProjectService,
    opened: &OpenedDatabase,
    proposal: &mut AppProposal,
) -> DatabaseFate {
    let name = file_name(Path::new(&opened.path));
    if !opened.variable.is_empty() {
        let value = format!("{}{FOLDER}/{name}", opened.scheme);
        return move_with(
            application,
            &opened.variable,
            &value,
            &opened.file,
            proposal,
        );
    }
    let Some((old, new)) = edit(&opened.line) else {
        return DatabaseFate::Unknown;
    };
    let suffix = name.to_ascii_uppercase().replace(['-', '.'], "_");
    let new = new
        .replace("SQLITE_PATH", &format!("SQLITE_PATH_{suffix}"))
        .replace("SQLITE_URL", &format!("SQLITE_URL_{suffix}"));
    let fault = opened.line.fault(PROBLEM, &old, &new);
    proposal.refusal.faults.push(fault);
    DatabaseFate::Refused
}

/// Sets the variable that `file` reads for the database's path.
fn move_with(
    application: &ProjectService,
    name: &str,
    value: &str,
    file: &str,
    proposal: &mut AppProposal,
) -> DatabaseFate {
    // A file that comes with the sources may be a table that the application only reads.
    let mut files = application.files.iter().map(|it| file_name(Path::new(it)));
    if files.any(|it| it == file_name(Path::new(value))) && !name.starts_with("SQLITE_") {
        return refuse(proposal, name, value);
    }
    proposal
        .app
        .variables
        .insert(name.to_owned(), literal(value));
    proposal.row(name, value.to_owned(), file);
    DatabaseFate::Moved
}

/// The variable `name` has a `value` with this `path` among the code.
pub(super) fn refuse_value(
    name: &str,
    value: &str,
    path: &str,
    proposal: &mut AppProposal,
) -> DatabaseFate {
    let new = format!("{FOLDER}/{}", file_name(Path::new(path)));
    refuse(proposal, name, &value.replacen(path, &new, 1))
}

fn refuse(proposal: &mut AppProposal, name: &str, value: &str) -> DatabaseFate {
    let problem = format!("{PROBLEM}, unless {name} names a file in a volume");
    proposal.refusal.set_variable(problem, name, value);
    DatabaseFate::Refused
}

/// The other lines that have the path `old` of `first`. Unchanged, they would open a second database.
fn repetitions(application: &ProjectService, first: &CodeLine, old: &str) -> Vec<CodeLine> {
    let files = application.files.iter().filter(|file| {
        Path::new(file).extension() == first.file.extension()
            && !is_match(exposure::NOT_PRODUCTION, file)
    });
    let paths = files.filter_map(|file| application.dir.join(file).canonicalize().ok());
    let paths = BTreeSet::from_iter(paths).into_iter();
    let lines = paths.flat_map(|path| code_lines(&path));
    let others = lines.filter(|it| it.file != first.file || it.number != first.number);
    Vec::from_iter(others.filter(|it| edit(it).is_some_and(|(path, _)| path == old)))
}

/// A pattern of sed for the line's path, and its replacement. That keeps the present path as the
/// default, so that a developer's own database stays in use.
fn edit(line: &CodeLine) -> Option<(String, String)> {
    if is_match(r"environ|getenv|\benv[.(]|ENV\b|django\.db[^.]", &line.text) {
        return None;
    }
    let alone = format!(r"[(=:,] *({FILE})");
    let joined = format!(r#"\b((?:os\.)?path\.(?:join|resolve)\([\w., "'/]*{FILE}\))"#);
    let (variable, url) = (
        r#"os.environ.get("SQLITE_PATH", &)"#,
        r#"os.environ.get("SQLITE_URL", &)"#,
    );
    let in_node = r"process.env.SQLITE_PATH \|\| &";
    let forms = match line.file.extension()?.to_str()? {
        "py" => vec![
            (
                r#"[(=:,] *(["']sqlite[\w+]*:///[\w.][\w./-]*["'])"#.to_owned(),
                url,
            ),
            (
                format!(r#"\b(\w+ */ *(?:["']\w+["'] */ *)*{FILE})"#),
                variable,
            ),
            (joined, variable),
            (alone, variable),
        ],
        "js" | "cjs" | "mjs" | "ts" | "cts" | "mts" => vec![
            (joined, in_node),
            (
                r#"(__dirname \+ ["']/[\w./-]+\.(?:db|sqlite3?)["'])"#.to_owned(),
                in_node,
            ),
            (format!(r"[(=:] *({FILE})"), in_node),
        ],
        "rb" => vec![(alone, r#"ENV.fetch("SQLITE_PATH", &)"#)],
        "prisma" => vec![(
            r#"= *("file:[\w.][\w./-]*")"#.to_owned(),
            r#"env("DATABASE_URL")"#,
        )],
        // Reading a variable would need a new import here.
        _ => {
            let old = find(&alone, &line.text)?;
            let name = file_name(Path::new(old.trim_matches(['"', '\''])));
            let new = format!("\"{FOLDER}/{name}\"");
            return Some((old.replace(['"', '\''], "."), new));
        }
    };
    forms.iter().find_map(|(pattern, new)| {
        let old = find(pattern, &line.text)?;
        Some((old.replace(['"', '\''], "."), (*new).to_owned()))
    })
}
