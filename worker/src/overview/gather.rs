//! Finds a cluster's concerns, and which of them only follow from another.

use std::collections::{BTreeMap, BTreeSet};

use windlass_core::ids::ClusterName;

use super::concern::{Concern, ConcernKind, ConcernParts, Concerns};
use super::known::KnownCluster;
use super::{of_nodes, of_reports, of_services};
use crate::roll::cluster_survey::RepositoryState;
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

    pub fn new(known: KnownCluster) -> Self {
        let mut open = of_nodes::concerns(&known);
        open.extend(of_reports::concern(&known, &open));
        open.extend(of_services::concerns(&known, &open));
        open.sort_by_key(|concern| concern.kind);
        let unknown = unknown(&known);
        let concerns = Concerns { open, unknown };
        Self { known, concerns }
    }

    /// The sites and the events, for each of which one concern stands.
    pub(crate) fn parts(&self) -> ConcernParts {
        let sites = self.known.nodes().into_iter();
        let sites = sites.flat_map(|own| &own.facts.sites.down);
        let dead = self.known.survey.dead.iter().flat_map(|own| own.iter());
        BTreeMap::from([
            (
                ConcernKind::SiteDown,
                sites.map(|own| own.url.clone()).collect(),
            ),
            (
                ConcernKind::DeadEvents,
                dead.map(|own| own.id.clone()).collect(),
            ),
        ])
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
            survey.repository == RepositoryState::Unpolled,
            &[ConcernKind::RepositoryAway],
        ),
    ];
    for (_, kinds) in kinds.into_iter().filter(|(is_unknown, _)| *is_unknown) {
        unknown.extend(kinds);
    }
    unknown
}
