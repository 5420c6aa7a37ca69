//! What every view of a cluster begins with: who asks, what is known, and which rows are wanted.

use std::sync::Arc;

use axum::extract::{FromRequestParts, Path, Query};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use jiff::{Timestamp, ZonedDateTime};
use serde::{Deserialize, Serialize};
use windlass_model::ids::ClusterName;
use windlass_report::report::escape::clean;
use windlass_report::report::message::Text;
use windlass_report::report::public::Public;
use windlass_report::report::times::moment;

use super::html::{encoded, escaped, sentence_for};
use super::layout::{self, Frame, Menu, Visitor};
use crate::overview::ClusterOverview;
use crate::overview::known::KnownCluster;
use crate::worker_state::Api;

/// Of a table; the rest is on further pages.
pub(super) const MOST_ROWS: usize = 200;
/// Characters of a search.
const LONGEST_SEARCH: usize = 100;

pub(super) struct PageView {
    pub(super) api: Arc<Api>,
    pub(super) overview: ClusterOverview,
    pub(super) visitor: Visitor,
    /// The node, roll or application in the address.
    pub(super) name: String,
    /// The tag of a built image in the address.
    pub(super) build: Option<String>,
    pub(super) search: Search,
}

#[derive(Deserialize)]
struct Address {
    cluster: String,
    #[serde(default)]
    name: String,
    build: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Search {
    q: String,
    pub(super) outcome: String,
    /// How many rows come before the first one shown.
    skip: usize,
}

/// One page of a table.
#[derive(Serialize)]
pub(super) struct Rows<T> {
    pub(super) shown: Vec<T>,
    /// The search, as it was typed.
    q: String,
    /// The address of the next page.
    next: Option<String>,
}

impl FromRequestParts<Arc<Api>> for PageView {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, api: &Arc<Api>) -> Result<Self, Response> {
        let address = Path::<Address>::from_request_parts(parts, api).await;
        let Path(address) = address.map_err(|why| why.into_response())?;
        let Some(cluster) = api.clusters.get(address.cluster.as_str()) else {
            return Err(missing("No cluster of this name is watched."));
        };
        let visitor = parts
            .extensions
            .get::<Visitor>()
            .cloned()
            .unwrap_or_default();
        let mut view = Self::read(api, cluster, visitor)
            .await
            .map_err(|why| layout::failed(&why))?;
        view.name = address.name;
        view.build = address.build;
        view.search =
            Query::try_from_uri(&parts.uri).map_or_else(|_| Search::default(), |own| own.0);
        view.search.q = view.search.q.trim().chars().take(LONGEST_SEARCH).collect();
        Ok(view)
    }
}

impl PageView {
    pub(super) async fn read(
        api: &Arc<Api>,
        cluster: &ClusterName,
        visitor: Visitor,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            api: Arc::clone(api),
            overview: visitor
                .reader()
                .sees(ClusterOverview::read(api, cluster).await?),
            visitor,
            name: String::new(),
            build: None,
            search: Search::default(),
        })
    }

    pub(super) fn known(&self) -> &KnownCluster {
        &self.overview.known
    }

    /// With its private parts only for a visitor who has signed in.
    pub(super) fn shown<T: Public>(&self, value: T) -> T {
        self.visitor.reader().sees(value)
    }

    /// The same as HTML.
    pub(super) fn sentence(&self, text: &Text) -> String {
        sentence_for(self.visitor.reader(), text)
    }

    /// `current`: the menu's entry.
    pub(super) fn respond(
        &self,
        current: &'static str,
        title: &Text,
        main: anyhow::Result<String>,
    ) -> Response {
        let known = self.known();
        let frame = Frame {
            title: self
                .shown(title.clone())
                .plain()
                .trim_end_matches('.')
                .to_owned(),
            cluster: Some(known.cluster.to_string()),
            style: None,
            visitor: self.visitor.clone(),
            menu: Some(Menu {
                current,
                needs: self.overview.alerts.firing().count(),
                refresh: known.is_busy(),
                has_more_clusters: self.api.clusters.len() > 1,
                ..menu(&known.now)
            }),
        };
        layout::respond(StatusCode::OK, &frame, main)
    }

    /// A link to the step that says what the button does; nothing for who is not signed in.
    pub(super) fn button(&self, label: &str, action: &str, of: Option<(&str, &str)>) -> String {
        if self.visitor.name.is_none() {
            return String::new();
        }
        let query = of.map_or_else(String::new, |(key, value)| {
            format!("?{key}={}", encoded(value))
        });
        let path = self.known().path(&format!("confirm/{action}{query}"));
        format!(r#"<a class="button" href="{path}">{}…</a>"#, escaped(label))
    }

    /// "`180b71e` “Add the blog” by alice", as HTML.
    pub(super) fn credited(&self, commit: &str, subject: &str) -> String {
        let known = self.known();
        let title = escaped(known.title(commit, subject));
        let by = known
            .author(commit)
            .map(|author| format!(" by <bdi>{}</bdi>", escaped(author)));
        match title.is_empty() {
            true => format!("<code>{}</code>", escaped(&digits(commit))),
            false => format!("<q>{title}</q>{}", by.unwrap_or_default()),
        }
    }

    pub(super) fn moment(&self, at: Timestamp) -> String {
        moment(at, &self.known().now)
    }

    /// In the web UI's zone, by a format of `strftime`.
    pub(super) fn time(&self, at: Timestamp, format: &str) -> String {
        let zone = self.known().now.time_zone().clone();
        at.to_zoned_datetime(zone).strftime(format).to_string()
    }
}

impl Search {
    /// Whether every word of the search is in one of the texts, which are made only if there is one.
    pub(super) fn finds(&self, texts: impl FnOnce() -> String) -> bool {
        if self.q.is_empty() {
            return true;
        }
        let texts = texts().to_lowercase();
        self.q
            .to_lowercase()
            .split_whitespace()
            .all(|word| texts.contains(word))
    }

    pub(super) fn rows<T, R>(
        &self,
        found: impl Iterator<Item = T>,
        row: impl FnMut(T) -> R,
    ) -> Rows<R> {
        let mut found = found.skip(self.skip);
        let shown = found.by_ref().take(MOST_ROWS).map(row).collect();
        let next = found.next().map(|_| {
            let (q, outcome) = (encoded(&self.q), encoded(&self.outcome));
            format!("?q={q}&outcome={outcome}&skip={}", self.skip + MOST_ROWS)
        });
        Rows {
            shown,
            q: clean(&self.q),
            next,
        }
    }
}

pub(super) fn menu(now: &ZonedDateTime) -> Menu {
    let zone = now.time_zone().iana_name();
    Menu {
        as_of: moment(now.timestamp(), now),
        zone: zone.map_or_else(|| now.strftime("UTC%:z").to_string(), str::to_owned),
        ..Menu::default()
    }
}

pub(super) fn digits(commit: &str) -> String {
    Text::commit(commit, "").plain()
}

pub(super) fn missing(words: &str) -> Response {
    let frame = Frame {
        title: "Not found".to_owned(),
        ..Frame::default()
    };
    let main = format!(r#"<h1>{}</h1><p><a href="/">Home</a></p>"#, escaped(words));
    layout::respond(StatusCode::NOT_FOUND, &frame, Ok(main))
}
