//! Takes turns back because a person asked for it, at the command line or in the web UI. A node
//! that fails does not keep the next ones from going back, unless it is a member that does not come
//! in.

use std::collections::{BTreeMap, BTreeSet};

use windlass_adapters::ports::{Fence, NodeError, NodeWriter};
use windlass_engine::members::AnswerWord;
use windlass_engine::observed::{Observed, TurnRecord};
use windlass_engine::outcome::{Outcome, StuckNode};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::reason::{BY_A_PERSON, StuckReason};

use super::observe;

/// Nodes, each with its components that have members.
type Members = BTreeMap<NodeName, BTreeSet<ComponentName>>;

/// A rollback under way.
pub struct TakeBack<'a, N> {
    pub nodes: &'a N,
    pub fence: Fence,
    pub members: Members,
    pub done: Vec<NodeName>,
    pub stuck: Vec<StuckNode>,
}

/// The nodes to ask before each one goes back. Who names the nodes has decided, so none is asked.
pub fn members(observed: &Observed, wanted: &BTreeSet<NodeName>) -> Members {
    let nodes = observed.nodes.keys().filter(|_| wanted.is_empty());
    let members = nodes.filter_map(|node| {
        // An unreachable node may be a member of anything.
        let states = observed
            .state(node)
            .map_or_else(|| observed.states().collect(), |state| vec![state]);
        let held = states
            .into_iter()
            .flat_map(|state| &state.current)
            .flat_map(|release| &release.components);
        let systems = held.filter(|own| own.members.is_some());
        let systems: BTreeSet<_> = systems.map(|own| own.name.clone()).collect();
        (!systems.is_empty()).then(|| (node.clone(), systems))
    });
    members.collect_map()
}

impl<N: NodeWriter> TakeBack<'_, N> {
    /// Returns whether the node went back.
    pub async fn turn(&mut self, node: &NodeName, turn: &TurnRecord) -> bool {
        if let Some(other) = absent_fellow(self.nodes, &self.members, node).await
            && !spares_members(self.nodes, &self.members, node, turn).await
        {
            let mend =
                format!("bring {other} up, or take the risk with `windlass rollback {node}`");
            self.keeps(
                node,
                StuckReason::KeptForMembers(other.as_str()).to_string(),
                mend,
            );
            return false;
        }
        let (nodes, token) = (self.nodes, &turn.token);
        if let Err(error) = nodes.rollback(&self.fence, token, node, BY_A_PERSON).await {
            let mend = format!("fix that on {node}, then run `windlass rollback {node}` again");
            self.keeps(node, reason(&error), mend);
            return false;
        }
        self.done.push(node.clone());
        true
    }

    /// For a node whose turn stays, because the person stopped the rollback.
    pub fn leave(&mut self, node: &NodeName) {
        let why = StuckReason::Interrupted.to_string();
        self.keeps(node, why, format!("run `windlass rollback {node}` again"));
    }

    pub async fn outcome(self) -> Outcome {
        if self.stuck.is_empty() {
            let deferred = observe::deferred_rollbacks(self.nodes, &self.done, |_, _| true).await;
            return Outcome::TakenBack {
                nodes: self.done,
                deferred,
            };
        }
        Outcome::Stuck {
            nodes: self.stuck,
            failure: None,
        }
    }

    fn keeps(&mut self, node: &NodeName, why: String, mend: String) {
        let node = node.clone();
        self.stuck.push(StuckNode { node, why, mend });
    }
}

/// The error, with the last line of the node's log if it sent one.
fn reason(error: &NodeError) -> String {
    match error {
        NodeError::Failed { log, .. } => log
            .last()
            .map_or_else(|| error.to_string(), |last| format!("{error}: {last}")),
        _ => error.to_string(),
    }
}

/// Whether the turn changed no file of a clustered service, so that its rollback restarts no member.
async fn spares_members<N: NodeWriter>(
    nodes: &N,
    members: &Members,
    node: &NodeName,
    turn: &TurnRecord,
) -> bool {
    let (Some(base), target) = (turn.base, turn.target) else {
        return false;
    };
    let script = format!(
        "cd /var/lib/windlass/releases && sort {base}/manifest {target}/manifest 2>/dev/null | uniq -u | cut -f 5 | sort -u"
    );
    let Ok((Some(0), changed)) = nodes.run(node, &script, 30).await else {
        return false;
    };
    let mut services = members.values().flatten();
    !changed.trim().is_empty()
        && !services.any(|name| changed.lines().any(|line| line == name.as_str()))
}

/// A member that is not in or no longer answers, of a system in which this node is.
async fn absent_fellow<N: NodeWriter>(
    nodes: &N,
    among: &Members,
    node: &NodeName,
) -> Option<NodeName> {
    let names: Vec<NodeName> = among.keys().cloned().collect();
    let observed = observe::glance(nodes, &names).await;
    let says_in = |node: &NodeName, name| {
        let reply = observed.state(node)?.components.get(name)?.reply.as_ref()?;
        Some(reply.said.as_deref().is_ok_and(AnswerWord::is_in))
    };
    let names = observed.state(node)?.components.keys();
    let mut systems = names.filter(|name| says_in(node, *name) == Some(true));
    let absent = systems.find_map(|name| {
        among
            .iter()
            .find(|(other, held)| match observed.state(other) {
                Some(_) => says_in(other, name) == Some(false),
                None => held.contains(name),
            })
    });
    absent.map(|(other, _)| other.clone())
}
