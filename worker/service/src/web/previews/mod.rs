//! `GET /previews/{id}`: the full preview, rendered by the worker and readable without JavaScript.
//! Everyone who has the address can read it, so its id cannot be guessed. The template escapes what
//! comes from a pull request, and the policy below lets the browser load our style sheet and
//! nothing else.

mod turns;
mod view;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderName, StatusCode};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use windlass_adapters::store::Store;
use windlass_report::preview::Preview;
use windlass_report::report::public::Public as _;

use super::ui::layout::{Frame, STYLE, Template, document};
use view::PreviewPage;

static VIEW: Template = Template::new(include_str!("preview.html"));

const POLICY: &str = "default-src 'none'; style-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
const HEADERS: [(HeaderName, &str); 5] = [
    (CONTENT_SECURITY_POLICY, POLICY),
    (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (REFERRER_POLICY, "no-referrer"),
    (CACHE_CONTROL, "private, no-store"),
    (HeaderName::from_static("x-robots-tag"), "noindex"),
];

pub fn router(store: Store) -> Router {
    Router::new()
        .route("/previews/style.css", get(style))
        .route("/previews/{id}", get(page))
        .with_state(store)
}

async fn style() -> Response {
    ([(CONTENT_TYPE, "text/css; charset=utf-8")], HEADERS, STYLE).into_response()
}

async fn page(State(store): State<Store>, Path(id): Path<String>) -> Response {
    let answer = match store.preview(&id).await {
        Ok(Some(preview)) => html(&preview.public()),
        Ok(None) => {
            let gone = "There is no such preview, or it was too old to be kept.\n";
            return (StatusCode::NOT_FOUND, HEADERS, gone).into_response();
        }
        Err(error) => Err(error.into()),
    };
    match answer {
        Ok(page) => (HEADERS, Html(page)).into_response(),
        Err(error) => {
            tracing::error!(%error, "cannot show a preview");
            let failed = "The preview could not be shown; the worker's log has more.\n";
            (StatusCode::INTERNAL_SERVER_ERROR, HEADERS, failed).into_response()
        }
    }
}

/// Without a menu: the address of a preview leads nowhere else.
fn html(preview: &Preview) -> anyhow::Result<String> {
    let view = PreviewPage::from_preview(preview);
    let frame = Frame {
        title: view.title.clone(),
        cluster: Some(preview.cluster.to_string()),
        // Beside the page, because a proxy may pass nothing but previews.
        style: Some("style.css"),
        ..Frame::default()
    };
    document(&frame, &VIEW.render(&view)?)
}

#[cfg(test)]
mod tests;
