//! Keeps the baseline in the plan, so that it reaches the journal and every worker. `Plan` cannot
//! get a new field, so it is stored among the labels of known gates, where older workers pass it on.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;

use super::comparison::Comparison;
use super::machine::MachineFacts;
use super::query::{Behaviour, ProbeAnswer, ProbeQuery};
use crate::plan::Plan;

/// A gate's label begins with a component's name.
const MARK: &str = "# baseline 1: ";
/// A roll that is resumed later must not be blamed for what else has happened since.
const MAX_AGE: SignedDuration = SignedDuration::from_mins(30);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RollBaseline {
    pub comparison: Comparison,
    /// Names the machine that took it. Another one has other routes, and other rights. Empty
    /// while it has only the machines' facts.
    pub vantage: String,
    taken: Timestamp,
    machines: BTreeMap<NodeName, MachineFacts>,
    answers: Vec<(ProbeQuery, ProbeAnswer)>,
}

impl RollBaseline {
    pub fn new(
        comparison: Comparison,
        before: Behaviour,
        vantage: String,
        taken: Timestamp,
    ) -> Self {
        Self {
            comparison,
            vantage,
            taken,
            machines: before.machines,
            answers: before.answers.into_iter().collect(),
        }
    }

    pub fn store_in(&self, plan: &mut Plan) {
        if let (Some(node), Ok(json)) = (plan.turns.keys().next(), serde_json::to_string(self)) {
            let labels = plan.known.gates.entry(node.clone()).or_default();
            labels.retain(|label| !label.starts_with(MARK));
            labels.insert(format!("{MARK}{json}"));
        }
    }

    pub fn of(plan: &Plan) -> Option<Self> {
        let mut labels = plan.known.gates.values().flatten();
        serde_json::from_str(labels.find_map(|label| label.strip_prefix(MARK))?).ok()
    }

    /// `None` once it is too old.
    pub fn behaviour(&self, now: Timestamp) -> Option<Behaviour> {
        (now.duration_since(self.taken) < MAX_AGE).then(|| Behaviour {
            machines: self.machines.clone(),
            answers: self.answers.iter().cloned().collect(),
        })
    }
}
