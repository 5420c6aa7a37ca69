//! A component's gates before any node is rendered, and the templates in their values.

use std::collections::BTreeMap;

use windlass_model::finding::Finding;
use windlass_model::yaml::At;

use super::format::Component;
use crate::gates::{GateEntry, WatchEntry, WrittenGate};

#[derive(Debug, Default)]
pub(crate) struct GateTemplates {
    /// By the name of the entry, such as `gates[0]`.
    pub(crate) written: BTreeMap<String, WrittenGate>,
    /// The templates whose results are read as ports, durations and the like.
    pub(crate) values: Vec<ValueTemplate>,
    before: Vec<GateEntry>,
    gates: Vec<GateEntry>,
    watch: Vec<GateEntry>,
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
    pub(super) fn of(file: &str, component: &Component) -> Result<Self, Finding> {
        let watch = component.watch.iter().map(WatchEntry::gate).collect();
        let mut all = Self::default();
        all.before = all.add(file, "before", component.before.clone())?;
        all.gates = all.add(file, "gates", component.gates.clone())?;
        all.watch = all.add(file, "watch", watch)?;
        Ok(all)
    }

    /// The lists of gates, with their keys. Placeholders stand for `values`, which is enough to
    /// check a gate's form.
    pub(crate) fn lists(&self) -> [(&'static str, &[GateEntry]); 3] {
        [
            ("before", &self.before),
            ("gates", &self.gates),
            ("watch", &self.watch),
        ]
    }

    fn add(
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
