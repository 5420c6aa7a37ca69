//! One monitored thing. One that fails is a fault.

use windlass_engine::members::{Standing, Wait};
use windlass_model::ids::NodeName;

use super::facts::HealthFacts;
use super::sites::SiteStatus;
use super::state::HealthState;
use super::vitals::{DiskUsage, UnitStatus};
use super::watch::WatchReading;
use super::zones::ZoneStatus;
use crate::report::status::is_stuck;

#[derive(Debug, Clone, Copy)]
pub(super) enum HealthItem<'a> {
    /// A node in its turn, or stuck in one. The roll reports that, so it only explains other faults.
    Turn(&'a NodeName),
    Node(&'a NodeName),
    /// The query for disks and units itself.
    Vitals(&'a NodeName),
    Disk(&'a NodeName, &'a DiskUsage),
    Service(&'a Standing),
    Zone(&'a ZoneStatus),
    Site(&'a SiteStatus),
    Unit(&'a NodeName, &'a UnitStatus),
    Link(&'a WatchReading),
    Watch(&'a WatchReading),
}

impl<'a> HealthItem<'a> {
    /// In the order in which alerts name them.
    pub(super) fn all(facts: &'a HealthFacts) -> Vec<Self> {
        let (mut all, mut units) = (Vec::new(), Vec::new());
        for node in &facts.topology.order {
            let state = facts.observed.state(node);
            let has_turn = state.is_some_and(|state| state.is_changing() || is_stuck(state));
            all.extend(has_turn.then_some(Self::Turn(node)));
            all.extend([Self::Node(node), Self::Vitals(node)]);
            if let Some(vitals) = facts.vitals_of(node) {
                all.extend(vitals.disks.iter().map(|disk| Self::Disk(node, disk)));
                units.extend(vitals.units.iter().map(|unit| Self::Unit(node, unit)));
            }
        }
        all.extend(facts.standings.iter().map(Self::Service));
        all.extend(facts.zones.iter().map(Self::Zone));
        all.extend(facts.sites.iter().map(Self::Site));
        all.extend(units);
        for reading in facts
            .watches
            .iter()
            .filter(|reading| !reading.options.quiet)
        {
            let is_link = reading.options.link && reading.peer.is_some();
            all.push(if is_link {
                Self::Link(reading)
            } else {
                Self::Watch(reading)
            });
        }
        all
    }

    /// The same in every check.
    pub(super) fn id(self) -> String {
        match self {
            Self::Turn(node) => format!("turn {node}"),
            Self::Node(node) => format!("node {node}"),
            Self::Vitals(node) => format!("vitals {node}"),
            Self::Disk(node, disk) => format!("disk {node} {}", disk.mount),
            Self::Service(standing) => format!("service {}", standing.component),
            Self::Zone(zone) => format!("zone {}", zone.name),
            Self::Site(site) => format!("site {}", site.name),
            Self::Unit(node, unit) => format!("unit {node} {}", unit.name),
            Self::Link(reading) | Self::Watch(reading) => format!("watch {}", reading.label),
        }
    }

    pub(super) fn state(self, facts: &HealthFacts) -> HealthState {
        use HealthState::{Degraded, Down, Unknown, Up};
        match self {
            Self::Turn(_) => Degraded,
            Self::Node(node) => facts.observed.state(node).map_or(Down, |_| Up),
            Self::Vitals(node) => match facts.vitals.get(node) {
                Some(Ok(_)) => Up,
                Some(Err(_)) => Degraded,
                None => Unknown,
            },
            Self::Disk(_, disk) => disk.state(),
            Self::Service(standing) if standing.is_down() && standing.founded.is_some() => Down,
            Self::Service(standing) if standing.is_well() && facts.missing(standing).is_empty() => {
                Up
            }
            Self::Service(_) => Degraded,
            Self::Zone(zone) => zone.state(),
            // DNS failover hides a broken edge from visitors, not from the operator.
            Self::Site(site) if !site.failing().is_empty() => site.state.min(Degraded),
            Self::Site(site) => site.state,
            Self::Unit(_, unit) => unit.activity.state(),
            Self::Link(reading) | Self::Watch(reading) => reading.state,
        }
    }

    /// Whether clients get no service.
    pub(super) fn is_outage(self, facts: &HealthFacts) -> bool {
        match self {
            Self::Service(standing) if matches!(standing.wait, Some(Wait::Two(_))) => true,
            Self::Site(site) if site.mostly_fails => true,
            Self::Service(_) | Self::Zone(_) | Self::Site(_) => {
                self.state(facts) == HealthState::Down
            }
            _ => false,
        }
    }

    /// Where it fails.
    pub(super) fn nodes(self, facts: &'a HealthFacts) -> Vec<&'a NodeName> {
        match self {
            Self::Turn(node)
            | Self::Node(node)
            | Self::Vitals(node)
            | Self::Disk(node, _)
            | Self::Unit(node, _) => vec![node],
            Self::Service(standing) => facts.missing(standing),
            Self::Zone(zone) => zone.failing(),
            Self::Site(site) => site.failing().into_iter().map(|(node, _)| node).collect(),
            Self::Watch(reading) => vec![&reading.node],
            Self::Link(reading) => suspects(reading, facts),
        }
    }
}

/// The end of a link that all failing links of its network have in common; otherwise both ends.
fn suspects<'a>(link: &'a WatchReading, facts: &HealthFacts) -> Vec<&'a NodeName> {
    let is_in_all = |end: &&NodeName| {
        facts
            .watches
            .iter()
            .filter(|it| it.options.link && it.component == link.component && it.state.is_failing())
            .all(|it| it.node == **end || it.peer.as_ref() == Some(*end))
    };
    let ends = || link.peer.iter().chain([&link.node]);
    let common: Vec<&NodeName> = ends().filter(is_in_all).collect();
    if common.is_empty() {
        ends().collect()
    } else {
        common
    }
}
