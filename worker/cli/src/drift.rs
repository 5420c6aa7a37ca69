//! `windlass drift`: the files on the nodes that differ from their release.

use futures_util::future::join_all;
use windlass_adapters::node::Nodes;
use windlass_engine::observed::{Drifted, NodeObservation, Observed};
use windlass_model::ids::NodeName;
use windlass_model::model::Drift;
use windlass_operations::console::Console as _;
use windlass_report::report::drift::{self, HandChange};
use windlass_report::report::escape::clean;
use windlass_service::health::hand_changes;

use super::Exit;
use super::session::Session;

pub(super) async fn run(session: &Session<'_>) -> anyhow::Result<Exit> {
    let Some((model, best)) = session.known_nodes()? else {
        return Ok(Exit::Findings);
    };
    let nodes = session.nodes(&model)?;
    let observed = session.observe(&nodes, &model).await;
    let (mut drifted, mut silent, mut reasons) = (Vec::new(), Vec::new(), Vec::new());
    for (node, seen) in &observed.nodes {
        match seen {
            NodeObservation::State(state) => {
                drifted.extend(state.drift.iter().map(|(path, kind)| Drifted {
                    node: node.clone(),
                    path: path.clone(),
                    kind: *kind,
                }));
            }
            NodeObservation::Unreachable(why) | NodeObservation::Refused(why) => {
                silent.push(node);
                reasons.push(format!("{node} cannot be queried: {}", clean(why)));
            }
        }
    }
    let changes = match session.output.is_json() {
        true => Vec::new(),
        false => changes(&nodes, &observed).await,
    };
    session.output.result(&drifted, || {
        let policy = model.cluster.policy.drift;
        text(session, &changes, &silent, &observed, policy)
    })?;
    for reason in reasons {
        session.output.error(&reason);
    }
    let fine = drifted.is_empty() && silent.is_empty();
    Ok(if fine { best } else { Exit::Findings })
}

pub(super) async fn changes(nodes: &Nodes, observed: &Observed) -> Vec<HandChange> {
    let drifted = observed.nodes.iter().filter_map(|(node, seen)| match seen {
        NodeObservation::State(state) if !state.drift.is_empty() => Some((node, state)),
        _ => None,
    });
    let read = drifted.map(|(node, state)| hand_changes::of_node(nodes, node, state));
    join_all(read).await.into_iter().flatten().collect()
}

fn text(
    session: &Session<'_>,
    changes: &[HandChange],
    silent: &[&NodeName],
    observed: &Observed,
    policy: Drift,
) -> String {
    let layout = session.output.layout();
    let message = drift::message(changes, silent, observed.nodes.len(), policy);
    let mut text = layout.headline(message.level, &message.headline, &message.about);
    if !changes.is_empty() {
        let files = drift::files(changes, layout.colour);
        text = format!("{text}\n{files}\n{}", layout.steps(&message.options, false));
    }
    text
}
