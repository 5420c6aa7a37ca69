//! Follows all nodes' trials during one soak, and says what to tell the nodes. Without failures it
//! takes no longer than the soak's gates do.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::ids::NodeName;
use windlass_model::model::names::Label;

use super::protocol::{Steering, TrialCommand, TrialReport};
use super::round::BUDGET;
use super::service_trial::{Circumstances, ContainerVerdict, ServiceTrial};
use super::suspect::Suspect;
use crate::plan::{GatedSite, TrafficGate};
use crate::traffic::counter::EdgeCount;
use crate::traffic::soak::{LONGEST, Suspicion, TurnNodes};
use crate::traffic::verdict::{Control, FailingRoute, SiteBaseline};

/// Seconds for which a new container has the visitors after its last grant, before the soak may end.
const EXPOSURE: u32 = 4;
/// Of one trial. A scanner could otherwise make up routes without end.
const MOST_EXCUSED: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TrialStep {
    /// Read the nodes' reports this many seconds after the soak began, and call `add`.
    Read {
        at: u32,
        suspicion: Option<Suspicion>,
    },
    /// Read these sites' earlier requests, and call `add_baseline`.
    Baseline(Vec<Label>),
    Steer(Steering),
    Pass,
    /// The steering returns all visitors to the old containers.
    Fail(FailingRoute, Steering),
}

struct Followed {
    trial: ServiceTrial,
    sites: BTreeSet<Label>,
    /// The nodes with both containers, each with the failures of its new one.
    holders: BTreeMap<NodeName, u64>,
    /// Those of them whose visitors get the new container while it has budget.
    switched: BTreeSet<NodeName>,
    excused: usize,
    is_partial: bool,
}

pub struct Trials<'a> {
    sites: &'a BTreeMap<Label, GatedSite>,
    new_nodes: BTreeSet<NodeName>,
    /// Seconds that the soak takes anyway, and at most.
    shortest: u32,
    deadline: u32,
    followed: BTreeMap<String, Followed>,
    baselines: BTreeMap<Label, SiteBaseline>,
    now: u32,
}

impl<'a> Trials<'a> {
    pub fn new(gate: &'a TrafficGate, nodes: &TurnNodes, shortest: u32, deadline: u32) -> Self {
        Self {
            sites: &gate.sites,
            new_nodes: nodes.new.clone(),
            // The last reading ends with the gates, and not after them.
            shortest: shortest.saturating_sub(1).max(1),
            deadline,
            followed: BTreeMap::new(),
            baselines: BTreeMap::new(),
            now: 0,
        }
    }

    /// `at`: the seconds since the soak began.
    pub fn add(&mut self, at: u32, reports: &BTreeMap<NodeName, TrialReport>) {
        self.now = at.max(self.now);
        for (node, report) in reports {
            for (name, proxy) in report.0.iter().filter(|(_, it)| !it.sites.is_empty()) {
                let followed = self
                    .followed
                    .entry(name.clone())
                    .or_insert_with(Followed::new);
                followed.sites.extend(proxy.sites.iter().cloned());
                followed.is_partial |= proxy.is_partial;
                let new = proxy.rows.iter().filter(|row| row.is_new);
                let failures = new.map(|row| row.answers.tally.failed + row.answers.hanging);
                *followed.holders.entry(node.clone()).or_default() += failures.sum::<u64>();
                if proxy.is_open || self.new_nodes.contains(node) {
                    followed.switched.insert(node.clone());
                }
            }
        }
        for (name, followed) in &mut self.followed {
            let proxies = reports
                .iter()
                .filter_map(|(node, it)| Some((node, it.0.get(name)?)));
            let is_spent = proxies
                .clone()
                .any(|(node, it)| !it.is_open && followed.switched.contains(node));
            let rows = proxies.flat_map(|(node, it)| {
                let is_switched = followed.switched.contains(node);
                it.rows.iter().map(move |row| (row, is_switched))
            });
            followed.trial.add(self.now, rows, is_spent);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.followed.values().all(|it| it.switched.is_empty())
    }

    /// The sites at which all requests to a new container pass its trial.
    pub fn sites(&self) -> BTreeSet<Label> {
        let tried = self.followed.values();
        let tried = tried.filter(|it| !it.switched.is_empty() && !it.is_partial);
        tried.flat_map(|it| it.sites.iter().cloned()).collect()
    }

    /// `counts` answer `TrafficSoak::baseline_query`.
    pub fn add_baseline<'c>(
        &mut self,
        sites: &[Label],
        counts: impl Iterator<Item = &'c EdgeCount>,
    ) {
        self.baselines
            .extend(SiteBaseline::of_counts(sites, counts));
    }

    /// Takes each step as done.
    pub fn advance(&mut self) -> TrialStep {
        let troubled = self
            .followed
            .values()
            .flat_map(|it| it.trial.troubled_sites());
        let unread = BTreeSet::from_iter(troubled.filter(|it| !self.baselines.contains_key(*it)));
        if !unread.is_empty() {
            return TrialStep::Baseline(unread.into_iter().cloned().collect());
        }
        let (mut steering, mut suspicion, mut is_pending) = (Steering::default(), None, false);
        let mut failed = None;
        for (name, followed) in self
            .followed
            .iter_mut()
            .filter(|(_, it)| !it.switched.is_empty())
        {
            let policies = followed
                .sites
                .iter()
                .filter_map(|site| self.sites.get(site));
            let warm_up = policies
                .map(|it| it.policy.warm_up.get())
                .max()
                .unwrap_or(0);
            let around = Circumstances {
                now: self.now,
                sites: self.sites,
                baselines: &self.baselines,
                warm_up,
                exposure: EXPOSURE.min(self.shortest),
                is_overdue: self.now >= self.deadline.min(warm_up + LONGEST),
            };
            followed.prepare(name, &around, &mut steering);
            match followed.trial.verdict(&around) {
                ContainerVerdict::Fine => {}
                ContainerVerdict::Young => is_pending = true,
                ContainerVerdict::Doubtful(it) => {
                    suspicion = Some(Suspicion::Failing(followed.describe(&it)))
                }
                ContainerVerdict::Pause => {
                    followed.trial.pause(self.now);
                    steering.add(&followed.switched, name, &TrialCommand::Grant(Some(0)));
                }
                ContainerVerdict::Grant(budget) => {
                    followed.grant(name, budget, &around, &mut steering)
                }
                ContainerVerdict::Failed(it) => failed = Some(followed.describe(&it)),
            }
        }
        match failed {
            Some(found) => TrialStep::Fail(found, self.withdrawal()),
            None if !steering.0.is_empty() => TrialStep::Steer(steering),
            None if suspicion.is_none() && !is_pending && self.now >= self.shortest => {
                TrialStep::Pass
            }
            None => TrialStep::Read {
                at: self.now + 1,
                suspicion,
            },
        }
    }

    fn withdrawal(&self) -> Steering {
        let mut steering = Steering::default();
        for (name, followed) in &self.followed {
            steering.add(&followed.switched, name, &TrialCommand::Grant(Some(0)));
        }
        steering
    }
}

impl Followed {
    fn new() -> Self {
        Self {
            trial: ServiceTrial::new(),
            sites: BTreeSet::new(),
            holders: BTreeMap::new(),
            switched: BTreeSet::new(),
            excused: 0,
            is_partial: false,
        }
    }

    /// What the nodes are told whatever the verdict is.
    fn prepare(&mut self, name: &str, around: &Circumstances<'_>, steering: &mut Steering) {
        for (site, route) in self.trial.slow_routes(around) {
            if self.sites.contains(&site) && self.trial.slow.insert((site.clone(), route.clone())) {
                steering.add(self.holders.keys(), name, &TrialCommand::Slow(site, route));
            }
        }
        // The other nodes' visitors must not wait for their turns then.
        if self.switched.len() < self.holders.len() && self.trial.has_broken_old() {
            let waiting = self
                .holders
                .keys()
                .filter(|it| !self.switched.contains(*it));
            steering.add(waiting, name, &TrialCommand::Grant(Some(BUDGET)));
            self.switched.extend(self.holders.keys().cloned());
        }
    }

    fn grant(
        &mut self,
        name: &str,
        budget: Option<u64>,
        around: &Circumstances<'_>,
        steering: &mut Steering,
    ) {
        let unknown = self.trial.unknown_routes(around).into_iter();
        for (site, route) in unknown
            .filter(|(_, it)| !it.is_other())
            .take(MOST_EXCUSED - self.excused)
        {
            self.excused += 1;
            steering.add(
                self.holders.keys(),
                name,
                &TrialCommand::Excuse(site, route),
            );
        }
        steering.add(&self.switched, name, &TrialCommand::Grant(budget));
        self.trial.begin_round(around.now, budget.unwrap_or(BUDGET));
    }

    fn describe(&self, suspect: &Suspect) -> FailingRoute {
        let worst = self.holders.iter().max_by_key(|(_, failures)| **failures);
        let total = suspect.total();
        FailingRoute {
            site: suspect.site.clone(),
            scope: suspect.scope.clone(),
            worst: suspect.worst.clone(),
            before: total.old,
            after: total.new,
            control: worst.map_or(Control::Past, |(node, _)| {
                Control::OldContainer(node.clone())
            }),
        }
    }
}
