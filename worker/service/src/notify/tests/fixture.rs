//! A cluster whose alerts, reports and time a test sets.

use jiff::{SignedDuration, Timestamp};
use serde_json::json;
use windlass_adapters::store::reports::Report;
use windlass_report::report::alert::{Alert, AlertKind, Alerts};
use windlass_report::report::message::{Level, Message};

use crate::notify::changes::{AnnouncedState, Announcement, ClusterPoll};

pub(super) struct Watched {
    pub(super) state: AnnouncedState,
    pub(super) alerts: Alerts,
    pub(super) reports: Vec<Report>,
    pub(super) now: Timestamp,
    pub(super) success: bool,
}

impl Watched {
    pub(super) fn new() -> Self {
        let now = "2026-03-02T12:00:00Z".parse().unwrap();
        Self {
            state: AnnouncedState::new(now),
            alerts: Alerts::default(),
            reports: Vec::new(),
            now,
            success: false,
        }
    }

    pub(super) fn pass(&mut self, minutes: i64) {
        self.now += SignedDuration::from_mins(minutes);
    }

    pub(super) fn open(&mut self, kind: AlertKind, subject: &str) -> &mut Alert {
        let message = Message::new(Level::Attention, format!("{subject} is unwell."));
        self.alerts
            .open
            .push(Alert::new(kind.about(subject), message));
        self.alerts.open.last_mut().unwrap()
    }

    pub(super) fn report(&mut self, outcome: &str, commit: &str) -> &mut Report {
        let failure = json!({
            "node": "vps1", "step": "gates", "what": "web", "message": "no answer",
            "log": ["password=in-the-log"],
        });
        let report = json!({
            "id": 7, "roll": commit, "cluster": "demo", "commit": commit, "subject": "",
            "trigger": "push", "started": self.now, "ended": self.now, "outcome": outcome,
            "nodes": [], "skipped": [], "kept": [], "findings": [], "failure": failure,
        });
        self.reports.push(serde_json::from_value(report).unwrap());
        self.reports.last_mut().unwrap()
    }

    /// The state goes through its stored form each time, as after a restart.
    pub(super) fn poll(&mut self) -> Vec<Announcement> {
        self.state = serde_json::from_value(json!(self.state)).unwrap();
        self.state.advance(&ClusterPoll {
            cluster: "demo",
            alerts: Some(&self.alerts),
            reports: &std::mem::take(&mut self.reports),
            now: self.now,
            public_url: Some("https://windlass.example.org/"),
            success: self.success,
        })
    }

    /// One poll, as "change subject" for each notification.
    pub(super) fn changes(&mut self) -> String {
        let found = self.poll().into_iter().map(|own| own.notification);
        let found = found.map(|own| format!("{:?} {}", own.change, own.subject));
        found.collect::<Vec<_>>().join(", ")
    }
}
