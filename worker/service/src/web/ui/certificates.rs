//! The view "Certificates": when each ends, which nodes serve it, and its next order.

use axum::response::Response;
use serde_json::{Value, json};
use windlass_model::acme::served::time_left;
use windlass_report::report::alert::AlertKind;
use windlass_report::report::escape::clean;
use windlass_report::report::message::{Level, Text};
use windlass_report::report::status;

use super::html::sentence;
use super::layout::Template;
use super::top::{self, Top};
use super::view::PageView;
use crate::certificates::text::{ends, next_order, served};
use crate::certificates::{CertificateStatus, CertificateView, summary};
use crate::overview::headline::StateMark;

static CERTIFICATES: Template = Template::new(include_str!("certificates.html"));

/// Of a certificate's names; the rest is counted.
const MOST_NAMES: usize = 3;
/// Characters of what an authority said.
const LONGEST_FAILURE: usize = 300;

pub(super) async fn show(view: PageView) -> Response {
    let main = match &view.known().certificates {
        Some(status) => main(&view, status),
        None => Top::plain(StateMark::Wait, &"No certificate is known yet".into()).render(),
    };
    view.respond("certificates", &"Certificates".into(), main)
}

/// The class of its mark, which a well one does not have, and the time that it has left.
pub(super) fn left(view: &PageView, own: &CertificateView) -> (&'static str, String) {
    let mark = if own.findings.is_empty() {
        ""
    } else {
        StateMark::Warn.class()
    };
    let left = ends(own).map(|until| time_left(until, view.known().now.timestamp()));
    (mark, left.unwrap_or_else(|| "none yet".to_owned()))
}

pub(super) fn first_to_end(view: &PageView) -> Option<String> {
    let all = view
        .known()
        .certificates
        .iter()
        .flat_map(|own| &own.certificates);
    let (until, name) = all.filter_map(|own| Some((ends(own)?, &own.name))).min()?;
    Some(sentence(&status::first_to_end(
        name.as_str(),
        until,
        &view.known().now,
    )))
}

fn main(view: &PageView, status: &CertificateStatus) -> anyhow::Result<String> {
    let open = view.overview.alerts.open.iter();
    let alerts: Vec<_> = open
        .filter(|alert| alert.key.kind == AlertKind::Certificate)
        .collect();
    let mut top = match alerts.first() {
        Some(alert) => Top::of_alert(view, alert),
        None => {
            let mut message = summary(&status.certificates, &view.known().now);
            message.steps.clear();
            let is_fine = message.level == Level::Fine;
            Top::new(
                view,
                if is_fine {
                    StateMark::Ok
                } else {
                    StateMark::Warn
                },
                &message,
            )
        }
    };
    let in_use = status.certificates.iter().flat_map(|own| &own.in_use);
    let renewed = in_use.map(|own| own.from).max();
    top.shape = format!(
        "{} {} {renewed:?}",
        top::shape(alerts.iter().copied()),
        status.certificates.len()
    );
    let mut all: Vec<_> = status.certificates.iter().collect();
    all.sort_by_key(|own| (own.findings.is_empty(), ends(own)));
    let found = all.into_iter();
    let found = found.filter(|own| {
        view.search
            .finds(|| format!("{} {}", own.name, own.names.join(" ")))
    });
    CERTIFICATES.render(&json!({
        "top_html": top.render()?,
        "others_html": top::articles(view, alerts.get(1..).unwrap_or_default())?,
        "has_any": !status.certificates.is_empty(),
        "rows": view.search.rows(found, |own| row(view, own)),
        "asked": view.moment(status.at),
    }))
}

fn row(view: &PageView, own: &CertificateView) -> Value {
    let (mark, left) = left(view, own);
    let failure = own.failure.as_ref().map(|failed| {
        let why: String = failed.why.chars().take(LONGEST_FAILURE).collect();
        let cluster = &view.known().cluster;
        let times = match view.api.status_cache.failures(cluster, &own.name) {
            Some(times @ 2..) => format!(" {times} times,"),
            _ => String::new(),
        };
        clean(&format!(
            "failed{times} last: {}, {why}",
            view.moment(failed.at)
        ))
    });
    let renew = view.button("Renew", "renew", Some(("certificate", own.name.as_str())));
    json!({
        "name": own.name,
        "names": Text::list(&own.names, MOST_NAMES).plain(),
        "mark": mark,
        "left": left,
        "until": ends(own).map(|until| view.moment(until)),
        "served": served(&own.served),
        "next": own.order.clone().unwrap_or_else(|| next_order(own, &view.known().now)),
        "failure": failure,
        "renew_html": own.due.as_ref().map(|_| renew),
    })
}
