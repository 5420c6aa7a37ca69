//! Go, with modules.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::json;
use windlass_model::collect::prefer;

use super::project::ProjectDir;
use super::toolchain::Toolchain;
use super::version;
use crate::app::words::{find, has_word, is_match};

/// The latest release of a minor version builds all modules for it.
const PINS: [(&str, &str); 3] = [
    ("go.mod", r"^// \+heroku goVersion (?:go)?(\d+\.\d+)"),
    ("go.mod", r"^toolchain go(\d+\.\d+)"),
    ("go.mod", r"^go (\d+\.\d+)"),
];

pub(super) fn toolchain(project: &ProjectDir<'_>) -> Result<Toolchain> {
    // Before 1.21, go.mod names only the language's version, which each later compiler builds.
    let pin = project
        .first_of(&PINS)
        .filter(|it| !is_match(r"\A1\.(1?\d|20)\z", &it.0));
    let version = version::choose(pin.as_ref(), &["1.25"])?;
    let module = project.text(r"go\.mod");
    let (name, mut programs) = (module_name(project), programs(project));
    prefer(&mut programs, |it| *it == name);
    prefer(&mut programs, |it| has_word("api app server web", it));
    let needs_sources = project.has("vendor/modules.txt") || is_match(r"=> +\.", &module);
    let manifests = project.all(r"go\.(mod|sum)").join(" ");
    Ok(Toolchain {
        template: "go",
        summary: format!("Go {version}"),
        pinned_by: pin.map(|(_, file)| file),
        start: match &programs[..] {
            [program] => Some(format!("bin/{program}")),
            _ => None,
        },
        values: json!({
            "version": version,
            "manifests": if needs_sources { "" } else { &manifests },
        }),
    })
}

fn module_name(project: &ProjectDir<'_>) -> String {
    let pattern = r#"^module +"?(?:\S*?/)??([\w.-]+)(?:/v\d+)?"?\s*$"#;
    find(pattern, &project.text(r"go\.mod")).unwrap_or_default()
}

/// The names that the build gives the programs.
pub(super) fn programs(project: &ProjectDir<'_>) -> Vec<String> {
    let name = module_name(project);
    let sources = project.all(r"([\w-]+/){0,2}[\w-]+\.go").into_iter();
    let mains = sources.filter(|path| {
        let text = || project.text(&regex::escape(path));
        !path.starts_with("vendor/") && is_match(r"^package main\b(?s:.*)^func main\(", &text())
    });
    let programs = mains.map(|path| path.rsplit('/').nth(1).unwrap_or(&name).to_owned());
    Vec::from_iter(BTreeSet::from_iter(programs))
}
