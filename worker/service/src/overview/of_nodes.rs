//! Concerns about stuck nodes and drift, in the words of `windlass status` and `windlass drift`.

use std::collections::BTreeMap;

use windlass_adapters::store::latest_roll::ROLLBACK;
use windlass_engine::observed::Observed;
use windlass_engine::outcome::Outcome;
use windlass_model::ids::NodeName;
use windlass_report::report::drift;
use windlass_report::report::message::{Level, Message};
use windlass_report::report::status::{self, ClusterFacts};
use windlass_report::report::times::moment;

use super::concern::{Concern, ConcernKind};
use super::known::KnownCluster;
use super::latest;
use crate::roll::cluster_survey::{Lasting, NodeSurvey, SurveyFault};

pub(super) fn concerns(known: &KnownCluster) -> Vec<Concern> {
    let mut all = left_stuck(known);
    let Some(survey) = known.nodes() else {
        return all;
    };
    for (fault, lasting) in &survey.faults {
        let Some(mut concern) = of_fault(known, survey, fault, lasting) else {
            continue;
        };
        let is_stuck = all
            .iter()
            .any(|it| it.kind == ConcernKind::Stuck && it.subject == concern.subject);
        concern.silenced |= is_stuck;
        if !is_stuck || concern.kind != ConcernKind::Stuck {
            all.push(concern);
        }
    }
    all
}

/// The nodes that the latest roll left stuck, and that have not been seen since or do not say so
/// themselves.
fn left_stuck(known: &KnownCluster) -> Vec<Concern> {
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
                && !seen.faults.contains_key(&SurveyFault::Stuck(node.clone()))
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
            Concern {
                kind: ConcernKind::Stuck,
                subject: stuck.node.to_string(),
                message,
                path: known.roll_path(report),
                urgent: true,
                silenced: false,
            }
        });
    open.collect()
}

fn of_fault(
    known: &KnownCluster,
    survey: &NodeSurvey,
    fault: &SurveyFault,
    lasting: &Lasting,
) -> Option<Concern> {
    let since = moment(lasting.since, &known.now);
    let of_node = |node: &NodeName| (node.to_string(), known.path(&format!("nodes/{node}")));
    let (kind, (subject, path), message) = match fault {
        SurveyFault::Stuck(node) => {
            let headline = format!("{node} has been stuck between two releases since {since}.");
            let message = alone(survey, node, Message::new(Level::Trouble, headline));
            let message = message.about(format!("Rolls are blocked until {node} is healthy."));
            (ConcernKind::Stuck, of_node(node), message)
        }
        SurveyFault::Drift(node) => (ConcernKind::Drift, of_node(node), drifted(survey, node)),
        // `of_health` has these.
        SurveyFault::Away(_) | SurveyFault::SitesDown => return None,
    };
    Some(Concern {
        urgent: message.level == Level::Trouble,
        // A node that says that it is stuck does not say so by chance.
        silenced: !lasting.is_sure() && kind != ConcernKind::Stuck,
        kind,
        subject,
        message,
        path,
    })
}

/// Adds what `windlass status` would have a person do about this node, and whether a site is down.
fn alone(survey: &NodeSurvey, node: &NodeName, mut message: Message) -> Message {
    let all = &survey.facts;
    let seen = all.observed.nodes.get(node).cloned();
    let facts = ClusterFacts {
        observed: Observed {
            nodes: seen.map(|seen| (node.clone(), seen)).into_iter().collect(),
            found: BTreeMap::new(),
        },
        order: vec![node.clone()],
        logins: all.logins.clone(),
        roller: all.roller,
        ..ClusterFacts::default()
    };
    message.about.extend(all.sites.sentence());
    message.steps = status::message(&facts).steps;
    message
}

fn drifted(survey: &NodeSurvey, node: &NodeName) -> Message {
    let own = survey.changes.iter().filter(|own| own.node == *node);
    let own: Vec<_> = own.cloned().collect();
    let mut message = drift::message(&own, &[], 1, survey.model.cluster.policy.drift);
    message.steps = std::mem::take(&mut message.options);
    message
}
