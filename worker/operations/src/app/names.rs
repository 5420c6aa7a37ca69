//! Works on the names and paths of files, without reading them.

use std::path::{Component, Path, PathBuf};

use windlass_model::model::names::Label;

use super::words::has_word;

pub(crate) fn is_dockerfile(name: &str) -> bool {
    has_word("dockerfile containerfile", name)
        && !is_yaml(name)
        && !has_word("dockerignore erb j2 md template tt", name)
}

pub(crate) fn label(text: &str) -> Option<Label> {
    let name = text.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    name.to_ascii_lowercase().trim_matches('-').parse().ok()
}

pub(crate) fn is_yaml(name: &str) -> bool {
    name.ends_with(".yaml") || name.ends_with(".yml")
}

pub(crate) fn file_name(path: &Path) -> &str {
    path.file_name()
        .and_then(|name| name.to_str())
        .unwrap_or_default()
}

pub(crate) fn folder_of(file: &Path) -> &Path {
    let parent = file.parent().filter(|dir| !dir.as_os_str().is_empty());
    parent.unwrap_or_else(|| Path::new("."))
}

/// The path without `.`, and without `..` where a folder precedes it.
pub(crate) fn normalized(path: &Path) -> PathBuf {
    let mut result = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir if result.file_name().is_some() || result.has_root() => {
                _ = result.pop()
            }
            _ => result.push(part),
        }
    }
    result
}

/// The way from the folder `from` to `path`. Both are absolute.
pub(crate) fn relative(path: &Path, from: &Path) -> String {
    let mut ways = from.ancestors().enumerate().filter_map(|(up, outer)| {
        Some("../".repeat(up) + path.strip_prefix(outer).ok()?.to_str()?)
    });
    ways.next().unwrap_or_else(|| path.display().to_string())
}
