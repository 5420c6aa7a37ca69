//! How the cluster behaved before a roll. The plan carries it.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;

use super::comparison::{Comparison, SILENCE_LIMIT};
use super::machine::MachineFacts;
use super::query::{Behaviour, ProbeAnswer, ProbeQuery};
use crate::plan::Plan;

/// A roll that is resumed later must not be blamed for what else has happened since.
const MAX_AGE: SignedDuration = SignedDuration::from_mins(30);
/// From here on, a link or a node is too slow to shorten any wait.
const SLOW_RESPONSE: Duration = Duration::from_millis(600);

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RollBaseline {
    pub comparison: Comparison,
    /// Names the machine that took it. Another one has other routes, and other rights. Empty
    /// while it has only the machines' facts.
    pub vantage: String,
    taken: Timestamp,
    machines: BTreeMap<NodeName, MachineFacts>,
    answers: Vec<(ProbeQuery, ProbeAnswer)>,
    /// How long the slowest node took to report its facts, which is more than a round trip.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    response_time: Option<Duration>,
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
            response_time: None,
        }
    }

    pub fn of(plan: &Plan) -> Option<Self> {
        serde_json::from_str(plan.baseline.as_ref()?).ok()
    }

    pub fn store_in(&self, plan: &mut Plan) {
        plan.baseline = serde_json::to_string(self).ok();
    }

    /// `None` once it is too old.
    pub fn behaviour(&self, now: Timestamp) -> Option<Behaviour> {
        (now.duration_since(self.taken) < MAX_AGE).then(|| Behaviour {
            machines: self.machines.clone(),
            answers: self.answers.iter().cloned().collect_map(),
        })
    }

    pub fn set_response_time(&mut self, time: Duration) {
        self.response_time = Some(time);
    }

    /// How much silence shows before the roll that a port is closed. `None`: a probe's full limit.
    pub fn silence_limit(&self) -> Option<Duration> {
        let time = self.response_time.filter(|time| *time < SLOW_RESPONSE)?;
        Some(time + SILENCE_LIMIT)
    }

    pub fn may_have_worker(&self, node: &NodeName) -> bool {
        self.machines
            .get(node)
            .is_none_or(MachineFacts::may_have_worker)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn baseline(facts: &str) -> RollBaseline {
        let mut before = Behaviour::default();
        let facts = MachineFacts::parse(&facts.replace(',', "\n"));
        before
            .machines
            .extend("vps1".parse::<NodeName>().ok().zip(facts));
        RollBaseline::new(
            Comparison::default(),
            before,
            String::new(),
            Timestamp::UNIX_EPOCH,
        )
    }

    #[test]
    fn a_node_may_have_a_worker_unless_its_facts_rule_that_out() {
        for (facts, wanted) in [
            ("worker 192.0.2.9,address 192.0.2.1,no-worker,end", false),
            ("worker 192.0.2.1,address 192.0.2.1,no-worker,end", true),
            ("worker 192.0.2.9,address 192.0.2.1,end", true),
            ("address 192.0.2.1,no-worker,end", true),
            ("worker 192.0.2.9,no-worker", true),
        ] {
            let node = "vps1".parse().unwrap();
            assert_eq!(baseline(facts).may_have_worker(&node), wanted, "{facts}");
        }
    }

    #[test]
    fn only_a_fast_link_shortens_the_wait_for_silence() {
        let mut baseline = baseline("end");
        assert_eq!(baseline.silence_limit(), None);
        for (response, limit) in [(100, Some(500)), (500, Some(900)), (700, None)] {
            baseline.set_response_time(Duration::from_millis(response));
            assert_eq!(baseline.silence_limit(), limit.map(Duration::from_millis));
        }
    }
}
