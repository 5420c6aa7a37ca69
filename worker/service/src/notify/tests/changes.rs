use jiff::SignedDuration;
use jiff::tz::TimeZone;
use serde_json::json;
use windlass_engine::outcome::Outcome;
use windlass_model::codes::{checks, nodes, plan};
use windlass_model::finding::Finding;
use windlass_report::report::alert::AlertKind::{
    Certificate, DeadEvents, Disk, Drift, NodeAway, PublicUnit, Refused, RolledBack, SiteDown,
    Stuck,
};
use windlass_report::report::message::{Level, Message, Step, Text};
use windlass_report::report::traffic::TrafficAlert;

use super::fixture::Watched;
use crate::notify::claims::NotificationClaims;

const DAY: i64 = 24 * 60;

#[test]
fn an_alert_opens_is_recalled_after_a_day_and_then_weekly_and_resolves() {
    let mut cluster = Watched::new();
    cluster.open(NodeAway, "vps1");
    let opened = &cluster.poll()[0].notification;
    assert_eq!(opened.title, "[demo] vps1 is unwell.");
    assert_eq!(opened.kind, "node-away");
    assert_eq!(
        opened.link,
        "https://windlass.example.org/clusters/demo/nodes/vps1"
    );
    cluster.alerts.open[0].message.headline = "vps1 is still unwell.".into();
    for wait in [DAY, 7 * DAY, 7 * DAY] {
        cluster.pass(wait - 1);
        assert_eq!(cluster.changes(), "");
        cluster.pass(1);
        assert_eq!(cluster.changes(), "StillOpen vps1");
    }
    cluster.alerts.open.clear();
    let resolved = &cluster.poll()[0].notification;
    assert_eq!(
        resolved.title,
        "[demo] Resolved (was: vps1 is still unwell)."
    );
    assert_eq!(resolved.text, "The alert was open for 15 days.");
    assert_eq!(cluster.changes(), "");
}

#[test]
fn an_effect_is_silent_while_its_cause_lasts() {
    let mut cluster = Watched::new();
    cluster.open(Drift, "old");
    assert_eq!(cluster.changes(), "Opened old");
    cluster.alerts.open[0].silenced = true;
    cluster.open(SiteDown, "lasting").silenced = true;
    cluster.open(SiteDown, "passing").silenced = true;
    cluster.open(NodeAway, "vps1");
    assert_eq!(cluster.changes(), "Opened vps1");
    cluster.pass(DAY);
    assert_eq!(cluster.changes(), "StillOpen vps1");
    cluster.alerts.open.clear();
    cluster.open(SiteDown, "lasting");
    assert_eq!(
        cluster.changes(),
        "Opened lasting, Resolved old, Resolved vps1"
    );
}

#[test]
fn what_is_unknown_is_not_resolved() {
    let mut cluster = Watched::new();
    cluster.open(NodeAway, "vps1");
    cluster.poll();
    cluster.alerts.open.clear();
    cluster.alerts.unknown.insert(NodeAway);
    assert_eq!(cluster.changes(), "");
    cluster.alerts.unknown.clear();
    cluster.open(NodeAway, "vps1");
    assert_eq!(cluster.changes(), "");
}

#[test]
fn an_alert_that_becomes_urgent_is_announced_again_once() {
    let mut cluster = Watched::new();
    cluster.open(Certificate, "www");
    assert!(!cluster.poll()[0].notification.urgent);
    cluster.alerts.open[0].urgent = true;
    let again = &cluster.poll()[0].notification;
    assert!(again.urgent && again.title.contains("Now urgent: www"));
    assert_eq!(cluster.changes(), "");
}

#[test]
fn a_refusal_that_a_node_explains_is_announced_only_if_it_outlasts_the_next_roll() {
    for is_rolled in [true, false] {
        let mut cluster = Watched::new();
        cluster.report("refused", "a");
        cluster.open(Refused, "a").silenced = true;
        cluster.open(NodeAway, "vps1");
        assert_eq!(cluster.changes(), "Opened vps1");
        cluster.pass(60);
        assert_eq!(cluster.changes(), "");
        cluster.alerts.open.pop();
        cluster.alerts.open[0].silenced = false;
        assert_eq!(cluster.changes(), "Resolved vps1");
        if is_rolled {
            cluster.alerts.open.clear();
            cluster.report("rolled-out", "a");
        }
        cluster.pass(15);
        assert_eq!(cluster.changes(), if is_rolled { "" } else { "Opened a" });
    }
}

#[test]
fn another_application_s_roll_does_not_resolve_a_failed_release() {
    let mut cluster = Watched::new();
    cluster.report("rolled-back", "a");
    cluster.open(RolledBack, "a");
    assert_eq!(cluster.changes(), "Opened a");
    cluster.report("rolled-out", "b");
    assert_eq!(cluster.changes(), "");
    cluster.report("rolled-out", "c");
    cluster.alerts.open.clear();
    assert_eq!(cluster.changes(), "Resolved c");
}

#[test]
fn a_failed_roll_is_announced_once_and_the_next_good_one_resolves_it() {
    for (outcome, kind) in [
        ("rolled-back", RolledBack),
        ("refused", Refused),
        ("stuck", Stuck),
    ] {
        let mut cluster = Watched::new();
        cluster.report("rolled-out", "a");
        assert_eq!(cluster.changes(), "");
        cluster.report(outcome, "b");
        cluster.open(kind, "b");
        let [failed] = &cluster.poll()[..] else {
            panic!("{outcome}")
        };
        assert_eq!(failed.notification.kind, outcome);
        assert_eq!(failed.notification.urgent, kind == Stuck);
        assert!(failed.notification.link.ends_with("/clusters/demo/rolls/7"));
        assert!(!failed.notification.text.contains("in-the-log"));
        cluster.pass(DAY);
        assert_eq!(cluster.changes(), "StillOpen b");
        cluster.report(outcome, "c");
        cluster.alerts.open[0].key.subject = "c".to_owned();
        assert_eq!(cluster.changes(), "Opened c");
        cluster.alerts.open.clear();
        assert_eq!(cluster.changes(), "");
        cluster.report("rolled-out", "d");
        assert_eq!(cluster.changes(), "Resolved d");
        cluster.report("rolled-out", "e");
        assert_eq!(cluster.changes(), "");
    }
}

#[test]
fn an_alert_that_shows_after_its_report_is_not_announced_again() {
    let mut cluster = Watched::new();
    cluster.report("rolled-back", "a");
    cluster.alerts.unknown.insert(RolledBack);
    assert_eq!(cluster.changes(), "Opened a");
    cluster.alerts.unknown.clear();
    cluster.open(RolledBack, "a");
    assert_eq!(cluster.changes(), "");
    cluster.open(RolledBack, "another");
    assert_eq!(cluster.changes(), "Opened another");
}

#[test]
fn rolls_between_two_polls_are_all_announced() {
    let mut cluster = Watched::new();
    cluster.success = true;
    for (outcome, commit) in [
        ("refused", "a"),
        ("rolled-back", "b"),
        ("unchanged", "c"),
        ("unchanged", "d"),
        ("rolled-out", "e"),
    ] {
        cluster.report(outcome, commit);
    }
    assert_eq!(
        cluster.changes(),
        "Opened a, Opened b, Resolved c, RolledOut e"
    );
}

#[test]
fn history_is_not_announced_but_what_is_still_open() {
    let mut cluster = Watched::new();
    cluster.report("stuck", "a").ended -= SignedDuration::from_secs(2);
    cluster.report("refused", "b").ended -= SignedDuration::from_secs(1);
    cluster.open(Refused, "b");
    assert_eq!(cluster.changes(), "Opened b");
    cluster.report("stuck", "replicated late");
    cluster.pass(DAY + 1);
    cluster.alerts.open.clear();
    cluster.report("rolled-out", "c");
    assert_eq!(cluster.changes(), "Resolved c");
}

#[test]
fn texts_have_limits_and_no_control_characters() {
    let mut cluster = Watched::new();
    let headline = Text::fill("{} is down.", ["é\r\nBcc: x\u{1b}".repeat(500)]);
    cluster.open(SiteDown, "a\nb").message = Message::new(Level::Trouble, headline);
    let step = Step::new("Look:").command("ssh vps1");
    let step = step.evidence(["password=in-the-log".to_owned()]);
    cluster.open(SiteDown, "c").message.steps.push(step);
    let found = cluster.poll();
    let long = &found[0].notification;
    assert!(long.title.len() <= 200 && long.body().len() < 4096);
    assert!(long.whole(1800).len() <= 1800 && long.whole(1800).ends_with(&long.link));
    let texts = format!("{}{}{}", long.title, long.text, long.subject);
    assert!(!texts.contains(char::is_control), "{texts}");
    assert_eq!(found[1].notification.text, "Look:\n  ssh vps1");
}

#[test]
fn of_two_workers_the_first_sends_each_change() {
    let (mut cluster, mut claims) = (Watched::new(), NotificationClaims::default());
    for (first, second) in [("a", "b"), ("b", "a"), ("b", "a"), ("a", "b")] {
        if cluster.alerts.open.pop().is_none() {
            cluster.open(NodeAway, "vps1");
        }
        let found = cluster.poll();
        let mut sent = |worker| claims.claim(worker, &found, cluster.now).len();
        // The third: the first worker crashed before it had stored the notification.
        assert_eq!([sent(first), sent(second), sent(first)], [1, 0, 1]);
    }
}

#[test]
fn a_further_site_or_event_is_announced_once_it_has_lasted() {
    for (kind, when_fewer) in [(SiteDown, "StillOpen all"), (DeadEvents, "")] {
        let mut cluster = Watched::new();
        cluster.open(kind, "all");
        let mut after = |minutes, parts: &[&str]| {
            let parts = parts.iter().map(|own| (*own).to_owned());
            cluster.alerts.open[0].parts = parts.collect();
            cluster.pass(minutes);
            cluster.changes()
        };
        assert_eq!(after(0, &["staging"]), "Opened all");
        assert_eq!(after(60, &["staging", "blink"]), "");
        assert_eq!(after(1, &["staging"]), "");
        assert_eq!(after(60, &["staging", "shop"]), "");
        assert_eq!(after(3, &["staging", "shop"]), "StillOpen all");
        assert_eq!(after(60, &["staging"]), "");
        assert_eq!(after(3, &["staging"]), when_fewer);
    }
}

#[test]
fn a_node_that_goes_away_does_not_resolve_what_was_wrong_with_it() {
    for kind in [Drift, Stuck] {
        let mut cluster = Watched::new();
        cluster.open(kind, "vps1");
        cluster.open(kind, "vps2");
        assert_eq!(cluster.changes(), "Opened vps1, Opened vps2");
        cluster.alerts.open.clear();
        cluster.open(NodeAway, "vps1").silenced = true;
        assert_eq!(cluster.changes(), "Resolved vps2");
        assert!(cluster.state.is_open());
        cluster.alerts.open.clear();
        assert_eq!(cluster.changes(), "Resolved vps1");
        assert!(!cluster.state.is_open());
    }
}

#[test]
fn a_rollback_is_no_roll_of_its_commit() {
    let mut cluster = Watched::new();
    cluster.report("refused", "a").trigger = "rollback".to_owned();
    assert_eq!(cluster.changes(), "");
    cluster.report("stuck", "a").trigger = "rollback".to_owned();
    let title = cluster.poll().remove(0).notification.title;
    assert!(title.ends_with("did not roll back."), "{title}");
}

#[test]
fn a_refusal_for_a_node_is_no_news_once_another_report_has_followed() {
    for (code, sent) in [(plan::STUCK, ""), (plan::FROZEN, "Opened a, Resolved b")] {
        let mut cluster = Watched::new();
        let findings = [Finding::error(code, "it cannot be")].into_iter().collect();
        cluster.report("refused", "a").outcome = Outcome::Refused { findings };
        cluster.report("rolled-out", "b").id += 1;
        assert_eq!(cluster.changes(), sent);
    }
}

#[test]
fn a_state_that_was_stored_without_parts_announces_nothing_again() {
    let mut cluster = Watched::new();
    let stored = json!({
        "since": cluster.now, "report": 0, "failed": null, "awaited": null,
        "open": { "site-down/sites": {
            "kind": "site-down", "subject": "sites", "headline": "shop is down.", "path": "/",
            "since": cluster.now, "due": "2026-03-03T12:00:00Z",
            "announced": true, "urgent": true, "ends_by_report": false,
        }},
    });
    cluster.state = serde_json::from_value(stored).unwrap();
    cluster.open(SiteDown, "sites");
    cluster.alerts.open[0].parts = ["shop".to_owned()].into();
    for _ in 0..2 {
        assert_eq!(cluster.changes(), "");
        cluster.pass(10);
    }
    cluster.alerts.open.clear();
    assert_eq!(cluster.changes(), "Resolved sites");
}

#[test]
fn a_certificate_is_not_resolved_by_the_silence_of_a_node_that_lacked_it() {
    let mut cluster = Watched::new();
    let of_shop = |nodes: &[&str]| {
        let nodes = nodes.iter().map(|node| (*node).to_owned()).collect();
        [(Certificate.about("shop"), nodes)].into()
    };
    cluster.open(Certificate, "shop");
    cluster.alerts.open[0].parts = ["vps1", "vps2"].map(str::to_owned).into();
    let mut claims = NotificationClaims::default();
    assert_eq!(claims.claim("a", &cluster.poll(), cluster.now).len(), 1);
    cluster.alerts.open[0].parts = ["vps2"].map(str::to_owned).into();
    cluster.alerts.silent_parts = of_shop(&["vps1", "vps3"]);
    for _ in 0..2 {
        assert_eq!(cluster.changes(), "");
        cluster.pass(10);
    }
    cluster.alerts.open.clear();
    assert_eq!(cluster.changes(), "");
    for (headline, sent) in [("shop is unwell.", 0), ("It ends soon.", 1)] {
        cluster.open(Certificate, "shop").message.headline = headline.into();
        let found = cluster.poll();
        assert_eq!(claims.claim("b", &found, cluster.now).len(), sent);
        cluster.alerts.open.clear();
        assert_eq!(cluster.changes(), "");
    }
    cluster.alerts.silent_parts = of_shop(&["vps3"]);
    assert_eq!(cluster.changes(), "Resolved shop");
}

#[test]
fn what_a_command_printed_is_in_no_notification() {
    for (step, ended) in [
        ("gates", "exit status 1"),
        ("soak", "no end within 10 s"),
        ("activate", "reload: exit status 127"),
        ("activate", "reload: not done within 30 seconds"),
    ] {
        for outcome in ["rolled-back", "stuck"] {
            let mut cluster = Watched::new();
            let (Outcome::RolledBack { failure, .. }
            | Outcome::Stuck {
                failure: Some(failure),
                ..
            }) = &mut cluster.report(outcome, "a").outcome
            else {
                panic!("{outcome} has no failure");
            };
            failure.step = step.to_owned();
            failure.message = format!("{ended}: denied with hunter2. Try\rhunter2");
            let sent = serde_json::to_string(&cluster.poll()[0].notification).unwrap();
            assert!(sent.contains(&format!("{ended}.")), "{sent}");
            assert!(!sent.contains("hunter2"), "{sent}");
        }
    }
}

#[test]
fn the_claim_of_one_change_does_not_cover_the_next() {
    let (mut cluster, mut claims) = (Watched::new(), NotificationClaims::default());
    cluster.open(SiteDown, "sites");
    for (worker, site) in [("a", "blog"), ("a", "shop"), ("b", "mail")] {
        cluster.alerts.open[0].parts = [site.to_owned()].into();
        let mut found = cluster.poll();
        cluster.pass(3);
        found.extend(cluster.poll());
        assert_eq!(claims.claim(worker, &found, cluster.now).len(), 1, "{site}");
    }
}

#[test]
fn a_refusal_is_announced_without_what_checks_printed() {
    let mut cluster = Watched::new();
    let printed = "nginx -t failed with exit status 1\n  wrong password hunter2";
    let findings = [
        Finding::error(checks::CHECK_REFUSED, printed).on(&"vps1".parse().unwrap()),
        Finding::error(nodes::STEP_FAILED, "the disk is full").hint("check hunter2"),
        Finding::warning(plan::BESIDE, "vps1: hunter2"),
    ];
    let findings = findings.into_iter().collect();
    cluster.report("refused", "a").outcome = Outcome::Refused { findings };
    let sent = cluster.poll()[0].notification.whole(4000);
    for words in ["rejected the rendered configuration", "WL301", "is full"] {
        assert!(sent.contains(words), "{words}: {sent}");
    }
    assert!(!sent.contains("hunter2"), "{sent}");
}

#[test]
fn a_finer_kind_is_stored_announced_and_resolved_under_its_released_name() {
    for (kind, subject, name) in [
        (Disk, "disk/vps1", "members"),
        (PublicUnit, "unit/haproxy", "site-down"),
    ] {
        let mut cluster = Watched::new();
        cluster.open(kind, subject).parts.insert("vps1".to_owned());
        assert_eq!(cluster.poll()[0].notification.kind, name);
        let stored = json!(cluster.state);
        assert_eq!(stored["open"][format!("{name}/{subject}")]["kind"], name);
        cluster.alerts.open.clear();
        cluster.open(NodeAway, "vps1").silenced = true;
        assert_eq!(cluster.changes(), "");
        cluster.alerts.open.clear();
        cluster.alerts.recoveries = [(kind.about(subject), "It works.".to_owned())].into();
        let resolved = &cluster.poll()[0].notification;
        assert_eq!(resolved.title, "[demo] Resolved: It works.");
    }
}

#[test]
fn a_routes_path_is_in_no_notification_of_an_incident_or_a_rollback() {
    let (route, tally) = ("POST /users/jane", json!({ "succeeded": 0, "failed": 9 }));
    let rise = json!({
        "scope": { "route": route }, "worst": route, "since": 0, "first_end": 0, "last_failure": 0,
        "before": tally, "after": tally, "is_regression": true,
    });
    let incident = json!({ "rise": rise, "opened_with": tally });
    let found = json!({ "site": "shop", "file": "sites/shop.yaml", "incident": incident });
    let found: TrafficAlert = serde_json::from_value(found).unwrap();
    let mut cluster = Watched::new();
    let alert = found.alert(&cluster.now.to_zoned_datetime(TimeZone::UTC));
    assert!(alert.message.headline.plain().contains(route));
    cluster.alerts.open.push(alert);
    let mut sent = cluster.poll();
    cluster.pass(24 * 60);
    sent.extend(cluster.poll());
    cluster.alerts.open.clear();
    sent.extend(cluster.poll());
    if let Outcome::RolledBack { failure, .. } = &mut cluster.report("rolled-back", "a").outcome {
        failure.what = "regression".to_owned();
        failure.message = format!("vps1: 9 of 9 requests for {route} of shop failed");
    }
    sent.extend(cluster.poll());
    assert_eq!(sent.len(), 4);
    for own in sent {
        let text = json!(own.notification).to_string();
        assert!(
            text.contains("requests for one POST route of shop"),
            "{text}"
        );
        assert!(!text.contains("jane"), "{text}");
    }
}
