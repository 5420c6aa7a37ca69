//! `GET /.well-known/acme-challenge/<token>`: the answers to HTTP-01 challenges, which certificate
//! authorities request through the edge nodes.

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;

use crate::http01_tokens::Http01Tokens;

/// Answers challenges and nothing else.
pub(crate) fn router(challenges: Http01Tokens) -> Router {
    Router::new()
        .route("/.well-known/acme-challenge/{token}", get(serve_token))
        .with_state(challenges)
}

async fn serve_token(
    State(challenges): State<Http01Tokens>,
    Path(token): Path<String>,
) -> Response {
    match challenges.key_authorization(&token) {
        Some(answer) => {
            ([(header::CONTENT_TYPE, "application/octet-stream")], answer).into_response()
        }
        None => (StatusCode::NOT_FOUND, "no such challenge\n").into_response(),
    }
}
