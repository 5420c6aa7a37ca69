//! Makes the gates of sites follow the nodes that serve them.
//!
//! - An edge without an instance of its own is judged once a serving node has had its turn.
//! - Edges without a turn are probed in all turns, because any node may take a site down.
//! - Each instance is probed in its node's turn: from that node, and from the edges.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Location;
use windlass_model::gate::{Gate, GateScope, Probe, Source, SourceKind, WatchOptions};
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::OnNewerCommit;
use windlass_model::model::ports::Protocol;
use windlass_render::gates::url;

use super::input::Input;
use super::instance_checks::{InstanceChecks, SiteCheck};
use super::value::{Plan, Turn};
use crate::members::shell;
use crate::observed::DueMark;

/// A site whose application runs on nodes.
#[derive(Default)]
struct ServedSite<'a> {
    name: &'a str,
    port: u16,
    nodes: Vec<&'a NodeName>,
    /// The nodes with a gate for it, each with that gate's component.
    edges: BTreeMap<&'a NodeName, &'a ComponentName>,
    sources: &'a [Source],
    /// An edge probed the same path before this roll.
    was_probed: bool,
}

struct SiteGates<'a> {
    input: &'a Input<'a>,
    instances: &'a InstanceChecks,
    /// By the line of their `port`, which is also how a gate's sources name them.
    sites: BTreeMap<&'a Location, ServedSite<'a>>,
    /// (node, TCP port) → the component that listens there.
    listeners: BTreeMap<(&'a NodeName, u16), &'a ComponentName>,
    /// The components whose actions a node's turn leaves for later.
    deferred: BTreeSet<(&'a NodeName, &'a ComponentName)>,
    /// Those whose actions an earlier turn left for later, and this roll does not run.
    pending: BTreeSet<(&'a NodeName, &'a ComponentName)>,
}

pub(super) fn fit(input: &Input<'_>, plan: &mut Plan) {
    let gates = SiteGates::new(input, plan);
    gates.fit_edges(plan);
    gates.add_local_probes(plan);
    gates.add_probes_from_edges(plan);
    gates.defer_new_gates(plan);
    // The next roll would excuse a site that this one had broken and not judged.
    if confirms_unjudged(plan) {
        plan.on_newer_commit = OnNewerCommit::Wait;
    }
}

/// The sources of a gate that asks an edge for a site, with the line of the site's port.
fn site_of<'a>(
    input: &Input<'a>,
    node: &NodeName,
    gate: &Gate,
) -> Option<(&'a Location, &'a [Source])> {
    let is_web =
        matches!(&gate.probe, Probe::Http(http) if [80, 443].contains(&http.connect.port()));
    let sources = input.bundle.sources.get(gate.subject(node))?;
    let port = sources.iter().find(|line| line.kind == SourceKind::Port)?;
    (is_web && !gate.before).then_some((&port.at, sources.as_slice()))
}

pub(super) fn host_and_path(gate: &Gate) -> Option<(&str, &str)> {
    match &gate.probe {
        Probe::Http(http) => Some((url::host(&http.url), url::path(&http.url))),
        _ => None,
    }
}

fn takes_part(plan: &Plan, node: &NodeName) -> bool {
    plan.turns.contains_key(node) || plan.unchanged.contains_key(node)
}

fn deferred<'a>(input: &Input<'a>, plan: &Plan) -> BTreeSet<(&'a NodeName, &'a ComponentName)> {
    let mut deferred = BTreeSet::new();
    for (node, release) in &input.bundle.releases {
        let commands = plan.turns.get(node).map_or(&[][..], |turn| &turn.forward);
        let names = release.meta.components.iter().map(|it| &it.name);
        let names = names.filter(|name| shell::defers(commands, name));
        deferred.extend(names.map(|name| (node, name)));
    }
    deferred
}

fn pending<'a>(input: &Input<'a>, plan: &Plan) -> BTreeSet<(&'a NodeName, &'a ComponentName)> {
    let mut pending = BTreeSet::new();
    for node in input.bundle.releases.keys() {
        let commands = plan.turns.get(node).map_or(&[][..], |turn| &turn.forward);
        let states = input.observed.state(node).into_iter();
        for (name, state) in states.flat_map(|state| &state.components) {
            let runs = commands.iter().any(|command| command.component == *name);
            if state.due.contains(&DueMark::Apply) && (!runs || shell::defers(commands, name)) {
                pending.insert((node, name));
            }
        }
    }
    pending
}

impl<'a> SiteGates<'a> {
    fn new(input: &'a Input<'a>, plan: &Plan) -> Self {
        let applications = &input.outline.inventory.applications;
        let mut sites: BTreeMap<&Location, ServedSite<'_>> = BTreeMap::new();
        for ((node, port), names) in applications {
            for (name, line) in names {
                let site = sites.entry(line).or_default();
                (site.name, site.port) = (name, *port);
                site.nodes.push(node);
            }
        }
        let probed: BTreeSet<(&str, &str)> = input
            .observed
            .states()
            .filter_map(|state| state.current.as_ref())
            .flat_map(|release| release.gates.iter().filter_map(host_and_path))
            .collect();
        for (node, release) in &input.bundle.releases {
            for gate in &release.meta.gates {
                if let Some((line, sources)) = site_of(input, node, gate)
                    && let Some(site) = sites.get_mut(line)
                {
                    site.edges.insert(node, &gate.component);
                    site.sources = sources;
                    site.was_probed |= host_and_path(gate).is_some_and(|it| probed.contains(&it));
                }
            }
        }
        let listeners = input
            .bundle
            .ports
            .iter()
            .filter(|offer| offer.listens && offer.protocol == Protocol::Tcp)
            .flat_map(|offer| {
                let range = (offer.node.clone(), offer.first)..=(offer.node.clone(), offer.last);
                let used = applications.range(range);
                used.map(|((node, port), _)| ((node, *port), &offer.component))
            })
            .collect_map();
        Self {
            input,
            instances: &input.outline.instances,
            sites,
            listeners,
            deferred: deferred(input, plan),
            pending: pending(input, plan),
        }
    }

    /// Whether the instance runs with its new release in this roll. A component that waits for a
    /// clustered service starts only after the roll, and may be behind a new instance's port
    /// without offering it.
    fn is_available(&self, plan: &Plan, site: &ServedSite<'_>, node: &NodeName) -> bool {
        let listener = self.listeners.get(&(node, site.port));
        let is_new = !self.is_known(site, node);
        let release = self.input.bundle.releases.get(node).into_iter();
        let is_deferred = release
            .flat_map(|release| &release.meta.components)
            .filter(|it| listener == Some(&&it.name) || is_new && it.members.is_none())
            .any(|it| self.deferred.contains(&(node, &it.name)));
        takes_part(plan, node) && !is_deferred && !self.is_pending(site, node)
    }

    fn is_pending(&self, site: &ServedSite<'_>, node: &NodeName) -> bool {
        let listener = self.listeners.get(&(node, site.port));
        listener.is_some_and(|name| self.pending.contains(&(node, *name)))
    }

    fn had_gate(&self, edge: &NodeName, gate: &Gate) -> bool {
        let state = self.input.observed.state(edge);
        let release = state.and_then(|state| state.current.as_ref());
        release.is_some_and(|release| release.gates.contains(gate))
    }

    /// A new gate of a site whose instance starts after the roll is probed then. Each instance
    /// answers for its own edge and for edges that have none, so it need not wait for the others.
    fn defer_new_gates(&self, plan: &mut Plan) {
        let mut awaited: BTreeMap<(&NodeName, &ComponentName), Vec<&str>> = BTreeMap::new();
        for (edge, release) in &self.input.bundle.releases {
            for gate in &release.meta.gates {
                let line = site_of(self.input, edge, gate).map(|(line, _)| line);
                let Some(site) = line.and_then(|line| self.sites.get(line)) else {
                    continue;
                };
                let has_instance = site.nodes.contains(&edge);
                for node in site.nodes.iter().copied() {
                    if (node == edge || !has_instance)
                        && let Some(name) = self.listeners.get(&(node, site.port)).copied()
                        && (self.deferred.contains(&(node, name)) || self.is_pending(site, node))
                        && !self.had_gate(edge, gate)
                    {
                        awaited.entry((node, name)).or_default().push(&gate.label);
                    }
                }
            }
        }
        for ((node, name), labels) in awaited {
            if let Some(turn) = plan.turns.get_mut(node) {
                turn.forward.push(shell::await_gates(name, &labels));
            }
        }
    }

    /// The serving node that an edge's gate waits for: the edge itself, else the first to be ready.
    fn first_instance(
        &self,
        plan: &Plan,
        site: &ServedSite<'a>,
        edge: &NodeName,
    ) -> Option<&'a NodeName> {
        let wave = |node: &NodeName| plan.waves.iter().position(|wave| wave.contains(node));
        let nodes = site.nodes.iter().copied();
        nodes
            .filter(|node| self.is_available(plan, site, node))
            .min_by_key(|node| (*node != edge, wave(node)))
    }

    fn fit_edges(&self, plan: &mut Plan) {
        for (node, release) in &self.input.bundle.releases {
            if let Some(turn) = plan.turns.get_mut(node) {
                let mut gates = std::mem::take(&mut turn.gates);
                gates.retain_mut(|gate| self.wait_for_instance(plan, node, gate));
                if let Some(turn) = plan.turns.get_mut(node) {
                    turn.gates = gates;
                }
            } else if let Some(mut gates) = plan.unchanged.remove(node) {
                // It must count as taking part while its gates are fitted.
                plan.unchanged.insert(node.clone(), Vec::new());
                for gate in &release.meta.gates {
                    if gate.scope == GateScope::Node && site_of(self.input, node, gate).is_some() {
                        plan.known.add(node, gate);
                        gates.push(gate.clone());
                    }
                }
                gates.retain_mut(|gate| self.wait_for_instance(plan, node, gate));
                plan.unchanged.insert(node.clone(), gates);
            }
        }
    }

    /// Returns whether the gate can be judged in this roll. Without an available instance only one
    /// that the edge had before can: it shows whether the roll takes the site down.
    fn wait_for_instance(&self, plan: &Plan, edge: &NodeName, gate: &mut Gate) -> bool {
        let site = site_of(self.input, edge, gate).and_then(|(line, _)| self.sites.get(line));
        let Some(site) = site else {
            return true;
        };
        let Some(first) = self.first_instance(plan, site, edge) else {
            // A site that has never run must not fail the roll that brings its certificate.
            let never_ran = site.nodes.iter().all(|node| self.is_pending(site, node));
            // An empty machine has no gate that could be excused for failing before the roll.
            let is_empty = self
                .input
                .observed
                .state(edge)
                .is_some_and(|it| it.current.is_none());
            return site.was_probed && !is_empty && (!never_ran || self.had_gate(edge, gate));
        };
        if first != edge || !plan.turns.contains_key(edge) {
            gate.needs.push(first.clone());
        }
        true
    }

    fn changes_probe(&self, site: &str, from: &NodeName, node: &NodeName) -> bool {
        let base = self.input.base_instances;
        base.is_some_and(|base| self.instances.changes_probe(base, site, from, node))
    }

    /// Whether the node served the site before, so that the instance may have been down already.
    fn is_known(&self, site: &ServedSite<'_>, node: &NodeName) -> bool {
        let served = self.input.base.is_none_or(|base| {
            let sites = base.applications.get(&(node.clone(), site.port));
            sites.is_some_and(|sites| sites.contains_key(site.name))
        });
        served && site.was_probed
    }

    /// The check for an instance, unless it might fail for a healthy one.
    fn check(&self, site: &ServedSite<'_>, node: &NodeName) -> Option<&'a SiteCheck> {
        let check = self.instances.health.get(site.name)?;
        (!check.is_custom || self.is_known(site, node)).then_some(check)
    }

    fn has_curl(&self, node: &NodeName) -> bool {
        let release = self.input.bundle.releases.get(node).into_iter();
        release
            .flat_map(|release| &release.meta.components)
            .any(|component| component.packages.iter().any(|name| name == "curl"))
    }

    fn add_local_probes(&self, plan: &mut Plan) {
        for site in self.sites.values() {
            for node in site.nodes.iter().copied() {
                let listener = self.listeners.get(&(node, site.port)).copied();
                if plan.turns.contains_key(node)
                    && self.is_available(plan, site, node)
                    && self.has_curl(node)
                    && let Some(check) = self.check(site, node)
                    && let Some(ip) = self.instances.local.get(node)
                    && let Some(component) =
                        listener.or_else(|| site.edges.values().next().copied())
                {
                    let address = SocketAddr::new(*ip, site.port);
                    let name = format!("site {} at {address}", site.name);
                    let probe = Probe::Instance(check.request.to(address));
                    let gate = gate(component, &name, node, probe);
                    let is_known =
                        self.is_known(site, node) && !self.changes_probe(site.name, node, node);
                    add(plan, node, gate, site, is_known);
                }
            }
        }
    }

    /// One probe for each port, since its sites share the way there. An edge with an instance of
    /// its own does not depend on the others, which may listen on loopback alone: it must only keep
    /// reaching those that it reached before.
    fn add_probes_from_edges(&self, plan: &mut Plan) {
        for ((node, port), lines) in &self.input.outline.inventory.applications {
            let sites = lines.values().filter_map(|line| self.sites.get(line));
            let Some((site, check)) = sites
                .filter_map(|site| Some((site, self.check(site, node)?)))
                .min_by_key(|(site, _)| !self.is_known(site, node))
                .filter(|(site, _)| self.is_available(plan, site, node))
            else {
                continue;
            };
            for (edge, component) in site.edges.iter().filter(|(edge, _)| **edge != node) {
                let is_known =
                    self.is_known(site, node) && !self.changes_probe(site.name, edge, node);
                let changes = plan.turns.contains_key(*edge) || plan.turns.contains_key(node);
                if changes
                    && (is_known || !site.nodes.contains(edge))
                    && self.has_curl(edge)
                    && let Some(ip) = self.instances.routes.get(&((*edge).clone(), node.clone()))
                {
                    let address = SocketAddr::new(*ip, *port);
                    let name = format!("site {} of {node} at {address}", site.name);
                    let probe = Probe::Instance(check.request.to(address));
                    let mut gate = gate(component, &name, edge, probe);
                    gate.needs.push(node.clone());
                    add(plan, edge, gate, site, is_known);
                }
            }
        }
    }
}

pub(super) fn gate(component: &ComponentName, name: &str, node: &NodeName, probe: Probe) -> Gate {
    Gate {
        label: format!("{component}: {name} on {node}"),
        component: component.clone(),
        probe,
        hold: 0,
        deadline: None,
        scope: GateScope::Node,
        needs: Vec::new(),
        before: false,
        watch: WatchOptions::default(),
    }
}

fn add(plan: &mut Plan, node: &NodeName, gate: Gate, site: &ServedSite<'_>, is_known: bool) {
    // Such a probe must only keep passing, and before its first release a machine passes none.
    let is_empty = |node: &NodeName| plan.turns.get(node).is_some_and(|turn| turn.base.is_none());
    if is_known && gate.needs.iter().chain([node]).any(is_empty) {
        return;
    }
    let subject = gate.subject(node).to_owned();
    if plan.add_gate(node, gate, is_known) {
        plan.sources.insert(subject, site.sources.to_vec());
    }
}

impl Turn {
    /// The nodes whose turns its changed components wait for: until then a site's gate, or one with
    /// `from`, cannot judge them.
    pub(crate) fn awaited<'a>(&'a self, plan: &'a Plan) -> impl Iterator<Item = &'a NodeName> {
        let changed: BTreeSet<_> = self.changes.iter().map(|it| &it.component).collect();
        self.gates
            .iter()
            .filter(move |gate| changed.contains(&gate.component))
            .filter(|gate| matches!(gate.probe, Probe::Http(_) | Probe::From { .. }))
            .flat_map(|gate| &gate.needs)
            .filter(|node| plan.turns.contains_key(*node))
    }
}

/// Whether an edge is confirmed before its sites can be judged.
fn confirms_unjudged(plan: &Plan) -> bool {
    let waves: BTreeMap<&NodeName, usize> = (plan.waves.iter().enumerate())
        .flat_map(|(index, wave)| wave.iter().map(move |node| (node, index)))
        .collect_map();
    plan.turns.iter().any(|(edge, turn)| {
        turn.awaited(plan)
            .any(|node| waves.get(node) > waves.get(edge))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::fixtures::{self, PlanFixture, bundle, node, release, state};

    #[test]
    fn an_empty_machine_gets_no_probe_that_would_fail_before_the_roll() {
        let with = |name, text| release(name, text, &[("/etc/x", "x", text)], vec![], vec![]);
        let states = vec![
            ("a", state(Some(&with("a", "old")))),
            ("b", state(Some(&with("b", "old")))),
            ("new", state(None)),
        ];
        let releases = ["a", "b", "new"].map(|name| with(name, "new"));
        let planned = PlanFixture::new(bundle("new", releases.to_vec()), states).plan();
        for (edge, instance, is_known, is_added) in [
            ("a", "b", true, true),
            ("new", "a", true, false),
            ("a", "new", true, false),
            ("new", "a", false, true),
        ] {
            let (mut plan, mut probe) = (planned.clone(), fixtures::gate("site", "x"));
            probe.needs.push(node(instance));
            let site = ServedSite::default();
            add(&mut plan, &node(edge), probe.clone(), &site, is_known);
            let gates = &plan.turns[&node(edge)].gates;
            assert_eq!(gates.contains(&probe), is_added, "{edge} to {instance}");
        }
    }
}
