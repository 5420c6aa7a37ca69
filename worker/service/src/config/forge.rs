//! The keys of `clusters[].forge`, and the checks that their types cannot express.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Deserialize;
use windlass_model::model::git_address::is_near;
use windlass_model::model::scalars::Seconds;
use windlass_model::yaml::At;
use windlass_report::preview::ForgeKind;

/// The Git server's API, for pull request comments and commit statuses.
#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ForgeConfig {
    /// The forge's software.
    pub kind: ForgeKind,
    /// The forge's address in a browser. Plain HTTP is allowed only on this machine. Default:
    /// github.com or gitlab.com.
    pub url: Option<At<String>>,
    /// `owner/name`; with GitLab also `group/subgroup/name`.
    pub project: At<String>,
    /// A file with the access token of the account that comments.
    pub token_file: PathBuf,
    /// A PEM file with additional CAs for the forge, read when the worker starts. Default: the
    /// worker's `ca_file`.
    pub ca_file: Option<PathBuf>,
    /// Who gets automatic previews.
    #[serde(default)]
    pub previews: PreviewsConfig,
    /// How often the forge is polled for events that no webhook delivered; at least `5s`.
    #[serde(default = "default_poll")]
    pub poll: Seconds,
}

/// Who gets automatic previews. Anyone with merge rights can request others by commenting
/// `windlass preview`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct PreviewsConfig {
    /// Whose pull requests are previewed. Default: `members`.
    pub from: PreviewsFrom,
    /// Additional logins, such as a bot that updates versions.
    pub authors: Vec<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PreviewsFrom {
    /// Users with merge rights.
    #[default]
    Members,
    /// Anyone; their templates and checks run in the sandbox.
    Everyone,
    Nobody,
}

fn default_poll() -> Seconds {
    Seconds::new(60)
}

impl ForgeConfig {
    /// The forge's address, without a slash at the end.
    pub fn address(&self) -> String {
        let given = self.url.as_ref().map(|url| url.value.as_str());
        let known = match self.kind {
            ForgeKind::GitLab => "https://gitlab.com",
            ForgeKind::GitHub | ForgeKind::Gitea | ForgeKind::Forgejo => "https://github.com",
        };
        given.unwrap_or(known).trim_end_matches('/').to_owned()
    }

    /// The project's page for people; `None` where `url` leads to the forge only on this machine.
    pub(crate) fn project_page(&self) -> Option<String> {
        let address = self.address();
        let host = address.strip_prefix("https://")?.split('/').next()?;
        (!is_near(host)).then(|| format!("{address}/{}", self.project.value))
    }

    /// The message and the hint of the first mistake.
    pub(super) fn mistake(&self) -> Option<(&'static str, &'static str)> {
        if self.kind.is_gitea_like() && self.url.is_none() {
            return Some((
                "the forge has no `url`",
                "add `url: https://git.example.org`",
            ));
        }
        let address = self.address();
        let (scheme, rest) = address.split_once("://").unwrap_or(("", &address));
        if rest.contains('@') {
            return Some((
                "the URL carries a user or password, which would end up in logs",
                "put the token into a file and name it as `token_file`",
            ));
        }
        if rest.contains(['?', '#']) || rest.is_empty() {
            return Some((
                "`url` is not a forge's address",
                "write `https://git.example.org`",
            ));
        }
        let host = rest.split('/').next().unwrap_or_default();
        if scheme != "https" && !(scheme == "http" && is_near(host)) {
            return Some((
                "the token would be sent unencrypted",
                "use https; plain http only on this machine (127.0.0.1)",
            ));
        }
        let parts: Vec<&str> = self.project.value.split('/').collect();
        let plain = |part: &&str| {
            let own = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
            !part.is_empty() && !part.starts_with('.') && part.chars().all(own)
        };
        let depth = if self.kind == ForgeKind::GitLab {
            2..=20
        } else {
            2..=2
        };
        if !depth.contains(&parts.len()) || !parts.iter().all(plain) {
            return Some((
                "`project` does not name a project of the forge",
                "write `project: owner/name`, as in the project's address",
            ));
        }
        (self.poll.get() < 5).then_some((
            "`poll` is too short for a forge",
            "write `poll: 60s`; 5s at least",
        ))
    }
}
