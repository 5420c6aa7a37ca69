//! What each node records of a run, and the step that follows from all records.

use windlass_model::ids::NodeName;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RollingPhase {
    /// The node has no turn in this run.
    Idle,
    Waiting,
    /// Its `drain` actions, then the task.
    Running,
    Rebooting,
    /// The gates are next.
    Ran,
    Undraining,
    Done,
    /// The whole run has ended.
    Closed,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollingRecord {
    pub node: NodeName,
    pub run: String,
    /// `COMPONENT.TASK`
    pub task: String,
    pub phase: RollingPhase,
    /// The node of `--node`.
    pub only: Option<NodeName>,
    /// The task's last line.
    pub result: String,
    pub failure: Option<String>,
    /// A worker or a command has renewed its lease lately.
    pub is_driven: bool,
    has_worker: bool,
    boot_id: String,
}

#[derive(Debug, PartialEq, Eq)]
pub enum RollingStep<'a> {
    Start(&'a RollingRecord),
    /// Its turn has begun.
    Continue(&'a RollingRecord),
    Fail(&'a NodeName, &'a str),
    /// The run was ended while some nodes were unreachable.
    CleanUp,
    Finish,
}

impl RollingRecord {
    /// From the output of rolling-task.sh; `None` if the node has never had a run.
    pub fn parse(node: &NodeName, output: &str) -> Option<Self> {
        let value = |key: &str| {
            let mut lines = output.lines();
            lines.find_map(|line| Some(line.strip_prefix(key)?.strip_prefix(' ')?.to_owned()))
        };
        let is_plain = |c: char| c.is_ascii_alphanumeric() || ".-".contains(c);
        Some(Self {
            node: node.clone(),
            run: value("id")?,
            // It names a file on other nodes.
            task: value("task").filter(|task| task.chars().all(is_plain))?,
            phase: match value("phase")?.as_str() {
                "idle" => RollingPhase::Idle,
                "waiting" => RollingPhase::Waiting,
                "running" => RollingPhase::Running,
                "rebooting" => RollingPhase::Rebooting,
                "ran" => RollingPhase::Ran,
                "undraining" => RollingPhase::Undraining,
                "done" => RollingPhase::Done,
                "closed" => RollingPhase::Closed,
                _ => return None,
            },
            only: value("only").and_then(|name| name.parse().ok()),
            result: value("result").unwrap_or_default(),
            failure: value("failure"),
            is_driven: value("driven").is_some(),
            has_worker: value("worker").is_some(),
            boot_id: value("boot")?,
        })
    }

    pub fn is_open(&self) -> bool {
        self.phase != RollingPhase::Closed
    }

    /// Whether the next step is known without the records of unreachable nodes.
    pub fn decides_alone(&self) -> bool {
        self.is_in_turn()
            || !self.is_open()
            || self.failure.is_some()
            || self.only.as_ref() == Some(&self.node)
    }

    fn is_in_turn(&self) -> bool {
        use RollingPhase::{Ran, Rebooting, Running, Undraining};
        matches!(self.phase, Running | Rebooting | Ran | Undraining)
    }
}

/// `records`: of one run, in the cluster's order. `own_boot_id` identifies the caller's machine.
pub fn next_step<'a>(records: &'a [RollingRecord], own_boot_id: &str) -> RollingStep<'a> {
    if let Some(record) = records.iter().find(|it| it.is_in_turn()) {
        return RollingStep::Continue(record);
    }
    let mut open = records.iter().filter(|it| it.is_open());
    if let Some((node, why)) = open.find_map(|it| Some((&it.node, it.failure.as_deref()?))) {
        return RollingStep::Fail(node, why);
    }
    if !records.iter().all(RollingRecord::is_open) {
        return RollingStep::CleanUp;
    }
    records
        .iter()
        .filter(|it| it.phase == RollingPhase::Waiting)
        .min_by_key(|it| (it.boot_id == own_boot_id, it.has_worker))
        .map_or(RollingStep::Finish, RollingStep::Start)
}
