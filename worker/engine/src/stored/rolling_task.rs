//! A node's state has the running rolling task as a membership reply, under the name that is
//! reserved for tasks.

use windlass_model::stored::TASKS_COMPONENT;

use crate::observed::{NodeState, Observed, StateReply};

pub trait RollingTaskView {
    /// The rolling task that is under way in the cluster, as `COMPONENT.TASK`.
    fn rolling_task(&self) -> Option<&str>;
}

impl RollingTaskView for NodeState {
    fn rolling_task(&self) -> Option<&str> {
        let reply = self.components.get(TASKS_COMPONENT)?.reply.as_ref()?;
        reply.said.as_deref().ok()
    }
}

impl RollingTaskView for Observed {
    fn rolling_task(&self) -> Option<&str> {
        self.states().find_map(NodeState::rolling_task)
    }
}

pub fn set_rolling_task(state: &mut NodeState, task: &str) {
    if let Ok(name) = TASKS_COMPONENT.parse() {
        state.components.entry(name).or_default().reply = Some(StateReply {
            said: Ok(task.to_owned()),
            runs: true,
            by_hand: false,
            busy: false,
            awaits_turn: false,
        });
    }
}
