//! The languages that get a Dockerfile, and what their modules find.

use serde_json::Value;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Language {
    Ruby,
    Php,
    Python,
    Go,
    Node,
    Static,
}

/// What a language's module has found.
pub(super) struct Toolchain {
    pub(super) template: &'static str,
    /// The language, its version and its package manager, in words.
    pub(super) summary: String,
    /// The file that pins the version.
    pub(super) pinned_by: Option<String>,
    /// The command for an application that declares none.
    pub(super) start: Option<String>,
    /// The template's own variables.
    pub(super) values: Value,
}
