//! Lets a cluster that was renamed keep its nodes. Every cluster begins with the starter's name, so
//! a node is accepted only where the repository has the commit that it holds: else a wrong address
//! would be enough to take over a machine of another cluster.

use std::collections::BTreeSet;

use windlass_model::codes::plan as codes;
use windlass_model::finding::Finding;
use windlass_model::ids::{ClusterName, short_commit};
use windlass_model::model::Model;

use super::input::Input;
use crate::observed::{NodeObservation, NodeState, Observed};

/// The commits that nodes with the cluster's old name hold.
pub fn claimed(model: &Model, observed: &Observed) -> BTreeSet<String> {
    let old = model.cluster.renamed_from.as_ref();
    old.map_or_else(BTreeSet::new, |old| commits_of(&old.value, observed))
}

/// Refuses the nodes with the old name that hold one of these commits, which the repository does
/// not have.
pub fn refuse(model: &Model, observed: &mut Observed, unknown: &BTreeSet<String>) {
    if let Some(old) = &model.cluster.renamed_from {
        refuse_of(&old.value, observed, unknown);
    }
}

fn commits_of(old: &ClusterName, observed: &Observed) -> BTreeSet<String> {
    let commits = observed.states().filter_map(|state| commit(old, state));
    commits.map(str::to_owned).collect()
}

fn commit<'a>(old: &ClusterName, state: &'a NodeState) -> Option<&'a str> {
    let current = state.current.as_ref()?;
    (state.cluster.as_ref() == Some(old)).then_some(&current.commit)
}

fn refuse_of(old: &ClusterName, observed: &mut Observed, unknown: &BTreeSet<String>) {
    for (node, seen) in &mut observed.nodes {
        let NodeObservation::State(state) = seen else {
            continue;
        };
        let Some(commit) = commit(old, state).filter(|commit| unknown.contains(*commit)) else {
            continue;
        };
        let short = short_commit(commit);
        let why = format!(
            "{node} seems to belong to another cluster named {old}: this repository does not have the commit \
             {short} that it runs. Check the node's address; if the machine is yours, roll once under the old \
             name before you rename"
        );
        *seen = NodeObservation::Refused(why);
    }
}

/// A warning once every node has the new name: from then on the old one could only take over nodes
/// of another cluster.
pub(super) fn is_over(input: &Input<'_>) -> Option<Finding> {
    let old = input.outline.renamed_from.as_ref()?;
    let new = &input.outline.cluster;
    let has_new = |node| match input.observed.nodes.get(node) {
        Some(NodeObservation::State(state)) => state.cluster.as_ref() == Some(new),
        _ => false,
    };
    let mut nodes = input.bundle.releases.keys();
    nodes.all(has_new).then(|| {
        let message = format!(
            "every node has the cluster's new name {new}, so `renamed_from` can be removed"
        );
        let hint = format!("remove `renamed_from: {old}` from cluster.yaml");
        Finding::warning(codes::RENAMED, message).hint(hint)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::fixtures::{node, release, state};

    #[test]
    fn a_node_that_holds_another_repositorys_commit_is_not_taken() {
        let old: ClusterName = "old".parse().unwrap();
        let held_by = |commit: &str, cluster: &ClusterName| {
            let mut state = state(Some(&release("a", commit, &[], Vec::new(), Vec::new())));
            state.cluster = Some(cluster.clone());
            NodeObservation::State(Box::new(state))
        };
        let other = "other".parse().unwrap();
        let nodes = [
            ("ours", held_by("known", &old)),
            ("strange", held_by("unknown", &old)),
            ("third", held_by("unknown", &other)),
        ];
        let mut observed = Observed {
            nodes: nodes.map(|(name, seen)| (node(name), seen)).into(),
            ..Observed::default()
        };
        let mut unknown = commits_of(&old, &observed);
        assert_eq!(unknown.len(), 2);
        unknown.remove("known");
        refuse_of(&old, &mut observed, &unknown);
        let refused = observed.nodes.iter().filter_map(|(name, seen)| match seen {
            NodeObservation::Refused(why) => Some((name.as_str(), why.contains("commit unknown"))),
            _ => None,
        });
        assert_eq!(refused.collect::<Vec<_>>(), [("strange", true)]);
    }
}
