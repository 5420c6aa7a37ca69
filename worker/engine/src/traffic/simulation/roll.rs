//! Does what the worker does with the decisions: it reads the edges when they say so.

use std::collections::BTreeMap;

use windlass_model::ids::NodeName;
use windlass_model::model::traffic::TrafficPolicy;

use super::world::{ROLL_START, World};
use crate::plan::{GatedSite, SharedPart, TrafficGate};
use crate::traffic::{
    CountQuery, EdgeCount, ReleaseResult, Resolution, SiteRelease, SiteWatch, SoakReading,
    SoakStep, TrafficIncident, TrafficSlot, TrafficSoak, TurnNodes, WatchInput, next_page,
};

/// The defaults of `min_healthy_time` and `healthy_deadline`.
pub(super) const SOAK: u32 = 10;
pub(super) const DEADLINE: u32 = 120;
/// When the last of three nodes soaks. The second does not, as with `soak_turns: canary`.
pub(super) const LAST_SOAK: i64 = 120;
/// The clock's time at the world's second 0, which is not a whole minute.
const EPOCH: i64 = 1_800_000_017;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RollEnd {
    /// With the seconds by which its soaks were prolonged.
    RolledOut(u32),
    /// At the first node, so many seconds into its soak.
    Stopped(u32),
    StoppedLater,
}

pub(super) fn name(node: usize) -> NodeName {
    format!("vps{node}").parse().unwrap()
}

/// `offset` turns the query's times into the world's.
pub(super) fn count(
    world: &mut World,
    query: &CountQuery,
    offset: i64,
) -> BTreeMap<NodeName, EdgeCount> {
    let mut edges = BTreeMap::new();
    for node in 0..world.switches.len() {
        let mut count = EdgeCount::default();
        for (period, pair) in query.times.windows(2).enumerate() {
            let during = (pair[0] + offset) as f64..(pair[1] + offset) as f64;
            count.rows.extend(world.rows(node, period, &during));
            count.end = pair[1];
        }
        edges.insert(name(node), count);
    }
    edges
}

pub(super) fn roll(world: &mut World) -> RollEnd {
    let all = world.switches.len();
    let first = match soak(world, 0, 1, false) {
        Ok(prolonged) => prolonged,
        Err(second) => return RollEnd::Stopped(second),
    };
    match (all > 1).then(|| soak(world, LAST_SOAK, all, false)) {
        Some(Err(_)) => RollEnd::StoppedLater,
        Some(Ok(last)) => RollEnd::RolledOut(first + last),
        None => RollEnd::RolledOut(first),
    }
}

pub(super) fn gate() -> TrafficGate {
    let site = GatedSite {
        at_instances: true,
        migrates: true,
        shared: Some(SharedPart::State),
        ..GatedSite::default()
    };
    TrafficGate {
        sites: BTreeMap::from([("shop".parse().unwrap(), site)]),
        ..TrafficGate::default()
    }
}

pub(super) fn turn_nodes(world: &World, new_nodes: usize) -> TurnNodes {
    TurnNodes {
        new: (0..new_nodes).map(name).collect(),
        old: (new_nodes..world.switches.len()).map(name).collect(),
    }
}

/// The seconds by which it was prolonged, or the one in which it failed.
pub(super) fn soak(
    world: &mut World,
    began: i64,
    new_nodes: usize,
    is_tried: bool,
) -> Result<u32, u32> {
    let gate = gate();
    let tried = gate.sites.keys().filter(|_| is_tried).cloned().collect();
    let soak = TrafficSoak::new(&gate, turn_nodes(world, new_nodes), SOAK, DEADLINE);
    let (mut soak, mut now) = (soak.beside_trials(tried), 0_u32);
    loop {
        let second = began + i64::from(now);
        match soak.next() {
            SoakStep::Pass => return Ok(now.saturating_sub(SOAK)),
            SoakStep::Fail(_) => return Err(now),
            SoakStep::Baseline(sites) => {
                let roll_age = second - ROLL_START as i64;
                let query = TrafficSoak::baseline_query(sites.clone(), roll_age, now.into());
                soak.add_baseline(&sites, count(world, &query, second).values());
            }
            SoakStep::Count { at, suspicion } => {
                let query = CountQuery {
                    times: vec![now.into(), at.into()],
                    ..CountQuery::default()
                };
                let noticed = world.failover.as_ref().map(|it| &it.noticed);
                let time = (began + i64::from(at)) as f64;
                let is_degraded =
                    suspicion.is_some() && noticed.is_some_and(|it| it.contains(&time));
                let edges = count(world, &query, began);
                soak.add(&SoakReading {
                    at,
                    edges,
                    is_degraded,
                });
                now = at;
            }
        }
    }
}

/// The first incident within so many seconds after a roll that nothing stopped, and its delay.
pub(super) fn watch(world: &mut World, seconds: i64) -> Option<(TrafficIncident, i64)> {
    let ended = EPOCH + world.switches[world.switches.len() - 1] as i64 + i64::from(SOAK);
    let releases = [SiteRelease {
        result: ReleaseResult::RolledOut,
        started: EPOCH + ROLL_START as i64,
        ended,
        commit: "new".to_owned(),
        subject: String::new(),
        roll: None,
        former: vec!["old".to_owned()],
        tenure: crate::traffic::ReleaseTenure::Serving,
    }];
    let hours = Resolution::Hour.floor(EPOCH);
    let history = CountQuery {
        times: Vec::from_iter((0..=24).rev().map(|back| hours - back * 3600)),
        ..CountQuery::default()
    };
    let (mut slots, mut counted) = (slots_of(world, &history), hours);
    let (mut state, policy) = (SiteWatch::Quiet, TrafficPolicy::default());
    let mut now = ended + world.dice.within(0.0..60.0) as i64;
    while now <= ended + seconds {
        let marks = Vec::from_iter(
            [releases[0].started, ended]
                .into_iter()
                .chain(state.mark(now)),
        );
        while let Some(query) = next_page(counted, now, now, &marks) {
            slots.extend(slots_of(world, &query));
            counted = query.times[query.times.len() - 1];
        }
        // The health check reports a failover for three minutes.
        let since_failover = world
            .failover
            .as_ref()
            .map(|it| (now - EPOCH) as f64 - it.noticed.start);
        state = state.advance(&WatchInput {
            slots: &slots,
            releases: &releases,
            outages: &[],
            policy: &policy,
            is_disturbed: since_failover.is_some_and(|seconds| seconds < 180.0),
            now,
        });
        if let Some(incident) = state.incident() {
            return Some((incident.clone(), now - ended));
        }
        now += i64::from(state.interval());
    }
    None
}

fn slots_of(world: &mut World, query: &CountQuery) -> Vec<TrafficSlot> {
    let mut all = EdgeCount::default();
    for count in count(world, query, -EPOCH).into_values() {
        all.rows.extend(count.rows);
        all.end = count.end;
    }
    let slots = TrafficSlot::of_count(query, &all).into_iter();
    slots.map(|(_, slot)| slot).collect()
}
