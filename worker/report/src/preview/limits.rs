//! The kinds of forges, how long a comment may be on each, and what it needs to know of its
//! project.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::ids::ClusterName;

/// Mails have the whole comment, with all that is folded.
const MOST_BESIDE_A_PAGE: usize = 20_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ForgeKind {
    Gitea,
    Forgejo,
    GitHub,
    GitLab,
}

impl ForgeKind {
    pub const ALL: [Self; 4] = [Self::Gitea, Self::Forgejo, Self::GitHub, Self::GitLab];

    /// Forgejo is a fork of Gitea, and most of its API is the same.
    pub fn is_gitea_like(self) -> bool {
        matches!(self, Self::Gitea | Self::Forgejo)
    }

    /// The name in worker.yaml.
    pub fn word(self) -> &'static str {
        self.path().trim_start_matches("/hooks/")
    }

    /// The path at which the worker receives its webhooks.
    pub fn path(self) -> &'static str {
        match self {
            Self::Gitea => "/hooks/gitea",
            Self::Forgejo => "/hooks/forgejo",
            Self::GitHub => "/hooks/github",
            Self::GitLab => "/hooks/gitlab",
        }
    }
}

/// A comment must meet all of them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommentLimits {
    pub kind: ForgeKind,
    pub bytes: usize,
    /// UTF-16 units: no forge counts more characters than these.
    pub characters: usize,
    /// Whether comments and commands name their cluster, because the project feeds several.
    pub named: bool,
    /// The project as people open it in their browser, for links to its files:
    /// `https://git.example.org/ops/cluster`.
    pub project: Option<String>,
    /// The cluster's folder in the repository, without a slash at either end; empty for its root.
    pub folder: String,
}

impl CommentLimits {
    pub fn for_forge(kind: ForgeKind) -> Self {
        let (bytes, characters) = match kind {
            // GitHub refuses more than 65,536 characters.
            ForgeKind::GitHub => (260_000, 65_000),
            // GitLab refuses more than a million characters; Gitea and Forgejo document no limit.
            // Longer previews are for the page.
            ForgeKind::GitLab | ForgeKind::Gitea | ForgeKind::Forgejo => (250_000, 250_000),
        };
        Self {
            kind,
            bytes,
            characters,
            named: false,
            project: None,
            folder: String::new(),
        }
    }

    /// The command as people type it in this project.
    pub(super) fn typed(&self, verb: &str, cluster: &ClusterName) -> String {
        if self.named {
            format!("windlass {verb} {cluster}")
        } else {
            format!("windlass {verb}")
        }
    }

    /// For a comment that links to a page, which shows everything.
    pub(super) fn beside_a_page(&self) -> Self {
        Self {
            bytes: self.bytes.min(MOST_BESIDE_A_PAGE),
            characters: self.characters.min(MOST_BESIDE_A_PAGE),
            ..self.clone()
        }
    }

    /// What is left after `text`; `None` where it does not fit.
    pub(super) fn minus(&self, text: &str) -> Option<Self> {
        Some(Self {
            bytes: self.bytes.checked_sub(text.len())?,
            characters: self.characters.checked_sub(units(text))?,
            ..self.clone()
        })
    }
}

pub(super) fn units(text: &str) -> usize {
    text.chars().map(char::len_utf16).sum()
}
