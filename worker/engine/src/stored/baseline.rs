//! A plan stores the regression baseline among the labels of known gates. So it reaches the journal
//! and every worker, and older workers pass it on.

use crate::plan::Plan;
use crate::regression::RollBaseline;

/// A gate's label begins with a component's name.
const MARK: &str = "# baseline 1: ";

impl RollBaseline {
    pub fn of(plan: &Plan) -> Option<Self> {
        let mut labels = plan.known.gates.values().flatten();
        serde_json::from_str(labels.find_map(|label| label.strip_prefix(MARK))?).ok()
    }

    pub fn store_in(&self, plan: &mut Plan) {
        if let (Some(node), Ok(json)) = (plan.turns.keys().next(), serde_json::to_string(self)) {
            let labels = plan.known.gates.entry(node.clone()).or_default();
            labels.retain(|label| !label.starts_with(MARK));
            labels.insert(format!("{MARK}{json}"));
        }
    }
}
