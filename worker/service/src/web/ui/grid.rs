//! The applications, the sites with their availability, and the grid of nodes and services, in
//! the view "Now".

use std::collections::BTreeMap;

use serde_json::{Value, json};
use windlass_model::ids::NodeName;
use windlass_report::health::{
    AvailabilitySlot, GridCell, HealthState, SiteStatus, rounded_duration, value_summaries,
};
use windlass_report::report::applications::{ApplicationHealth, ApplicationState};
use windlass_report::report::escape::clean;
use windlass_report::report::message::Text;

use super::view::{MOST_ROWS, PageView};
use super::{certificates, logs, releases};
use crate::overview::headline::StateMark;
use crate::roll::application_log;
use crate::roll::observation_details::HealthSnapshot;
use crate::web::reader::HttpReader;

/// The view "Sites" has the rest.
pub(super) const MOST_SITES: usize = 12;
const MOST_NODES: usize = 6;

/// The groups of rows, each row with a cell for each of these nodes.
pub(super) fn groups(view: &PageView, nodes: &[&NodeName]) -> Vec<Value> {
    let observation = &view.known().observation;
    let Some(health) = &observation.health else {
        return Vec::new();
    };
    let is_stale = health.is_stale(&view.known().now);
    // A value's remark is a program's output, such as the name of an uploaded file.
    let mut values = health.grid.values.clone();
    if view.visitor.reader() == HttpReader::Anybody {
        let cells = values.values_mut().flat_map(BTreeMap::values_mut);
        cells.for_each(|cell| cell.note.clear());
    }
    let groups = [
        ("", &health.grid.resources),
        ("Services", &health.grid.services),
        ("Values", &values),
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

/// Empty unless the last health check is current.
pub(super) fn summaries(view: &PageView) -> Vec<Text> {
    let known = view.known();
    match &known.observation.health {
        Some(health) if known.fresh_nodes().is_some() && !health.is_stale(&known.now) => {
            value_summaries(&health.facts.watches, known.now.timestamp())
        }
        _ => Vec::new(),
    }
}

/// The worst first. Nodes on which an application is in the same state share a line.
pub(super) fn applications(view: &PageView, traffic: &BTreeMap<String, Value>) -> Vec<Value> {
    let known = view.known();
    let Some(health) = &known.observation.health else {
        return Vec::new();
    };
    let is_stale = health.is_stale(&known.now) || known.has_unchecked_rollback();
    let model = &health.facts.topology.model;
    let mut rows = Vec::from_iter(known.observation.applications.rows());
    rows.sort_by_key(|(_, row)| row.values().map(|state| state.health).min());
    let rows = rows.into_iter().take(MOST_ROWS).map(|(name, row)| {
        let mut alike = BTreeMap::new();
        for (node, state) in row.iter().filter(|(_, state)| state.words() != "-") {
            let key = (state.health, &state.version, &state.reason);
            alike
                .entry(key)
                .or_insert_with(|| (state, Vec::new()))
                .1
                .push(node.as_str());
        }
        let lines = alike.into_values().map(|(state, nodes)| {
            let state = cell(Some(&application(state)), is_stale);
            json!({ "state": state, "nodes": Text::list(nodes, MOST_NODES).plain() })
        });
        let log = application_log::sources(&health.facts, name)
            .next()
            .map(|_| logs::path(view, name));
        let code = known.observation.code.get(name);
        let code = code
            .filter(|_| !known.has_unchecked_rollback())
            .map(Text::plain);
        let releases = model.stack(name).map(|_| releases::path(view, name));
        let lines = Vec::from_iter(lines);
        json!({
            "name": name,
            "code": code,
            "lines": lines,
            "log": log,
            "releases": releases,
            "traffic": traffic.get(name),
        })
    });
    rows.collect()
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
    let Some(health) = &view.known().observation.health else {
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
    let state = if health.tracker.is_deploying(status) {
        GridCell::new(HealthState::Unknown, "deploying", "")
    } else {
        GridCell::new(status.state, status.word(), &status.reason().plain())
    };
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
        HealthState::Down => format!("down for {}", rounded_duration(slot.down.into())),
        HealthState::Degraded => format!("degraded for {}", rounded_duration(slot.degraded.into())),
        HealthState::Up => "up".to_owned(),
        HealthState::Unknown => "not checked".to_owned(),
    }
}
