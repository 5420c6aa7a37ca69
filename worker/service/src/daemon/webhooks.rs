//! Builds the webhooks and the API's commands from `worker.yaml`: which hook wakes which cluster,
//! and which token may change something.

use std::sync::Arc;

use windlass_model::collect::CollectMap as _;

use crate::config::{Config, HookConfig};
use crate::inbound::commands::CommandApi;
use crate::inbound::forge_webhooks::{Watch, WebhookContext};
use crate::inbound::git_hook::Hook;
use crate::inbound::server::Hooks;
use crate::inbound::signature::WebhookSecrets;
use crate::worker_state::Api;

pub(super) fn build_webhooks(config: &Config, hook: &HookConfig, api: &Api) -> Hooks {
    let queue = &api.queue;
    let secrets = WebhookSecrets::new(hook.secret_files.clone());
    let clusters = config.clusters.iter();
    let watched = clusters
        .clone()
        .map(|c| (c.name.clone(), c.repository.branch.clone()));
    let git = Hook::new(queue.clone(), secrets.clone(), watched.collect_map());
    let watched = clusters.map(|cluster| Watch {
        cluster: cluster.name.clone(),
        branch: cluster.repository.branch.clone(),
        url: cluster.repository.url.value.clone(),
        project: cluster
            .forge
            .as_ref()
            .map(|forge| forge.project.value.clone()),
    });
    Hooks {
        git: Arc::new(git),
        forges: Arc::new(
            WebhookContext::new(queue.clone(), secrets, watched.collect())
                .noting_in(&config.state)
                .announcing(api.live.pushes.clone()),
        ),
    }
}

pub(super) fn commands(config: &Config, api: &Api) -> Arc<CommandApi> {
    let file = config.api.as_ref().map(|api| api.value.token_file.clone());
    let token = file.map(|file| WebhookSecrets::new(vec![file]));
    Arc::new(CommandApi::new(
        api.queue.clone(),
        api.clusters.clone(),
        token,
    ))
}
