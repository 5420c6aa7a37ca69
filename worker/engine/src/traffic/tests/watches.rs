use windlass_model::model::traffic::TrafficPolicy;

use super::count;
use crate::traffic::{CountQuery, ReleaseResult, SiteRelease, SiteWatch, TrafficSlot, WatchInput};

/// Plays a minute for each character, after an hour of successes. Returns a character for each:
/// `.` quiet, `?` suspected, `!` open, `R` open and begun with a release, `r` open soon after one,
/// `X` open and to be rolled back.
///
/// In a minute, orders succeed (`.`), fail (`f`), fail in part (`p`) or are absent (`_`). One order
/// fails (`1`), a stranger's do (`s`), the home page fails too (`h`), or they fail in a failover (`d`).
/// `R` is a release, `B` a roll that fails, and `U` a rollback, each without requests.
fn play(minutes: &str, policy: &TrafficPolicy) -> String {
    let (mut slots, mut releases, mut state) = (Vec::new(), Vec::new(), SiteWatch::Quiet);
    let mut states = String::new();
    for (minute, what) in (1..).zip(".".repeat(60).chars().chain(minutes.chars())) {
        let (start, now) = (minute * 60, minute * 60 + 60);
        let rows = match what {
            '.' => "1 - POST /orders/* 200 0, 1 - GET / 200 0",
            'f' | 'd' => "1 - POST /orders/* 0 200, 1 - GET / 200 0",
            'p' => "1 - POST /orders/* 160 40, 1 - GET / 200 0",
            '1' => "1 - POST /orders/* 0 1",
            's' => "1 - POST /orders/* 0 200 9",
            'h' => "1 - POST /orders/* 0 200, 1 - GET / 0 200",
            _ => "",
        };
        let query = CountQuery {
            times: vec![start, now],
            ..CountQuery::default()
        };
        slots.extend(
            TrafficSlot::of_count(&query, &count(rows, now))
                .into_iter()
                .map(|(_, it)| it),
        );
        let result = match what {
            'R' => Some(ReleaseResult::RolledOut),
            'B' => Some(ReleaseResult::Failed),
            'U' => Some(ReleaseResult::Undone),
            _ => None,
        };
        releases.extend(result.map(|result| SiteRelease {
            result,
            started: start,
            ended: now,
            commit: minute.to_string(),
            subject: String::new(),
            roll: None,
            former: vec!["0".to_owned()],
        }));
        state = state.advance(&WatchInput {
            slots: &slots,
            releases: &releases,
            policy,
            is_disturbed: what == 'd',
            now,
        });
        states.push(match &state {
            SiteWatch::Quiet => '.',
            SiteWatch::Suspected { .. } => '?',
            SiteWatch::Open(it) if it.condemned(policy, now).is_some() => 'X',
            SiteWatch::Open(it) => it
                .blamed
                .as_ref()
                .map_or('!', |it| if it.began_with_it { 'R' } else { 'r' }),
        });
    }
    states.split_off(60)
}

#[test]
fn a_rise_opens_once_names_its_release_and_ends() {
    for (what, minutes, wanted) in [
        ("a blip", ".f..", ".?.."),
        ("an outage", ".fff..", ".?!!.."),
        ("a fifth of the orders", "ppp..", "?!!.."),
        ("a failover", "ddd..", "???.."),
        ("a failover that does not heal", "ddddd", "???!!"),
        ("a release", "Rff", ".?R"),
        (
            "a release that is first tried later",
            "R____________________ff",
            ".....................?R",
        ),
        ("a release that worked at first", "R..ff", "...?r"),
        (
            "a release that worked for long",
            "R................ff",
            ".................?!",
        ),
        ("a rare route", "R1_1_11_1_", "........?R"),
        ("a burst, then no visitors", "Rf___", ".?RRR"),
        ("a roll that the gate stops", "fB___", "?...."),
        ("a rollback without visitors", "RffU__", ".?R..."),
        ("a repair that fails", "ffBff", "?!!!!"),
        ("a repair that does not help", "ffRff", "?!.?!"),
        ("the same after a release", "RffRff", ".?R.?R"),
        ("a stranger's burst", "Rss___", "......"),
        ("a stranger who persists", "Rssssss", ".....?R"),
        ("a partial recovery", "ffpp..", "?!!!.."),
        ("a release breaks another route", "fffRhhh", "?!!.?!R"),
    ] {
        assert_eq!(play(minutes, &TrafficPolicy::default()), wanted, "{what}");
    }
}

#[test]
fn an_incident_that_has_ended_is_no_part_of_the_next() {
    let policy = TrafficPolicy {
        roll_back: true,
        ..TrafficPolicy::default()
    };
    // The second release takes the first back. Only the latest one could be rolled back.
    let (first, calm) = ("RfffffffR", ".".repeat(20));
    let late = format!("{first}.{}Rff", "_".repeat(60));
    for (minutes, wanted) in [
        (late, 'X'),
        (format!("{first}{calm}ff"), '!'),
        (format!("{first}..11"), '.'),
    ] {
        assert_eq!(play(&minutes, &policy).pop(), Some(wanted), "{minutes}");
    }
}

#[test]
fn only_a_release_that_its_soak_would_have_failed_is_rolled_back() {
    let policy = TrafficPolicy {
        roll_back: true,
        ..TrafficPolicy::default()
    };
    let late = format!("R{}ff", "_".repeat(60));
    for (minutes, wanted) in [
        ("Rff", 'X'),
        ("Rpp", 'R'),
        ("R..ff", 'r'),
        ("Rssssss", 'R'),
        (&late, 'R'),
        ("ff", '!'),
    ] {
        assert_eq!(play(minutes, &policy).pop(), Some(wanted), "{minutes}");
    }
}

#[test]
fn a_site_can_turn_its_alert_off_or_ignore_a_path() {
    let [mut off, mut ignoring] = [(); 2].map(|()| TrafficPolicy::default());
    off.alert = false;
    ignoring
        .ignore
        .push("/orders".to_owned().try_into().unwrap());
    assert_eq!(play("ff", &off), "..");
    assert_eq!(play("ffhh", &ignoring), "..?!");
}
