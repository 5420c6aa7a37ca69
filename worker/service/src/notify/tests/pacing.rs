use jiff::civil::time;
use jiff::tz::TimeZone;
use windlass_report::report::alert::AlertKind::{Certificate, Drift, NodeAway};

use super::fixture::Watched;
use crate::notify::notification::Notification;
use crate::notify::pacing::{PacingRules, PacingState};
use crate::notify::quiet_hours::QuietHours;

struct Paced {
    cluster: Watched,
    rules: PacingRules,
    state: PacingState,
}

impl Paced {
    /// It begins at 13:00 of its zone.
    fn new(quiet: Option<&str>, per_hour: usize) -> Self {
        Self {
            cluster: Watched::new(),
            rules: PacingRules {
                quiet: quiet.map(|text| text.to_owned().try_into().unwrap()),
                zone: TimeZone::get("Europe/Berlin").unwrap(),
                per_hour,
                public_url: None,
            },
            state: PacingState::default(),
        }
    }

    fn poll(&mut self) -> Vec<Notification> {
        self.state = serde_json::from_value(serde_json::json!(self.state)).unwrap();
        let found = self.cluster.poll();
        self.state.pace(&self.rules, found, self.cluster.now).0
    }

    fn titles(&mut self) -> String {
        let titles: Vec<_> = self.poll().into_iter().map(|own| own.title).collect();
        titles.join(" ")
    }
}

#[test]
fn quiet_hours_pass_only_what_is_urgent_and_end_with_one_summary() {
    let mut paced = Paced::new(Some("22:00-07:00"), 10);
    paced.cluster.pass(9 * 60);
    paced.cluster.open(NodeAway, "vps1");
    paced.cluster.open(Certificate, "www");
    assert_eq!(paced.titles(), "");
    paced.cluster.alerts.open[1].urgent = true;
    assert_eq!(paced.titles(), "[demo] Now urgent: www is unwell.");
    paced.cluster.pass(9 * 60 - 1);
    paced.cluster.alerts.open.clear();
    assert_eq!(paced.titles(), "[demo] Resolved (was: www is unwell).");
    paced.cluster.pass(1);
    let [summary] = &paced.poll()[..] else {
        panic!("one summary")
    };
    assert_eq!(summary.title, "2 notifications were held back.");
    assert_eq!(
        summary.text,
        "Mon 22:00 [demo] vps1 is unwell.\nTue 06:59 [demo] Resolved (was: vps1 is unwell)."
    );
    assert_eq!(paced.titles(), "");
}

#[test]
fn beyond_the_limit_notifications_are_summed_up_but_urgent_ones_pass() {
    let mut paced = Paced::new(None, 3);
    let mut sent = 0;
    for flap in 0..40 {
        if flap == 6 {
            paced.cluster.alerts.open.clear();
            paced.cluster.open(Drift, "once");
        }
        let open = &mut paced.cluster.alerts.open;
        if open.pop_if(|own| own.key.kind == NodeAway).is_none() {
            paced.cluster.open(NodeAway, "vps1");
        }
        sent += paced.poll().len();
    }
    // Three alerts, their recoveries, and the notice.
    assert_eq!(sent, 7);
    paced.cluster.open(Certificate, "www").urgent = true;
    paced.cluster.pass(59);
    assert_eq!(paced.titles(), "[demo] www is unwell.");
    paced.cluster.pass(1);
    let summary = &paced.poll()[0];
    assert_eq!(summary.title, "35 notifications were held back.");
    assert!(summary.text.contains("once is unwell"), "{}", summary.text);
    assert!(
        summary.text.ends_with("not listed: 20."),
        "{}",
        summary.text
    );
}

#[test]
fn urgent_notifications_have_no_limit() {
    let mut paced = Paced::new(Some("12:00-20:00"), 2);
    for name in ["a", "b", "c"] {
        paced.cluster.open(Certificate, name).urgent = true;
    }
    assert_eq!(paced.poll().len(), 3);
}

#[test]
fn failed_pushes_are_muted_with_one_notice_and_do_not_hide_a_dead_node() {
    let mut paced = Paced::new(None, 2);
    let titles = ["a", "b", "c", "d"].map(|commit| {
        paced.cluster.report("rolled-back", commit);
        paced.titles()
    });
    let notice = "Hourly limit reached: notifications about rolls are muted until 14:00.";
    assert_eq!(titles[2..], [notice, ""]);
    paced.cluster.open(NodeAway, "vps2");
    assert_eq!(paced.titles(), "[demo] vps2 is unwell.");
    paced.cluster.pass(60);
    assert_eq!(paced.titles(), "2 notifications were held back.");
}

#[test]
fn quiet_hours_within_a_day_include_their_start_and_not_their_end() {
    let quiet = QuietHours::try_from("9:30 - 12:00".to_owned()).unwrap();
    let times = [(9, 29), (9, 30), (11, 59), (12, 0)];
    let found = times.map(|(hour, minute)| quiet.contains(time(hour, minute, 0, 0)));
    assert_eq!(found, [false, true, true, false]);
}
