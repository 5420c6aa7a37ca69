//! Finds the verdict from differences, a plan and changed commands.

use std::collections::{BTreeMap, BTreeSet};

use windlass_engine::plan::Plan;
use windlass_model::ids::NodeName;

use super::Verdict;
use crate::report::commands::CommandDiff;
use crate::report::diff::FileDiff;

impl Verdict {
    /// From the nodes' differences; nodes without one may be missing.
    pub fn of_nodes(diffs: &BTreeMap<NodeName, Vec<FileDiff>>, of: usize) -> Self {
        let nodes = diffs.values().filter(|files| !files.is_empty()).count();
        let files = diffs.values().map(Vec::len).sum();
        match nodes {
            0 => Self::NoChange,
            _ => Self::WouldChange { nodes, of, files },
        }
    }

    /// From a plan without errors.
    pub fn of_plan(plan: &Plan) -> Self {
        // A turn without a file installs packages.
        if plan.turns.is_empty() {
            return Self::NoChange;
        }
        Self::WouldChange {
            nodes: plan.turns.len(),
            of: plan.turns.len() + plan.unchanged.len() + plan.skipped.len(),
            files: plan.turns.values().map(|turn| turn.changes.len()).sum(),
        }
    }

    /// Merging changes something where it changes what the nodes run, though no file does.
    #[must_use]
    pub fn with(self, commands: &[CommandDiff], of: usize) -> Self {
        match self {
            Self::NoChange if !commands.is_empty() => Self::WouldChange {
                nodes: on(commands.iter()),
                of,
                files: 0,
            },
            verdict => verdict,
        }
    }
}

/// On how many nodes.
fn on<'a>(commands: impl Iterator<Item = &'a CommandDiff>) -> usize {
    let nodes: BTreeSet<&NodeName> = commands.flat_map(|change| &change.nodes).collect();
    nodes.len()
}

/// "1 file", "2 files".
pub fn counted(count: usize, what: &str) -> String {
    let end = if count == 1 { "" } else { "s" };
    format!("{count} {what}{end}")
}
