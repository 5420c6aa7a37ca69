//! Alerts about stuck nodes and drift, in the words of `windlass status` and `windlass drift`.

use std::collections::BTreeSet;

use windlass_adapters::store::latest_roll::ROLLBACK;
use windlass_engine::outcome::Outcome;
use windlass_model::ids::NodeName;
use windlass_report::report::alert::{Alert, AlertKind};
use windlass_report::report::drift;
use windlass_report::report::message::{Level, Message};
use windlass_report::report::status::stuck_steps;
use windlass_report::report::times::moment;

use super::known::KnownCluster;
use super::latest;
use crate::roll::cluster_observation::{Lasting, ObservedFault, ObservedNodes};

/// `unreachable`: the health check's alerts about nodes. A stuck node silences its other alerts.
pub(super) fn alerts(known: &KnownCluster, unreachable: Vec<Alert>) -> Vec<Alert> {
    let (mut stuck, mut others) = (left_stuck(known), unreachable);
    let mut stuck_nodes: BTreeSet<_> = stuck
        .iter()
        .map(|alert| alert.key.subject.clone())
        .collect();
    if let Some(observation) = known.nodes() {
        for (fault, lasting) in &observation.faults {
            match fault {
                ObservedFault::Stuck(node) => {
                    let is_new = stuck_nodes.insert(node.to_string());
                    stuck.extend(is_new.then(|| says_stuck(known, observation, node, lasting)));
                }
                ObservedFault::Drift(node) => others.push(drifted(observation, node, lasting)),
                // The health check raises these.
                ObservedFault::Away(_) | ObservedFault::SitesDown => {}
            }
        }
        let down = &observation.facts.sites.down;
        for alert in &mut stuck {
            alert.parts = down.iter().map(|site| site.url.clone()).collect();
        }
    }
    for alert in &mut others {
        alert.silenced |= stuck_nodes.contains(&alert.key.subject);
    }
    stuck.into_iter().chain(others).collect()
}

/// The nodes that the latest roll left stuck, and that have not been seen since or do not say so
/// themselves.
fn left_stuck(known: &KnownCluster) -> Vec<Alert> {
    let Some(report) = &known.latest else {
        return Vec::new();
    };
    let Outcome::Stuck { nodes, failure } = &report.outcome else {
        return Vec::new();
    };
    let seen = known.fresh_nodes();
    let is_open = |node: &NodeName| {
        seen.is_none_or(|seen| {
            let state = seen.facts.observed.state(node);
            // A turn that a rollback did not reach is still confirmed.
            let is_over = match report.trigger == ROLLBACK {
                true => latest::went_back,
                false => latest::is_over,
            };
            !state.is_some_and(is_over)
                && !seen
                    .faults
                    .contains_key(&ObservedFault::Stuck(node.clone()))
        })
    };
    let open = nodes
        .iter()
        .filter(|stuck| is_open(&stuck.node))
        .map(|stuck| {
            let alone = Outcome::Stuck {
                nodes: vec![stuck.clone()],
                failure: failure.clone(),
            };
            let mut message = known.told(report, &alone);
            message
                .about
                .extend(seen.and_then(|seen| seen.facts.sites.sentence()));
            Alert {
                urgent: true,
                report: Some(report.id),
                ..Alert::new(AlertKind::Stuck.about(stuck.node.as_str()), message)
            }
        });
    open.collect()
}

/// Never silenced: a node does not say so by chance.
fn says_stuck(
    known: &KnownCluster,
    observation: &ObservedNodes,
    node: &NodeName,
    lasting: &Lasting,
) -> Alert {
    let since = moment(lasting.since, &known.now);
    let headline = format!("{node} has been stuck between two releases since {since}.");
    let mut message = Message::new(Level::Trouble, headline);
    message.about.extend(observation.facts.sites.sentence());
    message.steps = stuck_steps(&observation.facts, node);
    let message = message.about(format!("Rolls are blocked until {node} is healthy."));
    Alert::new(AlertKind::Stuck.about(node.as_str()), message)
}

fn drifted(observation: &ObservedNodes, node: &NodeName, lasting: &Lasting) -> Alert {
    let own = observation.changes.iter().filter(|own| own.node == *node);
    let own: Vec<_> = own.cloned().collect();
    let mut message = drift::message(&own, &[], 1, observation.model.cluster.policy.drift);
    message.steps = std::mem::take(&mut message.options);
    Alert {
        silenced: !lasting.is_sure(),
        ..Alert::new(AlertKind::Drift.about(node.as_str()), message)
    }
}
