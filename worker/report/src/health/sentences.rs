//! What alerts say about faults, and about their end. They are sent to other parties' servers, so
//! they quote no command's output except an application's `cause`.

use std::collections::BTreeSet;

use windlass_engine::members::Standing;
use windlass_model::ids::NodeName;

use super::facts::HealthFacts;
use super::item::HealthItem::{
    self, Disk, Link, Node, Service, Site, Turn, Unit, Vitals, Watch, Zone,
};
use super::sites::SiteStatus;
use super::state::HealthState;
use super::watch::WatchReading;
use super::zones::ZoneStatus;
use crate::report::failure;
use crate::report::members;
use crate::report::message::{Level, Message, Step, Text};
use crate::report::node_list::{node_list, with_verb};

const MOST_WAITING: usize = 5;

/// The end of an alert about a node.
pub fn reachable_again(node: &str) -> String {
    format!("{node} is reachable again.")
}

/// One fault with all nodes that have it.
pub(super) struct SharedFault<'a> {
    pub(super) item: HealthItem<'a>,
    nodes: BTreeSet<&'a NodeName>,
    facts: &'a HealthFacts,
}

impl<'a> SharedFault<'a> {
    /// Outages come first, then applications that name their cause.
    pub(super) fn all(faults: &[HealthItem<'a>], facts: &'a HealthFacts) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for &item in faults {
            let same = all.iter_mut().find(|known| match (known.item, item) {
                (Unit(_, a), Unit(_, b)) => a.name == b.name,
                (Link(a), Link(b)) => a.component == b.component,
                (Watch(a), Watch(b)) => {
                    a.component == b.component && a.name == b.name && a.cause == b.cause
                }
                _ => false,
            });
            let nodes = BTreeSet::from_iter(item.nodes(facts));
            match same {
                Some(known) => known.nodes.extend(nodes),
                None => all.push(Self { item, nodes, facts }),
            }
        }
        all.sort_by_key(|fault| {
            let names_cause = matches!(fault.item, Watch(reading) if reading.cause.is_some());
            (!fault.item.is_outage(facts), !names_cause)
        });
        all
    }

    fn nodes(&self) -> String {
        node_list(self.nodes.iter().copied())
    }

    pub(super) fn problem(&self) -> Text {
        let nodes = self.nodes();
        match self.item {
            Turn(_) => format!("{nodes} is between two releases.").into(),
            Node(_) => format!("{nodes} is unreachable.").into(),
            Vitals(_) => format!("{nodes} does not report its disks and services.").into(),
            Disk(_, disk) if disk.inode_percent > disk.percent => {
                let words = format!(
                    "{nodes}: the disk {{}} has used {}% of its inodes.",
                    disk.inode_percent
                );
                Text::fill(&words, [&disk.mount])
            }
            Disk(_, disk) => Text::fill(
                &format!("{nodes}: the disk {{}} is {}% full.", disk.percent),
                [&disk.mount],
            ),
            Unit(_, unit) => Text::fill(&format!("{{}} is not running on {nodes}."), [&unit.name]),
            Link(link) if self.nodes.len() == 1 => {
                format!("{nodes} is cut off from the {} network.", link.component).into()
            }
            Link(link) => format!("{} has no connection between {nodes}.", link.component).into(),
            Watch(reading) => self.failing_watch(reading),
            Service(standing) if standing.machines.is_empty() => {
                let mut failed = standing.failed.iter();
                if let Some(headline) = failed.find_map(|step| failure::headline(&step.why)) {
                    return headline.ended();
                }
                let blocker = self
                    .nodes
                    .iter()
                    .find_map(|node| self.facts.blocker(standing, node));
                let why = blocker
                    .map(|it| format!(": it waits for {}", it.component))
                    .unwrap_or_default();
                format!("{} is not completely set up yet{why}.", standing.component).into()
            }
            Service(standing) => members::headline(standing, &self.facts.now).into(),
            Zone(zone) if zone.state() == HealthState::Down => {
                Text::fill("DNS is DOWN: no name server answers for {}.", [&zone.name])
            }
            Zone(zone) if zone.not_answering().is_empty() => outdated(zone),
            Zone(zone) => {
                let servers = with_verb(zone.not_answering(), "does", "do");
                Text::fill(
                    &format!("DNS is degraded: {servers} not answer for {{}}."),
                    [&zone.name],
                )
            }
            Site(site) => site_state(site).words(": ").join(site.reason()).ended(),
        }
    }

    fn failing_watch(&self, reading: &WatchReading) -> Text {
        let (component, nodes) = (&reading.component, self.nodes());
        if let Some((name, _)) = &reading.application {
            let state = Text::fill(&format!("{{}} is unhealthy on {nodes}"), [name]);
            return match &reading.cause {
                Some(cause) => state.words(": ").join(Text::told(cause)).ended(),
                None => state.words("."),
            };
        }
        let value = reading.sample().filter(|_| self.nodes.len() == 1);
        let value = value.map(|_| format!(" ({})", reading.shown(self.facts.now.timestamp())));
        let words = format!(
            "{component}: the check \"{{}}\" fails on {nodes}{}.",
            value.unwrap_or_default()
        );
        Text::fill(&words, [&reading.name])
    }

    /// Of an outage: the start of a headline, and the sentence for its end.
    pub(super) fn outage(&self) -> Option<(Text, Text)> {
        let start = match self.item {
            _ if !self.item.is_outage(self.facts) => return None,
            Service(standing) if standing.is_down() => {
                format!("{} is DOWN", standing.component).into()
            }
            Service(standing) => format!("{} has a split brain", standing.component).into(),
            Site(site) => site_state(site),
            _ => "DNS is DOWN".into(),
        };
        Some((start, self.recovery()))
    }

    /// What follows `problem`.
    pub(super) fn details(&self) -> Vec<Text> {
        match self.item {
            Link(reading) | Watch(reading) => {
                Vec::from_iter(reading.options.impact.as_deref().map(Text::sentence))
            }
            Service(standing) if standing.is_down() => vec![self.member_states(standing)],
            Disk(_, disk) if disk.state() == HealthState::Down => {
                vec!["Services cannot write there.".into()]
            }
            Zone(zone) if zone.not_answering().is_empty() => {
                vec!["Resolvers get old records there, and none once the copy expires.".into()]
            }
            Zone(zone) if !zone.outdated().is_empty() => vec![outdated(zone)],
            Zone(zone)
                if zone.state() != HealthState::Down
                    && zone.primary.iter().any(|it| self.nodes.contains(it)) =>
            {
                vec![
                    "Without the primary, the secondaries answer only until their copies expire."
                        .into(),
                ]
            }
            Disk(..) => vec!["Writes there will fail when it is full.".into()],
            _ => Vec::new(),
        }
    }

    fn member_states(&self, standing: &Standing) -> Text {
        let nodes = standing.machines.iter().map(|member| &member.node);
        let (reachable, unreachable): (Vec<&NodeName>, Vec<&NodeName>) =
            nodes.partition(|node| self.facts.observed.state(node).is_some());
        let mut states = Vec::new();
        if !reachable.is_empty() {
            states.push(format!(
                "{} is down on {}",
                standing.component,
                node_list(reachable)
            ));
        }
        if !unreachable.is_empty() {
            states.push(with_verb(unreachable, "is unreachable", "are unreachable"));
        }
        format!("No member serves: {}.", states.join("; ")).into()
    }

    pub(super) fn recovery(&self) -> Text {
        let nodes = self.nodes();
        match self.item {
            Turn(_) | Node(_) => reachable_again(&nodes).into(),
            Vitals(_) => format!("{nodes} reports its disks and services again.").into(),
            Disk(_, disk) => Text::fill(
                &format!("{nodes}: the disk {{}} has room again."),
                [&disk.mount],
            ),
            Unit(_, unit) => {
                Text::fill(&format!("{{}} is running again on {nodes}."), [&unit.name])
            }
            Link(link) => format!("The {} network works again.", link.component).into(),
            Watch(WatchReading {
                application: Some((name, _)),
                ..
            }) => Text::fill("{} is healthy again.", [name]),
            Watch(reading) => {
                let words = format!("{}: the check \"{{}}\" passes again.", reading.component);
                Text::fill(&words, [&reading.name])
            }
            Service(standing) if standing.machines.is_empty() => {
                format!("{} is set up.", standing.component).into()
            }
            Service(standing) => {
                format!("{} is up again, with all members.", standing.component).into()
            }
            Zone(zone) if zone.not_answering().is_empty() => Text::fill(
                "All name servers have the current serial of {}.",
                [&zone.name],
            ),
            Zone(zone) => Text::fill("DNS is up again for {}.", [&zone.name]),
            Site(site) => Text::fill("{} is up again.", [&site.name]),
        }
    }
}

/// `effects`: what cannot work before the service does.
pub(super) fn deploying(
    standing: &Standing,
    effects: &[HealthItem<'_>],
    facts: &HealthFacts,
) -> Message {
    let (name, nodes) = (&standing.component, facts.missing(standing));
    let headline = if nodes.is_empty() {
        format!("Deploying: {name} is being set up.")
    } else {
        format!("Deploying: {name} is being set up on {}.", node_list(nodes))
    };
    let mut message = Message::new(Level::Attention, headline);
    let waiting = Vec::from_iter(effects.iter().filter_map(|effect| match effect {
        Service(other) => Some(other.component.as_str()),
        Zone(zone) => Some(zone.name.as_str()),
        Site(site) => Some(site.name.as_str()),
        _ => None,
    }));
    if !waiting.is_empty() {
        let names = Text::list(waiting, MOST_WAITING);
        message = message.about(Text::from("Not ready until then: ").join(names).ended());
    }
    if standing.wait.is_none() {
        message.about.extend(members::outlook(standing));
    }
    if !standing.machines.is_empty() {
        message =
            message.option(Step::new("The members report:").evidence(members::answers(standing)));
    }
    message
}

fn outdated(zone: &ZoneStatus) -> Text {
    let servers = with_verb(zone.outdated(), "serves", "serve");
    Text::fill(
        &format!("DNS is degraded: {servers} an outdated copy of {{}}."),
        [&zone.name],
    )
}

fn site_state(site: &SiteStatus) -> Text {
    let words = match site.state {
        HealthState::Down => "{} is DOWN",
        _ if site.mostly_fails => "{} fails for most visitors",
        HealthState::Degraded | HealthState::Unknown => "{} is degraded",
        HealthState::Up => "{} is still up",
    };
    Text::fill(words, [&site.name])
}

impl SiteStatus {
    /// Why it fails; empty if it does not.
    pub fn reason(&self) -> Text {
        if self.dead_zone.is_some() {
            return "its name does not resolve".into();
        }
        if let Some(address) = self.wrong_address {
            let servers = node_list(&self.unresolved);
            return format!("its name resolves to the wrong address {address} at {servers}").into();
        }
        if !self.unresolved.is_empty() {
            return format!(
                "its name does not resolve at {}",
                node_list(&self.unresolved)
            )
            .into();
        }
        let failing = self.failing();
        let answers: BTreeSet<&str> = failing.iter().map(|(_, seen)| *seen).collect();
        let parts = answers.into_iter().map(|answer| {
            let edges = failing.iter().filter(|(_, seen)| *seen == answer);
            Text::told(answer).words(format!(" at {}", node_list(edges.map(|(node, _)| *node))))
        });
        let remark = if self.state == HealthState::Up {
            ", which DNS does not hand out"
        } else {
            ""
        };
        parts
            .reduce(|text, part| text.words("; ").join(part))
            .map(|text| text.words(remark))
            .unwrap_or_default()
    }
}
