//! The files of the application that a Dockerfile is written for.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use anyhow::{Result, anyhow, ensure};
use serde_json::Value;
use windlass_model::snapshot::as_text;

use crate::app::source::folder::{leads_outside, listed};
use crate::app::words::{find, find_all, is_match};

/// Lock files exceed the limit of the cluster's files.
const MOST_BYTES: u64 = 8 << 20;

pub(super) struct ProjectDir<'a> {
    dir: &'a Path,
    /// Only the paths that can stand in a Dockerfile without quotes.
    files: Vec<String>,
}

impl<'a> ProjectDir<'a> {
    pub(super) fn open(dir: &'a Path) -> Result<Self> {
        let mut files = listed(dir)?;
        files.retain(|path| is_match(r"\A[\w.][\w./@+-]*\z", path) && dir.join(path).is_file());
        files.retain(|path| !leads_outside(dir, path));
        files.sort_by_key(|path| (path.matches('/').count(), path.clone()));
        Ok(Self { dir, files })
    }

    pub(super) fn has(&self, path: &str) -> bool {
        self.files.iter().any(|file| file == path)
    }

    /// The paths that match as a whole, those near the top first.
    pub(super) fn all(&self, pattern: &str) -> Vec<&str> {
        let pattern = format!(r"\A(?:{pattern})\z");
        let files = self.files.iter().map(String::as_str);
        files.filter(|file| is_match(&pattern, file)).collect()
    }

    pub(super) fn find(&self, pattern: &str) -> Option<&str> {
        self.all(pattern).into_iter().next()
    }

    /// The text of the files that match. It is empty if there are none.
    pub(super) fn text(&self, pattern: &str) -> String {
        let texts = self.all(pattern).into_iter().take(100).map(|path| {
            let mut bytes = Vec::new();
            let file = File::open(self.dir.join(path));
            drop(file.and_then(|file| file.take(MOST_BYTES).read_to_end(&mut bytes)));
            String::from_utf8_lossy(&as_text(&bytes)).into_owned() + "\n"
        });
        texts.collect()
    }

    pub(super) fn json(&self, path: &str) -> Result<Value> {
        if !self.has(path) {
            return Ok(Value::Null);
        }
        serde_json::from_str(&self.text(&regex::escape(path)))
            .map_err(|error| anyhow!("{path}:{}: this is no valid JSON: {error}", error.line()))
    }

    /// The group of the first pattern that its file has, and that file.
    pub(super) fn first_of(&self, places: &[(&str, &str)]) -> Option<(String, String)> {
        places.iter().find_map(|&(file, pattern)| {
            let found = find(pattern, &self.text(&regex::escape(file)))?;
            Some((found.trim().to_owned(), file.to_owned()))
        })
    }

    /// The packages for Heroku's apt buildpack and for Dokku's plugin.
    pub(super) fn apt_packages(&self) -> Result<Vec<Value>> {
        let mut all = Vec::new();
        for file in self.all("Aptfile|apt-packages") {
            for (index, line) in self.text(file).lines().enumerate() {
                for name in line
                    .split('#')
                    .next()
                    .unwrap_or_default()
                    .split_whitespace()
                {
                    ensure!(
                        is_match(r"\A[a-z0-9][a-z0-9.+-]+\z", name),
                        "{file}:{}: only the names of Debian's packages can be installed: commit a Dockerfile",
                        index + 1
                    );
                    all.push(name.into());
                }
            }
        }
        Ok(all)
    }
}

/// Assignments for a build step that loads the application's settings. The build has no secrets, and
/// `1` also passes as a number, a switch or a list. The first group of `required` is a name.
pub(super) fn placeholders(required: &str, settings: &str, always: &[&str]) -> String {
    let names = find_all(required, settings, "$1").into_iter();
    let names = BTreeSet::from_iter(names.chain(always.iter().map(|it| (*it).to_owned())));
    let assignments = names.iter().filter_map(|name| {
        let value = match name {
            _ if is_match("(_ENV|SETTINGS_MODULE|^HOME|^PATH)$", name) => return None,
            _ if is_match("DEBUG", name) => "0",
            _ if is_match(r"(DATABASE|DB)\w*_URL", name) => "postgres://localhost/build",
            _ if is_match(r"(REDIS|CACHE|BROKER)\w*_URL", name) => "redis://localhost",
            _ if is_match("EMAIL_URL", name) => "smtp://localhost",
            _ if is_match("DSN$", name) => "",
            _ if is_match("(_URL|ORIGINS)$", name) => "https://localhost/",
            _ => "1",
        };
        Some(format!("{name}={value} "))
    });
    assignments.collect()
}
