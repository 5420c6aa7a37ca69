//! Node.js, as an application's language or for its assets.

use anyhow::{Result, bail};
use serde::Serialize;
use serde_json::{Value, json};

use super::project::ProjectDir;
use super::toolchain::Toolchain;
use super::version;
use crate::app::words::{find, is_match};

const VERSIONS: [&str; 10] = ["26", "24", "22", "20", "18", "16", "14", "12", "25", "23"];
const CODE_NAMES: [(&str, &str); 6] = [
    ("lts/gallium", "16"),
    ("lts/hydrogen", "18"),
    ("lts/iron", "20"),
    ("lts/jod", "22"),
    ("lts/krypton", "24"),
    ("lts/lithium", "26"),
];
/// The tools whose build is a folder of static files.
const STATIC_BUILD: &str = r"\b(vite|react-scripts|vue-cli-service|astro|parcel) build";
const SERVER_LIBRARIES: [&str; 5] = ["@hapi/hapi", "express", "fastify", "hono", "koa"];
/// Webpack before version 5 needs a digest that Node.js 17 removed. These packages bring it.
const OLD_WEBPACK: &str = r#""(webpack|react-scripts|@vue/cli-service)":"[~^]?[1-4]\b|"(@rails/webpacker|laravel-mix)":"[~^]?[1-5]\b"#;

#[derive(Serialize, Clone, Copy, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
enum Manager {
    Npm,
    Pnpm,
    Yarn,
    /// Yarn 2 and later.
    Berry,
}

/// The variable `node` of the templates.
#[derive(Serialize)]
pub(super) struct NodeBuild {
    version: String,
    manager: Manager,
    manager_version: String,
    /// The program that runs scripts.
    runner: &'static str,
    is_locked: bool,
    /// The files that the installation reads. It is empty if that may be any of the sources.
    manifests: String,
    has_prisma: bool,
    /// The script that builds the assets.
    script: Option<&'static str>,
    #[serde(skip)]
    pinned_by: Option<String>,
}

impl NodeBuild {
    pub(super) fn of(project: &ProjectDir<'_>) -> Result<Self> {
        let package = project.json("package.json")?;
        let (manager, manager_version, is_locked) = manager(project, &package)?;
        let pin = pin(project, &package);
        let has_script = |name: &str| package["scripts"][name].is_string();
        let needs_sources = ["preinstall", "install", "postinstall", "prepare"]
            .into_iter()
            .any(has_script)
            || package.get("workspaces").is_some()
            || project
                .find(r"pnpm-workspace\.yaml|patches/.*|\.yarn/.*")
                .is_some()
            || is_match(r#""(file|link|portal):"#, &package.to_string());
        let manifests = r"package(-lock)?\.json|npm-shrinkwrap\.json|pnpm-lock\.yaml|yarn\.lock|\.npmrc|\.yarnrc(\.yml)?";
        Ok(Self {
            version: version::choose(pin.as_ref(), &versions(&package))?,
            runner: match manager {
                Manager::Npm => "npm",
                Manager::Pnpm => "pnpm",
                Manager::Yarn | Manager::Berry => "yarn",
            },
            manifests: if needs_sources {
                String::new()
            } else {
                project.all(manifests).join(" ")
            },
            has_prisma: project.has("prisma/schema.prisma"),
            // Laravel Mix calls its script `production`.
            script: ["heroku-postbuild", "build", "production"]
                .into_iter()
                .find(|it| {
                    has_script(it) && (*it != "production" || project.has("webpack.mix.js"))
                }),
            pinned_by: pin.map(|(_, file)| file),
            manager,
            manager_version,
            is_locked,
        })
    }

    /// The build of another language's assets, if package.json has one.
    pub(super) fn for_assets(project: &ProjectDir<'_>) -> Result<Option<Self>> {
        let scripts = &project.json("package.json")?["scripts"];
        let has_build = ["heroku-postbuild", "build", "production"]
            .iter()
            .any(|it| scripts[it].is_string());
        has_build.then(|| Self::of(project)).transpose()
    }

    pub(super) fn summary(&self) -> String {
        format!("Node.js {} with {}", self.version, self.runner)
    }

    /// What follows the summary of the other language.
    pub(super) fn beside(build: Option<&Self>) -> String {
        build
            .map(|it| format!(", {}", it.summary()))
            .unwrap_or_default()
    }
}

/// The version that the application asks for, and the file that does.
fn pin(project: &ProjectDir<'_>, package: &Value) -> Option<(String, String)> {
    let engine = package["engines"]["node"]
        .as_str()
        .or_else(|| package["volta"]["node"].as_str());
    let first_word = r"^\s*([^#\s]+)";
    let mut pin = project
        .first_of(&[
            (".nvmrc", first_word),
            (".node-version", first_word),
            (".tool-versions", r"^node(?:js)? +(\S+)"),
        ])
        .or_else(|| Some((engine?.trim().to_owned(), "package.json".to_owned())));
    if let Some((wanted, _)) = &mut pin
        && let Some((_, number)) = CODE_NAMES
            .iter()
            .find(|it| wanted.eq_ignore_ascii_case(it.0))
    {
        (*number).clone_into(wanted);
    }
    pin
}

/// The tags to try, the default first.
fn versions(package: &Value) -> Vec<&'static str> {
    let needs_old = is_match(OLD_WEBPACK, &package.to_string());
    needs_old
        .then_some("16")
        .into_iter()
        .chain(VERSIONS)
        .collect()
}

fn has_server_library(package: &Value) -> bool {
    let mut names = SERVER_LIBRARIES.iter();
    names.any(|name| package["dependencies"].get(name).is_some())
}

/// The package manager, its version, and whether it has a lock file.
fn manager(project: &ProjectDir<'_>, package: &Value) -> Result<(Manager, String, bool)> {
    let named = package["packageManager"].as_str().unwrap_or_default();
    let locks = [
        ("pnpm", r"pnpm-lock\.yaml"),
        ("yarn", r"yarn\.lock"),
        ("npm", r"package-lock\.json|npm-shrinkwrap\.json"),
        ("bun", r"bun\.lockb?"),
    ];
    let is_there = |lock: &str| project.find(lock).is_some();
    let found = locks
        .iter()
        .find(|it| named.split('@').next() == Some(it.0));
    let found = found.or_else(|| locks.iter().find(|it| is_there(it.1)));
    let (name, lock) = found.copied().unwrap_or(locks[2]);
    let pinned = find(r"@(\d+\.\d+\.\d+)", named);
    let format = find(
        r"^(?:lockfileVersion: '?|__metadata:\s+version: )(\d+)",
        &project.text(lock),
    );
    let (manager, usual) = match (name, format.as_deref()) {
        ("pnpm", Some("5")) => (Manager::Pnpm, "7"),
        ("pnpm", Some("6")) => (Manager::Pnpm, "8"),
        ("pnpm", _) => (Manager::Pnpm, "10"),
        ("yarn", None) if pinned.as_ref().is_none_or(|it| it.starts_with("1.")) => {
            (Manager::Yarn, "1")
        }
        ("yarn", Some("4" | "5" | "6")) => (Manager::Berry, "3"),
        ("yarn", _) => (Manager::Berry, "4"),
        ("bun", _) => {
            bail!("Windlass writes no Dockerfile for Bun. Commit one, or name it with --file")
        }
        _ => (Manager::Npm, ""),
    };
    Ok((
        manager,
        pinned.unwrap_or_else(|| usual.to_owned()),
        is_there(lock),
    ))
}

pub(super) fn is_runnable(project: &ProjectDir<'_>) -> bool {
    let package = project.json("package.json").unwrap_or_default();
    let scripts = &package["scripts"];
    has_server_library(&package)
        || scripts["start"].is_string()
        || scripts["build"].is_string()
        || project.has("server.js")
}

pub(super) fn toolchain(project: &ProjectDir<'_>, web: Option<&str>) -> Result<Toolchain> {
    let (node, package) = (NodeBuild::of(project)?, project.json("package.json")?);
    let script = |name: &str| package["scripts"][name].as_str().unwrap_or_default();
    let has_server = is_match(
        r#""(@sveltejs/kit|@astrojs/node|@remix-run/\w+|@react-router/node|@tanstack/\w+-start)""#,
        &package.to_string(),
    ) || script("start").is_empty() && has_server_library(&package);
    let only_develops = is_match(
        r"\A(|vite( .*)?|(react-scripts|vue-cli-service|astro|parcel) .*)\z",
        script("start"),
    );
    if web.is_none() && !has_server && only_develops && is_match(STATIC_BUILD, script("build")) {
        let root = if script("build").contains("react-scripts") {
            "build"
        } else {
            "dist"
        };
        return Ok(Toolchain {
            template: "static",
            summary: format!("the static files in {root}/, built by {}", node.summary()),
            pinned_by: node.pinned_by.clone(),
            start: Some("nginx".to_owned()),
            values: json!({ "root": root, "node": node }),
        });
    }
    let main = package["main"]
        .as_str()
        .map(|it| it.trim_start_matches("./"));
    let main = main.filter(|it| project.has(it));
    let start = match () {
        // Nest's `start` compiles the sources again.
        () if !script("start:prod").is_empty() => Some(format!("{} run start:prod", node.runner)),
        () if !script("start").is_empty() => Some(format!("{} start", node.runner)),
        () if script("build").contains("nuxt") => Some("node .output/server/index.mjs".to_owned()),
        () if package.to_string().contains("@sveltejs/adapter-node") => {
            Some("node build".to_owned())
        }
        () => (project.find(r"server\.[cm]?js").or(main)).map(|file| format!("node {file}")),
    };
    Ok(Toolchain {
        template: "node",
        summary: node.summary(),
        pinned_by: node.pinned_by.clone(),
        values: json!({ "node": node }),
        start,
    })
}
