//! Which alerts follow from what is known, and which of them silence others.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::{SignedDuration, Timestamp, ZonedDateTime};
use serde_json::json;
use windlass_adapters::store::reports::Report;
use windlass_engine::observed::NodeObservation;
use windlass_engine::outcome::{Outcome, RollFailure, StuckNode};
use windlass_engine::plan::fixtures;
use windlass_model::acme::served::ServedStatus;
use windlass_model::codes::{Code, checks, plan};
use windlass_model::finding::{Finding, Findings};
use windlass_model::ids::{Digest, NodeName};
use windlass_model::model::Model;
use windlass_model::snapshot::Snapshot;
use windlass_report::health::{
    AlertTracker, Availability, HealthFacts, HealthGrid, HealthReport, HealthTopology,
};
use windlass_report::report::alert::Alert;
use windlass_report::report::alert::AlertKind::{
    self, BrokerAway, Certificate, NodeAway, Refused, RepositoryAway, Stuck,
};
use windlass_report::report::message::{Level, Message};
use windlass_report::report::status::ClusterFacts;
use windlass_report::report::terminal::Layout;

use super::ClusterOverview;
use super::headline::{StateMark, headline};
use super::known::KnownCluster;
use super::short_status::{ShortStatus, StatusVerdict};
use crate::certificates::fixture::{defined, in_use, served_by};
use crate::certificates::view::CertificateSource;
use crate::certificates::{CertificateStatus, CertificateView};
use crate::overview::pushed_keys;
use crate::roll::cluster_observation::{
    ClusterObservation, Lasting, ObservationCache, ObservedFault, ObservedNodes,
};
use crate::roll::observation_details::{HealthSnapshot, RollbackTurn};

fn vps1() -> NodeName {
    "vps1".parse().unwrap()
}

fn model() -> Arc<Model> {
    let files = [
        (
            "cluster.yaml",
            "name: demo\norder: [vps1]\ndomain: example.org\nnetworks: { public: 10.0.0.0/24 }\nedge: { role: edge, network: public }\n",
        ),
        (
            "nodes/vps1.yaml",
            "roles: [edge]\naddresses: { public: 10.0.0.1 }\nssh: { network: public, host_keys: [\"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\"] }\n",
        ),
    ];
    let snapshot = Snapshot::of_texts("a", files);
    let loaded = windlass_model::model::load(&snapshot);
    loaded
        .model
        .unwrap_or_else(|| panic!("{:?}", loaded.findings))
}

fn checked(nodes: &ClusterFacts, checks: u32) -> Arc<HealthSnapshot> {
    let (components, _) = windlass_render::component::load(&Snapshot::default());
    let facts = HealthFacts {
        now: ZonedDateTime::now(),
        topology: Arc::new(HealthTopology::new(model(), &components, BTreeMap::new())),
        roller: nodes.roller,
        observed: nodes.observed.clone(),
        vitals: BTreeMap::new(),
        watches: Vec::new(),
        standings: Vec::new(),
        choices: BTreeMap::new(),
        zones: Vec::new(),
        sites: Vec::new(),
    };
    let mut tracker = AlertTracker::default();
    for _ in 0..checks {
        tracker.advance(
            &HealthReport::of(&facts),
            Timestamp::now(),
            SignedDuration::from_mins(1),
        );
    }
    Arc::new(HealthSnapshot {
        grid: HealthGrid::of(&facts),
        facts,
        tracker,
        availability: Availability::default(),
    })
}

/// Each fault with the seconds and the checks for which it has lasted.
fn known(faults: &[(ObservedFault, i64, u32)]) -> KnownCluster {
    let now = ZonedDateTime::now();
    let mut facts = ClusterFacts {
        order: vec![vps1()],
        ..ClusterFacts::default()
    };
    let why = "Connection timed out (ssh to 10.0.0.1 port 22: check it)".to_owned();
    facts
        .observed
        .nodes
        .insert(vps1(), NodeObservation::Unreachable(why));
    let health = faults.first().map(|(.., checks)| checked(&facts, *checks));
    let faults = faults.iter().map(|(fault, seconds, checks)| {
        let since = now.timestamp() - SignedDuration::from_secs(*seconds);
        (
            fault.clone(),
            Lasting {
                since,
                checks: *checks,
            },
        )
    });
    let nodes = ObservedNodes {
        at: now.timestamp(),
        after: Some(1),
        model: model(),
        facts,
        changes: Vec::new(),
        faults: faults.collect(),
        changed: BTreeMap::new(),
    };
    KnownCluster {
        cluster: "demo".parse().unwrap(),
        now,
        record: serde_json::from_value(json!({ "rolled": "a" })).unwrap(),
        latest: None,
        refused_rollback: None,
        stored_last: Some(1),
        observation: ClusterObservation {
            nodes: Some(Arc::new(nodes)),
            health,
            ..ClusterObservation::default()
        },
        rolling: None,
        certificates: None,
    }
}

fn refused(mut known: KnownCluster, code: Code, trigger: &str) -> KnownCluster {
    let findings = Findings::from_iter([Finding::error(code, "it cannot be")]);
    known.latest = Some(Report {
        id: 1,
        roll: None,
        cluster: known.cluster.clone(),
        commit: "b".to_owned(),
        subject: String::new(),
        bundle: None,
        reviewed: None,
        trigger: trigger.to_owned(),
        by: None,
        started: Timestamp::UNIX_EPOCH,
        ended: Timestamp::UNIX_EPOCH,
        outcome: Outcome::Refused { findings },
    });
    known
}

/// With whether each is urgent.
fn needs(known: KnownCluster) -> Vec<(AlertKind, bool)> {
    ClusterOverview::new(known)
        .alerts
        .firing()
        .map(|own| (own.key.kind, own.urgent))
        .collect()
}

#[test]
fn a_node_that_blinks_needs_nobody() {
    let away = |checks| known(&[(ObservedFault::Away(vps1()), 10, checks)]);
    assert_eq!(needs(away(2)), []);
    assert_eq!(needs(away(3)), [(NodeAway, false)]);
}

#[test]
fn what_got_no_answer_has_the_time_of_its_attempt() {
    let mut known = known(&[(ObservedFault::Away(vps1()), 10, 3)]);
    let (cache, now) = (ObservationCache::default(), known.now.timestamp());
    cache.put_poll(&known.cluster, Some("timed out".to_owned()), now);
    known.observation.repository = cache.get(&known.cluster).repository;
    known.observation.broker_away = Some(now);
    let alerts = ClusterOverview::new(known).alerts.open;
    let times = alerts.iter().map(|alert| alert.unanswered);
    assert_eq!(Vec::from_iter(times), [Some(now); 3]);
}

#[test]
fn nothing_of_an_unreachable_node_is_shown_as_healthy() {
    let health = known(&[(ObservedFault::Away(vps1()), 10, 3)])
        .observation
        .health
        .unwrap();
    let cells = health
        .grid
        .rows()
        .map(|(_, row)| row[&vps1()].text.as_str());
    assert_eq!(Vec::from_iter(cells), ["unknown", "unknown"]);
}

#[test]
fn a_refusal_is_silenced_only_by_its_own_cause() {
    let away = || known(&[(ObservedFault::Away(vps1()), 60, 3)]);
    for code in [plan::QUORUM, plan::NODE_DOWN, plan::UNUSABLE] {
        assert_eq!(needs(refused(away(), code, "push")), [(NodeAway, false)]);
    }
    assert_eq!(
        needs(refused(away(), plan::FROZEN, "push")),
        [(NodeAway, false), (Refused, false)]
    );
    assert_eq!(
        needs(refused(known(&[]), plan::QUORUM, "push")),
        [(Refused, false)]
    );
    assert_eq!(needs(refused(known(&[]), plan::FROZEN, "rollback")), []);
}

#[test]
fn nothing_about_nodes_counts_as_resolved_until_they_were_asked_after_the_last_roll() {
    let mut known = known(&[]);
    assert!(
        !ClusterOverview::new(known.clone())
            .alerts
            .unknown
            .contains(&NodeAway)
    );
    known.stored_last = Some(2);
    assert!(
        ClusterOverview::new(known)
            .alerts
            .unknown
            .contains(&NodeAway)
    );
}

#[test]
fn a_node_that_a_rollback_did_not_reach_needs_a_person_until_it_went_back() {
    let with = |phase: &str| {
        let mut known = refused(known(&[]), plan::FROZEN, "rollback");
        let (why, mend) = ("the connection broke".to_owned(), String::new());
        known.latest.as_mut().unwrap().outcome = Outcome::Stuck {
            nodes: vec![StuckNode {
                node: vps1(),
                why,
                mend,
            }],
            failure: None,
        };
        let turn = json!({
            "token": "t", "fence": 1, "base": null, "target": "0".repeat(64), "phase": phase, "reason": "",
        });
        let state = json!({ "state": {
            "boot_id": "b", "clock": 0, "cluster": "demo", "fence": 1, "holder": "h", "current": null,
            "previous": null, "attempt": turn, "drift": {}, "rolled_back": [],
        }});
        let observation = Arc::make_mut(known.observation.nodes.as_mut().unwrap());
        let state = serde_json::from_value(state).unwrap();
        observation.facts.observed.nodes.insert(vps1(), state);
        let overview = ClusterOverview::new(known);
        (overview.known.taken_back().is_some(), needs(overview.known))
    };
    assert_eq!(with("confirmed"), (false, vec![(Stuck, true)]));
    assert_eq!(with("rolled-back"), (true, vec![]));
}

/// `days_left`: `None` before its first order.
fn with_certificate(mut known: KnownCluster, code: Code, days_left: Option<i64>) -> KnownCluster {
    let at = known.now.timestamp();
    let view = CertificateView {
        in_use: days_left.map(|days_left| in_use(at, days_left)),
        findings: Findings::from_iter([Finding::warning(code, "it is in danger")]),
        ..defined("shop", CertificateSource::Ordered)
    };
    let certificates = vec![view];
    known.certificates = Some(CertificateStatus { at, certificates });
    known
}

#[test]
fn a_certificate_needs_a_person_when_waiting_will_not_do() {
    use checks::{CERTIFICATE_ALERT, CERTIFICATE_BEHIND, CERTIFICATE_ORDER};
    let of = |code, days| needs(with_certificate(known(&[]), code, days));
    assert_eq!(of(CERTIFICATE_ORDER, Some(29)), []);
    assert_eq!(of(CERTIFICATE_ORDER, None), [(Certificate, false)]);
    assert_eq!(of(CERTIFICATE_ALERT, Some(3)), [(Certificate, false)]);
    assert_eq!(of(CERTIFICATE_ALERT, Some(2)), [(Certificate, true)]);
    assert_eq!(of(CERTIFICATE_BEHIND, Some(80)), [(Certificate, false)]);
    let away = known(&[(ObservedFault::Away(vps1()), 60, 3)]);
    let behind = with_certificate(away, CERTIFICATE_BEHIND, Some(80));
    assert_eq!(needs(behind), [(NodeAway, false)]);
}

#[test]
fn the_broker_and_the_git_server_are_not_called_well_before_they_were_asked() {
    let mut known = known(&[]);
    let unknown = ClusterOverview::new(known.clone()).alerts.unknown;
    assert!(unknown.contains(&BrokerAway) && unknown.contains(&RepositoryAway));
    let (cache, now) = (ObservationCache::default(), known.now.timestamp());
    let mut after = |seconds, why: Option<&str>| {
        cache.put_poll(&known.cluster, why.map(str::to_owned), now);
        let nodes = known.observation.nodes.take();
        known.observation = ClusterObservation {
            nodes,
            ..cache.get(&known.cluster)
        };
        known.observation.broker_away = Some(now - SignedDuration::from_secs(seconds));
        needs(known.clone())
    };
    assert_eq!(after(5, Some("refused")), []);
    assert_eq!(after(30, Some("timed out")), [(BrokerAway, false)]);
    assert_eq!(after(5, Some("refused")), [(RepositoryAway, false)]);
    assert_eq!(after(5, None), []);
    assert_eq!(after(5, Some("refused")), []);
}

#[test]
fn the_headline_names_the_application_that_is_being_released() {
    let (mut known, commit) = (known(&[]), "c".repeat(40));
    (known.record.seen, known.record.rolled) = (Some(commit.clone()), Some("b".repeat(40)));
    let progress = Arc::make_mut(&mut known.observation.progress);
    (progress.has_event, progress.applications) = (true, (commit, vec!["shop".to_owned()]));
    assert_eq!(
        headline(&ClusterOverview::new(known))
            .message
            .headline
            .plain(),
        "ccccccc (release of shop) is being checked before its roll."
    );
}

#[test]
fn a_renewed_certificate_is_no_release() {
    for (trigger, is_release) in [("push", true), ("certificate", false)] {
        let mut known = refused(known(&[]), plan::FROZEN, trigger);
        let commit = known.latest.as_ref().unwrap().commit.clone();
        let progress = Arc::make_mut(&mut known.observation.progress);
        progress.applications = (commit.clone(), vec!["shop".to_owned()]);
        let name = super::deployment::release_of(&known, &commit).plain();
        assert_eq!(name.contains("release of shop"), is_release, "{name}");
    }
}

#[test]
fn an_application_of_unknown_health_is_not_said_to_run() {
    use windlass_report::report::applications::{ApplicationState, ApplicationTable};

    for (state, wanted) in [
        (ApplicationState::of_probe(Some(0), "1"), "hc runs a."),
        (
            ApplicationState::UNKNOWN,
            "hc is not known to be running. Its release is a.",
        ),
    ] {
        let mut table = ApplicationTable::default();
        table.add("hc", &vps1(), state);
        let line = table.release_line("hc", &"a".into());
        assert_eq!(line.plain(), wanted);
    }
}

#[test]
fn a_rollback_under_way_comes_before_what_it_may_mend() {
    let mut known = refused(known(&[]), plan::FROZEN, "push");
    known.observation.rollback = Some(RollbackTurn {
        commit: "b".repeat(40),
        node: vps1(),
        back: Vec::new(),
    });
    let overview = ClusterOverview::new(known);
    assert_eq!(overview.alerts.firing().count(), 1);
    assert_eq!(
        headline(&overview).message.headline.plain(),
        "bbbbbbb is being rolled back; vps1 has its turn."
    );
}

#[test]
fn the_nodes_that_a_certificate_is_about_are_told_from_those_that_do_not_answer() {
    let mut known = with_certificate(known(&[]), checks::CERTIFICATE_BEHIND, Some(80));
    known.certificates.as_mut().unwrap().certificates[0].served = vec![
        served_by("vps1", ServedStatus::Behind),
        served_by("vps2", ServedStatus::Silent),
        served_by("vps3", ServedStatus::Current),
    ];
    let (overview, key) = (ClusterOverview::new(known), Certificate.about("shop"));
    assert_eq!(json!(overview.alerts.open[0].parts), json!(["vps1"]));
    assert_eq!(json!(overview.alerts.silent_parts[&key]), json!(["vps2"]));
}

#[test]
fn each_alert_leads_to_its_view() {
    let away = known(&[(ObservedFault::Away(vps1()), 60, 3)]);
    let overview = ClusterOverview::new(refused(away, plan::QUORUM, "push"));
    let open = overview.alerts.open.iter();
    let open = open.map(|alert| (overview.known.alert_path(alert), alert.silenced));
    assert_eq!(
        Vec::from_iter(open),
        [
            ("/clusters/demo/nodes/vps1".to_owned(), false),
            ("/clusters/demo/rolls/1".to_owned(), true),
        ]
    );
}

#[test]
fn a_stuck_node_silences_its_other_alerts() {
    let faults = [
        ObservedFault::Away,
        ObservedFault::Drift,
        ObservedFault::Stuck,
    ];
    let known = known(&faults.map(|fault| (fault(vps1()), 60, 3)));
    assert_eq!(ClusterOverview::new(known.clone()).alerts.open.len(), 3);
    assert_eq!(needs(known), [(Stuck, true)]);
}

fn short(known: KnownCluster) -> Option<ShortStatus> {
    ShortStatus::of(&ClusterOverview::new(known), &Layout::default())
}

fn checked_ago(seconds: i64) -> KnownCluster {
    let mut known = known(&[]);
    let observation = Arc::make_mut(known.observation.nodes.as_mut().unwrap());
    let release = fixtures::release("vps1", "a", &[], Vec::new(), Vec::new());
    let state = NodeObservation::State(Box::new(fixtures::state(Some(&release))));
    observation.facts.observed.nodes.insert(vps1(), state);
    known.observation.health = Some(checked(&observation.facts, 1));
    known.now += SignedDuration::from_secs(seconds);
    known
}

#[test]
fn status_gives_the_age_of_a_check_and_never_relies_on_an_outdated_one() {
    let status = short(checked_ago(40)).unwrap();
    assert!(status.text.contains("Checked 40 s ago."), "{status:?}");
    assert_eq!(status.verdict, StatusVerdict::Fine);
    let (mut rolled_since, mut restarted) = (checked_ago(1), checked_ago(1));
    rolled_since.stored_last = Some(2);
    (restarted.observation.health, restarted.observation.nodes) = (None, None);
    for known in [checked_ago(300), checked_ago(-300), rolled_since, restarted] {
        assert_eq!(short(known).map(|status| status.text), None);
    }
    let text = short(refused(checked_ago(300), plan::FROZEN, "push"))
        .unwrap()
        .text;
    assert!(
        text.contains("5 min ago, is out of date") && !text.contains("NODE"),
        "{text}"
    );
}

#[test]
fn status_fails_for_a_fault_before_its_alert_opens() {
    let verdict = |fault| short(known(&[(fault, 1, 1)])).unwrap().verdict;
    assert_eq!(
        verdict(ObservedFault::Away(vps1())),
        StatusVerdict::Findings
    );
    assert_eq!(verdict(ObservedFault::Stuck(vps1())), StatusVerdict::Stuck);
}

#[test]
fn single_points_add_a_line_and_change_no_verdict() {
    let mut known = checked_ago(40);
    let before = short(known.clone()).unwrap().text;
    known.observation.single_points = Some(Arc::new("One node.".into()));
    let status = short(known).unwrap();
    assert_eq!(status.text, before.replace("Checked", "One node.\nChecked"));
    assert_eq!(status.verdict, StatusVerdict::Fine);
}

fn rolled_back(known: KnownCluster) -> KnownCluster {
    let mut known = refused(known, plan::DRIFT, "push");
    let failure = RollFailure {
        node: vps1(),
        step: "gates".to_owned(),
        what: "shop".to_owned(),
        message: "503".to_owned(),
        log: Vec::new(),
        attempts: Vec::new(),
        causes: Vec::new(),
    };
    known.latest.as_mut().unwrap().outcome = Outcome::RolledBack {
        failure,
        nodes: vec![vps1()],
        kept: Vec::new(),
        deferred: Vec::new(),
    };
    known
}

#[test]
fn a_lost_node_comes_before_an_earlier_rollback() {
    for checks in [1, 3] {
        let mut known = rolled_back(known(&[(ObservedFault::Away(vps1()), 10, checks)]));
        let first = |known: &KnownCluster| {
            let overview = ClusterOverview::new(known.clone());
            headline(&overview).message.headline.plain()
        };
        assert!(first(&known).contains("unreachable"), "{}", first(&known));
        known.latest.as_mut().unwrap().ended = Timestamp::now() + SignedDuration::from_secs(1);
        assert!(first(&known).contains("olled back"), "{}", first(&known));
    }
}

#[test]
fn a_worker_that_has_restarted_knows_that_a_node_is_back() {
    let mut known = known(&[(ObservedFault::Away(vps1()), 10, 3)]);
    let recovery = |known: &KnownCluster| {
        let mut alerts = ClusterOverview::new(known.clone()).alerts;
        alerts.recoveries.remove(&NodeAway.about("vps1"))
    };
    assert_eq!(recovery(&known), None);
    let mut facts = known.nodes().unwrap().facts.clone();
    let state = NodeObservation::State(Box::new(fixtures::state(None)));
    facts.observed.nodes.insert(vps1(), state);
    known.observation.health = Some(checked(&facts, 1));
    assert_eq!(recovery(&known).unwrap(), "vps1 is reachable again.");
}

#[test]
fn a_rollback_that_left_a_node_empty_comes_before_the_outage() {
    let mut known = rolled_back(checked_ago(1));
    let first = |known: &KnownCluster| {
        let mut overview = ClusterOverview::new(known.clone());
        let down = Message::new(Level::Trouble, "shop is DOWN.");
        overview
            .alerts
            .open
            .push(Alert::new(AlertKind::SiteDown.about("shop"), down));
        let first = headline(&overview);
        (first.alert.unwrap().key.kind, first.mark)
    };
    assert_eq!(first(&known), (AlertKind::SiteDown, StateMark::Stop));
    let observation = Arc::make_mut(known.observation.nodes.as_mut().unwrap());
    let empty = NodeObservation::State(Box::new(fixtures::state(None)));
    observation.facts.observed.nodes.insert(vps1(), empty);
    assert_eq!(first(&known), (AlertKind::RolledBack, StateMark::Stop));
}

#[test]
fn health_checks_take_only_the_keys_of_a_planned_push() {
    let rolled = model();
    let mut pushed = Model::clone(&rolled);
    let ssh = &mut pushed.nodes.get_mut(&vps1()).unwrap().make_mut().ssh;
    ssh.host_keys[0].value.push('B');
    ssh.sudo = true;
    let mut expected = rolled.nodes[&vps1()].ssh.clone();
    expected.host_keys.extend(ssh.host_keys.clone());
    let trusted = pushed_keys::added(&rolled, Some(&pushed));
    assert_eq!(trusted.nodes[&vps1()].ssh, expected);

    let digest = Some(Digest::of(b"bundle"));
    for (trigger, bundle, counts) in [
        ("push", digest, true),
        ("push", None, false),
        ("certificate", digest, false),
    ] {
        let report = refused(known(&[]), plan::DRIFT, trigger).latest.unwrap();
        assert_eq!(
            pushed_keys::is_planned_push(&Report { bundle, ..report }),
            counts
        );
    }
}
