//! A query with the rule that judges its answers, and the turns in which it is made.

use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;

use super::query::ProbeQuery;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ExpectedBehaviour<R> {
    pub(super) query: ProbeQuery,
    pub(super) rule: R,
    /// It counts once these nodes have had their turns.
    pub(super) needs: Vec<NodeName>,
    /// Further nodes whose turns can change the answer.
    pub(super) affected_by: Vec<NodeName>,
}

impl<R> ExpectedBehaviour<R> {
    pub(super) fn nodes(&self) -> impl Iterator<Item = &NodeName> {
        let others = self.needs.iter().chain(&self.affected_by);
        others.chain([&self.query.node])
    }
}
