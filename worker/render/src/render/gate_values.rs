//! `gates` as templates see it, so that monitoring asks what rolls ask.

use std::sync::Arc;

use serde_json::{Value, json};
use windlass_model::gate::{Gate, Probe};
use windlass_model::ids::NodeName;

use super::values::{Named, from_json};

/// A gate or an entry of `watch`, with the file that defines it.
pub(super) struct Promise<'a> {
    pub(super) node: &'a NodeName,
    pub(super) gate: Gate,
    pub(super) is_watched: bool,
    pub(super) file: &'a str,
}

fn is_monitored(gate: &Gate) -> bool {
    // Monitoring would run the other probes in the wrong place.
    let is_in_place = gate.probe.is_network() || matches!(gate.probe, Probe::Command { .. });
    is_in_place && !gate.before
}

pub(super) fn gates(promises: &[Promise<'_>]) -> Arc<Named> {
    let lasting = promises
        .iter()
        .filter(|promise| is_monitored(&promise.gate));
    let all = lasting.map(|own| {
        let mut value = json!({
            "component": own.gate.component,
            "node": own.node,
            "label": own.gate.label,
            "watch": own.is_watched,
            "alert": !own.gate.watch.quiet,
        });
        // `{ "tcp": { "connect": … } }` becomes `kind` and `connect`.
        let probe = json!(own.gate.stored_probe());
        if let (Value::Object(value), Value::Object(probe)) = (&mut value, probe) {
            for (kind, fields) in probe {
                value.insert("kind".to_owned(), Value::from(kind));
                value.extend(fields.as_object().cloned().unwrap_or_default());
            }
        }
        (from_json(&value), Arc::from([Arc::from(own.file)]))
    });
    let (values, files) = all.unzip();
    Named::list(values, files)
}
