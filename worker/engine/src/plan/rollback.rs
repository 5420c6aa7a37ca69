//! Decides which turns `windlass rollback` takes back. While a node does not answer, the latest
//! roll is not known, and taking back an older one on the other nodes would leave the cluster at
//! two commits.

use std::collections::BTreeSet;

use windlass_model::codes::nodes::UNREACHABLE;
use windlass_model::codes::plan::UNUSABLE;
use windlass_model::fence::generation;
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::NodeName;

use crate::observed::{NodeObservation, Observed, TurnRecord, TurnRecordPhase};

/// The turns of the given nodes; if none are given, those of the latest roll.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TakingBack {
    /// The turns to take back, in this order.
    pub turns: Vec<(NodeName, TurnRecord)>,
    /// Nodes that went back already.
    pub back: Vec<NodeName>,
}

/// A roll that is half taken back is still the latest, so a second call continues with the rest of
/// it.
pub fn taken_back(
    observed: &Observed,
    order: &[NodeName],
    wanted: &BTreeSet<NodeName>,
) -> Result<TakingBack, Findings> {
    let asked = |node: &&NodeName| wanted.is_empty() || wanted.contains(*node);
    let nodes: Vec<&NodeName> = order.iter().filter(asked).collect();
    let mut turns: Vec<(&NodeName, &TurnRecord)> = nodes
        .iter()
        .filter_map(|node| Some((*node, changing_turn(observed, node)?)))
        .collect();
    if wanted.is_empty() {
        let latest = turns.iter().map(|(_, turn)| roll(turn)).max();
        turns.retain(|(_, turn)| Some(roll(turn)) == latest);
    }
    let (standing, back): (Vec<_>, Vec<_>) = turns
        .into_iter()
        .partition(|(_, turn)| turn.phase != TurnRecordPhase::RolledBack);
    let taking = TakingBack {
        turns: standing
            .into_iter()
            .map(|(node, turn)| (node.clone(), turn.clone()))
            .collect(),
        back: back.into_iter().map(|(node, _)| node.clone()).collect(),
    };
    let silent: Vec<Finding> = nodes
        .iter()
        .filter_map(|node| silent(observed, node, &taking.turns))
        .collect();
    if silent.is_empty() {
        Ok(taking)
    } else {
        Err(silent.into_iter().collect())
    }
}

/// Like [`taken_back`], but a minority of unreachable nodes is left out if the others' turns brought
/// `latest`, the newest commit. No later roll can then be hidden on the unreachable ones.
pub fn taken_back_by_majority(
    observed: &Observed,
    order: &[NodeName],
    wanted: &BTreeSet<NodeName>,
    latest: &str,
) -> Result<TakingBack, Findings> {
    taken_back(observed, order, wanted).or_else(|findings| {
        let mut up = order.to_vec();
        up.retain(|node| {
            !matches!(
                observed.nodes.get(node),
                Some(NodeObservation::Unreachable(_))
            )
        });
        let has_latest = |(node, _): &(NodeName, TurnRecord)| {
            let current = observed.state(node).and_then(|it| it.current.as_ref());
            current.is_some_and(|release| release.commit == latest)
        };
        let is_majority = wanted.is_empty() && 2 * up.len() > order.len();
        let taking = taken_back(observed, &up, wanted).ok();
        taking
            .filter(|it| is_majority && it.turns.iter().any(has_latest))
            .ok_or(findings)
    })
}

/// The latest turn that changed something; one that was only staged did not.
fn changing_turn<'o>(observed: &'o Observed, node: &NodeName) -> Option<&'o TurnRecord> {
    let NodeObservation::State(state) = observed.nodes.get(node)? else {
        return None;
    };
    let turn = state.standing.as_ref().or(state.latest_turn.as_ref());
    turn.filter(|turn| turn.phase != TurnRecordPhase::Staged)
}

/// All fences of a roll are of one generation; before there were generations a roll had one fence.
fn roll(turn: &TurnRecord) -> (u64, u64) {
    match generation(turn.fence) {
        0 => (0, turn.fence),
        generation => (generation, 0),
    }
}

fn silent(
    observed: &Observed,
    node: &NodeName,
    others: &[(NodeName, TurnRecord)],
) -> Option<Finding> {
    let (code, why) = match observed.nodes.get(node) {
        Some(NodeObservation::State(_)) => return None,
        Some(NodeObservation::Unreachable(why)) => (UNREACHABLE, why.as_str()),
        Some(NodeObservation::Refused(why)) => (UNUSABLE, why.as_str()),
        None => (UNREACHABLE, "it was not queried"),
    };
    let message = format!("cannot tell whether {node} has a turn to roll back: {why}");
    let others: Vec<&str> = others.iter().map(|(node, _)| node.as_str()).collect();
    let hint = if others.is_empty() {
        "run it again when the node answers".to_owned()
    } else {
        format!(
            "run it again when the node answers, or roll the others back without it: `windlass rollback {}`",
            others.join(" ")
        )
    };
    Some(Finding::error(code, message).on(node).hint(hint))
}

#[cfg(test)]
mod tests {
    use windlass_model::fence::next_generation;
    use windlass_model::ids::Digest;

    use super::*;
    use crate::plan::fixtures::{node, state};

    const FIRST: u64 = 1;

    fn at(roll: u64, phase: TurnRecordPhase) -> NodeObservation {
        let mut fence = FIRST;
        for _ in 0..roll {
            fence = next_generation(fence);
        }
        let mut state = state(None);
        state.latest_turn = Some(TurnRecord {
            token: format!("token-{roll}"),
            fence: fence + u64::from(phase == TurnRecordPhase::Activated),
            base: None,
            target: Digest::of(b"x"),
            phase,
            reason: String::new(),
        });
        NodeObservation::State(Box::new(state))
    }

    fn taken(
        nodes: &[(&str, NodeObservation)],
        wanted: &[&str],
    ) -> Result<Vec<String>, Vec<String>> {
        let observed = Observed {
            nodes: nodes
                .iter()
                .map(|(name, seen)| (node(name), seen.clone()))
                .collect(),
            ..Observed::default()
        };
        let order: Vec<NodeName> = nodes.iter().map(|(name, _)| node(name)).collect();
        let wanted = wanted.iter().map(|name| node(name)).collect();
        match taken_back(&observed, &order, &wanted) {
            Ok(taking) => {
                let turns = taking.turns.iter().map(|(node, _)| node.to_string());
                let back = taking.back.iter().map(|node| format!("({node})"));
                Ok(turns.chain(back).collect())
            }
            Err(findings) => Err(findings
                .iter()
                .map(|one| format!("{}: {}", one.code, one.hint.clone().unwrap_or_default()))
                .collect()),
        }
    }

    fn down() -> NodeObservation {
        NodeObservation::Unreachable("timed out".to_owned())
    }

    #[test]
    fn the_latest_roll_goes_back_in_the_given_order_and_no_older_one() {
        use TurnRecordPhase::{Activated, Confirmed, RolledBack, Staged, Stuck};
        let nodes = [
            ("c", at(7, Confirmed)),
            ("b", at(6, Confirmed)),
            ("a", at(7, Activated)),
        ];
        assert_eq!(taken(&nodes, &[]).unwrap(), ["c", "a"]);
        assert_eq!(taken(&nodes, &["a", "b"]).unwrap(), ["b", "a"]);
        // Killed in the middle, and asked again.
        let half = [
            ("c", at(7, RolledBack)),
            ("b", at(6, Confirmed)),
            ("a", at(7, Stuck)),
        ];
        assert_eq!(taken(&half, &[]).unwrap(), ["a", "(c)"]);
        let whole = [("c", at(7, RolledBack)), ("b", at(6, Confirmed))];
        assert_eq!(taken(&whole, &[]).unwrap(), ["(c)"]);
        assert!(taken(&[], &[]).unwrap().is_empty());
        let staged = [("c", at(8, Staged)), ("b", at(7, Confirmed))];
        assert_eq!(taken(&staged, &[]).unwrap(), ["b"]);
        // A roll that was refused before it changed anything leaves the one before it standing.
        let mut refused = at(8, RolledBack);
        if let (NodeObservation::State(state), NodeObservation::State(before)) =
            (&mut refused, at(7, Confirmed))
        {
            state.standing = before.latest_turn;
        }
        let nodes = [("c", refused), ("b", at(7, Confirmed))];
        assert_eq!(taken(&nodes, &[]).unwrap(), ["c", "b"]);
        // From before there were generations.
        let early = [("c", at(0, Confirmed)), ("b", at(1, Confirmed))];
        assert_eq!(taken(&early, &[]).unwrap(), ["b"]);
    }

    #[test]
    fn a_node_that_does_not_answer_is_told_and_nothing_is_taken_back() {
        let nodes = [
            ("c", at(7, TurnRecordPhase::Confirmed)),
            ("b", down()),
            ("a", NodeObservation::Refused("another host key".to_owned())),
        ];
        let reported = taken(&nodes, &[]).unwrap_err();
        assert_eq!(reported.len(), 2);
        assert!(reported[0].starts_with("WL501"), "{reported:?}");
        assert!(
            reported[0].contains("`windlass rollback c`"),
            "{reported:?}"
        );
        assert!(reported[1].starts_with("WL416"), "{reported:?}");
        assert_eq!(taken(&nodes, &["c"]).unwrap(), ["c"]);
        let reported = taken(&nodes, &["b", "c"]).unwrap_err();
        assert_eq!(reported.len(), 1);
        let reported = taken(&[("b", down())], &["b"]).unwrap_err();
        assert!(!reported[0].contains("windlass rollback"), "{reported:?}");
    }
}
