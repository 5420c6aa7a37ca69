//! Deals with an SQLite file among the code, which each restart would lose. A variable moves it into
//! a volume, or the application is refused until one can.

use std::path::Path;

use super::frameworks::{CodeFact, Topic};
use super::project_service::ProjectService;
use super::{AppProject, AppProposal, exposure, settings};
use crate::app::compose::file::literal;
use crate::app::names::file_name;
use crate::app::options::DatabaseOption;
use crate::app::source::code_fault::{CodeFault, CodeLine, code_lines};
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
    let refuse = |proposal: &mut AppProposal, name: &str, value: &str| {
        let problem = format!("{PROBLEM}, unless {name} names a file in a volume");
        proposal.refusal.set_variable(problem, name, value);
        DatabaseFate::Refused
    };
    if let Some((path, value)) = path.zip(received.get(&fact.file)) {
        let new = format!("{FOLDER}/{}", file_name(Path::new(path)));
        return refuse(proposal, &fact.file, &value.replacen(path, &new, 1));
    }
    let fallbacks = application.code.all(Topic::SqliteFallback);
    let mut fallbacks = fallbacks.filter_map(|it| Some((it.value.split_once('=')?, &it.file)));
    if let Some(((name, value), file)) =
        fallbacks.find(|((name, _), _)| !received.contains_key(*name))
    {
        let value = value.replace("{folder}", FOLDER);
        // A file that comes with the sources may be a table that the application only reads.
        let mut files = application.files.iter().map(|it| file_name(Path::new(it)));
        if files.any(|it| it == file_name(Path::new(&value))) && !name.starts_with("SQLITE_") {
            return refuse(proposal, name, &value);
        }
        proposal
            .app
            .variables
            .insert(name.to_owned(), literal(&value));
        proposal.row(name, value, file);
        return DatabaseFate::Moved;
    }
    let django = exposure::django_settings(project, application, proposal);
    let lines = match application.dir.join(&fact.file).canonicalize() {
        _ if !django.is_empty() => django.sqlite_lines(),
        Ok(file) => code_lines(&file),
        Err(_) => Vec::new(),
    };
    match lines.iter().find_map(fault) {
        Some(fault) => {
            proposal.refusal.faults.push(fault);
            DatabaseFate::Refused
        }
        None => DatabaseFate::Unknown,
    }
}

/// The edit keeps the present path as the default, so that a developer's own database stays in use.
fn fault(line: &CodeLine) -> Option<CodeFault> {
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
            return Some(line.fault(PROBLEM, &old.replace('\'', "."), &new));
        }
    };
    forms.iter().find_map(|(pattern, new)| {
        let old = find(pattern, &line.text)?;
        Some(line.fault(PROBLEM, &old.replace('\'', "."), new))
    })
}
