//! The grid of nodes and services, and the sites with their availability, in the view "Now".

use std::collections::BTreeMap;

use serde_json::{Value, json};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;
use windlass_report::health::{AvailabilitySlot, GridCell, GridRow, HealthState, SiteStatus};
use windlass_report::report::applications::{ApplicationHealth, ApplicationState};
use windlass_report::report::escape::clean;

use super::certificates;
use super::view::{MOST_ROWS, PageView};
use crate::overview::headline::StateMark;
use crate::roll::survey_details::HealthSnapshot;

/// The view "Sites" has the rest.
pub(super) const MOST_SITES: usize = 12;

/// The groups of rows, each row with a cell for each of these nodes.
pub(super) fn groups(view: &PageView, nodes: &[&NodeName]) -> Vec<Value> {
    let details = &view.known().details;
    let Some(health) = &details.health else {
        return Vec::new();
    };
    let applications = details.applications.rows().iter().map(|(name, row)| {
        let cells = row
            .iter()
            .map(|(node, state)| (node.clone(), application(state)));
        (name.clone(), cells.collect_map())
    });
    let applications: BTreeMap<String, GridRow> = applications.collect_map();
    let is_stale = health.is_stale(&view.known().now);
    let groups = [
        ("", &health.grid.resources),
        ("Services", &health.grid.services),
        ("Applications", &applications),
        ("Values", &health.grid.values),
    ];
    let groups = groups
        .into_iter()
        .filter(|(_, rows)| !rows.is_empty())
        .map(|(title, rows)| {
            let mut rows = Vec::from_iter(rows);
            if rows.len() > MOST_ROWS {
                rows.sort_by_key(|(_, row)| row.values().map(|cell| cell.state).min());
            }
            let rows = rows.into_iter().take(MOST_ROWS).map(|(name, row)| {
                let cells = nodes.iter().map(|node| cell(row.get(*node), is_stale));
                json!({ "name": name, "cells": Vec::from_iter(cells) })
            });
            json!({ "title": title, "rows": Vec::from_iter(rows) })
        });
    groups.collect()
}

fn application(application: &ApplicationState) -> GridCell {
    let state = match application.health {
        ApplicationHealth::Healthy => HealthState::Up,
        ApplicationHealth::Unhealthy => HealthState::Degraded,
        _ => HealthState::Unknown,
    };
    GridCell::new(
        state,
        &application.words(),
        application.reason.as_deref().unwrap_or_default(),
    )
}

fn cell(cell: Option<&GridCell>, is_stale: bool) -> Value {
    let unknown = GridCell::plain(HealthState::Unknown);
    match cell.map(|cell| if is_stale { &unknown } else { cell }) {
        Some(GridCell { state, text, note }) => {
            json!({ "mark": StateMark::of_health(*state).class(), "text": text, "note": note })
        }
        None => json!({ "mark": "" }),
    }
}

/// The worst first.
pub(super) fn sites(view: &PageView) -> Vec<Value> {
    let Some(health) = &view.known().details.health else {
        return Vec::new();
    };
    let mut sites = Vec::from_iter(&health.facts.sites);
    sites.sort_by_key(|status| status.state);
    sites
        .into_iter()
        .take(MOST_SITES)
        .map(|status| site(view, health, status))
        .collect()
}

fn site(view: &PageView, health: &HealthSnapshot, status: &SiteStatus) -> Value {
    let known = view.known();
    let state = GridCell::new(status.state, status.state.word(), &status.reason().plain());
    let strip = health
        .availability
        .strip(&status.name, known.now.timestamp());
    let strip = strip.into_iter().map(|(start, slot)| {
        json!({ "state": slot.worst().word(), "title": format!("{}: {}", view.moment(start), words(slot)) })
    });
    let certificate = known
        .certificates
        .iter()
        .flat_map(|all| &all.certificates)
        .find(|certificate| {
            status
                .site
                .iter()
                .any(|name| certificate.sites.contains(name))
        })
        .map(|certificate| certificates::left(view, certificate));
    let percent = health.availability.percent_up(&status.name);
    json!({
        "name": clean(&status.name),
        "state": cell(Some(&state), health.is_stale(&known.now)),
        "strip": Vec::from_iter(strip),
        "share": percent.map_or_else(|| "not checked".to_owned(), |it| format!("fully up {it}% of the checked time")),
        "certificate": certificate.map(|(mark, left)| json!({ "mark": mark, "left": left })),
    })
}

fn words(slot: AvailabilitySlot) -> String {
    match slot.worst() {
        HealthState::Down => format!("down for {} min", slot.down.div_ceil(60)),
        HealthState::Degraded => format!("degraded for {} min", slot.degraded.div_ceil(60)),
        HealthState::Up => "up".to_owned(),
        HealthState::Unknown => "not checked".to_owned(),
    }
}
