//! Links a place in the definitions to the forge's own view of that file.

use windlass_model::finding::Location;
use windlass_model::ids::is_full_commit;

use super::limits::{CommentLimits, ForgeKind};
use super::markdown::{code, link};

/// "[`cluster.yaml`, line 39](<https://…#L39>)"; `None` where the project's address is not known, or
/// the pull request could lead the link elsewhere.
pub(super) fn source_link(at: &Location, commit: &str, limits: &CommentLimits) -> Option<String> {
    let project = limits.project.as_ref()?;
    let path = match limits.folder.as_str() {
        "" => at.file.clone(),
        folder => format!("{folder}/{}", at.file),
    };
    if !is_full_commit(commit) || !is_plain(&path) {
        return None;
    }
    let view = match limits.kind {
        ForgeKind::Gitea | ForgeKind::Forgejo => "src/commit",
        ForgeKind::GitHub => "blob",
        ForgeKind::GitLab => "-/blob",
    };
    let (words, line) = match at.line {
        0 => (String::new(), String::new()),
        line => (format!(", line {line}"), format!("#L{line}")),
    };
    let words = code(&at.file) + &words;
    link(&words, &format!("{project}/{view}/{commit}/{path}{line}"))
}

/// Whether an address can hold the path as it is, and leads to nothing else with it.
fn is_plain(path: &str) -> bool {
    let plain = |c: char| c.is_ascii_alphanumeric() || "._/-".contains(c);
    path.chars().all(plain) && !path.contains("..") && path.split('/').all(|part| !part.is_empty())
}
