//! Chooses the Compose file or Dockerfile of a folder that is meant for production.

use std::path::{Path, PathBuf};

use windlass_model::model::compose_syntax::{COMPOSE_FILES, is_backend};
use windlass_model::yaml::Written;

use super::folder::{listed, read_text, untracked};
use super::{dockerfile, paths};
use crate::app::compose::file::{items, leaves};
use crate::app::image::{is_companion, is_tool};
use crate::app::names::{file_name, folder_of, is_dockerfile, is_yaml};
use crate::app::words::{has_word, is_match};

const NOT_FOR_PRODUCTION: &str = "ci cypress debug dev devcontainer development docs e2e fixtures github local \
                                  modules override playwright staging test testing tests vendor";
/// Folders that are about the application around them.
pub(crate) const DEPLOYMENT_FOLDERS: &str = "compose container containers contrib deploy deployment docker dockerfiles infra ops packaging prod production";
pub(crate) const DEVELOPMENT: &str = r"runserver|(run|yarn|pnpm|next) (start:)?dev\b|nodemon|settings\.(dev|local)|laravel/sail|\bbin/dev\b|--reload\b|\bair -c\b|sleep infinity";

/// The kinds of file that may describe an application, the preferred one first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FileRank {
    UsualCompose,
    /// It has a queue or volumes, which the Dockerfile alone would lack.
    NeededCompose,
    UsualDockerfile,
    OtherCompose,
    OtherDockerfile,
    /// It names no port.
    PortlessDockerfile,
    /// It has no command either, and probably builds a package.
    IdleDockerfile,
    Development,
    /// It runs a developer's databases, without the application.
    OnlyBackends,
}

pub(crate) struct FileSearch<'a> {
    pub(crate) dir: &'a Path,
    /// A Git URL has always meant the Dockerfile at its top.
    pub(crate) is_url: bool,
    /// Options describe what a Dockerfile lacks.
    pub(crate) has_options: bool,
}

impl FileSearch<'_> {
    /// The candidates, best first, and whether the first two are equally good.
    pub(super) fn candidates(&self) -> (Vec<(FileRank, String)>, bool) {
        let mut files = listed(self.dir).unwrap_or_default();
        // The owner may just have written the file for this command.
        files.extend(untracked(self.dir));
        files.extend(
            COMPOSE_FILES
                .into_iter()
                .chain(["Dockerfile"])
                .map(str::to_owned),
        );
        files.retain(|path| {
            let name = file_name(Path::new(path));
            let is_compose = is_yaml(name) && has_word("compose prod production", name);
            (is_compose || is_dockerfile(name))
                && !has_word(NOT_FOR_PRODUCTION, path)
                && self.dir.join(path).is_file()
        });
        let is_production = |path: &str| has_word("prod production", path);
        let has_production = files
            .iter()
            .any(|path| is_yaml(path) && is_production(path) && self.rank(path, false).is_some());
        let ranked = files.into_iter().filter_map(|path| {
            let rank = match self.rank(&path, has_production)? {
                FileRank::OtherCompose if is_production(&path) && self.has_usual_compose() => {
                    FileRank::NeededCompose
                }
                rank => rank,
            };
            let name = file_name(Path::new(&path));
            let usual = COMPOSE_FILES
                .iter()
                .chain(&["Dockerfile"])
                .position(|usual| *usual == name);
            let merit = (rank, !is_production(&path), path.matches('/').count());
            Some((
                merit,
                usual.unwrap_or(usize::MAX),
                !has_word("default postgres", name),
                path.len(),
                path,
            ))
        });
        let mut ranked = Vec::from_iter(ranked);
        ranked.sort();
        ranked.dedup();
        let top = |path: &str| {
            Path::new(path)
                .parent()
                .map(Path::to_owned)
                .filter(|dir| !has_word(DEPLOYMENT_FOLDERS, &dir.to_string_lossy()))
        };
        let is_tied = matches!(&ranked[..], [(one, .., first), (other, .., second), ..] if one == other && top(first) != top(second));
        let ranked = ranked
            .into_iter()
            .map(|((rank, ..), .., path)| (rank, path));
        (ranked.collect(), is_tied)
    }

    fn has_usual_compose(&self) -> bool {
        !self.is_url
            && COMPOSE_FILES
                .iter()
                .any(|name| self.dir.join(name).is_file())
    }

    fn rank_dockerfile(&self, path: &str) -> FileRank {
        let is_usual = ["Dockerfile", "Containerfile"].contains(&path);
        let text = read_text(&self.dir.join(path)).unwrap_or_default();
        let stage = dockerfile::read(&text, None);
        let has_port = !stage.tcp_ports.is_empty();
        if !has_port && stage.lacks_command() {
            FileRank::IdleDockerfile
        } else if is_usual {
            FileRank::UsualDockerfile
        } else if has_port || has_word("prod production", path) {
            FileRank::OtherDockerfile
        } else {
            FileRank::PortlessDockerfile
        }
    }

    fn rank(&self, path: &str, has_production: bool) -> Option<FileRank> {
        if !is_yaml(path) {
            return Some(self.rank_dockerfile(path));
        }
        let is_usual = COMPOSE_FILES.contains(&path);
        let Ok((compose, _)) = paths::open(&self.dir.join(path)) else {
            // Its error is reported when it is read.
            return (is_usual && !self.is_url).then_some(FileRank::UsualCompose);
        };
        let services = Vec::from_iter(
            compose
                .section("services")
                .into_iter()
                .map(|(_, keys)| keys),
        );
        let is_overlay = services.iter().any(is_incomplete);
        let images = Vec::from_iter(
            services
                .iter()
                .filter_map(|keys| compose.field(keys, "image")),
        );
        let only = |is: fn(&str) -> bool| {
            images.len() == services.len() && images.iter().all(|image| is(image) || is_tool(image))
        };
        if !is_usual && (is_overlay || only(is_companion)) {
            return None;
        }
        let has = |pattern| {
            compose.services().iter().any(|(_, keys)| {
                leaves(keys, &[])
                    .iter()
                    .any(|leaf| is_match(pattern, leaf.text().unwrap_or_default()))
            })
        };
        let has_queue = images
            .iter()
            .any(|image| has_word("redis valkey rabbitmq", image));
        let has_volumes = services
            .iter()
            .any(|keys| !items(keys, "volumes").is_empty());
        Some(if only(is_backend) {
            FileRank::OnlyBackends
        } else if has(DEVELOPMENT) || has_production && is_usual && has(r"^\./?:/") {
            FileRank::Development
        } else if is_usual && !self.is_url {
            FileRank::UsualCompose
        } else if !self.has_options && (has_queue || is_usual && has_volumes && !has(r"^\./?:/")) {
            FileRank::NeededCompose
        } else {
            FileRank::OtherCompose
        })
    }
}

/// Whether the service only overrides that of another file.
fn is_incomplete(keys: &Written) -> bool {
    ["image", "build", "extends"]
        .iter()
        .all(|key| keys.get(key).is_none())
}

/// The folder around a Dockerfile that has what it copies: `given`, or the nearest one below `top`.
pub(crate) fn context_of(file: &Path, given: Option<&Path>, top: &Path) -> PathBuf {
    let stage = dockerfile::read(&read_text(file).unwrap_or_default(), None);
    let mut around = Vec::from_iter(
        folder_of(file)
            .ancestors()
            .take_while(|dir| dir.starts_with(top)),
    );
    if stage.copied.contains("") {
        around.sort_by_key(|dir| {
            has_word(
                DEPLOYMENT_FOLDERS,
                &dir.strip_prefix(top).unwrap_or(dir).to_string_lossy(),
            )
        });
    }
    let mut candidates = given.into_iter().chain(around);
    let fitting = candidates.find(|dir| stage.copied.iter().all(|path| dir.join(path).exists()));
    fitting
        .or(given)
        .unwrap_or_else(|| folder_of(file))
        .to_owned()
}
