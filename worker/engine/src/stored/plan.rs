//! A plan stores its baseline among the labels of known gates, and its other skipped fields among
//! its sources. `windlass_model::stored` explains the pattern.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use windlass_model::stored::SourceEntries;

use crate::plan::{KnownGates, Plan};

const APPLICATION_ROLL: &str = "application-roll";
const BRANCH_HEAD: &str = "branch-head";
const POSTPONED_SOAKS: &str = "postponed-soaks";
const TRAFFIC_GATE: &str = "traffic-gate";
/// A gate's label begins with a component's name.
const BASELINE: &str = "# baseline 1: ";

impl Serialize for Plan {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut entries = SourceEntries::new(self.format);
        let postponed_soaks = Some(&self.postponed_soaks).filter(|it| !it.nodes.is_empty());
        entries.add(APPLICATION_ROLL, self.application_roll.as_ref());
        entries.add(BRANCH_HEAD, self.branch_head.as_ref());
        entries.add(POSTPONED_SOAKS, postponed_soaks);
        entries.add(TRAFFIC_GATE, self.traffic_gate.as_ref());
        let mut stored = self.clone();
        entries.insert_into(&mut stored.sources, &Vec::new());
        if let (Some(node), Some(json)) = (self.turns.keys().next(), &self.baseline) {
            let labels = stored.known.gates.entry(node.clone()).or_default();
            labels.insert(format!("{BASELINE}{json}"));
        }
        Self::serialize(&stored, serializer)
    }
}

impl<'de> Deserialize<'de> for Plan {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut plan = Self::deserialize(deserializer)?;
        let entries = SourceEntries::take_from(&mut plan.sources);
        plan.format = entries.format();
        plan.application_roll = entries.get(APPLICATION_ROLL);
        plan.branch_head = entries.get(BRANCH_HEAD);
        plan.postponed_soaks = entries.get(POSTPONED_SOAKS).unwrap_or_default();
        plan.traffic_gate = entries.get(TRAFFIC_GATE);
        plan.baseline = take_baseline(&mut plan.known);
        Ok(plan)
    }
}

fn take_baseline(known: &mut KnownGates) -> Option<String> {
    let mut labels = known.gates.values().flatten();
    let json = labels.find_map(|label| label.strip_prefix(BASELINE))?;
    let json = json.to_owned();
    known.gates.retain(|_, labels| {
        labels.retain(|label| !label.starts_with(BASELINE));
        !labels.is_empty()
    });
    Some(json)
}
