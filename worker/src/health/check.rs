//! One health check: nodes, clustered services, DNS and sites, side by side.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::FutureExt as _;
use jiff::Zoned;
use tokio::sync::Mutex;
use windlass_core::gate::Gate;
use windlass_core::health::{HealthFacts, HealthTopology, PublishedHosts};
use windlass_core::ids::NodeName;
use windlass_core::members::Machines;
use windlass_core::observed::{NodeObservation, Observed};
use windlass_core::report::status::RolledBy;

use super::{nodes, visitors};
use crate::members::{self, Wanted};
use crate::node::Nodes;
use crate::probe::NetProber;
use crate::roll::Probes;

pub(crate) struct HealthCheck<'a> {
    pub(crate) probes: Probes<'a, Nodes, NetProber>,
    pub(crate) topology: &'a Arc<HealthTopology>,
    pub(crate) wanted: Option<&'a Wanted>,
    pub(crate) roller: RolledBy,
    /// The site gates of unreachable nodes, as far as they are known. `None` before the first roll,
    /// when such nodes are not expected to serve.
    pub(crate) rendered: Option<&'a BTreeMap<NodeName, Vec<Gate>>>,
    /// What the name servers should answer. `None` if it is not known which commit they run.
    pub(crate) records: Option<&'a PublishedHosts>,
    /// Held while members are queried.
    pub(crate) querying: &'a Mutex<()>,
}

impl HealthCheck<'_> {
    pub(crate) async fn run(&self, mut observed: Observed) -> HealthFacts {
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
            now: Zoned::now(),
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
