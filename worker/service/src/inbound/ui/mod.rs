//! The way into the web UI, and what can be changed there. Its views are in `web/ui`.

pub(super) mod access;
mod confirm;
mod deed;
mod guard;
mod origin;
mod proposal;
mod session;
mod sign_in;

use std::sync::Arc;

use axum::http::header::CONTENT_TYPE;
use axum::routing::get;
use axum::{Router, middleware};

use crate::web::ui::{self, layout};
use crate::worker_state::Api;
use access::WebUiAccess;
use guard::Guard;

pub(super) fn router(api: Arc<Api>, access: WebUiAccess) -> Router {
    let access = Arc::new(access);
    let guard = Arc::new(Guard::new(Arc::clone(&access)));
    let css = [(CONTENT_TYPE, "text/css; charset=utf-8")];
    ui::router(Arc::clone(&api))
        .merge(confirm::router(api))
        .route_layer(middleware::from_fn_with_state(guard, guard::admit))
        .merge(sign_in::router(access))
        .route("/page.css", get((css, layout::HEADERS, layout::STYLE)))
}

#[cfg(test)]
mod renew_tests;
#[cfg(test)]
mod tests;
