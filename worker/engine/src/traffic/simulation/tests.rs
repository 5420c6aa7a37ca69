use std::ops::Range;
use std::thread;

use super::roll::{RollEnd, roll, watch};
use super::trial::tried_roll;
use super::world::World;

/// Plays each seed, on two threads.
fn results<T: Send>(count: u64, play: impl Fn(World) -> T + Sync) -> Vec<T> {
    let part = |seeds: Range<u64>| Vec::from_iter(seeds.map(World::new).map(&play));
    thread::scope(|scope| {
        let other = scope.spawn(|| part(count / 2..count));
        let mut all = part(0..count / 2);
        all.extend(other.join().unwrap());
        all
    })
}

fn median<T: Ord + Copy>(mut values: Vec<T>) -> T {
    values.sort_unstable();
    values[values.len() / 2]
}

#[test]
fn good_releases_pass_their_trials() {
    are_rolled_out(&results(5000, |mut world| tried_roll(&mut world).0));
}

#[test]
fn good_releases_pass_their_soaks() {
    are_rolled_out(&results(20_000, |mut world| roll(&mut world)));
}

#[test]
fn a_trial_stops_a_bad_release_after_few_requests() {
    for (rate, failing, hangs, least, most_cost) in [
        (4.0, 1.0, false, 990, 20),
        (200.0, 1.0, false, 990, 20),
        (1.0, 1.0, false, 980, 20),
        (4.0, 1.0, true, 950, 20),
        (4.0, 1.0 / 3.0, false, 950, 40),
    ] {
        let ends = results(1000, |mut world| {
            world.break_route(rate, failing);
            world.hangs = hangs;
            tried_roll(&mut world)
        });
        let stopped = ends.into_iter().filter_map(|(end, cost)| match end {
            RollEnd::Stopped(second) => Some((second, cost)),
            _ => None,
        });
        let (seconds, costs): (Vec<_>, Vec<_>) = stopped.unzip();
        let (stopped, cost) = (seconds.len(), median(costs));
        println!(
            "{rate} a second, failing {failing:.2}, hanging {hangs}: {stopped} of 1,000 stopped, \
             half within {} s and {cost} requests",
            median(seconds)
        );
        assert!(stopped >= least && cost <= most_cost);
    }
}

fn are_rolled_out(ends: &[RollEnd]) {
    let stopped = ends.iter().enumerate();
    let stopped = stopped.filter(|(_, end)| !matches!(end, RollEnd::RolledOut(_)));
    let seeds = Vec::from_iter(stopped.map(|(seed, _)| seed));
    let slower = ends
        .iter()
        .filter(|end| matches!(end, RollEnd::RolledOut(1..)));
    println!(
        "{} of {} rolled back, {} slower",
        seeds.len(),
        ends.len(),
        slower.count()
    );
    assert!(seeds.len() < ends.len() / 1000, "seeds {seeds:?}");
}

#[test]
fn a_soak_stops_a_route_with_a_request_a_second_at_the_first_node() {
    for (failing, least) in [(1.0, 1900), (0.8, 1600)] {
        let ends = results(2000, |mut world| {
            world.break_route(1.0, failing);
            roll(&mut world)
        });
        let seconds = Vec::from_iter(ends.into_iter().filter_map(|end| match end {
            RollEnd::Stopped(second) => Some(second),
            _ => None,
        }));
        let stopped = seconds.len();
        println!(
            "failing {failing}: {stopped} of 2,000 stopped, half within {} s",
            median(seconds)
        );
        assert!(stopped >= least);
    }
}

#[test]
fn a_route_with_a_request_a_minute_is_named_within_fifteen_minutes() {
    let delays = results(1000, |mut world| {
        world.break_route(1.0 / 60.0 / world.switches.len() as f64, 1.0);
        let (incident, delay) = watch(&mut world, 15 * 60)?;
        let is_named = incident.rise.worst.as_str() == "POST /orders/*"
            && incident.blamed.is_some_and(|it| it.began_with_it);
        is_named.then_some(delay)
    });
    let delays = Vec::from_iter(delays.into_iter().flatten());
    let named = delays.len();
    println!("{named} of 1,000 named, half within {} s", median(delays));
    assert!(named >= 950);
}

#[test]
fn good_releases_are_not_blamed_afterwards() {
    let incidents = results(2000, |mut world| watch(&mut world, 15 * 60));
    let incidents = Vec::from_iter(incidents.into_iter().flatten().map(|(it, _)| it));
    let policy = windlass_model::model::traffic::TrafficPolicy {
        roll_back: true,
        ..Default::default()
    };
    let condemned = incidents
        .iter()
        .filter(|it| it.condemned(&policy, it.rise.last_failure).is_some());
    let condemned = Vec::from_iter(condemned);
    println!(
        "{} of 2,000 alert, {} would be rolled back",
        incidents.len(),
        condemned.len()
    );
    assert!(condemned.len() < 2, "{condemned:#?}");
    assert!(incidents.len() < 20, "{:#?}", &incidents[..3]);
}
