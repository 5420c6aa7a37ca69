//! What all views share: head, menu and foot, and the headers that keep a browser from loading
//! anything from elsewhere.

use std::sync::OnceLock;

use axum::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderName, StatusCode};
use axum::response::{Html, IntoResponse, Response};
use serde::Serialize;
use tera::{Context, Tera};

use crate::web::reader::HttpReader;

const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";
/// With `no-referrer` a browser would send `Origin: null` with our own forms.
pub(crate) const HEADERS: [(HeaderName, &str); 4] = [
    (CONTENT_SECURITY_POLICY, POLICY),
    (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (REFERRER_POLICY, "same-origin"),
    (CACHE_CONTROL, "private, no-store"),
];
pub(crate) const STYLE: &str = include_str!("page.css");

static LAYOUT: Template = Template::new(include_str!("layout.html"));

/// Who reads the web UI; an extension of each request that was let in.
#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct Visitor {
    /// Of someone who may press buttons.
    pub name: Option<String>,
    /// Signed in by the form, and not by a proxy.
    pub may_sign_out: bool,
    /// There is a token that the form would take.
    pub may_sign_in: bool,
}

impl Visitor {
    pub(super) fn reader(&self) -> HttpReader {
        match self.name {
            Some(_) => HttpReader::Owner,
            None => HttpReader::Anybody,
        }
    }
}

/// What stands around a view.
#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct Frame {
    pub title: String,
    pub cluster: Option<String>,
    /// The style sheet's address, where it is not `/page.css`.
    pub style: Option<&'static str>,
    pub visitor: Visitor,
    pub menu: Option<Menu>,
}

#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct Menu {
    /// The entry that the view belongs to.
    pub current: &'static str,
    /// How many things need a person.
    pub needs: usize,
    pub as_of: String,
    pub zone: String,
    /// Without scripts the page is loaded again every few seconds.
    pub refresh: bool,
    pub has_more_clusters: bool,
}

/// Parsed at its first use. Every value is escaped.
#[derive(Debug)]
pub(crate) struct Template {
    source: &'static str,
    parsed: OnceLock<Result<Tera, String>>,
}

impl Template {
    /// Tera escapes by the name's ending.
    const NAME: &str = "view.html";

    pub(crate) const fn new(source: &'static str) -> Self {
        Self {
            source,
            parsed: OnceLock::new(),
        }
    }

    pub(crate) fn render(&self, values: &impl Serialize) -> anyhow::Result<String> {
        let parsed = self.parsed.get_or_init(|| {
            let mut tera = Tera::default();
            let added = tera.add_raw_template(Self::NAME, self.source);
            added.map(|()| tera).map_err(|error| error.to_string())
        });
        let tera = parsed.as_ref().map_err(|why| anyhow::anyhow!("{why}"))?;
        Ok(tera.render(Self::NAME, &Context::from_serialize(values)?)?)
    }
}

/// A whole page around `main`, which a `Template` has rendered.
pub(crate) fn document(frame: &Frame, main: &str) -> anyhow::Result<String> {
    LAYOUT.render(&serde_json::json!({ "frame": frame, "main": main }))
}

pub(crate) fn respond(status: StatusCode, frame: &Frame, main: anyhow::Result<String>) -> Response {
    match main.and_then(|main| document(frame, &main)) {
        Ok(page) => (status, HEADERS, Html(page)).into_response(),
        Err(error) => failed(&error),
    }
}

pub(crate) fn failed(error: &anyhow::Error) -> Response {
    tracing::error!(error = format!("{error:#}"), "cannot show a page");
    let words = "The page could not be shown; the worker's log has more.\n";
    (StatusCode::INTERNAL_SERVER_ERROR, HEADERS, words).into_response()
}
