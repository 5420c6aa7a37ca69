//! Warns with a component's `offers.cautions` where a plan changes the file that one is about.

use std::collections::BTreeSet;

use windlass_model::codes::components::CAUTION;
use windlass_model::finding::Finding;
use windlass_model::release::Remarks;

use super::value::{ChangeKind, Plan};

impl Plan {
    /// Each text once, however many nodes it concerns.
    pub fn add_cautions(&mut self, remarks: &Remarks) {
        let mut due = BTreeSet::new();
        for (node, turn) in &self.turns {
            let Some(cautions) = remarks.cautions.get(node) else {
                continue;
            };
            let changes = turn.changes.iter();
            for change in changes.filter(|change| change.kind != ChangeKind::Create) {
                due.extend(cautions.get(change.path.as_str()).into_iter().flatten());
            }
        }
        let warnings = due.into_iter().map(|text| Finding::warning(CAUTION, text));
        self.findings.extend(warnings);
    }
}
