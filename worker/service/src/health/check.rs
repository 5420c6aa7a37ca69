//! One health check: nodes, clustered services, DNS and sites, side by side.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::FutureExt as _;
use jiff::ZonedDateTime;
use tokio::sync::Mutex;
use windlass_adapters::node::Nodes;
use windlass_adapters::probe::NetProber;
use windlass_engine::members::Machines;
use windlass_engine::observed::{NodeObservation, Observed};
use windlass_model::gate::Gate;
use windlass_model::ids::NodeName;
use windlass_report::health::{HealthFacts, HealthTopology, PublishedHosts};
use windlass_report::report::status::RolledBy;

use super::{nodes, visitors};
use crate::members::{self, Wanted};
use crate::roll::Probes;

pub struct HealthCheck<'a> {
    pub probes: Probes<'a, Nodes, NetProber>,
    pub topology: &'a Arc<HealthTopology>,
    pub wanted: Option<&'a Wanted>,
    pub roller: RolledBy,
    /// The site gates of unreachable nodes, as far as they are known. `None` before the first roll,
    /// when such nodes are not expected to serve.
    pub rendered: Option<&'a BTreeMap<NodeName, Vec<Gate>>>,
    /// What the name servers should answer. `None` if it is not known which commit they run.
    pub records: Option<&'a PublishedHosts>,
    /// Held while members are queried.
    pub querying: &'a Mutex<()>,
}

impl HealthCheck<'_> {
    pub async fn run(&self, mut observed: Observed) -> HealthFacts {
        let machines = Machines::from_model(&self.topology.model);
        for seen in observed.nodes.values_mut() {
            if let NodeObservation::State(state) = seen
                && let Some(other) = state
                    .cluster
                    .as_ref()
                    .filter(|it| !machines.cluster.contains(it))
            {
                *seen = NodeObservation::Refused(format!("it belongs to the cluster {other}"));
            }
        }
        let mut with_members = observed.clone();
        let membership = async {
            let _alone = self.querying.lock().await;
            members::membership(self.probes.nodes, &machines, self.wanted, &mut with_members).await
        };
        let ((standings, choices), (vitals, watches), (zones, sites)) = tokio::join!(
            membership.boxed(),
            nodes::query(&self.probes, &machines, &observed).boxed(),
            visitors::probe(
                &self.probes,
                self.topology,
                &observed,
                self.rendered,
                self.records
            )
            .boxed(),
        );
        HealthFacts {
            now: ZonedDateTime::now(),
            topology: Arc::clone(self.topology),
            roller: self.roller,
            observed: with_members,
            vitals,
            watches,
            standings,
            choices,
            zones,
            sites,
        }
    }
}
