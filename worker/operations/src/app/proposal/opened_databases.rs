//! Finds the SQLite files that an application's code opens by a literal path.

use super::exposure::NOT_PRODUCTION;
use super::frameworks::code;
use super::project_service::ProjectService;
use crate::app::source::code_fault::{CodeLine, code_lines};
use crate::app::words::{find, find_all, is_match};

const SOURCE: &str = r"\.(go|[cm]?[jt]s|py|rb)\z";
const NOT_SERVED: &str = r"(\A|/)(\.|(bin|scripts?|spec|tools?)/|test_)|[._](spec|test)\.";
const CALL: &str =
    r#"\b(?:connect|create_engine|Database(?:Sync|\.new|\.open)?|Open)\((?:"sqlite3?", *)?"#;
const ASSIGNMENT: &str = r"\A\s*(?:(?:const|let|var) )?(?<name>\w+) *:?= *";
/// A path, which may be the default of a variable. `bare` is a name in the folder of the code.
const PATH: &str = concat!(
    r#"(?:(?:os\.environ\.get|os\.getenv|ENV\.fetch)\(["'](?<read>\w+)["'], *|process\.env\.(?<node>\w+) *(?:\|\||\?\?) *)?"#,
    r#"(?:["'](?<scheme>sqlite[\w+]*:///)?(?<path>[\w./-]+\.(?:db|sqlite3?))["']"#,
    r#"|(?:os\.)?path\.(?:join|resolve)\((?:__dirname|BASE_DIR|basedir), *["'](?<bare>[\w-]+\.(?:db|sqlite3?))["'])"#,
);

pub(super) struct OpenedDatabase {
    /// The source file, as `ProjectService::files` has it.
    pub(super) file: String,
    /// The line that has the path.
    pub(super) line: CodeLine,
    pub(super) path: String,
    /// What precedes the path in a URL, or nothing.
    pub(super) scheme: String,
    /// The variable that replaces the path, or nothing.
    pub(super) variable: String,
}

pub(super) fn all(application: &ProjectService) -> Vec<OpenedDatabase> {
    let files = application.files.iter().filter(|file| {
        is_match(SOURCE, file) && !is_match(NOT_PRODUCTION, file) && !is_match(NOT_SERVED, file)
    });
    let mut found = Vec::new();
    for file in files {
        let Ok(path) = application.dir.join(file).canonicalize() else {
            continue;
        };
        let text = code(&path);
        if is_match(r#"\.(db|sqlite3?)["']"#, &text) {
            let arguments = find_all(&format!(r"{CALL}(\w+)[,)]"), &text, "$1");
            let lines = code_lines(&path).into_iter();
            found.extend(lines.filter_map(|line| opened(file, &arguments, line)));
        }
    }
    found
}

/// The line opens the path itself, or gives it a name among the `arguments` that its file opens.
fn opened(file: &str, arguments: &[String], line: CodeLine) -> Option<OpenedDatabase> {
    let is_opened = find(ASSIGNMENT, &line.text).is_some_and(|name| arguments.contains(&name));
    let start = if is_opened { ASSIGNMENT } else { CALL };
    let pattern = format!("{start}{PATH}");
    let group = |template: &str| find_all(&pattern, &line.text, template).into_iter().next();
    Some(OpenedDatabase {
        path: group("${path}${bare}")?,
        scheme: group("${scheme}")?,
        variable: group("${read}${node}")?,
        file: file.to_owned(),
        line,
    })
}
