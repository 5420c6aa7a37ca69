//! Concerns about nodes and their sites, in the words of `windlass status` and `windlass drift`.

use std::collections::BTreeMap;

use jiff::SignedDuration;
use windlass_core::gate::ProbeResult;
use windlass_core::ids::NodeName;
use windlass_core::observed::Observed;
use windlass_core::outcome::Outcome;
use windlass_core::report::drift;
use windlass_core::report::message::{Level, Message, Step, Text};
use windlass_core::report::status::{self, ClusterFacts};
use windlass_core::report::times::moment;

use super::concern::{Concern, ConcernKind};
use super::known::KnownCluster;
use super::latest;
use crate::roll::cluster_survey::{Lasting, NodeSurvey, SurveyFault};
use crate::store::latest_roll::ROLLBACK;

/// Sites that go down so close to a node's fault are taken for its effect.
const TOGETHER: SignedDuration = SignedDuration::from_secs(90);

pub(super) fn concerns(known: &KnownCluster) -> Vec<Concern> {
    let mut all = left_stuck(known);
    let Some(survey) = known.nodes() else {
        return all;
    };
    let cause = cause_of_sites(known, survey);
    for (fault, lasting) in &survey.faults {
        let mut concern = of_fault(known, survey, fault, lasting);
        let is_stuck =
            |own: &Concern| own.kind == ConcernKind::Stuck && own.subject == concern.subject;
        match (fault, all.iter().any(is_stuck)) {
            (SurveyFault::Stuck(_), true) => continue,
            (SurveyFault::SitesDown, _) => concern.silenced |= cause.is_some(),
            (_, is_stuck) => concern.silenced |= is_stuck,
        }
        if cause == Some(fault) {
            (concern.urgent, concern.message.level) = (true, Level::Trouble);
        }
        all.push(concern);
    }
    all
}

/// The node whose fault came with that of the sites.
pub(super) fn cause_of_sites<'a>(
    known: &KnownCluster,
    survey: &'a NodeSurvey,
) -> Option<&'a SurveyFault> {
    let sites = survey.faults.get(&SurveyFault::SitesDown);
    let sites = sites.filter(|own| Some(own.since) != known.details.first_asked)?;
    let mut faults = survey.faults.iter();
    let found = faults.find(|(fault, lasting)| {
        matches!(fault, SurveyFault::Stuck(_) | SurveyFault::Away(_))
            && lasting.since.duration_since(sites.since).abs() <= TOGETHER
    });
    found.map(|(fault, _)| fault)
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
) -> Concern {
    let since = moment(lasting.since, &known.now);
    let of_node = |node: &NodeName| (node.to_string(), known.path(&format!("nodes/{node}")));
    let (kind, (subject, path), message) = match fault {
        SurveyFault::Stuck(node) => {
            let headline = format!("{node} is stuck between two releases since {since}.");
            let message = alone(survey, node, Message::new(Level::Trouble, headline));
            let message = message.about(format!("Nothing more is rolled until {node} is well."));
            (ConcernKind::Stuck, of_node(node), message)
        }
        SurveyFault::Away(node) => {
            let stands = survey.facts.stands();
            let own = stands.iter().find(|(own, _)| *own == node);
            let headline = match own.map(|(_, stand)| stand.word(None)) {
                Some("away") => format!("{node} is away since {since}."),
                _ => format!("{node} cannot be asked since {since}."),
            };
            let message = alone(survey, node, Message::new(Level::Attention, headline));
            (ConcernKind::NodeAway, of_node(node), message)
        }
        SurveyFault::Drift(node) => (ConcernKind::Drift, of_node(node), drifted(survey, node)),
        SurveyFault::SitesDown => {
            let subject = ("sites".to_owned(), known.path("sites"));
            (ConcernKind::SiteDown, subject, sites_down(survey))
        }
    };
    Concern {
        urgent: message.level == Level::Trouble,
        // A node that says that it is stuck does not say so by chance.
        silenced: !lasting.is_sure() && kind != ConcernKind::Stuck,
        kind,
        subject,
        message,
        path,
    }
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

fn sites_down(survey: &NodeSurvey) -> Message {
    let sites = &survey.facts.sites;
    let mut message = Message::new(Level::Trouble, sites.sentence().unwrap_or_default());
    message.steps.extend(sites.down.first().map(|site| {
        let seen = site.seen.clone();
        let words = match (ProbeResult { ok: false, seen }).is_silent() {
            true => {
                "No node answers for {} at all. See whether the proxy runs, and can be reached."
            }
            false => "See whether the application behind {} runs.",
        };
        Step::new(Text::fill(words, [&site.url]))
    }));
    message
}
