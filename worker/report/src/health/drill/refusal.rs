//! Why a node must not be isolated.

use windlass_engine::members::Standing;
use windlass_engine::plan::rolling_task::{Obstacle, policy_obstacle};
use windlass_model::ids::NodeName;
use windlass_model::model::{Model, Policy};

use super::plan::{NodeLoss, with_role};
use crate::health::diagnosis::HealthReport;
use crate::health::facts::HealthFacts;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum DrillRefusal {
    #[error("no other node could take over from {0}")]
    OnlyNode(NodeName),
    #[error("{0} is retired, or has no release yet")]
    NotInService(NodeName),
    #[error("this command runs on {0}, and would be isolated too: run it on another machine")]
    OwnMachine(NodeName),
    #[error("fewer nodes of the role {0} would remain than `policy.quorum` requires")]
    TooFew(String),
    #[error("the cluster is not healthy: {0}")]
    Unhealthy(String),
    #[error(transparent)]
    Obstacle(Obstacle),
}

impl DrillRefusal {
    /// `rolled`: what the nodes run. The policy is the checkout's, as its changes leave no trace there.
    pub fn all(facts: &HealthFacts, rolled: &Model, node: &NodeName) -> Vec<Self> {
        let model = &*facts.topology.model;
        let mut voting = facts.standings.clone();
        voting.retain(|service| !facts.topology.elected.contains(&service.component));
        let mut all = Self::of_quorum(rolled, &model.cluster.policy, &voting, node);
        if model.nodes.get(node).is_some_and(|it| it.is_retired())
            || facts
                .observed
                .state(node)
                .is_some_and(|it| it.current.is_none())
        {
            all.push(Self::NotInService(node.clone()));
        }
        all.extend(
            policy_obstacle(&model.cluster.policy, facts.now.timestamp()).map(Self::Obstacle),
        );
        let alerts = HealthReport::of(facts).into_alerts();
        all.extend(
            alerts
                .iter()
                .map(|alert| Self::Unhealthy(alert.message.headline.plain())),
        );
        all
    }

    /// By the members that the nodes report, which a checkout may not have.
    pub(super) fn of_quorum(
        model: &Model,
        policy: &Policy,
        services: &[Standing],
        node: &NodeName,
    ) -> Vec<Self> {
        if model
            .in_order()
            .all(|(name, other)| name == node || other.is_retired())
        {
            return vec![Self::OnlyNode(node.clone())];
        }
        let (loss, mut all) = (NodeLoss::new(model, node), Vec::new());
        for service in services {
            if loss.breaks_quorum(&Vec::from_iter(service.machines.iter().map(|it| &it.node))) {
                all.push(Self::Obstacle(Obstacle::NoQuorum(
                    node.clone(),
                    service.component.clone(),
                )));
            }
        }
        for (role, least) in &policy.quorum {
            let nodes = with_role(model, role.as_str());
            if nodes.iter().filter(|it| loss.spares(it)).count() < least.value as usize {
                all.push(Self::TooFew(role.to_string()));
            }
        }
        all
    }
}
