//! Does what the worker does in a roll whose nodes keep their old containers.

use std::collections::BTreeMap;

use super::proxy::Proxy;
use super::roll::{DEADLINE, LAST_SOAK, RollEnd, SOAK, count, gate, name, soak, turn_nodes};
use super::world::{ROLL_START, World};
use crate::traffic::{TrafficSoak, TrialReport, TrialStep, Trials};

/// Also returns the requests that the release's fault has cost.
pub(super) fn tried_roll(world: &mut World) -> (RollEnd, u64) {
    let all = world.switches.len();
    let (mut prolonged, mut cost) = (0, 0);
    for (began, new_nodes) in [(0, 1), (LAST_SOAK, all)].into_iter().take(all.min(2)) {
        let mut proxies = Vec::from_iter((0..all).map(|node| Proxy::new(node, node < new_nodes)));
        let tried = trials(world, &mut proxies, began, new_nodes);
        cost += proxies.iter().map(|it| it.cost).sum::<u64>();
        // The stack has a migration, so its soak watches for failures of both versions.
        match tried.and_then(|it| Ok(it.max(soak(world, began, new_nodes, true)?))) {
            Ok(seconds) => prolonged += seconds,
            Err(second) if began == 0 => return (RollEnd::Stopped(second), cost),
            Err(_) => return (RollEnd::StoppedLater, cost),
        }
    }
    (RollEnd::RolledOut(prolonged), cost)
}

/// The seconds by which they prolonged the soak, or the one in which one failed.
fn trials(
    world: &mut World,
    proxies: &mut [Proxy],
    began: i64,
    new_nodes: usize,
) -> Result<u32, u32> {
    let (gate, nodes) = (gate(), turn_nodes(world, new_nodes));
    let (mut trials, mut now) = (Trials::new(&gate, &nodes, SOAK, DEADLINE), 0_u32);
    let start = began as f64;
    for (node, proxy) in proxies.iter_mut().enumerate() {
        let switch = world.switches[node].clamp(start - 3.0, start);
        proxy.serve(world, switch, start);
    }
    trials.add(0, &reports(proxies, start));
    loop {
        let second = began + i64::from(now);
        match trials.advance() {
            TrialStep::Pass => return Ok(now.saturating_sub(SOAK)),
            TrialStep::Fail(..) => return Err(now),
            TrialStep::Baseline(sites) => {
                let roll_age = second - ROLL_START as i64;
                let query = TrafficSoak::baseline_query(sites.clone(), roll_age, now.into());
                trials.add_baseline(&sites, count(world, &query, second).values());
            }
            TrialStep::Steer(steering) => {
                for (node, proxy) in proxies.iter_mut().enumerate() {
                    let commands = steering.0.get(&name(node)).into_iter().flatten();
                    commands.for_each(|(_, command)| proxy.obey(command));
                }
            }
            TrialStep::Read { at, .. } => {
                let time = start + f64::from(at);
                for proxy in &mut *proxies {
                    proxy.serve(world, second as f64, time);
                }
                trials.add(at, &reports(proxies, time));
                now = at;
            }
        }
    }
}

fn reports(
    proxies: &mut [Proxy],
    now: f64,
) -> BTreeMap<windlass_model::ids::NodeName, TrialReport> {
    let reports = proxies.iter_mut().enumerate().map(|(node, proxy)| {
        let report = BTreeMap::from([("shop_web".to_owned(), proxy.report(now))]);
        (name(node), TrialReport(report))
    });
    BTreeMap::from_iter(reports)
}
