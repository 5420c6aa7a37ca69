//! The addresses of the views.

use std::sync::Arc;

use axum::Router;
use axum::routing::get;

use super::{
    certificates, difference, history, live, logs, node, now, releases, roll, sites, traffic,
    waiting,
};
use crate::worker_state::Api;

/// Each request needs a `Visitor` among its extensions.
pub(crate) fn router(api: Arc<Api>) -> Router {
    Router::new()
        .route("/", get(now::start))
        .route("/live", get(live::stream))
        .route("/page.js", get(live::script))
        .route("/clusters/{cluster}", get(now::show))
        .route("/clusters/{cluster}/waiting", get(waiting::show))
        .route("/clusters/{cluster}/history", get(history::show))
        .route("/clusters/{cluster}/difference", get(difference::show))
        .route("/clusters/{cluster}/sites", get(sites::show))
        .route("/clusters/{cluster}/certificates", get(certificates::show))
        .route("/clusters/{cluster}/nodes/{name}", get(node::show))
        .route("/clusters/{cluster}/reports/{name}", get(roll::show))
        .route("/clusters/{cluster}/rolls/{name}", get(roll::show))
        .route(
            "/clusters/{cluster}/applications/{name}/logs",
            get(logs::show),
        )
        .route(
            "/clusters/{cluster}/applications/{name}/releases",
            get(releases::show),
        )
        .route(
            "/clusters/{cluster}/applications/{name}/traffic",
            get(traffic::show),
        )
        .route(
            "/clusters/{cluster}/applications/{name}/builds/{build}",
            get(logs::show),
        )
        .with_state(api)
}
