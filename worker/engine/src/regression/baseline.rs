//! How the cluster behaved before a roll. The plan carries it.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;

use super::comparison::Comparison;
use super::machine::MachineFacts;
use super::query::{Behaviour, ProbeAnswer, ProbeQuery};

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

    /// `None` once it is too old.
    pub fn behaviour(&self, now: Timestamp) -> Option<Behaviour> {
        (now.duration_since(self.taken) < MAX_AGE).then(|| Behaviour {
            machines: self.machines.clone(),
            answers: self.answers.iter().cloned().collect_map(),
        })
    }
}
