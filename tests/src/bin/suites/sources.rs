//! The files of the checkout with their digests. It needs no Git, so that an exported tree works.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use sha2::{Digest as _, Sha256};

use crate::passes::LOCK;

/// Other folders in the root may be build output.
const FOLDERS: [&str; 10] = [
    ".ci",
    ".config",
    "docker",
    "docs",
    "packaging",
    "repo-template",
    "schemas",
    "scripts",
    "tests",
    "worker",
];

pub struct Sources {
    files: BTreeMap<String, [u8; 32]>,
}

impl Sources {
    pub fn read() -> Result<Self> {
        let mut sources = Self {
            files: BTreeMap::new(),
        };
        for entry in fs::read_dir(".")? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            let is_plain_file =
                Path::new(&name).is_file() && !name.starts_with('.') && !name.ends_with(".log");
            if is_plain_file || FOLDERS.contains(&name.as_str()) {
                sources.add(Path::new(&name))?;
            }
        }
        sources.files.remove(LOCK);
        Ok(sources)
    }

    /// Links lead to files that are counted under their own paths.
    fn add(&mut self, path: &Path) -> Result<()> {
        let kind = fs::symlink_metadata(path)?.file_type();
        if kind.is_dir() {
            for entry in fs::read_dir(path)? {
                self.add(&entry?.path())?;
            }
        } else if kind.is_file() && !is_temporary(path) {
            let content =
                fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
            self.files
                .insert(path.display().to_string(), Sha256::digest(content).into());
        }
        Ok(())
    }

    pub fn paths(&self) -> impl Iterator<Item = &str> {
        self.files.keys().map(String::as_str)
    }

    /// Of the chosen files and of `more`.
    pub fn digest(&self, is_chosen: impl Fn(&str) -> bool, more: &str) -> String {
        let mut hasher = Sha256::new_with_prefix(more);
        for (path, digest) in self.files.iter().filter(|(path, _)| is_chosen(path)) {
            hasher.update(path);
            hasher.update(digest);
        }
        hex::encode(&hasher.finalize()[..8])
    }
}

/// Whether the file becomes part of the program, its starter or its package.
pub fn is_product(path: &str) -> bool {
    let is_test = path.contains("/tests/") || path.ends_with("tests.rs");
    let is_shipped = ["Cargo.", "packaging/", "repo-template/", "worker/"]
        .iter()
        .any(|start| path.starts_with(start));
    is_shipped && !is_test && !path.ends_with(".md")
}

/// Left by an editor, by Python, or by a snapshot test that failed.
fn is_temporary(path: &Path) -> bool {
    let path = path.to_string_lossy();
    [".swp", "~", ".pyc", ".snap.new"]
        .iter()
        .any(|end| path.ends_with(end))
}
