//! Keeps a component's gates as they are written, until a node is rendered.

use std::collections::BTreeMap;

use windlass_model::finding::Finding;
use windlass_model::yaml::At;

use crate::gates::{GateEntry, WrittenGate};

#[derive(Debug, Default)]
pub(crate) struct GateTemplates {
    /// By the name of the entry, such as `gates[0]`.
    pub(crate) written: BTreeMap<String, WrittenGate>,
    /// The templates that `GateEntry` has no room for.
    pub(crate) values: Vec<ValueTemplate>,
}

#[derive(Debug)]
pub(crate) struct ValueTemplate {
    /// Such as `gates[0].tcp.port`.
    pub(crate) name: String,
    pub(crate) text: At<String>,
    /// That of its gate.
    pub(crate) each: Option<At<String>>,
}

impl GateTemplates {
    /// Returns the gates with placeholders for these templates, which is enough to check their form.
    pub(super) fn add(
        &mut self,
        file: &str,
        list: &str,
        gates: Vec<WrittenGate>,
    ) -> Result<Vec<GateEntry>, Finding> {
        let mut entries = Vec::new();
        for (index, gate) in gates.into_iter().enumerate() {
            let prefix = format!("{list}[{index}]");
            let mut texts = Vec::new();
            let mut collect = |key: &str, text: &At<String>| {
                texts.push((format!("{prefix}.{key}"), text.clone()));
                Ok(None)
            };
            let entry = gate.fill(file, &mut collect)?.entry;
            for (name, text) in texts {
                let each = entry.each.clone();
                self.values.push(ValueTemplate { name, text, each });
            }
            self.written.insert(prefix, gate);
            entries.push(entry);
        }
        Ok(entries)
    }
}
