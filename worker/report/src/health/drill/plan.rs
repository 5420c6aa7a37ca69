//! Single points of failure, from the definitions alone.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::ids::NodeName;
use windlass_model::model::names::HostName;
use windlass_model::model::stack::{ServiceKind, Stack};
use windlass_model::model::{Defined, Model, Site, Zone, edge_networks, zone_of};
use windlass_render::component::{Components, Folder};

use super::floating;
use super::subject::DrillSubject;
use crate::health::databases;
use crate::report::message::Text;
use crate::report::terminal::Layout;

// Roles of the starter, whose dependencies no definition spells out.
const INTERCONNECT: &str = "interconnect";
const VPN_SERVER: &str = "vpn-server";
const SWARM: &str = "swarm";

/// A component whose loss no visitor notices.
pub(super) struct ClusterDuty {
    component: &'static str,
    pub(super) label: &'static str,
    loss: &'static str,
}

static DUTIES: [ClusterDuty; 2] = [
    ClusterDuty {
        component: "windlass-worker",
        label: "the worker",
        loss: "deploys, certificates and alerts stop",
    },
    ClusterDuty {
        component: "backup-store",
        label: "the backup store",
        loss: "backups stop",
    },
];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum SoleDependency {
    Instance,
    Edge,
    NameServer,
    Database,
    Quorum,
    Tunnel,
    Jump,
    Rescheduling,
}

/// Something that fails with one node.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct SinglePoint {
    pub(super) node: NodeName,
    pub(super) subject: DrillSubject,
    pub(super) reason: SoleDependency,
    /// With `rescheduling`: the services whose only instance may run on the node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) services: Vec<String>,
}

impl SinglePoint {
    pub fn all(model: &Model, components: &Components, node: &NodeName) -> Vec<Self> {
        let loss = NodeLoss::new(model, node);
        let mut found = Vec::new();
        for (name, site) in &model.sites {
            found.push((
                DrillSubject::Site(name.to_string()),
                loss.site(site, components),
            ));
        }
        for (name, zone) in &model.zones {
            found.push((
                DrillSubject::Zone(name.as_str().to_owned()),
                loss.zone(zone),
            ));
        }
        for (name, forward) in &model.forwards {
            let listening = model.nodes_of(&forward.placement());
            let mut target =
                Vec::from_iter(listening.iter().filter_map(|node| forward.target_of(node)));
            target.dedup();
            let listeners = loss.takes(&listening);
            let reason = loss
                .takes(&target)
                .or_else(|| listeners.and(Some(SoleDependency::Edge)));
            found.push((DrillSubject::Forward(name.to_string()), reason));
        }
        for stack in model.stacks() {
            found.push((
                DrillSubject::Application(stack.name.clone()),
                loss.stack(stack, components),
            ));
        }
        for folder in components.iter() {
            let reason = loss.service(folder, components);
            found.push((DrillSubject::Service(folder.name().to_string()), reason));
        }
        for (name, other) in model.in_order().filter(|(name, _)| *name != node) {
            let jumps = Vec::from_iter(other.jumps().map(|it| &it.value));
            let reason = loss
                .takes(&[name])
                .or_else(|| loss.takes(&jumps).and(Some(SoleDependency::Jump)));
            found.push((DrillSubject::Node(name.to_string()), reason));
        }
        found
            .into_iter()
            .filter_map(|(subject, reason)| loss.point(subject, reason))
            .collect()
    }

    pub(super) fn duty(&self) -> Option<&'static ClusterDuty> {
        let DrillSubject::Service(name) = &self.subject else {
            return None;
        };
        // A worker that is only cut off from the nodes still sends alerts.
        DUTIES
            .iter()
            .find(|duty| duty.component == name && self.reason != SoleDependency::Tunnel)
    }

    /// `only`: the node that they are limited to.
    pub(crate) fn text(points: &[Self], only: Option<&NodeName>, layout: &Layout) -> String {
        if points.is_empty() {
            let node = only.map_or("one node", |node| node.as_str());
            return format!("Nothing in the definitions depends on {node} alone.\n");
        }
        let rows = points.iter().map(|point| {
            let moving = format!(
                "{} may run only there: down until moved",
                Text::list(&point.services, 4).plain()
            );
            let reason = match point.reason {
                SoleDependency::Instance => "it runs only there",
                SoleDependency::Edge => "no other node accepts its clients",
                SoleDependency::NameServer => "it has no other name server",
                SoleDependency::Database => "its database fails",
                SoleDependency::Quorum => "no majority remains",
                SoleDependency::Tunnel => "the VPSs have no other route to it",
                SoleDependency::Jump => "it has no other jump node for SSH",
                SoleDependency::Rescheduling => &moving,
            };
            [
                point.node.to_string(),
                point.subject.to_string(),
                point.duty().map_or_else(
                    || reason.to_owned(),
                    |duty| format!("{reason}: {}", duty.loss),
                ),
            ]
        });
        layout.table(["WITHOUT", "YOU LOSE", "BECAUSE"], &Vec::from_iter(rows))
    }
}

/// The cluster without one node.
pub(super) struct NodeLoss<'a> {
    model: &'a Model,
    node: &'a NodeName,
    /// The nodes at home, if all tunnels end at the lost node.
    cut_off: BTreeSet<&'a NodeName>,
}

impl<'a> NodeLoss<'a> {
    pub(super) fn new(model: &'a Model, node: &'a NodeName) -> Self {
        let ends = [INTERCONNECT, VPN_SERVER].map(|role| with_role(model, role));
        let has_all_tunnels = ends.iter().any(|nodes| *nodes == [node]);
        let at_home = model.in_order().filter(|(name, other)| {
            has_all_tunnels
                && *name != node
                && !other.has_role(VPN_SERVER)
                && !edge_networks(model).any(|network| other.addresses.contains_key(network))
        });
        let cut_off = at_home.map(|(name, _)| name).collect();
        Self {
            model,
            node,
            cut_off,
        }
    }

    /// `lasting`: why the subject stays down, if it does.
    fn point(&self, subject: DrillSubject, lasting: Option<SoleDependency>) -> Option<SinglePoint> {
        let (reason, services) = match lasting {
            Some(reason) => (reason, Vec::new()),
            None => {
                let services = self.floating(&subject).filter(|names| !names.is_empty())?;
                if self.breaks_quorum(&with_role(self.model, SWARM)) {
                    (SoleDependency::Quorum, Vec::new())
                } else {
                    (SoleDependency::Rescheduling, services)
                }
            }
        };
        Some(SinglePoint {
            node: self.node.clone(),
            subject,
            reason,
            services,
        })
    }

    fn floating(&self, subject: &DrillSubject) -> Option<Vec<String>> {
        match subject {
            DrillSubject::Application(name) => {
                Some(floating::on(self.model.stack(name)?, self.node))
            }
            DrillSubject::Site(name) => {
                let site = self.model.sites.get(name.as_str())?;
                let stack = self.model.stack(site.stack()?)?;
                let (mut services, needed) = (
                    floating::on(stack, self.node),
                    floating::behind_sites(stack),
                );
                services.retain(|service| needed.contains(service.as_str()));
                Some(services)
            }
            _ => None,
        }
    }

    /// Whether no side keeps a majority. A single member keeps its own.
    pub(super) fn breaks_quorum(&self, members: &[&NodeName]) -> bool {
        let others = members.iter().filter(|it| **it != self.node).count();
        let cut_off = members
            .iter()
            .filter(|it| self.cut_off.contains(**it))
            .count();
        members.len() > 1 && 2 * cut_off.max(others - cut_off) <= members.len()
    }

    pub(super) fn spares(&self, node: &NodeName) -> bool {
        node != self.node && !self.cut_off.contains(node)
    }

    /// Why none of these nodes remains.
    fn takes(&self, nodes: &[&NodeName]) -> Option<SoleDependency> {
        if nodes == [self.node] {
            return Some(SoleDependency::Instance);
        }
        let are_lost = !nodes.iter().any(|it| self.spares(it));
        (are_lost && !nodes.is_empty()).then_some(SoleDependency::Tunnel)
    }

    fn service(&self, folder: &Folder, components: &Components) -> Option<SoleDependency> {
        let nodes = folder.nodes(self.model);
        let lost = self.takes(&Vec::from_iter(&nodes));
        if folder.definition.members.is_none() || nodes.is_empty() {
            return lost.filter(|_| !folder.is_on_all(self.model));
        }
        let elector = folder
            .elector()
            .and_then(|name| components.get(name.as_str()));
        match elector {
            Some(elector) => lost.or_else(|| {
                let voters = elector.nodes(self.model);
                let voters = Vec::from_iter(&voters);
                let cannot_elect = self.breaks_quorum(&voters) || self.takes(&voters).is_some();
                cannot_elect.then_some(SoleDependency::Quorum)
            }),
            None if self.breaks_quorum(&Vec::from_iter(&nodes)) => Some(SoleDependency::Quorum),
            None => lost,
        }
    }

    fn site(&self, site: &Defined<Site>, components: &Components) -> Option<SoleDependency> {
        let model = self.model;
        let stack = site.stack().and_then(|name| model.stack(name));
        let edges = with_role(model, model.cluster.edge.role.as_str());
        self.takes(&model.instances(site))
            .or_else(|| self.stack(stack?, components))
            .or_else(|| self.takes(&edges).and(Some(SoleDependency::Edge)))
            .or_else(|| {
                site.names()
                    .filter_map(|name| name.example().parse::<HostName>().ok())
                    .find_map(|host| self.zone(zone_of(model, &host)?.1))
            })
    }

    fn zone(&self, zone: &Zone) -> Option<SoleDependency> {
        self.takes(&self.model.nodes_of(zone.answering()))?;
        zone.secondaries
            .address
            .is_empty()
            .then_some(SoleDependency::NameServer)
    }

    /// A stack needs each service that runs all the time, and its database.
    fn stack(&self, stack: &Stack, components: &Components) -> Option<SoleDependency> {
        let pinned = stack
            .services
            .values()
            .filter(|it| matches!(it.kind, ServiceKind::Published | ServiceKind::Internal))
            .find_map(|service| self.takes(&Vec::from_iter(&service.nodes)));
        pinned.or_else(|| {
            let database = components.get(databases::service_of(self.model, &stack.name)?)?;
            self.service(database, components)
                .and(Some(SoleDependency::Database))
        })
    }
}

pub(super) fn with_role<'a>(model: &'a Model, role: &str) -> Vec<&'a NodeName> {
    let nodes = model.in_order().filter(|(_, node)| node.has_role(role));
    nodes.map(|(name, _)| name).collect()
}
