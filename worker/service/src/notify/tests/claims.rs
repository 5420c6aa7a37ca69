//! Three workers, of which one dies.

use jiff::Timestamp;
use windlass_report::report::alert::AlertKind::{BrokerAway, Component, NodeAway, SiteDown};

use super::fixture::Watched;
use crate::notify::changes::Announcement;
use crate::notify::claims::{ClaimBacklog, ClaimingWorker, NotificationClaims};
use crate::notify::failover::{FailoverHold, WorkerSituation};

impl NotificationClaims {
    /// Claims, delivers and confirms.
    pub(super) fn claim(
        &mut self,
        name: &str,
        found: &[Announcement],
        now: Timestamp,
    ) -> Vec<Announcement> {
        let worker = ClaimingWorker {
            name,
            has_delivered: true,
            now,
        };
        let mut backlog = ClaimBacklog::default();
        backlog.add(found.to_vec(), now);
        let own = backlog.settle(self, worker);
        backlog.settle(self, worker);
        own
    }
}

/// A text for each worker, with a letter for every 30 s. It finds `.` nothing, `n` the node lost,
/// `m` that with a further degraded site, `u` that with an outage, `s` a member missing, or is `x`
/// dead. A capital: it has no broker. Returns the notifications with their step and sender.
fn sent(stories: [&str; 3]) -> String {
    let mut claims = NotificationClaims::default();
    let mut workers = stories.map(|_| {
        let situation = WorkerSituation {
            started: Timestamp::UNIX_EPOCH,
            broker_away: None,
            has_peers: true,
        };
        (
            Watched::new(),
            ClaimBacklog::default(),
            FailoverHold::default(),
            situation,
        )
    });
    let mut lines = Vec::new();
    for step in 0..stories[0].len() {
        for (index, (cluster, backlog, hold, situation)) in workers.iter_mut().enumerate() {
            cluster.now += jiff::SignedDuration::from_secs(30);
            let (letter, now) = (stories[index].as_bytes()[step], cluster.now);
            if letter == b'x' {
                situation.started = now;
                continue;
            }
            find(cluster, letter);
            situation.broker_away = letter
                .is_ascii_uppercase()
                .then_some(situation.broker_away.unwrap_or(now));
            hold.apply(&mut cluster.alerts, *situation, now);
            backlog.add(cluster.poll(), now);
            let name = ["a", "b", "c"][index];
            let own = match situation.broker_away {
                None => {
                    let worker = ClaimingWorker {
                        name,
                        has_delivered: true,
                        now,
                    };
                    let own = backlog.settle(&mut claims, worker);
                    claims.review(&mut cluster.state, worker);
                    own
                }
                away => backlog.without_broker(away, now),
            };
            // A worker that dies next has not delivered them.
            if stories[index].as_bytes().get(step + 1) != Some(&b'x') {
                let own = own.into_iter().map(|own| own.notification);
                lines.extend(
                    own.map(|own| format!("{step}{name} {:?} {}", own.change, own.subject)),
                );
            }
        }
    }
    lines.join(", ")
}

fn find(cluster: &mut Watched, letter: u8) {
    cluster.alerts.open.clear();
    let seen = letter.to_ascii_lowercase();
    if b"nmu".contains(&seen) {
        let alert = cluster.open(NodeAway, "vps1");
        alert.urgent = seen == b'u';
        alert.parts.insert("node down".to_owned());
        alert
            .parts
            .extend((seen == b'm').then(|| "site degraded".to_owned()));
    }
    for (is_found, kind, subject) in [
        (seen == b'u', SiteDown, "sites"),
        (seen == b's', Component, "etcd"),
        (letter.is_ascii_uppercase(), BrokerAway, "broker"),
    ] {
        if is_found {
            cluster.open(kind, subject);
        }
    }
}

#[test]
fn a_lost_node_is_announced_once_and_so_is_its_return() {
    for (stories, expected) in [
        (
            ["xxxxxxSSs.", "NNNnnnnn..", ".NNnnnnnn."],
            "3b Opened vps1, 8b Resolved vps1",
        ),
        (
            ["xxxxxx", "UUunn.", ".Nnnn."],
            "2c Opened vps1, 5b Resolved vps1",
        ),
        (
            ["xxxxxxxxx", "nmmmmmmm.", "...mmmmm."],
            "0b Opened vps1, 8b Resolved vps1",
        ),
        (
            ["nxxxxxxxx", "nNNnnnnn.", "nNNnnnnn."],
            "6b Opened vps1, 8b Resolved vps1",
        ),
        (
            ["nnxxxxx..", "nnNNn....", "nnNNn...."],
            "0a Opened vps1, 5b Resolved vps1",
        ),
    ] {
        assert_eq!(sent(stories), expected, "{stories:?}");
    }
}

#[test]
fn what_outlasts_a_failover_is_announced() {
    assert_eq!(
        sent(["xxxxxx", "uuuuuu", "uuuuuu"]),
        "4b Opened vps1, 4b Opened sites"
    );
    assert_eq!(
        sent(["xxxxx", "xxxxx", "NNNNN"]),
        "4c Opened vps1, 4c Opened broker"
    );
    assert_eq!(
        sent(["BBBBB.......", "......BBBBB.", "............"]),
        "4a Opened broker, 5a Resolved broker, 10b Opened broker, 11b Resolved broker"
    );
}

#[test]
fn an_alert_is_resolved_although_the_only_worker_that_saw_it_has_vanished() {
    for (story, expected) in [
        ("ssxxxxxxxxxx", "0a Opened etcd, 8b Resolved etcd"),
        ("ss.xxxxxxxxx", "0a Opened etcd, 9b Resolved etcd"),
        ("ssssssssss..", "0a Opened etcd, 10a Resolved etcd"),
        ("ss..xxxxxxxx", "0a Opened etcd, 2a Resolved etcd"),
    ] {
        assert_eq!(sent([story, "............", "............"]), expected);
    }
}

#[test]
fn no_alert_is_adopted_because_the_broker_was_away() {
    let sent = sent([
        "..........OOOOOOOO....",
        "ssssssssssSSSSSSSSssss",
        "xxxxxxxxxxxxxxxxxxxxxx",
    ]);
    assert!(
        sent.contains("Opened etcd") && !sent.contains("Resolved etcd"),
        "{sent}"
    );
}

#[test]
fn claims_of_earlier_versions_are_read() {
    let claim = r#"{"node-away/vps1":
        {"worker": "a", "change": "opened", "urgent": false, "time": "2026-03-02T12:00:00Z"}}"#;
    serde_json::from_str::<NotificationClaims>(claim).unwrap();
}

#[test]
fn workers_that_differ_about_the_urgency_send_once() {
    let mut claims = NotificationClaims::default();
    let mut workers = [("a", Watched::new()), ("b", Watched::new())];
    for (name, cluster) in &mut workers {
        cluster.open(NodeAway, "vps1").urgent = *name == "a";
    }
    for _opened_and_resolved in 0..2 {
        let counts = workers.each_mut().map(|(name, cluster)| {
            let found = cluster.poll();
            cluster.alerts.open.clear();
            claims.claim(name, &found, cluster.now).len()
        });
        assert_eq!(counts, [1, 0]);
    }
}
