//! Certificates for the API and for metrics, as the last check of the nodes found them.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::response::{IntoResponse as _, Response};
use windlass_model::acme::ServedStatus;
use windlass_model::acme::served::Served;
use windlass_model::ids::{ClusterName, NodeName};

use super::api::missing;
use crate::certificates::{CertificateStatus, CertificateView, StatusCache};
use crate::worker_state::Api;

pub(crate) async fn of_cluster(State(api): State<Arc<Api>>, Path(name): Path<String>) -> Response {
    let found = api.clusters.get(name.as_str());
    match found.and_then(|name| api.status_cache.get(name)) {
        Some(status) => Json(status).into_response(),
        None => missing("no cluster of this name is watched, or its nodes were not checked yet"),
    }
}

type All = BTreeMap<ClusterName, CertificateStatus>;

pub(super) fn metrics(text: &mut String, cache: &StatusCache) {
    let all = cache.all();
    of_certificates(text, &all);
    of_nodes(text, &all);
    let checked = all.iter();
    let checked =
        checked.map(|(cluster, own)| (format!("cluster=\"{cluster}\""), own.at.as_second()));
    gauge(
        text,
        "looked_timestamp_seconds",
        "When the certificates that the nodes serve were last checked.",
        checked,
    );
}

/// One metric with its labels and numbers.
fn gauge(text: &mut String, name: &str, help: &str, rows: impl Iterator<Item = (String, i64)>) {
    let name = format!("windlass_certificate_{name}");
    // Writing to a String cannot fail.
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} gauge");
    for (labels, number) in rows {
        let _ = writeln!(text, "{name}{{{labels}}} {number}");
    }
}

fn each(all: &All) -> impl Iterator<Item = (String, &CertificateView)> {
    all.iter().flat_map(|(cluster, status)| {
        let views = status.certificates.iter();
        views.map(move |view| {
            let labels = format!("cluster=\"{cluster}\",certificate=\"{}\"", view.name);
            (labels, view)
        })
    })
}

fn of_certificates(text: &mut String, all: &All) {
    let until = |view: &CertificateView| Some(view.in_use.as_ref()?.until.as_second());
    gauge(
        text,
        "expiry_timestamp_seconds",
        "When the certificate in use expires.",
        each(all).filter_map(|(labels, view)| Some((labels, until(view)?))),
    );
    let due = |view: &CertificateView| Some(view.due.as_ref()?.at.as_second());
    gauge(
        text,
        "next_order_timestamp_seconds",
        "When the certificate is ordered next.",
        each(all).filter_map(|(labels, view)| Some((labels, due(view)?))),
    );
    gauge(
        text,
        "findings",
        "Findings about the certificate: its age (WL328), nodes that are behind (WL329).",
        each(all).filter_map(|(labels, view)| Some((labels, view.findings.len().try_into().ok()?))),
    );
}

fn of_nodes(text: &mut String, all: &All) {
    let served = || {
        each(all).flat_map(|(labels, view)| {
            let of_node = move |own| (format!("{labels},node=\"{}\"", node(own)), own);
            view.served.iter().map(of_node)
        })
    };
    gauge(
        text,
        "served_expiry_timestamp_seconds",
        "When the certificate that the node serves expires.",
        served().filter_map(|(labels, own)| Some((labels, own.until?.as_second()))),
    );
    gauge(
        text,
        "behind",
        "Whether the node serves a different certificate than the one in use.",
        served().map(|(labels, own)| (labels, i64::from(own.stand == ServedStatus::Behind))),
    );
}

fn node(own: &Served) -> &NodeName {
    &own.node
}
