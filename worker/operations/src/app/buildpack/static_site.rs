//! A folder of pages that need no build.

use anyhow::{Result, bail, ensure};
use serde_json::json;

use super::project::ProjectDir;
use super::toolchain::Toolchain;

const FOLDERS: [&str; 7] = ["public", "dist", "www", "html", "site", ".", "docs"];
const GENERATORS: &str = r"hugo\.(toml|ya?ml)|_config\.yml";
const SERVER_CODE: &str =
    r".*\.(c|cc|cpp|cr|dart|erl|go|hs|java|kt|lua|ml|nim|php|pl|py|R|rb|rs|swift|zig)";
/// Beside the pages, a script may be a tool or a download. These are a server's sources.
const SERVER_AT_TOP: &str = r"(app|application|main|manage|server|wsgi)\.(go|py|rb)|[^/]+\.php";

pub(super) fn toolchain(project: &ProjectDir<'_>, web: Option<&str>) -> Result<Toolchain> {
    let has_index =
        |folder: &&str| project.has(format!("{folder}/index.html").trim_start_matches("./"));
    let root = FOLDERS.into_iter().find(has_index).unwrap_or(".");
    ensure!(
        web.is_none(),
        "a web process is declared, but no file such as requirements.txt or package.json shows its language. Commit one, or a Dockerfile"
    );
    // The pages in a subfolder may only be the front end or the manual of a program.
    let code = project.find(if root == "." {
        SERVER_AT_TOP
    } else {
        SERVER_CODE
    });
    if let Some(file) = project.find(GENERATORS).or(code) {
        bail!(
            "{file} shows that this is more than a static site. Commit a Dockerfile, or give the folder with the finished pages"
        );
    }
    Ok(Toolchain {
        template: "static",
        summary: format!("the static files in {root}/"),
        pinned_by: None,
        start: Some("nginx".to_owned()),
        values: json!({ "root": root, "node": null }),
    })
}
