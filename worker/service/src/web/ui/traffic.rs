//! An application's traffic. A route is a stranger's text and may hold a token that looks like a
//! word, so routes need the same sign-in as logs.

use std::collections::BTreeMap;

use axum::http::StatusCode;
use axum::response::Response;
use jiff::SignedDuration;
use serde_json::{Value, json};
use windlass_model::model::names::Label;
use windlass_report::report::traffic::{RouteSummary, SiteSummary};

use super::chart::{ChartPeriod, chart};
use super::html::encoded;
use super::layout::{self, Frame, Template};
use super::view::{PageView, missing};
use crate::traffic::{TrafficPeriod, TrafficView, sites_named, stored_traffic};

static TRAFFIC: Template = Template::new(include_str!("traffic.html"));

/// The view "Now" is read again with every event, so it draws only so many applications.
const MOST_DRAWN: usize = 20;

pub(super) fn path(view: &PageView, application: &str) -> String {
    view.known()
        .path(&format!("applications/{}/traffic", encoded(application)))
}

/// For the view "Now": each application that has a site, with its charts if it is among the first.
pub(super) async fn of_applications(view: &PageView) -> anyhow::Result<BTreeMap<String, Value>> {
    let (known, mut all) = (view.known(), BTreeMap::new());
    let Some((traffic, health)) = known
        .observation
        .traffic
        .as_ref()
        .zip(known.observation.health.as_ref())
    else {
        return Ok(all);
    };
    let mut stacks: BTreeMap<&str, Vec<&Label>> = BTreeMap::new();
    for (name, site) in health
        .facts
        .topology
        .model
        .sites
        .iter()
        .filter(|_| traffic.is_counted)
    {
        if let Some(stack) = site.stack() {
            stacks.entry(stack).or_default().push(name);
        }
    }
    for (index, (stack, sites)) in stacks.into_iter().enumerate() {
        let charts = match index < MOST_DRAWN {
            true => charts(view, traffic, &sites).await?,
            false => String::new(),
        };
        all.insert(
            stack.to_owned(),
            json!({ "path": path(view, stack), "charts_html": charts }),
        );
    }
    Ok(all)
}

async fn charts(
    view: &PageView,
    traffic: &TrafficView,
    sites: &[&Label],
) -> anyhow::Result<String> {
    let day = chart(view, traffic, sites, ChartPeriod::DAY).await?;
    Ok(day + &chart(view, traffic, sites, ChartPeriod::WEEK).await?)
}

pub(super) async fn show(view: PageView) -> Response {
    let observation = &view.known().observation;
    let model = observation
        .health
        .as_ref()
        .map(|it| &it.facts.topology.model);
    let sites = model
        .map(|model| sites_named(model, &view.name))
        .unwrap_or_default();
    let Some(traffic) = observation
        .traffic
        .as_ref()
        .filter(|it| it.is_counted && !sites.is_empty())
    else {
        return missing("No requests are counted for an application or a site of this name.");
    };
    let frame = Frame {
        title: format!("Traffic of {}", view.name),
        cluster: Some(view.known().cluster.to_string()),
        ..Frame::default()
    };
    layout::respond(StatusCode::OK, &frame, main(&view, traffic, &sites).await)
}

async fn main(view: &PageView, traffic: &TrafficView, sites: &[&Label]) -> anyhow::Result<String> {
    let now = view.known().now.timestamp();
    let day = TrafficPeriod::new(
        now - SignedDuration::from_secs(ChartPeriod::DAY.seconds),
        now,
        now,
    )?;
    let mut lists = Vec::new();
    for site in sites.iter().filter(|_| view.visitor.name.is_some()) {
        let stored = stored_traffic(&traffic.store, site, &day).await?;
        for (title, routes) in SiteSummary::new((*site).clone(), None, &stored).lists() {
            let row = |it: &RouteSummary| json!({ "route": it.route, "cells": it.figures.cells() });
            lists.push(json!({ "title": title, "site": site, "rows": Vec::from_iter(routes.iter().map(row)) }));
        }
    }
    TRAFFIC.render(&json!({
        "name": view.name,
        "root": view.known().path(""),
        "path": path(view, &view.name),
        "visitor": view.visitor,
        "charts_html": charts(view, traffic, sites).await?,
        "has_several_sites": sites.len() > 1,
        "lists": lists,
    }))
}
