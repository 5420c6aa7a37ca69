//! One alert for each root cause, with its effects as the impact.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;

use super::advice;
use super::causes::FaultGraph;
use super::facts::HealthFacts;
use super::impact;
use super::item::HealthItem::{
    self, Disk, Link, Node, Service, Site, Turn, Unit, Vitals, Watch, Zone,
};
use super::sentences::{self, SharedFault};
use super::sites::SiteStatus;
use super::state::HealthState;
use super::summary::value_summaries;
use super::watch::WatchReading;
use crate::report::alert::{Alert, AlertKey, AlertKind};
use crate::report::members;
use crate::report::message::{Level, Message, Step, Text};

const MOST_ADVISED: usize = 4;

/// How long a fault may last before it needs an operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AlertDelay {
    None,
    /// It often ends unaided, as when a member restarts.
    Short,
    /// Windlass is working on it.
    Converging,
}

/// An alert, with what the tracker needs to decide when it opens and ends.
#[derive(Debug, Clone)]
pub struct Diagnosis {
    /// The reachable nodes of the cause are among its parts.
    pub alert: Alert,
    /// What it reads like until it opens, if its cause is only a deployment in progress.
    pub(super) progress: Option<Message>,
    pub(super) delay: AlertDelay,
    /// The ids of its causes, and of all its faults.
    pub(super) roots: BTreeSet<String>,
    pub(super) faults: BTreeSet<String>,
    pub(super) nodes: BTreeSet<NodeName>,
    /// Sentences for its end, each true once the item with that id is up.
    pub(super) recoveries: Vec<(String, Text)>,
}

impl Diagnosis {
    /// The alert before it opens.
    pub fn pending(&self) -> Alert {
        match &self.progress {
            Some(message) => Alert::new(self.alert.key.clone(), message.clone()),
            None => self.alert.clone(),
        }
    }

    pub(super) fn deploys(&self, site: &SiteStatus) -> bool {
        self.progress.is_some() && self.faults.contains(&Site(site).id())
    }

    pub fn is_converging(&self) -> bool {
        self.delay == AlertDelay::Converging
    }
}

/// The conclusions from one health check.
#[derive(Debug, Clone, Default)]
pub struct HealthReport {
    /// The worst first.
    pub(super) diagnoses: Vec<Diagnosis>,
    /// Of every item, by id.
    pub(super) states: BTreeMap<String, HealthState>,
    /// Nodes whose items are missing from `states`.
    pub(super) unprobed: BTreeSet<NodeName>,
    /// Whether a rolling task restarts nodes; `None` if no node answers.
    pub(super) in_maintenance: Option<bool>,
    /// How many members are not up, and how many deferred components are not applied.
    pub(super) outstanding: usize,
}

#[derive(Default)]
struct Group<'a> {
    roots: Vec<HealthItem<'a>>,
    effects: Vec<HealthItem<'a>>,
}

impl HealthReport {
    pub fn of(facts: &HealthFacts) -> Self {
        let mut items = HealthItem::all(facts);
        let states = items.iter().map(|item| match item {
            Disk(_, disk) if disk.is_borderline() => (item.id(), HealthState::Unknown),
            _ => (item.id(), item.state(facts)),
        });
        let states = states.collect_map();
        items.retain(|item| item.state(facts).is_failing());
        let graph = FaultGraph::new(facts, &items);
        let mut groups: BTreeMap<AlertKey, Group<'_>> = BTreeMap::new();
        for fault in items {
            let root = graph.root_of(fault);
            if let Some(key) = key(root.unwrap_or(fault), &graph, facts) {
                let group = groups.entry(key).or_default();
                match root {
                    Some(_) => group.effects.push(fault),
                    None => group.roots.push(fault),
                }
            }
        }
        let mut diagnoses: Vec<Diagnosis> = groups
            .into_iter()
            .filter_map(|(key, group)| group.diagnose(key, facts))
            .collect();
        diagnoses.extend(missing_backups(&facts.topology.awaiting_backups));
        diagnoses.sort_by_key(|found| (found.progress.is_some(), !found.alert.urgent));
        let task = facts.observed.rolling_task();
        let remark = task.map(|task| Text::fill("The rolling task {} is in progress.", [task]));
        for Diagnosis { alert, .. } in &mut diagnoses {
            alert.message.about.extend(remark.clone());
        }
        let nodes = facts.topology.order.iter();
        Self {
            in_maintenance: facts.observed.states().next().map(|_| task.is_some()),
            outstanding: facts
                .standings
                .iter()
                .map(|it| facts.missing(it).len())
                .sum(),
            diagnoses,
            states,
            unprobed: nodes
                .filter(|node| facts.vitals_of(node).is_none())
                .cloned()
                .collect(),
        }
    }

    /// The worst first, however briefly they have lasted.
    pub fn into_alerts(self) -> Vec<Alert> {
        self.diagnoses.iter().map(Diagnosis::pending).collect()
    }
}

/// The one alert that follows from the definitions alone, and so has no items.
fn missing_backups(data: &BTreeSet<String>) -> Option<Diagnosis> {
    if data.is_empty() {
        return None;
    }
    let headline = Text::from("There is no backup of ").join(Text::list(data, 3));
    let message = Message::new(Level::Attention, headline.ended())
        .about(Text::told(
            "If this data needs none, delete `backups` from cluster.yaml.",
        ))
        .step(Step::new("Enable backups:").command("windlass backup enable"));
    Some(Diagnosis {
        alert: Alert::new(AlertKind::Watch.about("backups/missing"), message),
        progress: None,
        delay: AlertDelay::Short,
        roots: BTreeSet::new(),
        faults: BTreeSet::new(),
        nodes: BTreeSet::new(),
        recoveries: Vec::new(),
    })
}

/// "web crashed" of "web crashed 3 times".
fn without_count(cause: &str) -> String {
    let counted = cause
        .strip_suffix(" times")
        .and_then(|rest| rest.rsplit_once(' '));
    counted.map_or(cause, |(event, _)| event).to_owned()
}

fn key(root: HealthItem<'_>, graph: &FaultGraph<'_>, facts: &HealthFacts) -> Option<AlertKey> {
    Some(match root {
        Turn(_) => return None,
        Node(node) => AlertKind::NodeAway.about(node.as_str()),
        Vitals(node) => AlertKind::Vitals.about(format!("check/{node}")),
        Disk(node, _) => AlertKind::Disk.about(format!("disk/{node}")),
        Unit(_, unit) if graph.serves_visitors(&unit.component) => {
            AlertKind::PublicUnit.about(format!("unit/{}", unit.name))
        }
        Unit(_, unit) => AlertKind::Unit.about(format!("unit/{}", unit.name)),
        Zone(_) => AlertKind::Dns.about("dns"),
        Site(_) => AlertKind::SiteDown.about("sites"),
        Service(standing) => AlertKind::Component.about(standing.component.as_str()),
        Link(reading) | Watch(reading) => {
            let component = &reading.component;
            let mut clustered = facts.standings.iter().filter(|it| !it.machines.is_empty());
            match &reading.application {
                Some((name, _)) => AlertKind::application(name),
                // A lasting failure of an entry must not hide the loss of a member.
                None if clustered.any(|it| it.component == *component) => {
                    AlertKind::Watch.about(format!("watch/{component}"))
                }
                None => AlertKind::Component.about(component.as_str()),
            }
        }
    })
}

impl<'a> Group<'a> {
    fn faults(&self) -> impl Iterator<Item = HealthItem<'a>> {
        self.roots.iter().chain(&self.effects).copied()
    }

    fn diagnose(&self, key: AlertKey, facts: &'a HealthFacts) -> Option<Diagnosis> {
        let roots = SharedFault::all(&self.roots, facts);
        let effects = SharedFault::all(&self.effects, facts);
        let (first, others) = roots.split_first()?;
        let mut message = Message::new(self.level(facts), first.problem());
        let mut recoveries = vec![(first.item.id(), first.recovery())];
        if let Node(node) = first.item
            && facts.may_be_cut_off_from(node)
        {
            message.headline = Text::fill(
                "{} and all other public nodes are unreachable: they are DOWN, or the local network is offline.",
                [node.as_str()],
            );
        } else if let Some(effect) = effects.first().filter(|_| !first.item.is_outage(facts))
            && let Some((outage, recovery)) = effect.outage()
        {
            message.headline = outage.words(": ").join(message.headline);
            recoveries.push((effect.item.id(), recovery));
        }
        message.about = first.details();
        message.about.extend(impact::sentences(others, &effects));
        message.about.extend(self.summaries(facts));
        if !facts.sites.is_empty() && facts.sites.iter().all(|it| it.state == HealthState::Up) {
            message.about.push("All sites are up.".into());
        }
        for root in roots.iter().take(MOST_ADVISED) {
            message.steps.extend(advice::steps(root.item, facts));
        }
        message.steps.dedup();
        let has_last_resort = self.add_services(&mut message, first.item, facts);
        let nodes: BTreeSet<NodeName> = self
            .roots
            .iter()
            .flat_map(|root| root.nodes(facts))
            .cloned()
            .collect();
        let mut parts = self.parts(facts);
        parts.extend(has_last_resort.then(|| "last resort".to_owned()));
        Some(Diagnosis {
            alert: Alert {
                parts,
                ..Alert::new(key, message)
            },
            progress: self.progress(facts),
            delay: self.delay(first.item, facts),
            roots: self.roots.iter().map(|root| root.id()).collect(),
            faults: self.faults().map(HealthItem::id).collect(),
            nodes,
            recoveries,
        })
    }

    /// Of the components that have a fault here.
    fn summaries(&self, facts: &HealthFacts) -> Vec<Text> {
        let affected: BTreeSet<_> = self
            .faults()
            .filter_map(|fault| match fault {
                Service(standing) => Some(&standing.component),
                Unit(_, unit) => Some(&unit.component),
                Link(reading) | Watch(reading) => Some(&reading.component),
                _ => None,
            })
            .collect();
        let readings = facts
            .watches
            .iter()
            .filter(|reading| affected.contains(&reading.component));
        value_summaries(readings, facts.now.timestamp())
    }

    fn progress(&self, facts: &HealthFacts) -> Option<Message> {
        let [Service(standing)] = self.roots[..] else {
            return None;
        };
        let is_expected = self.faults().all(|fault| match fault {
            Service(standing) => facts.is_deploying(standing),
            _ => true,
        });
        is_expected.then(|| sentences::deploying(standing, &self.effects, facts))
    }

    /// Returns whether a step discards data. Such steps come last.
    fn add_services(
        &self,
        message: &mut Message,
        root: HealthItem<'_>,
        facts: &HealthFacts,
    ) -> bool {
        let mut last = Vec::new();
        for fault in self.faults() {
            let Service(standing) = fault else { continue };
            if matches!(root, Service(_) | Node(_)) {
                message.about.extend(members::outlook(standing));
            }
            if fault.id() != root.id() && (standing.is_down() || !standing.failed.is_empty()) {
                message.steps.extend(advice::steps(fault, facts));
            }
            if matches!(root, Disk(..)) {
                message.steps.push(advice::after_full_disk(standing));
            }
            last.extend(advice::last_resort(standing, root, facts));
        }
        let has_any = !last.is_empty();
        message.steps.extend(last);
        has_any
    }

    fn level(&self, facts: &HealthFacts) -> Level {
        let is_urgent = self.faults().any(|fault| match fault {
            Disk(_, disk) => disk.state() == HealthState::Down,
            _ => fault.is_outage(facts),
        });
        if is_urgent {
            Level::Trouble
        } else {
            Level::Attention
        }
    }

    /// The causes with their reachable nodes, and the effects that clients notice.
    fn parts(&self, facts: &HealthFacts) -> BTreeSet<String> {
        // A lost edge degrades every site, also one that is added later.
        let is_node_lost = self.roots.iter().any(|root| matches!(root, Node(_)));
        let effects = self.effects.iter().filter(|it| match it {
            Site(_) => !is_node_lost || it.is_outage(facts),
            _ => matches!(it, Service(_) | Zone(_)),
        });
        let part = |fault: &HealthItem<'_>| {
            let is_down = fault.is_outage(facts) || fault.state(facts) == HealthState::Down;
            format!(
                "{} {}",
                fault.id(),
                if is_down { "down" } else { "degraded" }
            )
        };
        let mut parts: BTreeSet<String> = effects.map(part).collect();
        for root in &self.roots {
            match root {
                // A crash loop is no news on the next node, or with a higher count.
                Watch(WatchReading {
                    cause: Some(cause), ..
                }) => {
                    parts.extend(cause.split("; ").map(without_count));
                }
                _ => {
                    let nodes = root.nodes(facts).into_iter();
                    let reachable = nodes.filter(|node| facts.observed.state(node).is_some());
                    parts.extend(reachable.map(NodeName::to_string).chain([part(root)]));
                }
            }
        }
        parts
    }

    fn delay(&self, root: HealthItem<'_>, facts: &HealthFacts) -> AlertDelay {
        // While members start, it is not known yet whom they will wait for.
        let is_starting = self.faults().any(|fault| {
            matches!(fault, Service(standing) if standing.is_down()
                && facts.any_reply(standing, |reply| reply.said.is_err()))
        });
        let is_lasting = |fault| matches!(fault, Watch(reading) if reading.is_lasting);
        let is_planned = |fault| matches!(fault, Watch(reading) if reading.is_planned);
        match root {
            Watch(_) if self.faults().any(is_lasting) => AlertDelay::None,
            Watch(_) if self.roots.iter().copied().all(is_planned) => AlertDelay::Converging,
            Service(standing) if facts.is_converging(standing) => AlertDelay::Converging,
            Service(_) | Vitals(_) => AlertDelay::Short,
            Zone(zone) if zone.not_answering().is_empty() => AlertDelay::Short,
            Link(_) | Watch(_) if self.level(facts) != Level::Trouble => AlertDelay::Short,
            _ if is_starting => AlertDelay::Short,
            _ => AlertDelay::None,
        }
    }
}
