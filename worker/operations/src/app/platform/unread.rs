//! Finds the files of platforms that are not read, so that nothing in them is lost without a word.

use std::path::Path;

use serde_json::Value;

use super::declaration::items;
use crate::app::source::folder::{leads_outside, read_text};
use crate::app::words::is_match;
use crate::setup::yaml_edit;

const UNREAD: &str = r"\A(\.buildpacks|\.do/(app|deploy\.template)\.yaml|\.ebextensions/.*|\.platform\.app\.yaml|\.profile|\.profile\.d/.*|\.upsun/config\.yaml|CHECKS|DOKKU_SCALE|ProcFile|PROCFILE|Procfile\.(prod\w*|txt)|app\.ya?ml|apprunner\.yaml|bin/(pre|post)_compile|captain-definition|config/deploy\.yml|cron\.(json|yaml)|fly[.-][\w.-]+\.toml|heroku\.yml|netlify\.toml|nginx\.conf\.sigil|nixpacks\.toml|procfile|rail(way|pack)\.(json|toml)|render\.ya?ml|scalingo\.json|static\.json|vercel\.json)\z";

pub(crate) struct UnreadFile {
    pub(crate) path: String,
    /// The background workers and cron jobs that it names.
    pub(crate) processes: Vec<String>,
}

pub(crate) fn among(dir: &Path, files: &[String]) -> Vec<UnreadFile> {
    let unread = files.iter().filter(|file| is_match(UNREAD, file));
    let described = unread.map(|path| {
        let text = read_text(&dir.join(path))
            .ok()
            .filter(|_| !leads_outside(dir, path));
        let text = text.unwrap_or_default();
        UnreadFile {
            processes: processes(&yaml_edit::get(&text, &[]).unwrap_or_default()),
            path: path.clone(),
        }
    });
    described.collect()
}

/// Render has `services`, DigitalOcean `workers` and `jobs`, and heroku.yml `run` and `release`.
fn processes(file: &Value) -> Vec<String> {
    let services = items(&file["services"]).iter();
    let listed = services
        .filter(|it| it["type"] == "worker" || it["type"] == "cron")
        .chain(items(&file["workers"]))
        .chain(items(&file["jobs"]))
        .filter_map(|it| it["name"].as_str());
    let keys = file["run"].as_object().into_iter().flatten();
    let keys = keys
        .map(|(name, _)| name.as_str())
        .filter(|it| *it != "web");
    let release = file.get("release").map(|_| "release");
    listed
        .chain(keys)
        .chain(release)
        .map(str::to_owned)
        .collect()
}
