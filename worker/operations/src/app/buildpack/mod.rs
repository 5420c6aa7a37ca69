//! Writes a Dockerfile for an application that has none. The files in `templates/` are the
//! Dockerfiles; this code only finds the language, its version and its package manager.

mod gaps;
mod go;
mod node;
mod php;
mod project;
mod python;
mod ruby;
mod static_site;
#[cfg(test)]
mod tests;
mod toolchain;
mod version;

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};
use serde_json::Value;
use tera::{Context, Tera};
use windlass_report::report::message::Text;

use super::platform::Declaration;
use super::words::{find, is_match};
use project::ProjectDir;
use toolchain::Language;

const TEMPLATES: [(&str, &str); 11] = [
    ("arguments", include_str!("templates/arguments.tera")),
    ("go", include_str!("templates/go.tera")),
    ("node", include_str!("templates/node.tera")),
    ("node_beside", include_str!("templates/node_beside.tera")),
    ("node_install", include_str!("templates/node_install.tera")),
    ("node_manager", include_str!("templates/node_manager.tera")),
    ("packages", include_str!("templates/packages.tera")),
    ("php", include_str!("templates/php.tera")),
    ("python", include_str!("templates/python.tera")),
    ("ruby", include_str!("templates/ruby.tera")),
    ("static", include_str!("templates/static.tera")),
];
/// Projects in these languages often have a package.json too, for their assets.
const UNSUPPORTED: [(&str, &str); 6] = [
    (
        r"mix\.exs",
        "Elixir; `mix phx.gen.release --docker` writes one",
    ),
    (r"pom\.xml|build\.gradle(\.kts)?", "Java or Kotlin"),
    (r"build\.sbt|project\.clj|deps\.edn", "Scala or Clojure"),
    (r"Cargo\.toml", "Rust"),
    (r"[^/]+\.[cf]sproj", ".NET"),
    (r"deno\.jsonc?", "Deno"),
];

/// Each language with the files that show it, its buildpack, and the programs of its web process.
/// Node.js comes late, because it also builds the others' assets.
const LANGUAGES: [(Language, &str, &str, &str); 6] = [
    (
        Language::Ruby,
        "Gemfile",
        "ruby",
        "bundle|puma|rails|rackup",
    ),
    (
        Language::Php,
        r"composer\.json|(public/)?index\.php",
        "php",
        "php",
    ),
    (
        Language::Python,
        r"requirements\.txt|pyproject\.toml|Pipfile",
        "python",
        "daphne|granian|[gu]u?[nv]icorn|python3?|uwsgi|waitress",
    ),
    (Language::Go, r"go\.mod", "go", "go"),
    (
        Language::Node,
        r"package\.json",
        "nodejs",
        "node|npm|pnpm|yarn",
    ),
    (
        Language::Static,
        r"((dist|docs|html|public|site|www)/)?index\.html",
        "",
        "nginx",
    ),
];

#[derive(Debug, Clone)]
pub(crate) struct WrittenDockerfile {
    pub(crate) text: String,
    /// What the application has contributed to the text. A new template or default version leaves it as it is.
    pub(crate) inputs: BTreeSet<String>,
    pub(crate) summary: String,
    pub(crate) pinned_by: Option<String>,
    /// Where the image differs from a buildpack's.
    pub(crate) warnings: Vec<Text>,
}

/// Whether the file shows a language, so that `--file` can name it to ask for a written Dockerfile.
pub(crate) fn is_manifest(name: &str) -> bool {
    let mut markers = LANGUAGES.iter();
    markers.any(|(_, marker, ..)| is_match(&format!(r"\A({marker})\z"), name))
}

/// `arguments` are the variables that the build of the assets may read.
pub(crate) fn write(
    dir: &Path,
    declaration: &Declaration,
    arguments: &BTreeSet<String>,
) -> Result<WrittenDockerfile> {
    let project = ProjectDir::open(dir)?;
    let web = declaration.web.as_ref().map(|it| it.value.as_str());
    let language = language(&project, declaration)?;
    let toolchain = match language {
        Language::Ruby => ruby::toolchain(&project)?,
        Language::Php => php::toolchain(&project, web)?,
        Language::Python => python::toolchain(&project, web)?,
        Language::Go => go::toolchain(&project)?,
        Language::Node => node::toolchain(&project, web)?,
        Language::Static => static_site::toolchain(&project, web)?,
    };
    ensure!(
        web.is_some() || toolchain.start.is_some(),
        "nothing tells how to start this application ({}): commit a Procfile with the line `web: COMMAND`, or a Dockerfile",
        toolchain.summary
    );
    let mut values = toolchain.values;
    let words = toolchain.start.iter().flat_map(|line| line.split(' '));
    let words = Vec::from_iter(words.map(|word| Value::from(word).to_string()));
    values["start"] = words.join(", ").into();
    values["arguments"] = arguments
        .iter()
        .filter(|it| is_match(r"\A\w+\z", it))
        .cloned()
        .collect();
    let own = values["packages"].as_array().cloned().unwrap_or_default();
    values["packages"] = own.into_iter().chain(project.apt_packages()?).collect();
    let text = render(toolchain.template, &values)?;
    if toolchain.pinned_by.is_none() {
        let mut places = ["/version", "/node/version"].into_iter();
        let own = places.find(|place| values.pointer(place).is_some());
        if let Some(version) = own.and_then(|place| values.pointer_mut(place)) {
            *version = Value::Null;
        }
    }
    Ok(WrittenDockerfile {
        text,
        inputs: assignments(toolchain.template, &values),
        summary: toolchain.summary,
        pinned_by: toolchain.pinned_by,
        warnings: gaps::warnings(&project, language, declaration),
    })
}

/// Leaves out empty values, so that a template's new variable concerns only the projects that set it.
fn assignments(name: &str, value: &Value) -> BTreeSet<String> {
    match value {
        Value::Object(entries) => entries
            .iter()
            .flat_map(|(key, value)| assignments(&format!("{name}.{key}"), value))
            .collect(),
        Value::Null | Value::Bool(false) => BTreeSet::new(),
        Value::String(text) if text.is_empty() => BTreeSet::new(),
        Value::Array(items) if items.is_empty() => BTreeSet::new(),
        _ => BTreeSet::from([format!("{name}={value}")]),
    }
}

/// The web process as the written image runs it. Heroku's PHP servers exist only in its buildpack.
pub(crate) fn web_command(line: &str) -> String {
    match find(php::HEROKU_SERVER, line) {
        Some(server) => line.replace(&server, "apache2-foreground"),
        None => line.to_owned(),
    }
}

fn language(project: &ProjectDir<'_>, declaration: &Declaration) -> Result<Language> {
    let present = Vec::from_iter(LANGUAGES.iter().filter(|it| project.find(it.1).is_some()));
    let web = declaration.web.as_ref().map_or("", |it| it.value.as_str());
    let runs = |programs: &str| is_match(&format!(r"(\A|[ /-])({programs})(\z|[ -])"), web);
    let mut buildpacks = declaration.buildpacks.iter().rev();
    let declared = present.iter().find(|it| runs(it.3)).or_else(|| {
        // Only a front end's build needs Node.js beside another buildpack.
        let main = buildpacks.find(|it| *it != "nodejs" || declaration.buildpacks.len() == 1)?;
        present.iter().find(|it| it.2 == main)
    });
    let other = UNSUPPORTED.iter().find(|it| project.find(it.0).is_some());
    if let (None, Some((_, name))) = (declared, other) {
        bail!("Windlass writes no Dockerfile for {name}. Commit one, or name it with --file");
    }
    // A package.json without scripts only lists the tools of a static site's authors.
    let is_static =
        present.iter().any(|it| it.0 == Language::Static) && !node::is_runnable(project);
    let mut usual = present
        .iter()
        .filter(|it| it.0 != Language::Node || !is_static);
    let found = declared.or_else(|| usual.next()).context(
        "Windlass writes a Dockerfile only for Python, Node.js, Ruby, PHP, Go and static sites, and found none of them at the folder's top. Commit one, or name it with --file",
    )?;
    Ok(found.0)
}

fn render(template: &str, values: &Value) -> Result<String> {
    let mut tera = Tera::default();
    tera.autoescape_on(Vec::<&'static str>::new());
    tera.add_raw_templates(TEMPLATES)?;
    let text = tera.render(template, &Context::from_serialize(values)?)?;
    // A line that holds only a tag leaves an empty one behind.
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    Ok(lines.flat_map(|line| [line.trim_end(), "\n"]).collect())
}
