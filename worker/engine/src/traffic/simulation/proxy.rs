//! What `budget.lua` of the component `stacks` does with a node's requests, a second at a time.

use std::collections::{BTreeMap, BTreeSet};

use super::world::World;
use crate::traffic::counter::CountedRow;
use crate::traffic::trial::{Answers, BUDGET, ProxyReport, TrialCommand, TrialRow};
use crate::traffic::{RequestRoute, Tally};

/// What a success pays off, at the default tolerance.
const CREDIT: f64 = 0.1;
/// Seconds after which a request hangs.
const HANGS: f64 = 4.0;

#[derive(Default)]
pub(super) struct Proxy {
    node: usize,
    is_open: bool,
    budget: f64,
    debts: BTreeMap<RequestRoute, f64>,
    excused: BTreeSet<RequestRoute>,
    /// When each request began that the new container will never answer.
    hanging: Vec<f64>,
    counts: BTreeMap<(bool, RequestRoute), Tally>,
    /// The requests that the release's fault has cost.
    pub(super) cost: u64,
}

impl Proxy {
    pub(super) fn new(node: usize, is_switched: bool) -> Self {
        let mut proxy = Self {
            node,
            ..Self::default()
        };
        if is_switched {
            proxy.obey(&TrialCommand::Grant(Some(BUDGET)));
        }
        proxy
    }

    pub(super) fn obey(&mut self, command: &TrialCommand) {
        match command {
            TrialCommand::Grant(budget) => {
                self.budget = budget.map_or(f64::INFINITY, |it| it as f64);
                self.is_open = self.budget > 0.0;
                self.debts.clear();
            }
            TrialCommand::Excuse(_, route) => drop(self.excused.insert(route.clone())),
            TrialCommand::Slow(..) => {}
        }
    }

    pub(super) fn serve(&mut self, world: &mut World, start: f64, end: f64) {
        let mut turned = start;
        if self.is_open {
            let rows = world.rows(self.node, 0, &(start..end));
            turned += (end - start) * self.try_new(world, rows, start);
        }
        if turned < end {
            for row in world.rows_of_old(self.node, &(turned..end)) {
                *self.counts.entry((false, row.route)).or_default() += row.sums.sums.tally;
            }
        }
        self.is_open &= (self.hung(end) as f64) < self.budget;
    }

    /// Takes the requests in a random order. Returns the share of them that the budget has covered.
    fn try_new(&mut self, world: &mut World, mut rows: Vec<CountedRow>, now: f64) -> f64 {
        let all: u64 = rows.iter().map(|row| row.sums.sums.tally.total()).sum();
        let mut left = all;
        while left > 0 && self.is_open && (self.hanging.len() as f64) < self.budget {
            let mut rank = world.dice.within(0.0..left as f64) as u64;
            let mut totals = rows.iter().map(|row| row.sums.sums.tally.total());
            let index = totals.position(|total| {
                let is_here = rank < total;
                rank -= if is_here { 0 } else { total };
                is_here
            });
            let row = &mut rows[index.unwrap()];
            let has_failed = rank < row.sums.sums.tally.failed;
            let one = Tally {
                succeeded: u64::from(!has_failed),
                failed: u64::from(has_failed),
            };
            row.sums.sums.tally = row.sums.sums.tally.without(one);
            left -= 1;
            let is_fault = has_failed && world.is_broken(&row.route);
            self.cost += u64::from(is_fault);
            match is_fault && world.hangs {
                true => self.hanging.push(now),
                false => self.count(&row.route, one),
            }
        }
        match left {
            0 if self.is_open => 1.0,
            _ => (all - left) as f64 / all as f64,
        }
    }

    fn count(&mut self, route: &RequestRoute, one: Tally) {
        *self.counts.entry((true, route.clone())).or_default() += one;
        if one.failed > 0 && !self.excused.contains(route) {
            *self.debts.entry(route.clone()).or_default() += 1.0;
            self.is_open = self.debts.values().sum::<f64>() < self.budget;
        } else if let Some(debt) = self.debts.get_mut(route) {
            *debt = (*debt - CREDIT).max(0.0);
        }
    }

    fn hung(&self, now: f64) -> usize {
        self.hanging.iter().filter(|it| now - **it >= HANGS).count()
    }

    pub(super) fn report(&mut self, now: f64) -> ProxyReport {
        let row = |is_new, route, answers| TrialRow {
            is_new,
            site: "shop".parse().unwrap(),
            route,
            answers,
        };
        let counts = std::mem::take(&mut self.counts).into_iter();
        let mut rows = Vec::from_iter(counts.map(|((is_new, route), tally)| {
            let answers = Answers {
                tally,
                ..Answers::default()
            };
            row(is_new, route, answers)
        }));
        if !self.hanging.is_empty() {
            let answers = Answers {
                pending: self.hanging.len() as u64,
                hanging: self.hung(now) as u64,
                ..Answers::default()
            };
            rows.push(row(true, World::broken_route(), answers));
        }
        ProxyReport {
            sites: vec!["shop".parse().unwrap()],
            is_open: self.is_open,
            is_partial: false,
            rows,
        }
    }
}
