//! How long the worker waits after a failure: never longer than the certificate in use lasts, as
//! long as an authority demands, and not for limits that concern other certificates only.

use super::due::{DAY, ONE, REHEARSAL, at, failed, issued, shop};
use crate::acme::desired::DesiredCertificate;
use crate::acme::due::{DueReason, OrderHistory, due, due_meanwhile, meanwhile};
use crate::acme::failure::{FailedAttempt, OrderFailure};
use crate::acme::order::OrderRequest;
use crate::model::Challenge;

const HOUR: i64 = 3600;

/// With one authority, and a certificate that is in force for so long.
fn in_use(seconds: i64, failures: Vec<FailedAttempt>) -> (DesiredCertificate, OrderHistory) {
    let mut desired = shop();
    desired.authorities.truncate(1);
    let history = OrderHistory {
        issued: Some(issued(&desired, seconds)),
        failures,
        ..OrderHistory::default()
    };
    (desired, history)
}

#[test]
fn a_certificate_of_a_day_is_tried_again_before_it_ends() {
    let refused = [12, 13, 15, 19].map(|hour| failed(hour * HOUR, ONE, OrderFailure::Refused));
    let (desired, history) = in_use(DAY, refused.into());
    assert!(due(&desired, &history, at(20 * HOUR)).unwrap().at < at(DAY));
}

/// Whatever fails, and however often: there is a try in the last tenth, and none comes in a rush.
#[test]
fn no_wait_outlasts_the_certificate_in_use() {
    let minute = 60;
    for (failure, least) in [
        (OrderFailure::Refused, minute),
        (OrderFailure::Unreachable, minute),
        (OrderFailure::Unproven, 20 * minute),
        (OrderFailure::OrderLost, minute),
    ] {
        for life in [DAY, 6 * DAY, 90 * DAY] {
            let (desired, mut history) = in_use(life, Vec::new());
            let mut now = life / 3 * 2;
            let mut last = now;
            while now < life {
                last = now;
                history.failures.push(failed(now, ONE, failure.clone()));
                let next = due(&desired, &history, at(now)).unwrap().at;
                let wait = next.duration_since(at(now)).as_secs();
                assert!(wait >= least, "{failure:?} of {life}: {wait}");
                now += wait;
            }
            assert!(last > life - life / 10, "{failure:?} of {life}: {last}");
            // It has ended.
            history
                .failures
                .push(failed(now + DAY, ONE, failure.clone()));
            let next = due(&desired, &history, at(now + DAY)).unwrap().at;
            assert!(next <= at(now + DAY + HOUR), "{failure:?} of {life}");
        }
    }
}

#[test]
fn another_authority_has_its_time_before_the_certificate_ends() {
    let desired = shop();
    let history = OrderHistory {
        issued: Some(issued(&desired, 2 * HOUR)),
        failures: vec![failed(HOUR, ONE, OrderFailure::Unreachable)],
        ..OrderHistory::default()
    };
    assert_eq!(due(&desired, &history, at(HOUR + 60)).unwrap().authority, 0);
    let later = due(&desired, &history, at(HOUR + HOUR / 2)).unwrap();
    assert_eq!(later.authority, 1);
}

fn limited(until: Option<i64>, why: &str) -> FailedAttempt {
    FailedAttempt {
        why: why.to_owned(),
        ..failed(
            0,
            ONE,
            OrderFailure::RateLimited {
                until: until.map(at),
            },
        )
    }
}

#[test]
fn a_limit_ends_when_the_authority_says() {
    let next = |failures: Vec<FailedAttempt>| {
        let history = OrderHistory {
            failures,
            rehearsed: vec![REHEARSAL.to_owned()],
            ..OrderHistory::default()
        };
        due(&shop(), &history, at(1)).unwrap().at
    };
    assert_eq!(next(vec![limited(Some(120), "")]), at(120));
    assert_eq!(next(vec![limited(Some(120), ""); 5]), at(120));
    assert_eq!(next(vec![limited(Some(0), "")]), at(60), "not at once");
    assert_eq!(next(vec![limited(None, "")]), at(HOUR));
}

#[test]
fn limits_hold_for_all_certificates_where_they_are_of_the_account_or_the_address() {
    for (why, for_all) in [
        (
            "too many new orders (300) from this account in the last 3h0m0s, retry after 2026-12-19 10:00:00 UTC",
            true,
        ),
        (
            "too many new registrations (10) from this ip address in the last 3h0m0s",
            true,
        ),
        (
            "https://ca.example.org/dir answers 429 Too Many Requests",
            true,
        ),
        (
            "too many certificates (5) already issued for this exact set of domains in the last 168h0m0s",
            false,
        ),
        (
            "too many certificates (50) already issued for \"example.org\" in the last 168h0m0s",
            false,
        ),
        (
            "too many failed authorizations (5) for \"blog.example.org\" in the last 1h0m0s",
            false,
        ),
    ] {
        assert_eq!(limited(Some(DAY), why).limits_all(), for_all, "{why}");
    }
    assert!(!failed(0, ONE, OrderFailure::Refused).limits_all());
    let history = OrderHistory {
        limits: vec![limited(Some(DAY), "too many new orders")],
        rehearsed: vec![REHEARSAL.to_owned()],
        ..OrderHistory::default()
    };
    let found = due(&shop(), &history, at(1)).unwrap();
    assert!(found.authority == 0 && found.at >= at(DAY) && found.put_off);
}

/// The authority refuses more names. What is in use must not end because of that.
#[test]
fn while_more_names_are_refused_the_certificate_in_use_is_renewed() {
    let (before, mut history) = in_use(6 * DAY, Vec::new());
    let mut desired = before.clone();
    desired.names.push("new.example.org".parse().unwrap());
    history.origin = Some(OrderRequest {
        certificate: before.name.clone(),
        authority: "one".parse().unwrap(),
        directory: ONE.to_owned(),
        names: before.names.clone(),
        key: before.key,
        profile: None,
        terms: before.terms(),
        rehearsal: false,
        challenge: Challenge::Http,
    });
    let next = due(&desired, &history, at(DAY)).unwrap();
    assert_eq!(next.why, DueReason::Changed);
    assert_eq!(
        meanwhile(&desired, &history, &next),
        None,
        "it may yet go well"
    );

    history.rehearsed = vec![REHEARSAL.to_owned()];
    history.failures = vec![failed(DAY, ONE, OrderFailure::Refused)];
    let next = due(&desired, &history, at(DAY + 1)).unwrap();
    let own = meanwhile(&desired, &history, &next).unwrap();
    assert_eq!((&own.names, own.terms()), (&before.names, before.terms()));
    let fresh = OrderHistory {
        failures: Vec::new(),
        ..history.clone()
    };
    let of = |own: &DesiredCertificate, now| due_meanwhile(own, &fresh, at(now)).unwrap();
    assert!(of(&own, DAY + 1).at > at(2 * DAY), "it is fresh");
    let ageing = of(&own, 4 * DAY);
    assert_eq!(ageing.why, DueReason::Ageing);
    assert!(ageing.at <= at(4 * DAY));

    // A name that was removed from the definitions goes with the renewal, and is no reason for one.
    let gone = "gone.example.org".parse().unwrap();
    history.origin.as_mut().unwrap().names.push(gone);
    let own = meanwhile(&desired, &history, &next).unwrap();
    assert_eq!(own.names, before.names);
    assert!(of(&own, DAY + 1).at > at(2 * DAY));
}
