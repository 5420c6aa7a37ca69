use jiff::Timestamp;
use windlass_model::ids::Digest;
use windlass_model::model::traffic::TrafficPolicy;

use super::count;
use crate::releases::{AppFiles, AppHistory, AppRoll, AppVersion, ReleaseRoll, RollEnding};
use crate::traffic::{
    ClusterOutage, CountQuery, OutageCause, SiteRelease, SiteWatch, TrafficIncident, TrafficSlot,
    WatchInput,
};

/// The rolls of one application. Each is named after its minute.
#[derive(Default)]
struct Rolls {
    all: Vec<AppRoll>,
    /// The code and the settings of the releases that were rolled out and not rolled back.
    kept: Vec<(i64, i64)>,
}

impl Rolls {
    fn add(&mut self, what: char, minute: i64) {
        let last = self.kept.last().copied().unwrap_or_default();
        let (ending, (code, settings)) = match what {
            'R' => (RollEnding::RolledOut, (minute, last.1)),
            'E' => (RollEnding::RolledOut, (last.0, minute)),
            'B' | 'b' => (RollEnding::Failed, (minute, last.1)),
            'U' => (RollEnding::TakenBack, self.kept.pop().unwrap()),
            'V' => (RollEnding::RolledOut, self.kept[self.kept.len() - 2]),
            _ => return,
        };
        match what {
            'R' | 'E' => self.kept.push((code, settings)),
            'V' => drop(self.kept.pop()),
            _ => {}
        }
        let time = |minute| Timestamp::from_second(minute * 60).unwrap();
        self.all.push(AppRoll {
            roll: ReleaseRoll {
                report: minute,
                name: None,
                commit: minute.to_string(),
                by: None,
                started: time(minute),
                ended: time(minute + 1),
            },
            ending,
            has_known_files: false,
            is_renewal: false,
            files: Some(AppFiles {
                digest: Digest::of(format!("{code} {settings}").as_bytes()),
                registries: None,
                version: AppVersion {
                    origins: [("web".to_owned(), code.to_string())].into(),
                    ..AppVersion::default()
                },
                commit: minute.to_string(),
                subject: String::new(),
                author: String::new(),
            }),
        });
    }

    fn releases(&self) -> Vec<SiteRelease> {
        SiteRelease::all(&AppHistory::derive(&self.all, None), |_| String::new())
    }
}

/// In a minute, orders succeed (`.`), fail (`f`), fail in part (`p`) or are absent (`_`). One order
/// fails (`1`), a stranger's do (`s`), the home page fails too (`h`), only a new route does (`n`),
/// or orders fail in a disturbance (`d`), a failover (`F`) or a reboot (`O`). A new
/// route mostly succeeds during a roll that fails (`b`), or it fails (`c`).
fn requests(what: char) -> &'static str {
    match what {
        '.' => "1 - POST /orders/* 200 0, 1 - GET / 200 0",
        'f' | 'd' | 'F' | 'O' => "1 - POST /orders/* 0 200, 1 - GET / 200 0",
        'p' => "1 - POST /orders/* 160 40, 1 - GET / 200 0",
        '1' => "1 - POST /orders/* 0 1",
        's' => "1 - POST /orders/* 0 200 9",
        'h' => "1 - POST /orders/* 0 200, 1 - GET / 0 200",
        'n' => "1 - POST /orders/* 200 0, 1 - GET / 200 0, 1 - GET /boom 0 100",
        'b' => "1 - POST /cart 200 15",
        'c' => "1 - POST /cart 0 200",
        _ => "",
    }
}

/// Plays a minute of `requests` for each character, after a first release and an hour of successes,
/// so that the first is minute 61. Returns each minute's end with the state at that time.
///
/// `R` is a release, `E` one of settings, `B` a roll that fails, `U` a rollback and `V` a revert,
/// each without requests.
fn states(minutes: &str, policy: &TrafficPolicy) -> Vec<(i64, SiteWatch)> {
    let (mut slots, mut rolls, mut outages) = (Vec::new(), Rolls::default(), Vec::new());
    let (mut state, mut states) = (SiteWatch::Quiet, Vec::new());
    rolls.add('R', 0);
    for (minute, what) in (1..).zip(".".repeat(60).chars().chain(minutes.chars())) {
        let (start, now) = (minute * 60, minute * 60 + 60);
        let query = CountQuery {
            times: vec![start, now],
            ..CountQuery::default()
        };
        let counted = TrafficSlot::of_count(&query, &count(requests(what), now));
        slots.extend(counted.into_iter().map(|(_, it)| it));
        rolls.add(what, minute);
        let cause = match what {
            'F' => Some(OutageCause::Failover("postgresql".to_owned())),
            'O' => Some(OutageCause::Reboot("vps1".parse().unwrap())),
            _ => None,
        };
        outages.extend(cause.map(|cause| ClusterOutage { cause, at: start }));
        state = state.advance(&WatchInput {
            slots: &slots,
            releases: &rolls.releases(),
            outages: &outages,
            policy,
            is_disturbed: what == 'd',
            now,
        });
        states.push((now, state.clone()));
    }
    states.split_off(60)
}

/// A character for each minute: `.` quiet, `?` suspected, `!` open, `R` open and begun with a
/// release, `r` open soon after one, `X` open and to be rolled back, `O` and `F` open and begun with
/// a reboot or a failover.
fn play(minutes: &str, policy: &TrafficPolicy) -> String {
    let signs = states(minutes, policy)
        .into_iter()
        .map(|(now, state)| match state {
            SiteWatch::Quiet => '.',
            SiteWatch::Suspected { .. } => '?',
            SiteWatch::Open(it) if it.condemned(policy, now).is_some() => 'X',
            SiteWatch::Open(it) => match (it.blamed, it.outage.map(|outage| outage.cause)) {
                (Some(blamed), _) if blamed.began_with_it => 'R',
                (Some(_), _) => 'r',
                (None, Some(OutageCause::Reboot(_))) => 'O',
                (None, Some(_)) => 'F',
                (None, None) => '!',
            },
        });
    signs.collect()
}

fn last_incident(minutes: &str) -> TrafficIncident {
    let (_, state) = states(minutes, &TrafficPolicy::default()).pop().unwrap();
    state.incident().expect(minutes).clone()
}

#[test]
fn a_reboot_or_a_failover_is_named_instead_of_a_release() {
    for (what, minutes, wanted) in [
        ("a reboot after a release", "ROf..", ".??.."),
        ("the same without later visitors", "ROf___", ".?????"),
        ("a reboot that the site does not survive", "ROfff", ".??OO"),
        ("a failover that does not heal", "RFfff", ".??FF"),
        ("a node that stops before it boots", "RfOff", ".???O"),
        ("a reboot that does not help", "RfffOf", ".?RRRR"),
        ("a release after a reboot", "O.....Rff", "?......?R"),
    ] {
        assert_eq!(play(minutes, &TrafficPolicy::default()), wanted, "{what}");
    }
}

#[test]
fn the_end_of_maintenance_is_no_return_to_an_earlier_version() {
    use crate::traffic::ReleaseResult::{Reset, Returned};
    for (script, wanted) in [("REV", Reset), ("RRV", Returned)] {
        let mut rolls = Rolls::default();
        for (minute, what) in (1..).zip(script.chars()) {
            rolls.add(what, minute);
        }
        assert_eq!(rolls.releases()[2].result, wanted, "{script}");
    }
}

#[test]
fn only_a_release_that_serves_is_blamed() {
    for (what, minutes, wanted) in [
        ("it serves", "Rff", Some("61")),
        ("its settings have changed since", "RffEff", Some("61")),
        ("a repair has failed", "RffBff", Some("61")),
        ("a repair was rolled back", "RffRUff", None),
        ("another release has replaced it", "RffRff", None),
        ("it was rolled back", "RffUff", None),
        ("it was reverted", "RffVff", None),
        ("an untried release before it", "RRffVff", None),
        ("the release after a rollback", "RffU..Rff", Some("67")),
    ] {
        let blamed = last_incident(minutes).blamed;
        let found = blamed.as_ref().map(|it| it.release.commit.as_str());
        assert_eq!(found, wanted, "{what}");
    }
}

/// One release breaks the orders, and a later one adds a route that always fails.
#[test]
fn a_repaired_route_is_no_part_of_a_later_release_s_incident() {
    for (minutes, release) in [
        ("RfffffVRnnn", "68"),
        ("RfffffURnnn", "68"),
        ("RfffffRRnnn", "68"),
        ("RfffffRnnn", "67"),
        ("RhhhhhVRnnn", "68"),
    ] {
        let incident = last_incident(minutes);
        let blamed = incident.blamed.unwrap().release.commit;
        let found = (incident.rise.worst.as_str(), incident.rise.after.failed);
        assert_eq!(
            (found, blamed.as_str()),
            (("GET /boom", 300), release),
            "{minutes}"
        );
    }
}

#[test]
fn failures_of_a_release_that_was_rolled_back_are_not_usual() {
    for rollback in ['U', 'V'] {
        let incident = last_incident(&format!("Rpppppp{rollback}...Rff"));
        assert_eq!(incident.rise.before.failed, 0, "{rollback}");
    }
    assert_eq!(last_incident("RppppppR...Rff").rise.before.failed, 240);
}

#[test]
fn a_release_knows_the_versions_that_led_to_it() {
    for (script, former) in [
        ("R", ""),
        ("RR", "0"),
        ("RBR", "0"),
        ("RRUR", "0"),
        ("RRVR", "2"),
        ("RER", "0 1"),
        ("RRRRRR", "1 2 3 4"),
    ] {
        let mut rolls = Rolls::default();
        for (minute, what) in (0..).zip(script.chars()) {
            rolls.add(what, minute);
        }
        assert_eq!(
            rolls.releases().pop().unwrap().former.join(" "),
            former,
            "{script}"
        );
    }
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
        ("the same after a release", "RffRff", ".?R.?!"),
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

#[test]
fn a_route_that_worked_only_during_failed_rolls_is_named() {
    let rise = last_incident("bbRccc").rise;
    let route = rise.scope.route().map(ToString::to_string);
    assert_eq!(route.as_deref(), Some("POST /cart"));
    assert_eq!((rise.before.failed, rise.is_regression), (0, true));
}
