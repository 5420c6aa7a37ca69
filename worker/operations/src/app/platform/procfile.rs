//! Reads a Procfile.

use std::path::Path;

use super::{Declaration, Declared, Omission, PROCFILE};
use crate::app::words::{find, find_all, is_match};

/// The programs of buildpacks that start a helper, and then the rest of the line.
const WRAPPER: &str = r"(?:\A| )((?:\./)?(?:bin/(?:boot|qgtunnel|start-(?:nginx|pgbouncer|stunnel)[\w-]*)|jemalloc\.sh))(?: |\z)";
/// What a Procfile for Foreman calls its web process.
const WEB_NAMES: [&str; 6] = ["web", "app", "server", "rails", "django", "api"];

/// Heroku skips invalid lines and takes the last of two equal names, so files with both are in use.
pub(super) fn read(dir: &Path, text: &str, declaration: &mut Declaration) {
    let file = PROCFILE;
    declaration.files.push(file);
    let lines = Vec::from_iter(text.lines().map(str::trim).enumerate());
    let is_named = |name: &&str| is_match(&format!(r"(?i)^\s*{name}\s*:"), text);
    let web = WEB_NAMES.into_iter().find(is_named).unwrap_or("web");
    for (index, line) in lines.into_iter().rev() {
        if line.is_empty() || line.starts_with('#') || line.starts_with("//") {
            continue;
        }
        let entry = line.split_once(':').map(|(a, b)| (a.trim(), b.trim()));
        let entry = entry.filter(|(name, it)| is_match(r"\A[\w-]+\z", name) && !it.is_empty());
        let Some((name, command)) = entry else {
            declaration.omit(Omission::InvalidLine, file, format!("line {}", index + 1));
            continue;
        };
        let command = &without_wrappers(dir, command, declaration);
        let place = match name.to_ascii_lowercase().as_str() {
            _ if command.is_empty() => continue,
            name if name == web => &mut declaration.web,
            "release" => &mut declaration.release,
            _ => {
                declaration.add_worker(file, name, command);
                continue;
            }
        };
        if place.is_none() {
            let value = command.to_owned();
            *place = Some(Declared { value, file });
            for option in find_all(r"heroku-php-\w+.* (-[CcFfi] +\S+)", command, "$1") {
                declaration.omit(Omission::WebServer, file, option);
            }
        } else {
            let what = format!("{name} in line {}", index + 1);
            declaration.omit(Omission::ReplacedProcess, file, what);
        }
    }
}

fn without_wrappers(dir: &Path, command: &str, declaration: &mut Declaration) -> String {
    let mut line = command.to_owned();
    while let Some(wrapper) = find(WRAPPER, &line).filter(|it| !dir.join(it).exists()) {
        line = line.replacen(&wrapper, "", 1).trim().to_owned();
        declaration.omit(Omission::Buildpack, PROCFILE, wrapper);
    }
    line
}
