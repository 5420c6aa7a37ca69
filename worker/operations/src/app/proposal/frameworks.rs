//! Applies frameworks.yaml to an application's files.

use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;
use windlass_model::yaml;

use crate::app::source::django::manage_file;
use crate::app::source::folder::{listed, read_text};
use crate::app::words::{find, find_all, is_match};

const NOT_PRODUCTION: &str = r"(^|/)(docs|examples?|node_modules|tests?|vendor|\.?venv)/|[/_](dev|development|local|tests?|testing)\.\w+$";
/// `os.environ["NAME"]` and `ENV.fetch('NAME'`, or `process.env.NAME`.
const READ: &str = r#"(?:[(\[]\s*["']|\benv\.)([A-Z][A-Z0-9_]{2,})\b"#;
const DJANGO: &str = "Django";
/// These may lie at the top, above the folder of manage.py.
const PYTHON_PACKAGES: &str = r"\A(requirements(/\w+)?\.txt|pyproject\.toml|Pipfile)\z";
const EXPECTED: &str = r#"[:=] *(?:process\.env\.(\w+)!?|(?:os\.getenv|os\.environ\.get|os\.Getenv)\(["'](\w+)["']\)) *(?:[,;}]|$)"#;
const REQUIRED: &str = r#"^\w.*(?:environ\[|= env\()["'](\w+)["'][\])]|fetch_env!\("(\w+)"|get_env\("(\w+)"\) \|\|\s+raise|ENV\.fetch\(["'](\w+)["']\)\s*(?:$|%>)"#;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Framework {
    name: String,
    marker: String,
    #[serde(default)]
    like: Vec<String>,
    #[serde(default)]
    settings: String,
    /// Variables that the framework itself reads.
    #[serde(default)]
    reads: Vec<String>,
    rules: Vec<(Topic, String, String, String)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Topic {
    Port,
    Health,
    /// The code has a route for `/`.
    FirstPage,
    /// The name of an engine or driver.
    Database,
    /// The scheme that `DATABASE_URL` needs.
    Scheme,
    /// It is passed in `NAME_DATABASE_URL`.
    FurtherDatabase,
    /// A command. `{root}` leads from the working directory to the application.
    Migration,
    /// The same, if the image has all sources.
    SourceMigration,
    /// The application creates its tables when it starts.
    OwnMigration,
    /// The folder of the database file. It is empty if only a driver tells of one.
    Sqlite,
    /// An assignment that puts that file into `{folder}`.
    SqliteVariable,
    /// The same, but only for a file that would otherwise lie among the code.
    SqliteFallback,
    /// A folder. `{package}` is the top folder of the file that tells of it, and `{base}` its `BASE_DIR`.
    Uploads,
    /// A variable that gets a random value.
    Key,
    /// Assignments. `{url}` is the site's.
    Variable,
    /// A variable that the code reads in a way that `READ` does not find.
    Read,
    /// A variable without a default, whose absence the code may accept.
    Expected,
    /// A variable without which it fails.
    Required,
    /// A library that needs Redis.
    Redis,
    /// The rest of a sentence about the file.
    Warning,
}

#[derive(Debug, Clone)]
pub(super) struct CodeFact {
    pub(super) topic: Topic,
    pub(super) value: String,
    pub(super) file: String,
}

/// What an application's files tell.
#[derive(Default)]
pub(super) struct CodeFacts {
    /// The framework's name, and the file that shows it.
    pub(super) framework: Option<(String, String)>,
    /// The application's folder among the files: empty, or with a slash at its end.
    pub(super) root: String,
    /// Each variable that it reads, with the file that does.
    pub(super) reads: BTreeMap<String, String>,
    /// The text of those files.
    pub(super) settings: String,
    facts: Vec<CodeFact>,
}

fn frameworks() -> Vec<Framework> {
    yaml::from_str(include_str!("frameworks.yaml")).unwrap_or_default()
}

/// The framework, its folder and its marker. A front end's package.json may lie above the application.
fn detect<'f>(all: &'f [Framework], files: &[String]) -> Option<(&'f Framework, String, String)> {
    all.iter().find_map(|framework| {
        let pattern = format!(
            "^((?:(?:app|api|backend|project|server|src|web)/)?)(?:{})$",
            framework.marker
        );
        let found = files
            .iter()
            .filter_map(|file| Some((find(&pattern, file)?, file)));
        let (root, file) = found
            .filter(|(root, _)| !is_match(NOT_PRODUCTION, root))
            .min()?;
        Some((framework, root, file.clone()))
    })
}

/// As `detect`, but a Django project may be in a folder of any name, unless another framework is found.
fn detect_in_code<'f>(
    all: &'f [Framework],
    files: &[String],
    read: &dyn Fn(&str) -> String,
) -> Option<(&'f Framework, String, String)> {
    let usual = detect(all, files);
    if usual.as_ref().is_none_or(|(it, ..)| it.name == "any")
        && let Some(manage) = manage_file(files, read)
        && read(manage).contains("DJANGO_SETTINGS_MODULE")
        && let Some(django) = all.iter().find(|it| it.name == DJANGO)
    {
        let root = manage.trim_end_matches("manage.py").to_owned();
        return Some((django, root, manage.clone()));
    }
    usual
}

pub(crate) fn is_project(dir: &Path) -> bool {
    detect(&frameworks(), &listed(dir).unwrap_or_default()).is_some()
}

/// A file's text without its comment lines.
pub(super) fn code(path: &Path) -> String {
    without_comments(&read_text(path).unwrap_or_default())
}

pub(super) fn without_comments(text: &str) -> String {
    let is_comment = |line: &str| line.starts_with('#') || line.starts_with("//");
    text.split_inclusive('\n')
        .filter(|line| !is_comment(line.trim_start()))
        .collect()
}

/// The `BASE_DIR` that a Python file computes from its own path: empty, or with a slash at its end.
fn base_folder(path: &str, text: &str) -> String {
    let levels = find(r"^BASE_DIR = (.*__file__.*)", text)
        .map(|line| find_all(r"\.parent\b|dirname", &line, "").len());
    let folder = levels
        .filter(|levels| *levels > 0)
        .and_then(|levels| Path::new(path).ancestors().nth(levels));
    folder
        .map(|folder| folder.join("").display().to_string())
        .unwrap_or_default()
}

/// A rule's values, if the code meets all of its conditions. The last one has the groups.
fn values_in(code: &str, conditions: &str, value: &str) -> Vec<String> {
    let mut values = vec![value.to_owned()];
    for condition in conditions.split(" && ") {
        match condition.strip_prefix('!') {
            Some(absent) if is_match(absent, code) => values.clear(),
            Some(_) => {}
            None => values = find_all(condition, code, value),
        }
        if values.is_empty() {
            break;
        }
    }
    values
}

impl CodeFacts {
    pub(super) fn of(files: &[String], read: &dyn Fn(&str) -> String) -> Self {
        let (all, mut known) = (frameworks(), Self::default());
        let mut names = vec!["any".to_owned()];
        if let Some((framework, root, marker)) = detect_in_code(&all, files, read) {
            names = [std::slice::from_ref(&framework.name), &framework.like].concat();
            known.reads.extend(
                framework
                    .reads
                    .iter()
                    .map(|name| (name.clone(), marker.clone())),
            );
            known.framework = (framework.name != "any").then(|| (framework.name.clone(), marker));
            known.root = root;
        }
        for framework in all
            .iter()
            .filter(|framework| names.contains(&framework.name))
        {
            known.apply(framework, files, read);
        }
        known
    }

    fn apply(&mut self, framework: &Framework, files: &[String], read: &dyn Fn(&str) -> String) {
        let root = self.root.clone();
        let is_django = self
            .framework
            .as_ref()
            .is_some_and(|(name, _)| name == DJANGO);
        let is_shared = |file: &str| is_django && is_match(PYTHON_PACKAGES, file);
        let whole = |pattern: &str| format!("^(?:{pattern})$");
        let matching =
            |pattern: &str| {
                let (pattern, inner) = (
                    whole(pattern),
                    files.iter().filter_map(|file| {
                        let shared = is_shared(file).then_some(file.as_str());
                        Some((file.strip_prefix(&root).or(shared)?, file))
                    }),
                );
                Vec::from_iter(inner.filter(|(path, _)| {
                    is_match(&pattern, path) && !is_match(NOT_PRODUCTION, path)
                }))
            };
        for (_, file) in matching(&framework.settings) {
            let text = read(file);
            for name in find_all(READ, &text, "$1") {
                self.reads.entry(name).or_insert_with(|| file.clone());
            }
            self.add(Topic::Required, find_all(REQUIRED, &text, "$1$2$3$4"), file);
            self.add(Topic::Expected, find_all(EXPECTED, &text, "$1$2"), file);
            self.settings += &text;
        }
        for (topic, paths, text, value) in &framework.rules {
            for (path, file) in matching(paths) {
                let value = value.replace("{package}", path.split('/').next().unwrap_or_default());
                let code = read(file);
                let value = value.replace("{base}", &base_folder(path, &code));
                let values = match text.as_str() {
                    "" => find_all(&whole(paths), path, &value),
                    conditions => values_in(&code, conditions, &value),
                };
                self.add(*topic, values, file);
            }
        }
    }

    fn add(&mut self, topic: Topic, values: Vec<String>, file: &str) {
        for mut value in values {
            if matches!(topic, Topic::Read | Topic::Required) {
                value.make_ascii_uppercase();
                let known = self.reads.entry(value.clone());
                known.or_insert_with(|| file.to_owned());
            }
            if self.all(topic).all(|fact| fact.value != value) {
                self.facts.push(CodeFact {
                    topic,
                    value,
                    file: file.to_owned(),
                });
            }
        }
    }

    pub(super) fn all(&self, topic: Topic) -> impl Iterator<Item = &CodeFact> {
        self.facts.iter().filter(move |fact| fact.topic == topic)
    }

    pub(super) fn first(&self, topic: Topic) -> Option<&CodeFact> {
        self.all(topic).next()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pattern_compiles_and_needs_some_text() {
        let all: Vec<Framework> = yaml::from_str(include_str!("frameworks.yaml")).unwrap();
        for (_, paths, text, _) in all.iter().flat_map(|framework| &framework.rules) {
            assert!(!is_match(paths, ""), "{paths}");
            for condition in text.split(" && ") {
                let pattern = condition.trim_start_matches('!');
                assert_eq!(is_match(pattern, ""), text.is_empty(), "{text}");
            }
        }
    }
}
