//! What a drill reports on, and the state of each subject in one round of probes.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::Serialize;
use windlass_model::ids::NodeName;

use crate::health::facts::HealthFacts;
use crate::health::sites::SiteStatus;
use crate::health::state::HealthState::{self, Degraded, Down, Unknown, Up};
use crate::health::zones::ZoneStatus;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(tag = "kind", content = "name", rename_all = "lowercase")]
pub(super) enum DrillSubject {
    Site(String),
    Zone(String),
    Forward(String),
    Application(String),
    Service(String),
    Node(String),
}

impl fmt::Display for DrillSubject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Site(name) => write!(f, "site {name}"),
            Self::Zone(name) => write!(f, "zone {name}"),
            Self::Forward(name) => write!(f, "forward {name}"),
            Self::Application(name) => write!(f, "application {name}"),
            Self::Service(name) => write!(f, "service {name}"),
            Self::Node(name) => write!(f, "node {name}"),
        }
    }
}

#[derive(Debug)]
pub struct DrillSample(pub(super) Vec<(DrillSubject, HealthState)>);

impl DrillSample {
    pub fn of_visitors(zones: &[ZoneStatus], sites: &[SiteStatus]) -> Self {
        let zones = zones
            .iter()
            .map(|zone| (DrillSubject::Zone(zone.name.clone()), zone.state()));
        let sites = sites.iter().filter_map(|site| {
            Some((
                DrillSubject::Site(site.site.as_ref()?.to_string()),
                site.state,
            ))
        });
        Self(zones.chain(sites).collect())
    }

    /// `before` has the members and instances, which an unreachable node no longer reports.
    pub fn of_services(before: &HealthFacts, now: &HealthFacts, isolated: &NodeName) -> Self {
        // A node behind the isolated one may well be serving.
        let on = |node: &NodeName, reported: HealthState| match now.observed.state(node) {
            Some(_) => reported,
            None if node == isolated => Down,
            None => Unknown,
        };
        let mut parts: BTreeMap<DrillSubject, Vec<HealthState>> = BTreeMap::new();
        for node in &before.topology.order {
            let state = now.observed.state(node).map_or(Down, |_| Up);
            parts.insert(DrillSubject::Node(node.to_string()), vec![state]);
        }
        for service in &before.standings {
            for member in &service.machines {
                let is_in = now
                    .standings
                    .iter()
                    .filter(|it| it.component == service.component)
                    .flat_map(|it| &it.machines)
                    .any(|it| it.node == member.node && it.is_in);
                let subject = DrillSubject::Service(service.component.to_string());
                let state = on(&member.node, if is_in { Up } else { Down });
                parts.entry(subject).or_default().push(state);
            }
        }
        for instance in &before.watches {
            if let Some((name, _)) = &instance.application {
                let reading = now
                    .watches
                    .iter()
                    .find(|it| it.node == instance.node && it.label == instance.label);
                let subject = DrillSubject::Application(name.clone());
                let state = on(&instance.node, reading.map_or(Unknown, |it| it.state));
                parts.entry(subject).or_default().push(state);
            }
        }
        Self(
            parts
                .into_iter()
                .map(|(subject, parts)| (subject, combined(&parts)))
                .collect(),
        )
    }
}

pub(super) fn combined(parts: &[HealthState]) -> HealthState {
    match parts.iter().max() {
        Some(Up) if parts.iter().any(|part| part.is_failing()) => Degraded,
        Some(Up) => Up,
        Some(Down | Degraded) => Down,
        Some(Unknown) | None => Unknown,
    }
}
