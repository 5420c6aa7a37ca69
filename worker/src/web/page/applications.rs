//! The table of applications in the view "Now".

use serde_json::{Value, json};
use windlass_core::ids::NodeName;
use windlass_core::report::applications::{ApplicationHealth, ApplicationState};

use crate::overview::headline::StateMark;
use crate::overview::known::KnownCluster;

const MOST_ROWS: usize = 200;

/// `columns` and `rows`; both are empty without applications.
pub(super) fn table(known: &KnownCluster) -> Value {
    let table = &known.details.applications;
    let order = known.nodes().map(|survey| survey.facts.order.as_slice());
    let columns = table.columns(order.unwrap_or_default());
    let mut rows = Vec::from_iter(table.rows());
    if rows.len() > MOST_ROWS {
        rows.sort_by_key(|(_, row)| row.values().map(|state| state.health).min());
        rows.truncate(MOST_ROWS);
    }
    let rows = rows.into_iter().map(|(name, row)| {
        let cells = columns.iter().map(|node| cell(node, row.get(*node)));
        json!({ "name": name, "cells": Vec::from_iter(cells) })
    });
    json!({ "columns": columns, "rows": Vec::from_iter(rows) })
}

/// Changes when the table gets other rows or columns, which a live view cannot add in place.
pub(super) fn shape(known: &KnownCluster) -> String {
    let table = &known.details.applications;
    match known.nodes().filter(|_| !table.is_empty()) {
        Some(survey) => {
            let columns = table.columns(&survey.facts.order).len();
            format!(" {}x{columns}", table.rows().len())
        }
        None => String::new(),
    }
}

fn cell(node: &NodeName, state: Option<&ApplicationState>) -> Value {
    let mark = state.map(|state| match state.health {
        ApplicationHealth::Healthy => StateMark::Ok,
        ApplicationHealth::Unhealthy => StateMark::Warn,
        _ => StateMark::Wait,
    });
    json!({
        "node": node,
        "mark": mark.map(|mark| mark.class()),
        "words": state.map(ApplicationState::words),
        "reason": state.and_then(|state| state.reason.as_deref()),
    })
}
