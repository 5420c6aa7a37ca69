//! The options of `windlass app add --follow`.

use anyhow::Result;
use windlass_model::secrets::SecretText;
use windlass_operations::app::AppFollow;

#[derive(Debug, clap::Args)]
pub(super) struct AppFollowArgs {
    /// Let the worker release each new commit of the branch, or digest of the tag; see `windlass help push-to-deploy`.
    #[arg(long)]
    follow: bool,
    /// Give the worker an access token for the repository, from FOLLOW_TOKEN or a prompt.
    #[arg(long, requires = "follow")]
    follow_token: bool,
    /// The software of a self-hosted forge, for commit statuses and the webhook.
    #[arg(long, requires = "follow", value_name = "KIND", value_parser = ["github", "gitlab", "gitea", "forgejo"])]
    forge: Option<String>,
    /// Release a commit only after its CI has passed.
    #[arg(long, requires = "follow")]
    wait_for_ci: bool,
}

impl AppFollowArgs {
    pub(super) fn read(
        self,
        secret: impl FnOnce(&str) -> Result<SecretText>,
    ) -> Result<Option<AppFollow>> {
        let token = self
            .follow_token
            .then(|| secret("FOLLOW_TOKEN"))
            .transpose()?;
        Ok(self.follow.then_some(AppFollow {
            token,
            forge: self.forge,
            wait_for_ci: self.wait_for_ci,
        }))
    }
}
