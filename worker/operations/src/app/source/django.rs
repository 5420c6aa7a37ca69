//! Reads the Django settings that would be in force, through the modules that they import.

use std::collections::BTreeMap;
use std::path::Path;

use super::code_fault::{CodeFault, CodeLine, code_lines};
use super::folder::{docker_ignore, read_text};
use crate::app::words::{find, find_all, is_match};

const MOST_MODULES: usize = 30;
const DEFAULT_MODULE: &str = r#"DJANGO_SETTINGS_MODULE["'],\s*["']([\w.]+)["']"#;
const OF_OTHERS: &str =
    r"(\A|/)(\.[^/]*|docs|examples?|node_modules|site-packages|tests?|vendor|venv)/";
const OTHER_ENGINE: &str = r"backends\.(mysql|oracle|postg)";
/// An assignment of a variable's unconverted text. The group is the variable's name.
const VARIABLE_TEXT: &str = r#"\A[^=]*= *(?:bool\()?(?:os\.)?(?:environ\.get|getenv)\(["'](\w+)["'][^()]*\)\)?\s*(?:#.*)?\z"#;
const TRUE_DEFAULT: &str = r#"\A[^#]*, *(default *= *)?(True|1|["'][^"'])"#;

#[derive(Default)]
pub(crate) struct DjangoSettings {
    /// The lines in the order in which they run, each with whether it runs on every start.
    lines: Vec<(CodeLine, bool)>,
}

/// The files of a build context.
struct Modules<'a> {
    dir: &'a Path,
    files: Vec<&'a String>,
    /// The folder of manage.py: empty, or with a slash at its end.
    root: &'a str,
}

impl Modules<'_> {
    /// The file of the module at this path, which has no ending.
    fn file(&self, path: &str) -> Option<String> {
        let path = path.trim_end_matches('/');
        let names = [format!("{path}.py"), format!("{path}/__init__.py")];
        names.into_iter().find(|name| self.files.contains(&name))
    }

    /// The file of a module that the file `importer` names.
    fn resolve(&self, module: &str, importer: &str) -> Option<String> {
        let name = module.trim_start_matches('.');
        let base = match module.len() - name.len() {
            0 => Path::new(self.root),
            levels => Path::new(importer).ancestors().nth(levels)?,
        };
        self.file(base.join(name.replace('.', "/")).to_str()?)
    }

    fn in_packages(&self, name: &str) -> impl Iterator<Item = &str> {
        let pattern = format!(r"\A{}\w+/{name}\.py\z", regex::escape(self.root));
        let files = self.files.iter().map(|file| file.as_str());
        files.filter(move |file| is_match(&pattern, file))
    }

    /// The settings that a server loads if no variable names others.
    fn default_settings(&self) -> Option<String> {
        let manage = format!("{}manage.py", self.root);
        let servers = self.in_packages("wsgi").chain(self.in_packages("asgi"));
        let named = servers
            .chain([manage.as_str()])
            .find_map(|file| find(DEFAULT_MODULE, &read_text(&self.dir.join(file)).ok()?));
        match named {
            Some(module) => self.resolve(&module, ""),
            None => self.in_packages("settings").next().map(str::to_owned),
        }
    }
}

impl DjangoSettings {
    /// `files` are those of the build context `dir`, and `module` is what the container's variable or
    /// command names. The settings are empty for any other framework.
    pub(crate) fn read(dir: &Path, files: &[String], module: Option<&str>) -> Self {
        let mut settings = Self::default();
        let manage = manage_file(files, &|file| {
            read_text(&dir.join(file)).unwrap_or_default()
        });
        let (Some(manage), Ok(dir)) = (manage, dir.canonicalize()) else {
            return settings;
        };
        let ignore = docker_ignore(&dir, "Dockerfile").ok();
        let is_built = |file: &&String| ignore.as_ref().is_none_or(|(it, _)| !it.excludes(file));
        let modules = Modules {
            dir: &dir,
            files: files.iter().filter(is_built).collect(),
            root: manage.trim_end_matches("manage.py"),
        };
        let file = match module {
            Some(module) => modules.resolve(module, ""),
            None => modules.default_settings(),
        };
        if let Some(file) = file {
            settings.run(&modules, &file, true, &mut Vec::new());
        }
        settings
    }

    /// `loaded` has the files that have run, which Python does not run again.
    fn run(
        &mut self,
        modules: &Modules<'_>,
        file: &str,
        is_certain: bool,
        loaded: &mut Vec<String>,
    ) {
        if loaded.iter().any(|it| it == file) || loaded.len() >= MOST_MODULES {
            return;
        }
        loaded.push(file.to_owned());
        let (mut quote, mut follows_try) = (None, false);
        for line in code_lines(&modules.dir.join(file)) {
            let was_quoted = quote.is_some();
            quote = open_quote(quote, &line.text);
            if was_quoted || line.text.trim().is_empty() {
                continue;
            }
            let is_certain = is_certain && (follows_try || !line.text.starts_with([' ', '\t']));
            follows_try = line.text.trim_end() == "try:";
            let imported = find(r"\A\s*from ([\w.]+) import \*", &line.text);
            match imported.and_then(|module| modules.resolve(&module, file)) {
                Some(inner) => self.run(modules, &inner, is_certain, loaded),
                None => self.lines.push((line, is_certain)),
            }
        }
    }

    /// The lines from the setting's last assignment on, if that runs on every start.
    fn assignment(&self, name: &str) -> Option<&[(CodeLine, bool)]> {
        let pattern = format!(r"\A\s*{name}\s*(:[^=]*)?=[^=]");
        let mut lines = self.lines.iter();
        let at = lines.rposition(|(line, _)| is_match(&pattern, &line.text))?;
        self.lines[at].1.then(|| &self.lines[at..])
    }

    pub(crate) fn debug(&self) -> Option<CodeFault> {
        self.debug_with(&BTreeMap::new())
    }

    /// `variables` are those that the application is known to get.
    pub(crate) fn debug_with(&self, variables: &BTreeMap<String, String>) -> Option<CodeFault> {
        let (line, _) = self.assignment("DEBUG")?.first()?;
        if let Some(name) = find(VARIABLE_TEXT, &line.text) {
            let is_set = variables.get(&name).is_some_and(|it| !it.is_empty());
            let problem = "any text switches DEBUG on, even False, and then each error shows visitors the code";
            let new = format!(r#"= os.environ.get("{name}") == "1""#);
            return (is_set || is_match(TRUE_DEFAULT, &line.text))
                .then(|| line.fault(problem, "=[^#]*)", &new));
        }
        let value = find(r"\A[^=]*= *(True|1)\s*(?:#.*)?\z", &line.text)?;
        let problem = "with DEBUG on, each error shows visitors the code and its settings";
        let new = r#"= os.environ.get("DEBUG") == "1""#;
        Some(line.fault(problem, &format!("= *{value}"), new))
    }

    pub(crate) fn fixed_key(&self) -> Option<CodeFault> {
        match self.assignment("SECRET_KEY")? {
            [(line, _), ..]
                if is_match(r#"\A[^=]*= *("[^"]+"|'[^']+')\s*(#.*)?\z"#, &line.text) =>
            {
                Some(line.fixed_key("=", r#"= os.environ.get("SECRET_KEY", \1)"#))
            }
            // A formatter gives a long key a line of its own.
            [(first, _), (line, _), (last, _), ..]
                if first.text.ends_with("= (")
                    && last.text == ")"
                    && is_match(r#"\A\s*["']"#, &line.text) =>
            {
                Some(line.fixed_key("", r#"    os.environ.get("SECRET_KEY", \1)"#))
            }
            _ => None,
        }
    }

    /// A new project's empty list, which admits nobody once DEBUG is off.
    pub(crate) fn no_hosts(&self) -> Option<CodeFault> {
        let (line, _) = self.assignment("ALLOWED_HOSTS")?.first()?;
        let new = r#"os.environ.get("ALLOWED_HOSTS", "localhost,127.0.0.1").split(",")"#;
        is_match(r"= *\[\]", &line.text)
            .then(|| line.fault("ALLOWED_HOSTS admits no visitor", r"\[\]", new))
    }

    /// The lines that may choose an SQLite file. There are none if the settings begin with another engine.
    pub(crate) fn sqlite_lines(&self) -> Vec<CodeLine> {
        let start = self.lines.iter().rposition(|(line, is_certain)| {
            *is_certain && is_match(r#"\ADATABASES(\[["']default["']\])? *="#, &line.text)
        });
        let lines = self.lines[start.unwrap_or_default()..].iter();
        let lines = Vec::from_iter(lines.map(|(line, _)| line.clone()));
        let mut before = lines.iter().take_while(|it| !it.text.contains("sqlite"));
        match start.is_some() && before.any(|it| is_match(OTHER_ENGINE, &it.text)) {
            true => Vec::new(),
            false => lines,
        }
    }

    /// Whether no variable can give the application another database than SQLite.
    pub(crate) fn has_only_sqlite(&self) -> bool {
        let count = |pattern: &str| {
            let lines = self.lines.iter();
            lines.filter(|(it, _)| is_match(pattern, &it.text)).count()
        };
        count(r#"ENGINE["']: *["']django\.db\.backends\.sqlite3"#) == 1
            && count(r"\bDATABASES\b|heroku|import \*") == 1
            && count(OTHER_ENGINE) == 0
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }
}

/// The project's manage.py: the uppermost one that names settings, or else one near the top.
pub(crate) fn manage_file<'f>(
    files: &'f [String],
    read: &dyn Fn(&str) -> String,
) -> Option<&'f String> {
    let named = files
        .iter()
        .filter(|it| is_match(r"(\A|/)manage\.py\z", it) && !is_match(OF_OTHERS, it));
    let mut own = Vec::from_iter(named);
    own.sort_by_key(|it| (it.matches('/').count(), it.len()));
    let certain = own
        .iter()
        .find(|it| read(it).contains("DJANGO_SETTINGS_MODULE"));
    let near = own.first().filter(|it| it.matches('/').count() < 2);
    certain.or(near).copied()
}

/// The triple quote that is open after the line. `open` is the one that was open before it.
fn open_quote(mut open: Option<String>, line: &str) -> Option<String> {
    for quote in find_all(r#""{3}|'{3}"#, line, "$0") {
        if open.is_none() {
            open = Some(quote);
        } else if open == Some(quote) {
            open = None;
        }
    }
    open
}
