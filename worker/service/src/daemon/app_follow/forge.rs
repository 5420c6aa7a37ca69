//! The application's project at its forge: its webhook and its commit statuses.

use std::path::Path;

use anyhow::Result;
use windlass_adapters::forge::{ForgeAddress, ForgeClient};
use windlass_adapters::ports::forge::{ForgeError, ForgeReader as _, ForgeWriter as _};
use windlass_engine::follower::{ReleaseOutcome, ReleaseStage};
use windlass_model::model::follow_rule::FollowedBranch;
use windlass_model::model::git_address::{is_near, server_of};
use windlass_report::preview::{CommitState, CommitStatus, ForgeKind};

use super::context::FollowContext;
use crate::overview::paths;

pub(super) struct ApplicationForge {
    pub(super) client: ForgeClient,
    kind: ForgeKind,
}

impl ApplicationForge {
    /// `None` if the forge's software is unknown.
    pub(super) fn new(
        context: &FollowContext,
        branch: &FollowedBranch,
        token: &Path,
        ca_file: Option<&Path>,
    ) -> Result<Option<Self>> {
        let of_cluster = context
            .cluster
            .forge
            .as_ref()
            .filter(|forge| branch.url.starts_with(&format!("{}/", forge.address())));
        let address = of_cluster.map_or_else(
            || server_of(&branch.url).to_owned(),
            |forge| forge.address(),
        );
        let known = match address.as_str() {
            "https://github.com" => Some(ForgeKind::GitHub),
            "https://gitlab.com" => Some(ForgeKind::GitLab),
            "https://codeberg.org" => Some(ForgeKind::Forgejo),
            _ => of_cluster.map(|forge| forge.kind),
        };
        let mut kinds = ForgeKind::ALL.into_iter();
        let named = kinds.find(|kind| branch.forge.as_deref() == Some(kind.word()));
        let Some(kind) = named.or(known) else {
            return Ok(None);
        };
        let project = branch.url[address.len()..]
            .trim_matches('/')
            .trim_end_matches(".git")
            .to_owned();
        let authorities = ca_file.map(std::fs::read).transpose()?;
        let client = ForgeClient::new(&ForgeAddress {
            kind,
            address,
            project,
            token: token.to_owned(),
            authorities,
        });
        Ok(Some(Self {
            client: client.map_err(anyhow::Error::msg)?,
            kind,
        }))
    }

    /// Creates the webhook if the worker can receive one, and the project lacks it.
    pub(super) async fn add_webhook(&self, context: &FollowContext) -> Result<()> {
        let secret = context
            .config
            .hook
            .as_ref()
            .and_then(|hook| hook.secret_files.first());
        if let Some((url, file)) = context.public_url(self.kind.path()).zip(secret)
            && self
                .client
                .hooks()
                .await?
                .iter()
                .all(|hook| hook.url != url)
        {
            let secret = tokio::fs::read_to_string(file).await?;
            self.client.set_hook(None, &url, secret.trim()).await?;
        }
        Ok(())
    }

    pub(super) async fn set_status(
        &self,
        context: &FollowContext,
        stack: &str,
        commit: &str,
        stage: ReleaseStage,
    ) -> Result<(), ForgeError> {
        let failed = format!("Not deployed; see `windlass app logs {stack} --failed`");
        let (state, description, report) = match stage {
            ReleaseStage::NotReleased => (
                CommitState::Error,
                "Not released; see `windlass status`",
                None,
            ),
            ReleaseStage::Superseded | ReleaseStage::Released(ReleaseOutcome::Replaced) => {
                (CommitState::Error, "Superseded by a newer commit", None)
            }
            ReleaseStage::Released(ReleaseOutcome::Pending) => {
                (CommitState::Pending, "Deploying", None)
            }
            ReleaseStage::Released(ReleaseOutcome::Live(report)) => {
                (CommitState::Success, "Deployed", report)
            }
            ReleaseStage::Released(ReleaseOutcome::Failed(report)) => {
                (CommitState::Failure, failed.as_str(), report)
            }
        };
        let cluster = context.cluster.name.as_str();
        let path = report.map_or_else(
            || paths::of_view(cluster, ""),
            |id| paths::of_roll(cluster, id),
        );
        let status = CommitStatus {
            state,
            description: description.to_owned(),
            context: format!("windlass/{cluster}/{stack}"),
        };
        let link = context
            .public_url(&path)
            .filter(|url| reaches_web_ui(context, url));
        let (client, link) = (&self.client, link.as_deref());
        match stage {
            ReleaseStage::Superseded | ReleaseStage::Released(ReleaseOutcome::Replaced) => {
                client.cancel_status(commit, &status, link).await
            }
            _ => client.set_status(commit, &status, link).await,
        }
    }
}

/// A public proxy passes only webhooks and previews, unless it authenticates its visitors.
fn reaches_web_ui(context: &FollowContext, url: &str) -> bool {
    context.config.web_ui.is_some() || url.split('/').nth(2).is_some_and(is_near)
}
