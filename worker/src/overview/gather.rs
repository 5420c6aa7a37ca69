//! Finds a cluster's concerns, and which of them only follow from another.

use std::collections::BTreeSet;

use windlass_core::acme::served::ServedStatus;
use windlass_core::ids::ClusterName;

use super::concern::{Concern, ConcernKind, ConcernParts, Concerns};
use super::known::KnownCluster;
use super::{of_nodes, of_reports, of_services};
use crate::roll::cluster_survey::SurveyFault;
use crate::roll::survey_details::RepositoryState;
use crate::web::api::Api;

#[derive(Debug, Clone)]
pub struct Overview {
    pub known: KnownCluster,
    pub concerns: Concerns,
}

/// Reads the database and the memory, and asks no node.
pub async fn concerns(api: &Api, cluster: &ClusterName) -> anyhow::Result<Concerns> {
    Ok(Overview::read(api, cluster).await?.concerns)
}

impl Overview {
    pub async fn read(api: &Api, cluster: &ClusterName) -> anyhow::Result<Self> {
        Ok(Self::new(KnownCluster::read(api, cluster).await?))
    }

    pub fn new(mut known: KnownCluster) -> Self {
        known.finish_rollback();
        let mut open = of_nodes::concerns(&known);
        open.extend(of_reports::concern(&known, &open));
        open.extend(of_services::concerns(&known, &open));
        open.sort_by_key(|concern| concern.kind);
        let unknown = unknown(&known);
        let concerns = Concerns { open, unknown };
        Self { known, concerns }
    }

    /// The sites that are down, also with the node that is their cause, the dead events, and the nodes
    /// that serve another certificate.
    pub(crate) fn parts(&self) -> ConcernParts {
        let survey = self.known.nodes();
        let cause = survey.and_then(|survey| of_nodes::cause_of_sites(&self.known, survey));
        let cause = match cause {
            Some(SurveyFault::Stuck(node)) => Some((ConcernKind::Stuck, node.as_str())),
            Some(SurveyFault::Away(node)) => Some((ConcernKind::NodeAway, node.as_str())),
            _ => None,
        };
        let all = self.concerns.open.iter().filter_map(|own| {
            let is_cause = cause == Some((own.kind, own.subject.as_str()));
            let parts = if is_cause || own.kind == ConcernKind::SiteDown {
                let down = survey?.facts.sites.down.iter();
                down.map(|site| site.url.clone()).collect()
            } else if own.kind == ConcernKind::DeadEvents {
                let dead = self.known.survey.dead.as_ref()?.iter();
                dead.map(|event| event.id.clone()).collect()
            } else {
                return None;
            };
            Some(((own.kind, own.subject.clone()), parts))
        });
        all.chain(self.serving(ServedStatus::Behind)).collect()
    }

    /// The parts of which nothing is known at the moment.
    pub(crate) fn silent_parts(&self) -> ConcernParts {
        self.serving(ServedStatus::Silent)
    }

    fn serving(&self, stand: ServedStatus) -> ConcernParts {
        let all = self.known.certificates.iter();
        let mut parts = ConcernParts::new();
        for view in all.flat_map(|own| &own.certificates) {
            for served in view.served.iter().filter(|own| own.stand == stand) {
                let key = (ConcernKind::Certificate, view.name.to_string());
                parts
                    .entry(key)
                    .or_default()
                    .insert(served.node.to_string());
            }
        }
        parts
    }

    /// What needs a person, each cause once; the worst first.
    pub fn needs(&self) -> impl Iterator<Item = &Concern> {
        self.concerns.open.iter().filter(|own| !own.silenced)
    }
}

fn unknown(known: &KnownCluster) -> BTreeSet<ConcernKind> {
    use ConcernKind::{Certificate, DeadEvents, Drift, Members, NodeAway, SiteDown, Stuck};
    let mut unknown = BTreeSet::new();
    let survey = &known.survey;
    // Before the first plan there is nothing to ask, and nothing can have been open.
    let is_begun = known.record.rolled.is_some();
    let has_nodes = is_begun || known.latest.as_ref().is_some_and(|it| it.bundle.is_some());
    let kinds: [(bool, &[ConcernKind]); 6] = [
        (
            has_nodes && known.fresh_nodes().is_none(),
            &[Stuck, SiteDown, NodeAway, Drift],
        ),
        (is_begun && survey.members.is_none(), &[Members]),
        (is_begun && known.certificates.is_none(), &[Certificate]),
        (survey.dead.is_none(), &[DeadEvents]),
        // The dead events are read as soon as the broker answers.
        (
            survey.dead.is_none() && survey.broker_away.is_none(),
            &[ConcernKind::BrokerAway],
        ),
        (
            known.details.repository == RepositoryState::Unpolled,
            &[ConcernKind::RepositoryAway],
        ),
    ];
    for (_, kinds) in kinds.into_iter().filter(|(is_unknown, _)| *is_unknown) {
        unknown.extend(kinds);
    }
    unknown
}
