//! A worker whose own line may be broken.

use jiff::{SignedDuration, Timestamp};
use windlass_report::report::alert::AlertKind::{self, BrokerAway, Follow, NodeAway};

use super::fixture::Watched;
use crate::notify::failover::{FailoverHold, WorkerSituation};
use crate::notify::line::{LineHold, LinePoll, TargetTest};

/// Each text has a letter for every 20 s.
#[derive(Clone, Copy)]
struct Story {
    /// An attempt that has just begun finds `.` nothing, `?` a fault that is not certain yet, or
    /// `x` a certain one. With `=`, the last result stays.
    fault: &'static str,
    /// In a health check, `.` another node answers or `x` none does. With `=`, there is no check.
    nodes: &'static str,
    /// `x`: no target answers. `f`: the machine has just been thawed.
    targets: &'static str,
    /// `x`: it is away. Empty for a single worker.
    broker: &'static str,
}

/// The notifications with their steps.
fn sent(kind: AlertKind, story: Story) -> String {
    let mut cluster = Watched::new();
    let (mut line, mut hold) = (LineHold::default(), FailoverHold::default());
    let mut worker = WorkerSituation {
        started: Timestamp::UNIX_EPOCH,
        broker_away: None,
        has_peers: !story.broker.is_empty(),
    };
    let (mut found, mut proven, mut lines) = (None, None, Vec::new());
    for step in 0..story.fault.len() {
        cluster.now += SignedDuration::from_secs(20);
        let (now, letter) = (cluster.now, |text: &str| text.as_bytes().get(step).copied());
        match letter(story.fault) {
            Some(b'=') => {}
            Some(b'.') => found = None,
            other => found = Some((now, other == Some(b'?'))),
        }
        if letter(story.nodes) != Some(b'=') {
            proven = (letter(story.nodes) == Some(b'.')).then_some(now);
        }
        let is_away = letter(story.broker) == Some(b'x');
        worker.broker_away = is_away.then_some(worker.broker_away.unwrap_or(now));
        if letter(story.targets) == Some(b'f') {
            line.restore(now);
        }
        cluster.alerts.open.clear();
        if let Some((began, is_uncertain)) = found {
            let alert = cluster.open(kind, "it");
            (alert.unanswered, alert.silenced) = (Some(began), is_uncertain);
        }
        let poll = LinePoll {
            announced: &cluster.state,
            worker,
            proven,
            node: None,
            now,
        };
        let test = match letter(story.targets) {
            _ if !line.needs_test(&cluster.alerts, &poll) => TargetTest::Skipped,
            Some(b'x') => TargetTest::Unanswered,
            _ => TargetTest::Answered,
        };
        let notice = line.apply(&mut cluster.alerts, &poll, test);
        lines.extend(notice.map(|_| format!("{step} Offline")));
        hold.apply(&mut cluster.alerts, line.situation(worker), now);
        let changes = cluster.poll().into_iter();
        lines.extend(changes.map(|own| format!("{step} {:?}", own.notification.change)));
    }
    lines.join(", ")
}

fn single(fault: &'static str, nodes: &'static str, targets: &'static str) -> Story {
    Story {
        fault,
        nodes,
        targets,
        broker: "",
    }
}

#[test]
fn a_worker_that_reached_nothing_blames_its_line_and_nothing_else() {
    for kind in [NodeAway, Follow] {
        for broker in ["", "xxxxxx..."] {
            let story = single("??xx====.", "xxxx=....", "xxxx.....");
            assert_eq!(sent(kind, Story { broker, ..story }), "4 Offline");
        }
    }
}

#[test]
fn a_cut_that_no_health_check_has_seen_raises_no_alert() {
    let during_a_roll = single(".?xx===.", ".====...", ".xxx....");
    assert_eq!(sent(Follow, during_a_roll), "");
}

#[test]
fn after_a_long_cut_the_broker_gets_time_to_reconnect() {
    let story = Story {
        fault: "?xxxxxxxxxxx.",
        nodes: "xxxxxxxxx....",
        targets: "xxxxxxxxx....",
        broker: "xxxxxxxxxxxx.",
    };
    assert_eq!(sent(BrokerAway, story), "9 Offline");
}

#[test]
fn a_worker_that_has_booted_or_was_thawed_waits_for_its_peers() {
    let booted = Story {
        broker: "xxxx..",
        ..single("??xx=.", "xxxx=.", "......")
    };
    assert_eq!(sent(NodeAway, booted), "");
    assert_eq!(sent(Follow, single("?x=.", "....", ".f..")), "");
}

#[test]
fn a_real_outage_is_announced() {
    for (kind, story, expected) in [
        // All other nodes are down, and the target answers.
        (
            NodeAway,
            single("??x.", "xxx.", "...."),
            "2 Opened, 3 Resolved",
        ),
        // Only the target is down.
        (
            NodeAway,
            single("??x.", "....", "xxxx"),
            "2 Opened, 3 Resolved",
        ),
        (
            Follow,
            single(".?x=.", ".==..", "xxxxx"),
            "3 Opened, 4 Resolved",
        ),
        // It outlasts a cut.
        (
            NodeAway,
            single("?xx=x", "xxx=.", "xxx.."),
            "3 Offline, 4 Opened",
        ),
    ] {
        assert_eq!(sent(kind, story), expected, "{}", story.fault);
    }
    let last_of_three = Story {
        broker: "xxxxxxxx",
        ..single("??xxxxxx", "xxxxxxxx", "........")
    };
    assert_eq!(sent(NodeAway, last_of_three), "6 Opened");
}
