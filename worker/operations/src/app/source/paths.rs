//! Finds the files and folders that a Compose file refers to, and their places in the stack's folder.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow};
use windlass_model::model::compose_syntax::{COMPOSE_FILES, is_backend, variables_in};
use windlass_model::yaml::Written;

use super::copy::FolderCopy;
use super::folder::{has_tracked_files, is_in_checkout, is_tracked, read_text};
use super::git_context::GitContext;
use super::omitted::OmissionReason;
use super::stored::root_of;
use crate::app::compose::env_file::EnvFile;
use crate::app::compose::file::{
    ComposeFile, EnvironmentEntry, context, flow, items, leaves, list, literal, short_or,
};
use crate::app::compose::variables::bare_arguments;
use crate::app::names::{file_name, folder_of, is_yaml};

#[derive(PartialEq, Eq)]
pub(crate) enum PathUse {
    Context {
        dockerfile: String,
    },
    /// Configuration that containers read.
    Mounted,
    /// A folder that containers write. Its content must stay out of Git.
    Data,
    /// A service's build context, mounted over the image's copy for development.
    Sources,
    EnvFile {
        is_raw: bool,
    },
    Secret,
}

pub(crate) struct UsedPath {
    pub(crate) usage: PathUse,
    /// The name of the service, config or secret.
    pub(crate) user: String,
    pub(crate) node: Written,
    pub(crate) from: PathBuf,
    /// The folder of the Compose file.
    base: PathBuf,
    /// The path within the stack's folder.
    pub(crate) to: String,
    /// The node's new text, if the path changes.
    pub(crate) rewritten: Option<String>,
}

/// The Compose file and its `.env`.
pub(crate) fn open(file: &Path) -> Result<(ComposeFile, EnvFile)> {
    let mut compose = ComposeFile::parse(&file.display().to_string(), read_text(file)?)?;
    let path = folder_of(file).join(".env");
    let dotenv = path.is_file().then(|| read_env(&path)).transpose()?;
    let dotenv = dotenv.unwrap_or_default();
    compose.variables = dotenv.values();
    compose.variables.insert("PWD".to_owned(), ".".to_owned());
    Ok((compose, dotenv))
}

/// The variables that the files take from `.env`.
pub(crate) fn variables(compose: &ComposeFile, dotenv: &EnvFile) -> BTreeSet<String> {
    let texts = leaves(&compose.tree, &[])
        .into_iter()
        .filter_map(|leaf| leaf.text());
    let texts = texts.chain(dotenv.assignments().map(|(_, value)| value.as_str()));
    let mut names: BTreeSet<String> = texts.flat_map(variables_in).map(str::to_owned).collect();
    for (_, service) in compose.section("services") {
        let bare = EnvironmentEntry::all(&service)
            .into_iter()
            .filter(|entry| entry.value.is_none());
        names.extend(bare.map(|entry| entry.name.to_owned()));
    }
    for (_, source) in [compose.section("secrets"), compose.section("configs")].concat() {
        names.extend(compose.field(&source, "environment"));
    }
    names.extend(bare_arguments(compose));
    names.insert("COMPOSE_PROFILES".to_owned());
    names
}

pub(crate) fn read_env(path: &Path) -> Result<EnvFile> {
    EnvFile::parse(&path.display().to_string(), &read_text(path)?)
}

/// `dir` has the Compose file.
pub(crate) fn used(compose: &ComposeFile, dir: &Path) -> Vec<UsedPath> {
    let whole = |user: &str, node: &Written, usage| {
        located(dir, user, node, &compose.value(node)?, "", usage)
    };
    let mut all = Vec::new();
    for (name, service) in compose.services() {
        let built = built(compose, dir, &name, &service);
        for item in items(&service, "volumes") {
            all.extend(mounted(compose, dir, &name, item, built.as_ref()));
        }
        all.extend(built);
        for item in items(&service, "env_file") {
            let usage = PathUse::EnvFile {
                is_raw: item.get("format").is_some(),
            };
            all.extend(short_or(item, "path").and_then(|node| whole(&name, node, usage)));
        }
        for item in items(&service, "label_file") {
            all.extend(whole(&name, item, PathUse::Mounted));
        }
    }
    for (name, config) in compose.section("configs") {
        all.extend(
            config
                .get("file")
                .and_then(|node| whole(&name, node, PathUse::Mounted)),
        );
    }
    for (name, secret) in compose.section("secrets") {
        all.extend(
            secret
                .get("file")
                .and_then(|node| whole(&name, node, PathUse::Secret)),
        );
    }
    all
}

/// A published file often has `build` beside `image`, and comes without the sources.
fn built(compose: &ComposeFile, dir: &Path, name: &str, service: &Written) -> Option<UsedPath> {
    let build = service.get("build")?;
    let (node, path) = match context(service) {
        Some(node) => (node, compose.value(node)?),
        None => (build, ".".to_owned()),
    };
    let dockerfile = compose.dockerfile(service);
    let has_recipe =
        build.get("dockerfile_inline").is_some() || dir.join(&path).join(&dockerfile).is_file();
    let usage = PathUse::Context { dockerfile };
    located(dir, name, node, &path, "", usage)
        .filter(|_| has_recipe && GitContext::parse(&path).is_none())
}

fn mounted(
    compose: &ComposeFile,
    dir: &Path,
    service: &str,
    item: &Written,
    built: Option<&UsedPath>,
) -> Option<UsedPath> {
    let node = short_or(item, "source")?;
    let (text, field) = (compose.value(node)?, |key| {
        compose.field(item, key).unwrap_or_default()
    });
    let (source, rest) = text.split_at(text.find(':').unwrap_or(text.len()));
    if !source.starts_with('.') && field("type") != "bind" {
        return None;
    }
    let target = rest
        .split(':')
        .nth(1)
        .map_or_else(|| field("target"), str::to_owned);
    let is_read_only =
        field("read_only") == "true" || rest.split([':', ',']).any(|word| word == "ro");
    let is_configuration = target.ends_with(".d")
        || [
            "/docker-entrypoint",
            "/etc/caddy",
            "/etc/nginx",
            "/usr/share/nginx",
        ]
        .iter()
        .any(|start| target.starts_with(start));
    let mut path = located(dir, service, node, source, rest, PathUse::Data)?;
    if built.is_some_and(|built| built.to == path.to) {
        path.usage = PathUse::Sources;
    } else if path.from.is_file()
        || is_read_only
        || is_configuration
        || has_tracked_files(&path.from)
    {
        path.usage = PathUse::Mounted;
    }
    Some(path)
}

/// Paths keep their place, except that `.` becomes `source` and `..` becomes `parent`.
fn located(
    dir: &Path,
    user: &str,
    node: &Written,
    path: &str,
    suffix: &str,
    usage: PathUse,
) -> Option<UsedPath> {
    if path.starts_with(['/', '~']) {
        return None;
    }
    let parts = path.split('/').filter(|part| !["", "."].contains(part));
    let parts: Vec<&str> = parts.collect();
    let has_pwd = node.text().is_some_and(|text| text.contains("PWD"));
    // The stack needs that name for its own file.
    let is_in_dotenv = parts.len() > 1 && parts[0] == ".env";
    let moves = parts.is_empty() || is_in_dotenv || parts.contains(&"..") || has_pwd;
    let renamed = parts.iter().map(|part| match *part {
        ".." => "parent",
        ".env" if is_in_dotenv => "env",
        other => other,
    });
    let to = if parts.is_empty() {
        "source".to_owned()
    } else {
        Vec::from_iter(renamed).join("/")
    };
    Some(UsedPath {
        usage,
        user: user.to_owned(),
        node: node.clone(),
        from: dir.join(parts.join("/")),
        base: dir.to_owned(),
        rewritten: moves.then(|| literal(&format!("./{to}{suffix}"))),
        to,
    })
}

/// Keeps what has passwords or data out of the folders that are copied.
pub(crate) fn exclude_private(file: &Path, paths: &[UsedPath], copy: &mut FolderCopy) {
    copy.exclude(file);
    for path in paths {
        if matches!(
            path.usage,
            PathUse::Data | PathUse::EnvFile { .. } | PathUse::Secret
        ) {
            copy.exclude(&path.from);
        }
    }
}

/// The same for a folder that is built alone, but has Compose files, whatever their names.
pub(crate) fn exclude_beside(dir: &Path, copy: &mut FolderCopy) {
    let is_compose = |name: &str| {
        COMPOSE_FILES
            .iter()
            .filter_map(|file| file.split_once('.'))
            .any(|(stem, ending)| name.starts_with(stem) && name.ends_with(ending))
    };
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let files = entries.map(|entry| entry.path());
    for file in files.filter(|file| is_yaml(file_name(file))) {
        let has_usual_name = is_compose(file_name(&file));
        if has_usual_name {
            copy.exclude(&file);
        }
        let Ok((compose, _)) = open(&file) else {
            continue;
        };
        // An application's own settings may have `services` too.
        let services = compose.services();
        if !has_usual_name && services.iter().all(|(_, keys)| keys.get("build").is_none()) {
            continue;
        }
        let mut paths = used(&compose, dir);
        // Its other services also mount folders of sources for writing.
        paths.retain(|path| {
            let image = compose
                .service(&path.user)
                .ok()
                .and_then(|service| compose.origin(&service));
            path.usage != PathUse::Data || image.is_some_and(|image| is_backend(&image))
        });
        exclude_private(&file, &paths, copy);
    }
}

impl UsedPath {
    /// Whether the path holds data, also if this service only reads what another one writes.
    pub(crate) fn is_data(&self, all: &[Self]) -> bool {
        let mut written = all.iter().filter(|other| other.usage == PathUse::Data);
        written.any(|other| self.from.starts_with(&other.from) && !self.from.is_file())
    }

    /// Whether it is configuration in a checkout, of which Git tracks nothing. It may as well be a dump.
    pub(crate) fn is_untracked(&self, all: &[Self]) -> bool {
        let Ok(real) = self.from.canonicalize() else {
            return false;
        };
        let is_known = || match real.read_dir() {
            Ok(mut files) => files.next().is_none() || is_in_checkout(&real),
            Err(_) => is_tracked(&real),
        };
        let is_beside_tracked = || {
            let top = root_of(&self.base).filter(|_| is_in_checkout(&self.base));
            top.is_some_and(|top| real.starts_with(top)) || is_in_checkout(folder_of(&real))
        };
        self.usage == PathUse::Mounted && !self.is_data(all) && !is_known() && is_beside_tracked()
    }

    /// What is missing is left to the loader, which explains it.
    pub(crate) fn copy(
        &self,
        compose: &ComposeFile,
        all: &[Self],
        copy: &mut FolderCopy,
    ) -> Result<()> {
        match &self.usage {
            PathUse::Context { dockerfile } => {
                exclude_beside(&self.from, copy);
                copy.add_context(&self.from, dockerfile, &self.to)
            }
            PathUse::Mounted if self.is_untracked(all) => {
                let real = self.from.canonicalize()?;
                Err(anyhow!(
                    "Git does not track {}, and the cluster's repository would get it unencrypted. If it has neither data nor credentials, run `{}`. Otherwise remove the mount, or list the file under `secrets`",
                    self.from.display(),
                    OmissionReason::Untracked.correction(folder_of(&real), file_name(&real))
                ))
            }
            PathUse::Mounted if self.from.exists() && !self.is_data(all) => {
                copy.add_mounted(&self.from, &self.to)
            }
            _ => Ok(()),
        }
        .with_context(|| compose.place(&self.node))
    }
}

/// The new texts of the paths that have another place in the stack.
pub(crate) fn moved(used: &[UsedPath]) -> impl Iterator<Item = (Written, String)> {
    used.iter()
        .filter(|path| !path.node.is_map() && path.usage != PathUse::Sources)
        .filter_map(|path| Some((path.node.clone(), path.rewritten.clone()?)))
}

pub(crate) fn unmount(compose: &mut ComposeFile, path: &UsedPath) -> Result<()> {
    let service = compose.service(&path.user)?;
    let others = items(&service, "volumes")
        .iter()
        .filter(|item| short_or(item, "source").and_then(|node| node.text()) != path.node.text());
    compose.set(&path.user, "volumes", &list(others.map(flow)))
}

/// Beside `build`, `image` names the result, which other services may use. No registry has it.
pub(crate) fn build_here(compose: &mut ComposeFile, path: &UsedPath) -> Result<()> {
    if path.node.is_map() {
        compose.set_in_build(&path.user, "context", format!("./{}", path.to))?;
    }
    let service = compose.service(&path.user)?;
    let (Some(image), Some(build)) = (service.get("image"), service.get("build")) else {
        return Ok(());
    };
    for (name, other) in compose.services() {
        if other
            .get("image")
            .is_some_and(|other| other.text() == image.text())
        {
            compose.set(&name, "pull_policy", "build")?;
            if other.get("build").is_none() {
                compose.set(&name, "build", &flow(build))?;
            }
        }
    }
    Ok(())
}
