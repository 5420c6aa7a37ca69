//! Python, with pip, uv, Poetry or Pipenv.

use anyhow::Result;
use serde_json::json;

use super::node::NodeBuild;
use super::project::{ProjectDir, placeholders};
use super::toolchain::Toolchain;
use super::version;
use crate::app::words::{find, is_match};

const VERSIONS: [&str; 7] = ["3.13", "3.12", "3.11", "3.10", "3.9", "3.8", "3.14"];
const PINS: [(&str, &str); 7] = [
    (".python-version", r"^\s*(?:c?python-)?([^#\s]+)"),
    ("runtime.txt", r"^\s*python-(\S+)"),
    (".tool-versions", r"^python +(\S+)"),
    ("Pipfile", r#"^python_(?:full_)?version *= *["']([^"']+)"#),
    ("uv.lock", r#"^requires-python *= *["']([^"']+)"#),
    ("pyproject.toml", r#"^requires-python *= *["']([^"']+)"#),
    ("pyproject.toml", r#"^python *= *["']([^"']+)"#),
];
const REQUIREMENTS: &str = r"(requirements|constraints)[\w.-]*\.txt|requirements/[\w.-]+\.txt";
const SETTINGS: &str = r"(\w+/){0,3}settings(\w*|/\w+)\.py";
/// A variable that the settings read without a default.
const REQUIRED: &str = r#"(?:environ\[|\b(?:env(?:\.\w+)?|config)\()\s*["']([A-Z][A-Z0-9_]*)["'](?:, *cast=[\w()]+?)?[\])]"#;

pub(super) fn toolchain(project: &ProjectDir<'_>, web: Option<&str>) -> Result<Toolchain> {
    let pin = project.first_of(&PINS);
    let version = version::choose(pin.as_ref(), &VERSIONS)?;
    let managers = [
        ("uv.lock", "uv"),
        ("poetry.lock", "poetry"),
        ("Pipfile.lock", "pipenv"),
        ("requirements.txt", "pip"),
        ("Pipfile", "pipenv"),
    ];
    let usual = match project.text(r"pyproject\.toml").contains("[tool.poetry") {
        true => "poetry",
        false => "uv",
    };
    let lock = managers.into_iter().find(|(file, _)| project.has(file));
    let manager = lock.map_or(usual, |(_, manager)| manager);
    let manifests = match manager {
        "pip" => REQUIREMENTS,
        "pipenv" => r"Pipfile(\.lock)?",
        _ => r"pyproject\.toml|(uv|poetry)\.(lock|toml)",
    };
    let listed = project.text(manifests);
    let local = r#"^(-e +)?\.|file:|\bpath *= *["']\.|tool\.uv\.workspace|^dynamic *="#;
    let (start, server) = start(project).filter(|_| web.is_none()).unzip();
    let settings = project.text(SETTINGS);
    let manage = project.find(r"(\w+/)?manage\.py");
    let manage = manage.filter(|_| is_match(r"^\s*STATIC_ROOT|django_(on_)?heroku", &settings));
    let key = find(r#"SECRET_KEY = [\w.]+[(\[]\s*["']([A-Z_]+)["']"#, &settings);
    let mut always = vec![key.as_deref().unwrap_or("SECRET_KEY")];
    always.extend(is_match(r"dj_database_url|env\.db\w*\(", &settings).then_some("DATABASE_URL"));
    let node = NodeBuild::for_assets(project)?;
    let (nested, top): (Vec<_>, Vec<_>) = project
        .all(manifests)
        .into_iter()
        .partition(|it| it.contains('/'));
    let has_other_includes = is_match(r"^-[rc] *\w+/", &listed.replace("requirements/", ""));
    Ok(Toolchain {
        template: "python",
        summary: format!(
            "Python {version} with {manager}{}",
            NodeBuild::beside(node.as_ref())
        ),
        pinned_by: pin.map(|(_, file)| file),
        start,
        values: json!({
            "version": version,
            "manager": manager,
            "is_locked": lock.is_some_and(|(file, _)| file != "Pipfile"),
            "manifests": if is_match(local, &listed) || has_other_includes { String::new() } else { top.join(" ") },
            "has_folder": !nested.is_empty(),
            "is_package": project.find(r"src/\w+/__init__\.py").is_some(),
            "server": server.filter(|name| !is_match(&format!(r"(?i)\b{name}\b"), &listed)),
            "manage": manage,
            "placeholders": manage.map(|_| placeholders(REQUIRED, &settings, &always)),
            "node": node,
        }),
    })
}

/// The command for an application that declares none, and its server. Both servers read the
/// address from the environment.
fn start(project: &ProjectDir<'_>) -> Option<(String, &'static str)> {
    let module = |path: &str| path.trim_end_matches(".py").replace('/', ".");
    if let Some(manage) = project.find(r"(\w+/)?manage\.py") {
        let root = manage.trim_end_matches("manage.py");
        if let Some(wsgi) = project.find(&format!(r"{root}\w+/wsgi\.py")) {
            let folder = if root.is_empty() {
                String::new()
            } else {
                format!(" --chdir {root}")
            };
            let line = format!("gunicorn{folder} {}", module(&wsgi[root.len()..]));
            return Some((line, "gunicorn"));
        }
    }
    let files = project.all(r"(\w+/)?(app|application|asgi|main|server|wsgi)\.py");
    files.into_iter().find_map(|path| {
        let text = project.text(&regex::escape(path));
        let named = |class: &str| {
            find(
                &format!(r"^(\w+)(?:: \w+)? = (?:\w+\.)?(?:{class})\("),
                &text,
            )
        };
        if let Some(name) = named("FastAPI|Starlette|Litestar|Quart") {
            return Some((format!("uvicorn {}:{name}", module(path)), "uvicorn"));
        }
        let name = named("Flask|create_app")?;
        Some((format!("gunicorn {}:{name}", module(path)), "gunicorn"))
    })
}
