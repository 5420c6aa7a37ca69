//! Which fault explains which. It goes by where things run and what they depend on, never by when
//! they failed, so a single check comes to the same result as a worker that has watched for days.

use windlass_engine::members::Standing;
use windlass_model::gate::Probe;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::reason::ProbeFailure;

use super::databases;
use super::facts::HealthFacts;
use super::item::HealthItem::{
    self, Disk, Link, Node, Service, Site, Turn, Unit, Vitals, Watch, Zone,
};
use super::sites::{SiteStatus, servers, split_url};
use super::state::HealthState;
use super::watch::WatchReading;
use super::zones::ZoneStatus;

/// Components could depend on each other in ways that make a circle of causes.
const LONGEST_CHAIN: usize = 12;

type Cause<'a> = Option<HealthItem<'a>>;

pub(super) struct FaultGraph<'a> {
    facts: &'a HealthFacts,
    /// Without sites, which cause nothing and may be thousands.
    candidates: Vec<HealthItem<'a>>,
    /// Each node's components that answer HTTP requests.
    proxies: Vec<(&'a NodeName, &'a ComponentName)>,
    name_servers: Vec<(&'a NodeName, &'a ComponentName)>,
}

/// The first cause, if every node has one.
fn on_all<'a>(nodes: &[&NodeName], cause: impl Fn(&NodeName) -> Cause<'a>) -> Cause<'a> {
    let causes: Option<Vec<_>> = nodes.iter().map(|node| cause(node)).collect();
    causes?.first().copied()
}

impl<'a> FaultGraph<'a> {
    pub(super) fn new(facts: &'a HealthFacts, faults: &[HealthItem<'a>]) -> Self {
        let with_gate = |is_kind: fn(&Probe) -> bool| {
            let mut pairs = Vec::new();
            for node in &facts.topology.order {
                pairs.extend(
                    servers(&facts.observed, node, is_kind)
                        .into_iter()
                        .map(|it| (node, it)),
                );
            }
            pairs
        };
        Self {
            facts,
            candidates: faults
                .iter()
                .copied()
                .filter(|it| !matches!(it, Site(_)))
                .collect(),
            proxies: with_gate(|probe| matches!(probe, Probe::Http(_))),
            name_servers: with_gate(|probe| matches!(probe, Probe::Dns { .. })),
        }
    }

    /// `None` if it is a root cause itself.
    pub(super) fn root_of(&self, fault: HealthItem<'a>) -> Cause<'a> {
        std::iter::successors(self.cause_of(fault), |cause| self.cause_of(*cause))
            .take(LONGEST_CHAIN)
            .last()
            .filter(|root| self.cause_of(*root).is_none())
    }

    /// Whether visitors' requests pass through the component.
    pub(super) fn serves_visitors(&self, component: &ComponentName) -> bool {
        self.is_behind_proxy(component) || self.name_servers.iter().any(|(_, it)| *it == component)
    }

    fn is_behind_proxy(&self, component: &ComponentName) -> bool {
        self.proxies
            .iter()
            .any(|(_, proxy)| self.facts.topology.relies_on(proxy, component))
    }

    fn find(&self, is: impl Fn(HealthItem<'a>) -> bool) -> Cause<'a> {
        self.candidates.iter().copied().find(|fault| is(*fault))
    }

    fn cause_of(&self, fault: HealthItem<'a>) -> Cause<'a> {
        match fault {
            Turn(_) | Disk(..) => None,
            Node(node) => {
                let jumps = self.facts.topology.model.nodes.get(node)?.jumps();
                on_all(&Vec::from_iter(jumps.map(|jump| &jump.value)), |jump| {
                    self.find(|it| matches!(it, Node(other) if other == jump))
                })
            }
            Vitals(node) => self.machine(node),
            Unit(node, unit) => {
                let first = self.unit(node, |component| *component == unit.component);
                self.machine(node)
                    .or_else(|| self.service(&unit.component, node, |_| true))
                    .or_else(|| first.filter(|first| first.id() != fault.id()))
            }
            Link(link) => link.peer.iter().chain([&link.node]).find_map(|end| {
                self.unit(end, |component| *component == link.component)
                    .or_else(|| self.find(|it| matches!(it, Turn(node) if node == end)))
            }),
            Watch(reading) => self.cause_of_watch(reading),
            Service(standing) => self.cause_of_service(standing),
            Zone(zone) => on_all(&zone.failing(), |node| {
                self.machine(node)
                    .or_else(|| self.unit(node, |it| self.name_servers.contains(&(node, it))))
                    .or_else(|| {
                        let primary = zone
                            .primary
                            .as_ref()
                            .filter(|_| zone.outdated().contains(&node))?;
                        self.machine(primary)
                            .or_else(|| self.network(node))
                            .or_else(|| self.network(primary))
                    })
            }),
            Site(site) => self.cause_of_site(site),
        }
    }

    fn cause_of_watch(&self, reading: &WatchReading) -> Cause<'a> {
        let (node, component) = (&reading.node, &reading.component);
        let topology = &self.facts.topology;
        let application = reading.application.as_ref();
        let database =
            application.and_then(|(name, _)| databases::service_of(&topology.model, name));
        // The component of all stacks follows every database service, but a stack uses only one.
        let is_used = |other: &ComponentName| {
            !databases::is_service(other.as_str())
                || database.is_none_or(|used| used == other.as_str())
        };
        self.machine(node)
            .or_else(|| self.service(component, node, is_used))
            .or_else(|| {
                self.unit(node, |other| {
                    is_used(other) && topology.relies_on(component, other)
                })
            })
            .or_else(|| self.network(node))
            .or_else(|| self.network_of_members(component))
    }

    /// A fault of the whole machine.
    fn machine(&self, node: &NodeName) -> Cause<'a> {
        self.find(|fault| match fault {
            Turn(other) | Node(other) => other == node,
            Disk(other, disk) => other == node && disk.state() == HealthState::Down,
            _ => false,
        })
    }

    fn network(&self, node: &NodeName) -> Cause<'a> {
        self.find(|fault| matches!(fault, Link(_)) && fault.nodes(self.facts).contains(&node))
    }

    /// A member that is cut off may still count as in, while the others' checks miss it.
    fn network_of_members(&self, component: &ComponentName) -> Cause<'a> {
        let standings = &self.facts.standings;
        let members = &standings
            .iter()
            .find(|it| it.component == *component)?
            .machines;
        let is_member = |node: &NodeName| members.iter().any(|it| it.node == *node);
        self.find(|fault| {
            matches!(fault, Link(link) if link.peer.iter().chain([&link.node]).all(is_member))
        })
    }

    /// The unreachable gateway between an edge and all of a site's instances. Links to such a node
    /// are not probed, so they are no faults themselves.
    fn gateway(&self, status: &SiteStatus, edge: &NodeName) -> Cause<'a> {
        let model = &self.facts.topology.model;
        let instances = model.instances(model.sites.get(status.site.as_ref()?)?);
        let links = || self.facts.watches.iter().filter(|it| it.options.link);
        let between = |near: &NodeName, far: &NodeName| {
            links().filter(|link| link.node == *near).find_map(|link| {
                let peer = link.peer.as_ref()?;
                // Unlike in a mesh, all tunnels end at one node, and `far` has none.
                let is_gateway = !status.edges.contains_key(peer)
                    && links()
                        .filter(|it| it.component == link.component)
                        .all(|it| it.peer == link.peer && it.node != *far);
                self.find(|fault| is_gateway && matches!(fault, Node(node) if node == peer))
            })
        };
        on_all(&instances, |instance| {
            between(edge, instance).or_else(|| between(instance, edge))
        })
    }

    fn unit(&self, node: &NodeName, is_of: impl Fn(&ComponentName) -> bool) -> Cause<'a> {
        self.find(|fault| matches!(fault, Unit(on, unit) if on == node && is_of(&unit.component)))
    }

    /// The clustered service that the component is, or one that it lacks on this node.
    fn service(
        &self,
        component: &ComponentName,
        node: &NodeName,
        is_used: impl Fn(&ComponentName) -> bool,
    ) -> Cause<'a> {
        self.find(|fault| match fault {
            Service(standing) if standing.component == *component => !standing.machines.is_empty(),
            Service(standing) => {
                is_used(&standing.component) && self.lacks(component, node, standing)
            }
            _ => false,
        })
    }

    fn lacks(&self, component: &ComponentName, node: &NodeName, service: &Standing) -> bool {
        service.component != *component
            && self.facts.topology.relies_on(component, &service.component)
            && (service.is_down() || self.facts.missing(service).contains(&node))
    }

    fn cause_of_service(&self, standing: &Standing) -> Cause<'a> {
        let cause = |node: &NodeName| {
            let name = &standing.component;
            let is_lacking =
                |it: HealthItem<'a>| matches!(it, Service(other) if self.lacks(name, node, other));
            self.machine(node)
                .or_else(|| self.network(node))
                .or_else(|| self.find(is_lacking))
                .or_else(|| self.facts.blocker(standing, node).map(Service))
        };
        let missing = self.facts.missing(standing);
        if standing.is_down() {
            // The others wait for that member.
            missing.into_iter().find_map(cause)
        } else {
            on_all(&missing, cause)
        }
    }

    fn cause_of_site(&self, site: &SiteStatus) -> Cause<'a> {
        if let Some(name) = &site.dead_zone {
            return self.find(|fault| matches!(fault, Zone(zone) if zone.name == *name));
        }
        if !site.unresolved.is_empty() {
            return on_all(&Vec::from_iter(&site.unresolved), |node| {
                let host = split_url(&site.url).0;
                self.machine(node).or_else(|| {
                    let zone =
                        ZoneStatus::of_host(&self.facts.zones, &self.facts.topology.model, host)?;
                    zone.outdated().contains(&node).then_some(Zone(zone))
                })
            });
        }
        let backend = self.backend(site).or_else(|| self.database(site));
        let causes = site.failing().into_iter().map(|(edge, seen)| {
            let at_edge = self
                .machine(edge)
                .or_else(|| self.unit(edge, |it| self.proxies.contains(&(edge, it))));
            match ProbeFailure::parse(seen) {
                ProbeFailure::Status(500..) | ProbeFailure::TimedOut => at_edge
                    .or(backend)
                    .or_else(|| self.find(|it| matches!(it, Link(link) if link.node == *edge)))
                    .or_else(|| self.gateway(site, edge)),
                _ => at_edge,
            }
        });
        let causes: Vec<_> = causes.collect::<Option<_>>()?;
        backend.or_else(|| causes.first().copied())
    }

    /// The outage of the site's database, which its containers' health checks may not notice.
    fn database(&self, status: &SiteStatus) -> Cause<'a> {
        let model = &self.facts.topology.model;
        let site = model.sites.get(status.site.as_ref()?)?;
        let service = databases::service_of(model, site.stack()?)?;
        self.find(|fault| match fault {
            Service(standing) => standing.component.as_str() == service && standing.is_down(),
            _ => false,
        })
    }

    /// Why none of the site's instances serves.
    fn backend(&self, status: &SiteStatus) -> Cause<'a> {
        let (model, label) = (&self.facts.topology.model, status.site.as_ref()?);
        let site = model.sites.get(label)?;
        let stack = site.stack();
        let name = stack.unwrap_or_else(|| label.as_str());
        let is_application = |fault: HealthItem<'a>| match fault {
            Watch(reading) => reading
                .application
                .as_ref()
                .is_some_and(|(it, _)| it == name),
            Service(standing) => self.is_behind_proxy(&standing.component),
            Unit(node, unit) if stack.is_none() => {
                unit.component.as_str() == name
                    || unit.name.split(['@', '.']).any(|part| part == name)
                    || (self.is_behind_proxy(&unit.component)
                        && !self.proxies.contains(&(node, &unit.component)))
            }
            _ => false,
        };
        let instances = model.instances(site);
        let application = |node: &NodeName| {
            self.find(|it| is_application(it) && it.nodes(self.facts).contains(&node))
        };
        let first = on_all(&instances, |node| {
            application(node).or_else(|| self.machine(node))
        })?;
        instances.into_iter().find_map(application).or(Some(first))
    }
}
