//! Finds a cluster's concerns, and which of them only follow from another.

use std::collections::BTreeSet;

use windlass_model::acme::served::ServedStatus;
use windlass_model::ids::ClusterName;

use super::concern::{Concern, ConcernKind, ConcernParts, ConcernRecoveries, Concerns};
use super::known::KnownCluster;
use super::{of_health, of_nodes, of_reports, of_services};
use crate::roll::survey_details::RepositoryState;
use crate::worker_state::Api;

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
        let (unreachable, services): (Vec<_>, Vec<_>) = of_health::concerns(&known, &open)
            .into_iter()
            .partition(|concern| concern.kind == ConcernKind::NodeAway);
        open.extend(unreachable);
        open.extend(of_reports::concern(&known, &open));
        open.extend(of_services::concerns(&known, &open));
        open.extend(services);
        open.sort_by_key(|concern| concern.kind);
        let unknown = unknown(&known);
        let concerns = Concerns { open, unknown };
        Self { known, concerns }
    }

    /// The causes and effects of alerts, the sites that are down beside a stuck node, the dead events,
    /// and the nodes that serve another certificate.
    pub(crate) fn parts(&self) -> ConcernParts {
        let others = self.concerns.open.iter().filter_map(|concern| {
            let parts = match concern.kind {
                ConcernKind::Stuck => self
                    .known
                    .nodes()?
                    .facts
                    .sites
                    .down
                    .iter()
                    .map(|site| site.url.clone())
                    .collect(),
                ConcernKind::DeadEvents => self
                    .known
                    .survey
                    .dead
                    .as_ref()?
                    .iter()
                    .map(|event| event.id.clone())
                    .collect(),
                _ => return None,
            };
            Some(((concern.kind, concern.subject.clone()), parts))
        });
        of_health::tracked(&self.known)
            .map(|it| {
                (
                    of_health::concern_key(&it.alert.key),
                    it.alert.parts.clone(),
                )
            })
            .chain(others)
            .chain(self.serving(ServedStatus::Behind))
            .collect()
    }

    pub(crate) fn recoveries(&self) -> ConcernRecoveries {
        let all = self
            .known
            .details
            .health
            .iter()
            .flat_map(|it| &it.tracker.recoveries);
        all.map(|(key, words)| (of_health::concern_key(key), words.clone()))
            .collect()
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
    let kinds: [(bool, &[ConcernKind]); 5] = [
        (
            has_nodes && known.fresh_nodes().is_none(),
            &[Stuck, SiteDown, Members, NodeAway, Drift],
        ),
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
