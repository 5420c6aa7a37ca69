//! The routes of the worker's HTTP server: webhooks, health, metrics, the API, the web UI and
//! HTTP-01 challenges. Everything but the webhooks, the API's commands and the web UI's buttons
//! only reads.

use std::sync::Arc;

use axum::routing::{get, post};
use axum::{Router, middleware};
use windlass_report::preview::ForgeKind;

use super::acme_challenge;
use super::commands::{self, CommandApi};
use super::forge_webhooks::{self, ForgeHook};
use super::git_hook::{self, Hook};
use super::ui::{self, access::WebUiAccess};
use crate::config::WebUiConfig;
use crate::http01_tokens::Http01Tokens;
use crate::web::api;
use crate::web::{certificates, metrics, previews, summary};
use crate::worker_state::Api;

/// `proxy` may name who reads the web UI.
pub(crate) fn router(
    proxy: Option<WebUiConfig>,
    api: Arc<Api>,
    commands: Arc<CommandApi>,
    hooks: Option<Hooks>,
    challenges: Http01Tokens,
) -> Router {
    let token = commands.token().cloned();
    let web_ui = ui::router(Arc::clone(&api), WebUiAccess { token, proxy });
    let previews = previews::router(api.store.clone());
    let reading = Router::new()
        .route("/healthz", get(api::healthz))
        .route("/readyz", get(api::readyz))
        .route("/metrics", get(metrics::metrics))
        .route("/api/v1/clusters", get(api::clusters))
        .route("/api/v1/clusters/{cluster}", get(api::cluster))
        .route(
            "/api/v1/clusters/{cluster}/certificates",
            get(certificates::of_cluster),
        )
        .route("/api/v1/summary", get(summary::summary))
        .route("/api/v1/rolls", get(api::rolls))
        .route("/api/v1/rolls/{id}", get(api::roll))
        .route("/api/v1/events", get(api::events))
        .route("/api/v1/events/{id}", get(api::event))
        .route_layer(middleware::from_fn_with_state(
            Arc::clone(&commands),
            commands::identify_reader,
        ))
        .with_state(api)
        .merge(commands::router(commands))
        .merge(web_ui)
        .merge(previews)
        .merge(acme_challenge::router(challenges));
    match hooks {
        Some(hooks) => reading.merge(posts(hooks)),
        None => reading,
    }
}

/// The webhooks of bare repositories and of forges.
pub(crate) struct Hooks {
    pub git: Arc<Hook>,
    pub forges: Arc<forge_webhooks::WebhookContext>,
}

fn posts(hooks: Hooks) -> Router {
    let git = Router::new().route("/hooks/git", post(git_hook::git));
    ForgeKind::ALL
        .into_iter()
        .fold(git.with_state(hooks.git), |router, sender| {
            let hook = Arc::new(ForgeHook::new(sender, Arc::clone(&hooks.forges)));
            let route = Router::new().route(sender.path(), post(forge_webhooks::receive));
            router.merge(route.with_state(hook))
        })
}
