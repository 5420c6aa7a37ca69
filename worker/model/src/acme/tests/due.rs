//! When certificates are renewed: in time, spread, and never sooner than failures and limits allow.

use jiff::{SignedDuration, Timestamp};
use proptest::prelude::*;

use super::{model_of, snapshot};
use crate::acme::desired::{DesiredCertificate, desired};
use crate::acme::due::{DueReason, OrderHistory, RenewalWindow, ageing, directory, due};
use crate::acme::failure::{FailedAttempt, OrderFailure};
use crate::acme::issued::{Issued, Lifetime};

pub(super) const ONE: &str = "https://one.example.net/dir";
pub(super) const REHEARSAL: &str = "https://one.example.net/rehearsal";
const TWO: &str = "https://two.example.net/dir";
pub(super) const DAY: i64 = 86_400;

pub(super) fn shop() -> DesiredCertificate {
    desired(&model_of(&snapshot("tls: {}", ""))).pop().unwrap()
}

pub(super) fn at(seconds: i64) -> Timestamp {
    Timestamp::from_second(1_800_000_000 + seconds).unwrap()
}

fn lifetime(seconds: i64) -> Lifetime {
    Lifetime {
        from: at(0),
        until: at(seconds),
    }
}

pub(super) fn issued(desired: &DesiredCertificate, seconds: i64) -> Issued {
    Issued {
        serial: "0badcafe".to_owned(),
        lifetime: lifetime(seconds),
        terms: desired.terms(),
        directory: ONE.to_owned(),
    }
}

pub(super) fn failed(seconds: i64, directory: &str, failure: OrderFailure) -> FailedAttempt {
    FailedAttempt {
        at: at(seconds),
        directory: directory.to_owned(),
        failure,
        why: String::new(),
        settings: None,
    }
}

fn failures() -> impl Strategy<Value = Vec<FailedAttempt>> {
    let kind = prop_oneof![
        Just(OrderFailure::Unreachable),
        (0..90 * DAY).prop_map(|until| OrderFailure::RateLimited {
            until: Some(at(until))
        }),
        Just(OrderFailure::RateLimited { until: None }),
        Just(OrderFailure::Refused),
        Just(OrderFailure::PathBroken),
        Just(OrderFailure::Unproven),
        Just(OrderFailure::OrderLost),
        Just(OrderFailure::Local),
    ];
    let one = (
        0..30 * DAY,
        prop::sample::select(vec![ONE, REHEARSAL, TWO]),
        kind,
    );
    let one = one.prop_map(|(seconds, directory, kind)| failed(seconds, directory, kind));
    prop::collection::vec(one, 0..20).prop_map(|mut all| {
        all.sort_by_key(|failed| failed.at);
        all
    })
}

proptest! {
    #[test]
    fn a_certificate_is_renewed_while_enough_of_it_is_left(name in "[a-z]{1,12}", hours in 1_i64..24 * 800) {
        let seconds = hours * 3600;
        let due = ageing(&name, lifetime(seconds));
        let used = due.duration_since(at(0)).as_secs();
        let least = if seconds < 10 * DAY { seconds / 2 - seconds / 20 } else { seconds / 3 * 2 - seconds / 20 };
        let most = if seconds < 10 * DAY { seconds / 2 } else { seconds / 3 * 2 };
        prop_assert!((least - 1..=most).contains(&used), "{used} of {seconds}");
        prop_assert_eq!(due, ageing(&name, lifetime(seconds)), "always the same");
    }

    #[test]
    fn a_suggestion_is_followed_within_its_window(start in -10 * DAY..80 * DAY, length in 0..10 * DAY) {
        let desired = shop();
        let window = RenewalWindow { start: at(start), end: at(start + length) };
        let history = OrderHistory { issued: Some(issued(&desired, 90 * DAY)), window: Some(window), ..OrderHistory::default() };
        let found = due(&desired, &history, at(0)).unwrap();
        prop_assert_eq!(found.why, DueReason::Suggested);
        let last_call = at(81 * DAY);
        prop_assert!(found.at >= window.start.min(last_call) && found.at <= window.end.min(last_call));
    }

    #[test]
    fn failures_put_off_but_never_for_ever_and_never_before_a_limit(failures in failures(), now in 0..40 * DAY) {
        let desired = shop();
        let history = OrderHistory { failures: failures.clone(), ..OrderHistory::default() };
        let found = due(&desired, &history, at(now)).unwrap();
        prop_assert!(found.at >= at(now));
        let asked = directory(&desired, found.authority, found.rehearsal);
        let own: Vec<&FailedAttempt> = failures.iter().filter(|failed| failed.directory == asked).collect();
        let Some(last) = own.last() else {
            prop_assert_eq!(found.at, at(now));
            return Ok(());
        };
        if let OrderFailure::RateLimited { until: Some(until) } = last.failure {
            prop_assert!(found.at >= until);
        } else {
            let longest = last.at.checked_add(SignedDuration::from_hours(24)).unwrap();
            prop_assert!(found.at <= longest.max(at(now)));
        }
        prop_assert_eq!(found.put_off, found.at > at(now));
    }
}

#[test]
fn a_limit_of_before_is_forgotten_once_it_is_over() {
    let desired = shop();
    let limit = failed(
        0,
        ONE,
        OrderFailure::RateLimited {
            until: Some(at(DAY)),
        },
    );
    let history = OrderHistory {
        limits: vec![limit],
        rehearsed: vec![REHEARSAL.to_owned()],
        ..OrderHistory::default()
    };
    let within = due(&desired, &history, at(DAY - 1)).unwrap();
    assert!(within.put_off || within.authority != 0, "{within:?}");
    let after = due(&desired, &history, at(60 * DAY)).unwrap();
    assert_eq!(
        (after.authority, after.put_off),
        (0, false),
        "the first one is asked again"
    );
}

#[test]
fn usual_lifetimes_leave_time_to_mend() {
    for (days, left_at_least, left_at_most) in [
        (90, 30, 35),
        (45, 15, 18),
        (6, 3, 4),
        (7, 3, 4),
        (365, 121, 141),
    ] {
        let due = ageing("x", lifetime(days * DAY));
        let left = at(days * DAY).duration_since(due).as_secs() / DAY;
        assert!(
            (left_at_least..=left_at_most).contains(&left),
            "{days}: {left} left"
        );
    }
}

#[test]
fn names_spread_over_the_time() {
    let times: std::collections::BTreeSet<Timestamp> = (0..50)
        .map(|n| ageing(&format!("site-{n}"), lifetime(90 * DAY)))
        .collect();
    assert!(times.len() > 45, "{}", times.len());
    let first = times.first().unwrap();
    assert!(times.last().unwrap().duration_since(*first).as_secs() > 3 * DAY);
}

#[test]
fn what_is_missing_changed_or_asked_for_is_due_at_once() {
    let desired = shop();
    let fresh = OrderHistory {
        issued: Some(issued(&desired, 90 * DAY)),
        ..OrderHistory::default()
    };
    let ageing = due(&desired, &fresh, at(0)).unwrap();
    assert_eq!(ageing.why, DueReason::Ageing);
    assert!(ageing.at > at(50 * DAY) && !ageing.put_off && !ageing.rehearsal);

    let missing = due(&desired, &OrderHistory::default(), at(0)).unwrap();
    assert_eq!(
        (missing.at, missing.why, missing.rehearsal),
        (at(0), DueReason::Missing, true)
    );
    let rehearsed = OrderHistory {
        rehearsed: vec![REHEARSAL.to_owned()],
        ..OrderHistory::default()
    };
    assert!(!due(&desired, &rehearsed, at(0)).unwrap().rehearsal);

    let mut more = desired.clone();
    more.names.push("new.example.org".parse().unwrap());
    let changed = due(&more, &fresh, at(5)).unwrap();
    assert_eq!((changed.at, changed.why), (at(5), DueReason::Changed));

    let asked = OrderHistory {
        asked: true,
        ..fresh
    };
    assert_eq!(due(&desired, &asked, at(5)).unwrap().why, DueReason::Asked);
}

#[test]
fn an_authority_that_fails_for_long_is_followed_by_the_next() {
    let desired = shop();
    let history = |failures| OrderHistory {
        failures,
        rehearsed: vec![REHEARSAL.to_owned()],
        ..OrderHistory::default()
    };
    let hour = 3600;
    let down: Vec<FailedAttempt> = (0..7)
        .map(|n| failed(n * hour, ONE, OrderFailure::Unreachable))
        .collect();
    let authority = |failures: &[FailedAttempt], now| {
        due(&desired, &history(failures.to_vec()), at(now))
            .unwrap()
            .authority
    };
    assert_eq!(authority(&down[..3], 2 * hour), 0, "not at once");
    assert_eq!(authority(&down, 7 * hour), 1);
    let broken: Vec<FailedAttempt> = (0..7)
        .map(|n| failed(n * hour, ONE, OrderFailure::PathBroken))
        .collect();
    assert_eq!(
        authority(&broken, 7 * hour),
        0,
        "our own fault follows us everywhere"
    );
    let mut both = down;
    both.extend((7..14).map(|n| failed(n * hour, TWO, OrderFailure::Unreachable)));
    let found = due(&desired, &history(both), at(15 * hour)).unwrap();
    assert_eq!(found.authority, 0, "the one that may be asked soonest");
}

#[test]
fn repeated_failures_wait_longer_each_time() {
    let desired = shop();
    let mut failures = Vec::new();
    let mut waits = Vec::new();
    let mut now = 0;
    for _ in 0..6 {
        failures.push(failed(now, REHEARSAL, OrderFailure::PathBroken));
        let history = OrderHistory {
            failures: failures.clone(),
            ..OrderHistory::default()
        };
        let next = due(&desired, &history, at(now)).unwrap();
        assert!(next.put_off);
        let wait = next.at.duration_since(at(now)).as_secs();
        waits.push(wait / 60);
        now += wait;
    }
    assert_eq!(waits, [1, 2, 4, 8, 15, 15]);
}
