//! All that one health check found.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::ZonedDateTime;
use windlass_engine::members::{Standing, Wait, Watched};
use windlass_engine::observed::{NodeObservation, Observed, StateReply};
use windlass_model::ids::{ComponentName, NodeName};

use super::sites::SiteStatus;
use super::state::HealthState;
use super::topology::HealthTopology;
use super::vitals::{NodeVitals, is_deferred};
use super::watch::WatchReading;
use super::zones::ZoneStatus;
use crate::report::applications::ApplicationTable;
use crate::report::site_health::{DownSite, SiteHealth};
use crate::report::status::RolledBy;

#[derive(Debug, Clone)]
pub struct HealthFacts {
    pub now: ZonedDateTime,
    pub topology: Arc<HealthTopology>,
    pub roller: RolledBy,
    pub observed: Observed,
    /// Of the nodes that were queried; or why that failed.
    pub vitals: BTreeMap<NodeName, Result<NodeVitals, String>>,
    pub watches: Vec<WatchReading>,
    /// Their `watched` is empty.
    pub standings: Vec<Standing>,
    /// The node for `windlass bootstrap`, where only an operator or a dead node can end the wait.
    pub choices: BTreeMap<ComponentName, NodeName>,
    pub zones: Vec<ZoneStatus>,
    pub sites: Vec<SiteStatus>,
}

impl HealthFacts {
    pub(crate) fn vitals_of(&self, node: &NodeName) -> Option<&NodeVitals> {
        self.vitals.get(node)?.as_ref().ok()
    }

    /// Whether this and all other public nodes are unreachable, while a private node answers. From
    /// a home lab, that is also how a broken internet connection looks.
    pub(super) fn may_be_cut_off_from(&self, node: &NodeName) -> bool {
        let nodes = self.topology.order.iter();
        let public: Vec<&NodeName> = nodes.filter(|name| self.is_public(name)).collect();
        public.len() > 1
            && public.contains(&node)
            && self.observed.states().next().is_some()
            && public.iter().all(|name| self.is_unreachable(name))
    }

    /// Whether any node gave no answer at all.
    pub fn misses_nodes(&self) -> bool {
        let mut nodes = self.topology.order.iter();
        nodes.any(|name| self.is_unreachable(name))
    }

    /// The node that runs with this boot id.
    pub fn node_with_boot_id(&self, boot_id: &str) -> Option<&NodeName> {
        self.topology.order.iter().find(|name| {
            let state = self.observed.state(name);
            state.is_some_and(|state| state.boot_id == boot_id)
        })
    }

    /// Whether an answer shows that the line of the machine `own` works. A private node may be in
    /// the same room, so it counts only where no other node is public.
    pub fn proves_line(&self, own: Option<&NodeName>) -> bool {
        let others = || self.topology.order.iter().filter(|name| Some(*name) != own);
        let has_public = others().any(|name| self.is_public(name));
        others().any(|name| (!has_public || self.is_public(name)) && !self.is_unreachable(name))
    }

    fn is_public(&self, node: &NodeName) -> bool {
        let model = &self.topology.model;
        let defined = model.nodes.get(node);
        defined.is_some_and(|it| it.addresses.contains_key(&model.cluster.edge.network.value))
    }

    fn is_unreachable(&self, node: &NodeName) -> bool {
        matches!(
            self.observed.nodes.get(node),
            Some(NodeObservation::Unreachable(_))
        )
    }

    /// Members that are not up, and nodes on which the component is not set up yet.
    pub(super) fn missing(&self, standing: &Standing) -> Vec<&NodeName> {
        let is_missing =
            |node: &&NodeName| match standing.machines.iter().find(|it| it.node == **node) {
                Some(member) => !member.is_in,
                None => self
                    .observed
                    .state(node)
                    .is_some_and(|it| is_deferred(it, &standing.component)),
            };
        self.topology.order.iter().filter(is_missing).collect()
    }

    /// The component whose failed step holds up this one: a node runs deferred actions in order.
    pub(super) fn blocker(&self, standing: &Standing, node: &NodeName) -> Option<&Standing> {
        if !standing.machines.is_empty() || !standing.failed.is_empty() {
            return None;
        }
        let state = self.observed.state(node)?;
        let names = state.current.as_ref()?.components.iter().map(|it| &it.name);
        names
            .take_while(|name| **name != standing.component)
            .filter(|name| is_deferred(state, name))
            .filter_map(|name| self.standings.iter().find(|it| it.component == *name))
            .find(|earlier| earlier.machines.is_empty() && !earlier.failed.is_empty())
    }

    pub(super) fn any_reply(&self, standing: &Standing, is: fn(&StateReply) -> bool) -> bool {
        self.observed
            .states()
            .filter_map(|state| state.components.get(&standing.component)?.reply.as_ref())
            .any(is)
    }

    /// Whether it is being set up, joined or left, and no step has failed.
    pub(super) fn is_converging(&self, standing: &Standing) -> bool {
        let has_step = !standing.next.is_empty() || self.any_reply(standing, |reply| reply.busy);
        let is_growing = has_step && !standing.is_down() && standing.wait.is_none();
        self.is_deploying(standing)
            || (standing.failed.is_empty() && (standing.founded.is_none() || is_growing))
    }

    /// Whether it lacks only the steps that follow a roll, and nothing is in their way.
    pub(super) fn is_deploying(&self, standing: &Standing) -> bool {
        let is_held_up = match &standing.wait {
            None | Some(Wait::Settling(_)) => false,
            // A member does not report its state while a step runs there.
            Some(Wait::Silent(_) | Wait::Unfounded(_)) => {
                !self.any_reply(standing, |reply| reply.busy)
            }
            Some(_) => true,
        };
        let (missing, is_new) = (self.missing(standing), standing.founded.is_none());
        let is_expected = |node: &&NodeName| {
            let state = self.observed.state(node);
            state.is_some_and(|state| is_new || is_deferred(state, &standing.component))
        };
        let gains_members = !standing.is_down() && !missing.is_empty();
        standing.failed.is_empty()
            && !is_held_up
            && (is_new || gains_members)
            && missing.iter().all(is_expected)
    }

    /// The standings with their failing entries of `watch`.
    pub fn components(&self) -> Vec<Standing> {
        let mut standings = self.standings.clone();
        for standing in &mut standings {
            let failing = self.watches.iter().filter(|it| {
                it.component == standing.component && it.state.is_failing() && !it.options.quiet
            });
            standing.watched.extend(failing.map(|reading| Watched {
                label: reading.label.clone(),
                seen: reading.seen.clone(),
            }));
        }
        standings
    }

    /// `earlier` keeps the row of an application whose nodes have all become unreachable.
    pub fn applications(&self, earlier: &ApplicationTable) -> ApplicationTable {
        let mut table = ApplicationTable::default();
        for reading in &self.watches {
            if let Some((name, state)) = &reading.application {
                table.add(name, &reading.node, state.clone());
            }
        }
        let nodes = self.observed.nodes.keys();
        let unreachable = nodes.filter(|node| self.observed.state(node).is_none());
        table.add_unreachable(&Vec::from_iter(unreachable), earlier);
        table
    }

    /// The sites in the form that reports of rolls have.
    pub fn site_health(&self) -> SiteHealth {
        site_health(&self.sites, &self.observed)
    }
}

pub fn site_health(sites: &[SiteStatus], observed: &Observed) -> SiteHealth {
    let mut health = SiteHealth {
        incomplete: observed.states().count() < observed.nodes.len(),
        ..SiteHealth::default()
    };
    for site in sites {
        let failure = |seen: &str| DownSite {
            url: site.url.clone(),
            seen: seen.to_owned(),
        };
        let mut failing = site.failing();
        failing.extend(
            site.unresolved
                .iter()
                .map(|node| (node, "its name does not resolve correctly")),
        );
        match site.state {
            HealthState::Unknown => health.unasked += usize::from(!site.edges.is_empty()),
            HealthState::Down => {
                let first = failing.first().filter(|_| site.dead_zone.is_none());
                health
                    .down
                    .push(failure(first.map_or("no name server answers", |it| it.1)));
            }
            HealthState::Up => health.answered += 1,
            HealthState::Degraded => {
                health.answered += 1;
                for (node, seen) in failing {
                    health
                        .failing
                        .entry(node.clone())
                        .or_default()
                        .push(failure(seen));
                }
            }
        }
    }
    health
}
