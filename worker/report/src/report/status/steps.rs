//! What a person must do for the nodes that are not well, and what happens by itself.

use std::collections::BTreeMap;

use windlass_model::ids::NodeName;

use super::facts::{ClusterFacts, RolledBy};
use super::node_stand::{NodeStand, NodeStands, Silence};
use crate::report::drift::settled;
use crate::report::message::{Step, Text};
use crate::report::node_list::{node_list, with_verb};

pub(super) fn chosen<'a>(
    stands: &NodeStands<'a>,
    is_chosen: impl Fn(&NodeName, &NodeStand<'_>) -> bool,
) -> Vec<&'a NodeName> {
    let chosen = stands.iter().filter(|(node, stand)| is_chosen(node, stand));
    chosen.map(|(node, _)| *node).collect()
}

/// Nodes that are well and do not hold what the others do.
pub(super) fn behind<'a>(facts: &ClusterFacts, stands: &NodeStands<'a>) -> Vec<&'a NodeName> {
    chosen(stands, |node, stand| match stand {
        NodeStand::Empty => true,
        NodeStand::Well => facts.is_current(node) == Some(false),
        _ => false,
    })
}

/// The worst first.
pub(super) fn steps(
    facts: &ClusterFacts,
    stands: &NodeStands<'_>,
    with_unreachable: bool,
) -> Vec<Step> {
    let told = |node: &NodeName| {
        facts
            .last
            .as_ref()
            .is_some_and(|last| last.nodes.contains(node))
    };
    let mut steps = Vec::new();
    for node in facts.order.iter().filter(|node| !told(node)) {
        steps.extend(stuck_steps(facts, node));
    }
    steps.extend(examples(stands));
    if with_unreachable {
        steps.extend(away(stands, facts.roller));
    }
    steps.extend(closed(stands));
    steps.extend(changed(stands, facts.overwrites));
    let behind = behind(facts, stands);
    if facts.roller == RolledBy::Person && !behind.is_empty() {
        if behind.len() == stands.len() {
            steps.push(Step::new("See what a roll would do:").command("windlass plan"));
            steps.push(Step::new("Roll it out:").command("windlass roll"));
        } else {
            let bring = format!("Bring {} up to date:", node_list(behind));
            steps.push(Step::new(bring).command("windlass roll"));
        }
    }
    steps
}

/// Empty unless the node is stuck.
pub fn stuck_steps(facts: &ClusterFacts, node: &NodeName) -> Vec<Step> {
    let stand = NodeStand::of(facts.observed.nodes.get(node), facts.examples.get(node));
    let NodeStand::Stuck(reason) = stand else {
        return Vec::new();
    };
    let mut mend = Step::new(format!("Log in and fix the cause on {node}:"));
    mend.command = facts.logins.get(node).cloned();
    let back = Step::new(format!("Roll {node} back:"));
    vec![
        mend.evidence([reason.to_owned()]),
        back.command(format!("windlass rollback {node}")),
    ]
}

fn examples(stands: &NodeStands<'_>) -> Option<Step> {
    let todo = stands.iter().filter_map(|(_, stand)| match stand {
        NodeStand::Example(todo) => Some((*todo).to_owned()),
        _ => None,
    });
    let todo: Vec<String> = todo.collect();
    let step = Step::new("Replace the example addresses with those of your machines:");
    (!todo.is_empty()).then(|| step.evidence(todo))
}

/// Nodes that are silent for the same reason are told together.
fn away(stands: &NodeStands<'_>, roller: RolledBy) -> Vec<Step> {
    let mut reasons: BTreeMap<&str, Vec<(&NodeName, &Silence<'_>)>> = BTreeMap::new();
    for (node, stand) in stands {
        if let NodeStand::Away(silence) = stand {
            let alike = reasons.entry(&silence.reason).or_default();
            alike.push((node, silence));
        }
    }
    let steps = reasons.into_iter().map(|(reason, nodes)| {
        let next = Text::from(". ").words(next(reason, nodes.len() == 1, roller));
        if let [(node, Silence { host, port, .. })] = nodes.as_slice() {
            let text = format!("{node} does not answer on port {{}} of {{}}: ");
            let text = Text::fill(&text, [*port, *host]).join(Text::told(reason));
            return Step::new(text.join(next));
        }
        let names = nodes.iter().map(|(node, _)| *node);
        let text = with_verb(names, "does not answer: ", "do not answer: ");
        let places = nodes.iter().map(|(node, silence)| {
            let Silence { host, port, .. } = silence;
            format!("{node}: port {port} of {host}")
        });
        let text = Text::from(text).join(Text::told(reason));
        Step::new(text.join(next)).evidence(places)
    });
    steps.collect()
}

/// What to do about silent nodes, and what happens then.
fn next(reason: &str, is_one: bool, roller: RolledBy) -> String {
    let look = match (reason.contains("refused"), is_one) {
        (true, true) => "The machine is up, but no SSH server answers there.",
        (true, false) => "The machines are up, but no SSH server answers there.",
        (false, true) => "Check that the machine is up and connected.",
        (false, false) => "Check that the machines are up and connected.",
    };
    let (answers, them) = match is_one {
        true => ("it answers", "it"),
        false => ("they answer", "them"),
    };
    let then = match roller {
        RolledBy::Worker => format!("the worker brings {them} up to date"),
        RolledBy::Person => "roll again".to_owned(),
    };
    format!("{look} When {answers} again, {then}.")
}

fn closed(stands: &NodeStands<'_>) -> Vec<Step> {
    let mut reasons: BTreeMap<&str, Vec<&NodeName>> = BTreeMap::new();
    for (node, stand) in stands {
        if let NodeStand::Closed(why) = stand {
            reasons.entry(why).or_default().push(node);
        }
    }
    let steps = reasons.into_iter().map(|(why, nodes)| {
        let text = Text::from(format!("{} cannot be queried: ", node_list(nodes)));
        Step::new(text.join(Text::told(why)).ended())
    });
    steps.collect()
}

fn changed(stands: &NodeStands<'_>, overwrites: bool) -> Vec<Step> {
    let nodes = chosen(stands, |_, stand| matches!(stand, NodeStand::Changed(_)));
    if nodes.is_empty() || overwrites {
        return Vec::new();
    }
    settled(nodes).into()
}
