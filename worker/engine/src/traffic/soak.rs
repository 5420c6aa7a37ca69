//! Decides when a turn's soak reads the edges' counts, and when it ends. Without failures it reads
//! them once, and takes no longer than its gates do.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;

use super::counter::{CountQuery, CountedRow, EdgeCount};
use super::verdict::{FailingRoute, Period, SiteBaseline, SiteEvidence, SiteVerdict};
use crate::plan::{GatedSite, Plan, TrafficGate};

/// Seconds between two readings, with and without a suspicion.
const QUICK: u32 = 3;
const SLOW: u32 = 10;
/// Seconds after the warm-up until the soak gives up. HAProxy fails a hanging request after 60.
pub(super) const LONGEST: u32 = 80;
/// The starts of the baseline's periods, in seconds before the roll.
const BASELINE: [i64; 3] = [24 * 3600, 300, 30];

/// Which release each node runs during one soak. The other nodes of its wave may run either.
#[derive(Debug, Clone, Default)]
pub struct TurnNodes {
    pub new: BTreeSet<NodeName>,
    pub old: BTreeSet<NodeName>,
}

impl TurnNodes {
    /// `pending`: the nodes that are not in service with their new release yet.
    pub fn new(plan: &Plan, node: &NodeName, pending: &BTreeSet<NodeName>) -> Self {
        let wave = Vec::from_iter(plan.waves.iter().filter(|it| it.contains(node)).flatten());
        let mut nodes = Self::default();
        for other in plan.turns.keys() {
            let set = match other {
                _ if other == node || !pending.contains(other) => &mut nodes.new,
                _ if wave.contains(&other) => continue,
                _ => &mut nodes.old,
            };
            set.insert(other.clone());
        }
        nodes
    }

    /// `None` if it is not known. `name` may also be an address, or HAProxy's word for no instance.
    fn is_new(&self, name: &str) -> Option<bool> {
        let has = |nodes: &BTreeSet<NodeName>| nodes.iter().any(|node| node.as_str() == name);
        (has(&self.new) || has(&self.old)).then(|| has(&self.new))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SoakStep {
    /// Read the edges this many seconds after the soak began, and call `add`.
    Count {
        at: u32,
        /// What the soak waits for. The dependencies' gates are then probed too.
        suspicion: Option<Suspicion>,
    },
    /// Read these sites' earlier requests, and call `add_baseline`.
    Baseline(Vec<Label>),
    Pass,
    Fail(FailingRoute),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Suspicion {
    Failing(FailingRoute),
    Hanging { site: Label, requests: u64 },
}

/// What the edges have counted since the last reading.
#[derive(Debug, Clone, Default)]
pub struct SoakReading {
    /// Seconds since the soak began.
    pub at: u32,
    pub edges: BTreeMap<NodeName, EdgeCount>,
    /// A gate of a component that the roll leaves alone has failed, such as a database's.
    pub is_degraded: bool,
}

/// Where a request meets the release.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Instance,
    Edge,
}

pub struct TrafficSoak<'a> {
    sites: &'a BTreeMap<Label, GatedSite>,
    nodes: TurnNodes,
    tried: BTreeSet<Label>,
    /// Seconds that the soak takes anyway, and at most.
    shortest: u32,
    deadline: u32,
    periods: BTreeMap<(&'a Label, Place), Vec<Period>>,
    baselines: BTreeMap<Label, SiteBaseline>,
    read_at: Option<u32>,
    degraded_at: u32,
}

impl<'a> TrafficSoak<'a> {
    pub fn new(gate: &'a TrafficGate, nodes: TurnNodes, shortest: u32, deadline: u32) -> Self {
        let mut periods = BTreeMap::new();
        for (name, site) in &gate.sites {
            periods.extend(
                site.at_instances
                    .then_some(((name, Place::Instance), Vec::new())),
            );
            periods.extend(site.at_edges.then_some(((name, Place::Edge), Vec::new())));
        }
        Self {
            sites: &gate.sites,
            nodes,
            tried: BTreeSet::new(),
            // The last reading ends with the gates, and not after them.
            shortest: shortest.saturating_sub(1).max(1),
            deadline,
            periods,
            baselines: BTreeMap::new(),
            read_at: None,
            degraded_at: 0,
        }
    }

    /// Leaves to the trials of these sites what they can judge.
    #[must_use]
    pub fn beside_trials(self, tried: BTreeSet<Label>) -> Self {
        Self { tried, ..self }
    }

    /// The ages are the seconds since the roll and this soak began.
    pub fn baseline_query(sites: Vec<Label>, roll_age: i64, soak_age: i64) -> CountQuery {
        let before = BASELINE.map(|seconds| -roll_age - seconds);
        CountQuery {
            times: [&before[..], &[-roll_age, -(roll_age + soak_age) / 2]].concat(),
            by_instance: false,
            recent: sites,
        }
    }

    /// `counts` answer `baseline_query`.
    pub fn add_baseline<'c>(
        &mut self,
        sites: &[Label],
        counts: impl Iterator<Item = &'c EdgeCount>,
    ) {
        self.baselines
            .extend(SiteBaseline::of_counts(sites, counts));
    }

    pub fn add(&mut self, reading: &SoakReading) {
        let start = self.read_at.unwrap_or(0);
        let end = reading.at.max(start);
        for periods in self.periods.values_mut() {
            periods.push(Period {
                start,
                end,
                ..Period::default()
            });
        }
        for (edge, count) in &reading.edges {
            for row in &count.rows {
                self.add_row(Place::Edge, edge.as_str(), row);
                self.add_row(Place::Instance, &row.instance, row);
            }
            for ((site, instance), requests) in &count.waiting {
                for (place, node) in [(Place::Edge, edge.as_str()), (Place::Instance, instance)] {
                    if self.nodes.is_new(node) == Some(true)
                        && let Some(period) = self.current(site, place)
                    {
                        period.waiting += requests;
                    }
                }
            }
        }
        self.read_at = Some(end);
        if reading.is_degraded {
            self.degraded_at = end;
        }
    }

    fn add_row(&mut self, place: Place, node: &str, row: &CountedRow) {
        if let Some((is_new, period)) = self.nodes.is_new(node).zip(self.current(&row.site, place))
        {
            period.side(is_new).add_route(&row.route, &row.sums);
        }
    }

    fn current(&mut self, site: &Label, place: Place) -> Option<&mut Period> {
        let (name, _) = self.sites.get_key_value(site)?;
        self.periods.get_mut(&(name, place))?.last_mut()
    }

    pub fn next(&self) -> SoakStep {
        let doubtful = Vec::from_iter(self.evidence().filter(SiteEvidence::is_doubtful));
        let unread = doubtful.iter().map(|it| it.name);
        let unread = BTreeSet::from_iter(unread.filter(|it| !self.baselines.contains_key(*it)));
        if !unread.is_empty() {
            return SoakStep::Baseline(unread.into_iter().cloned().collect());
        }
        let now = self.read_at.unwrap_or(0);
        let mut suspicions = Vec::new();
        for evidence in doubtful {
            let verdict = self.verdict(&evidence);
            let gravity = verdict.gravity();
            let suspicion = match verdict {
                SiteVerdict::Fine => continue,
                SiteVerdict::Broken(found) if self.was_broken(&evidence) => {
                    return SoakStep::Fail(found);
                }
                SiteVerdict::Broken(found) | SiteVerdict::Suspect(found) => {
                    Suspicion::Failing(found)
                }
                SiteVerdict::Hanging(requests) => Suspicion::Hanging {
                    site: evidence.name.clone(),
                    requests,
                },
            };
            if now
                < self
                    .deadline
                    .min(evidence.site.policy.warm_up.get() + LONGEST)
            {
                suspicions.push((gravity, suspicion));
            }
        }
        let suspicion = suspicions.into_iter().max_by_key(|(gravity, _)| *gravity);
        let at = match suspicion {
            Some(_) => now + QUICK,
            None if now < self.shortest => self.shortest.min(now + SLOW),
            None => return SoakStep::Pass,
        };
        // A period that began in the warm-up would not count.
        let starts = self.evidence().map(|it| it.counts_from);
        SoakStep::Count {
            at: starts.filter(|start| *start > now).fold(at, u32::min),
            suspicion: suspicion.map(|(_, suspicion)| suspicion),
        }
    }

    fn evidence(&self) -> impl Iterator<Item = SiteEvidence<'_>> {
        self.periods.iter().filter_map(|((name, place), periods)| {
            let site = self.sites.get(*name)?;
            Some(SiteEvidence {
                name,
                site,
                periods,
                counts_from: self.degraded_at + site.policy.warm_up.get(),
                is_tried: *place == Place::Instance && self.tried.contains(*name),
            })
        })
    }

    fn verdict(&self, evidence: &SiteEvidence<'_>) -> SiteVerdict {
        let baseline = self.baselines.get(evidence.name);
        baseline.map_or(SiteVerdict::Fine, |baseline| evidence.verdict(baseline))
    }

    /// A second reading must agree, which gives a dependency's gate time to notice an outage.
    fn was_broken(&self, evidence: &SiteEvidence<'_>) -> bool {
        let earlier = evidence
            .periods
            .split_last()
            .map(|(_, periods)| SiteEvidence {
                periods,
                ..*evidence
            });
        earlier.is_some_and(|earlier| matches!(self.verdict(&earlier), SiteVerdict::Broken(_)))
    }
}
