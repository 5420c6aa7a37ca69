//! Follows alerts from check to check, so that an incident opens once and ends once: a blip opens
//! nothing, what is unknown ends nothing, and effects get time to heal after their cause.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp, ZonedDateTime};
use windlass_model::ids::NodeName;

use super::diagnosis::{AlertDelay, Diagnosis, HealthReport};
use super::sites::SiteStatus;
use super::state::HealthState;
use crate::report::alert::{Alert, AlertKey, AlertKind};
use crate::report::message::Text;
use crate::report::times::when;

const CHECKS_TO_OPEN: u32 = 3;
/// A service in a crash loop looks healthy now and then.
const CHECKS_TO_END: u32 = 2;
/// For what remains of a repaired fault, and for an outage in a rolling task.
const HEALING: SignedDuration = SignedDuration::from_mins(3);
const CONVERGING: SignedDuration = SignedDuration::from_mins(15);

#[derive(Debug, Clone)]
pub struct TrackedAlert {
    /// As it was found last.
    pub diagnosis: Diagnosis,
    pub since: Timestamp,
    pub is_open: bool,
    /// Follows the alert only once that is stable.
    pub is_urgent: bool,
    /// The last check found it.
    pub is_present: bool,
    /// Since when no step has been under way.
    stalled_since: Timestamp,
    /// The lowest `HealthReport::outstanding` so far, so that a crash loop is no progress.
    least_outstanding: usize,
    progressed_at: Timestamp,
    checks: u32,
    same_parts: u32,
    same_urgency: u32,
    clean_checks: u32,
    /// Of all checks.
    roots: BTreeSet<String>,
    faults: BTreeSet<String>,
    nodes: BTreeSet<NodeName>,
    /// As when it opened, or its urgency last changed.
    recoveries: Vec<(String, Text)>,
}

#[derive(Debug, Clone, Default)]
pub struct AlertTracker {
    pub alerts: BTreeMap<AlertKey, TrackedAlert>,
    /// How alerts ended; without those whose subject was removed.
    pub recoveries: BTreeMap<AlertKey, String>,
    /// When each fault last began, also after it has ended: a failover is over before its effects are counted.
    pub beginnings: BTreeMap<AlertKey, Timestamp>,
    /// As when a node last answered: the only one may be rebooting.
    in_maintenance: bool,
}

impl AlertTracker {
    /// `patience`: for how long a fault that often ends unaided is no alert.
    pub fn advance(&mut self, report: &HealthReport, now: Timestamp, patience: SignedDuration) {
        for tracked in self.alerts.values_mut() {
            tracked.is_present = false;
        }
        for diagnosis in &report.diagnoses {
            self.recoveries.remove(&diagnosis.alert.key);
            if !self.alerts.contains_key(&diagnosis.alert.key) {
                self.beginnings.insert(diagnosis.alert.key.clone(), now);
            }
            let tracked = self.alerts.entry(diagnosis.alert.key.clone());
            tracked
                .or_insert_with(|| TrackedAlert::new(diagnosis, now))
                .found(diagnosis, report.outstanding, now);
        }
        self.hand_back(report);
        let repaired: Vec<TrackedAlert> = self
            .alerts
            .values()
            .filter(|it| it.is_open && it.is_repaired(report))
            .cloned()
            .collect();
        self.in_maintenance = report.in_maintenance.unwrap_or(self.in_maintenance);
        let mut healing = BTreeSet::new();
        for tracked in self
            .alerts
            .values_mut()
            .filter(|it| it.is_present && !it.is_open)
        {
            let earlier = repaired
                .iter()
                .filter(|earlier| earlier.left_behind(&tracked.diagnosis));
            let earlier: Vec<&AlertKey> = earlier
                .map(|earlier| &earlier.diagnosis.alert.key)
                .collect();
            if report.in_maintenance == Some(true) && !tracked.diagnosis.alert.urgent {
                tracked.since = now;
            }
            let may_heal = (self.in_maintenance || !earlier.is_empty())
                && now.duration_since(tracked.since).abs() < HEALING;
            if !may_heal && tracked.is_due(now, patience) {
                tracked.open();
            } else {
                healing.extend(earlier);
            }
        }
        self.end_recovered(report, &healing);
    }

    /// Beside a node that has long been dead, a site's outage ends with the site degraded as before.
    /// That is the older alert's impact again, and does not keep the newer one open.
    fn hand_back(&mut self, report: &HealthReport) {
        for found in report.diagnoses.iter().filter(|found| !found.alert.urgent) {
            let Some(since) = self.alerts.get(&found.alert.key).map(|older| older.since) else {
                continue;
            };
            for newer in self
                .alerts
                .values_mut()
                .filter(|it| !it.is_present && it.since > since)
            {
                newer.roots.retain(|id| !found.faults.contains(id));
            }
        }
    }

    fn end_recovered(&mut self, report: &HealthReport, healing: &BTreeSet<&AlertKey>) {
        self.alerts.retain(|key, tracked| {
            let is_clean = if tracked.is_open {
                tracked.is_repaired(report) && !healing.contains(key)
            } else {
                !tracked.is_present
            };
            tracked.clean_checks = if is_clean {
                tracked.clean_checks + 1
            } else {
                0
            };
            let is_over = tracked.clean_checks >= CHECKS_TO_END;
            if is_over && let Some(recovery) = tracked.recovery(report) {
                self.recoveries.insert(key.clone(), recovery);
            }
            !is_over
        });
    }

    /// A roll restarts services, so time before its end does not count.
    pub fn interrupt(&mut self, now: Timestamp) {
        for tracked in self.alerts.values_mut() {
            tracked.stalled_since = now;
        }
    }

    /// A step that reports progress, such as a long download, may take its time.
    pub fn progressed(&mut self, at: Timestamp) {
        for tracked in self.alerts.values_mut() {
            tracked.progressed_at = tracked.progressed_at.max(at);
        }
    }

    /// Whether members are bootstrapping or joining, and no other alert is about to open at once.
    pub fn only_awaits_members(&self) -> bool {
        let present = || self.alerts.values().filter(|it| it.is_present);
        present().any(|it| it.diagnosis.is_converging())
            && present().all(|it| it.is_open || it.diagnosis.delay != AlertDelay::None)
    }

    /// Whether services are being set up, and there is no fault to confirm or to see recover.
    pub fn is_only_converging(&self) -> bool {
        let mut alerts = self.alerts.values();
        !self.alerts.is_empty() && alerts.all(|it| !it.is_open && it.diagnosis.is_converging())
    }

    /// Whether the site fails only because a deployment has not reached it yet.
    pub fn is_deploying(&self, site: &SiteStatus) -> bool {
        let mut tracked = self.alerts.values();
        tracked.any(|it| it.is_present && !it.is_open && it.diagnosis.deploys(site))
    }

    /// Whether another check could soon open or end an alert.
    pub fn is_unsettled(&self) -> bool {
        self.alerts.values().any(|it| {
            it.clean_checks > 0
                || (it.is_present && it.same_parts.min(it.same_urgency) < CHECKS_TO_OPEN)
        })
    }
}

impl TrackedAlert {
    /// Silenced until it opens, and while the checks do not find it.
    pub fn alert(&self, now: &ZonedDateTime) -> Alert {
        let found = self.diagnosis.alert.clone();
        let seen = format!("First seen {}.", when(self.since, now));
        Alert {
            message: found.message.about(seen),
            urgent: self.is_urgent,
            silenced: !self.is_open || !self.is_present,
            ..found
        }
    }

    fn new(diagnosis: &Diagnosis, now: Timestamp) -> Self {
        Self {
            diagnosis: diagnosis.clone(),
            since: now,
            is_open: false,
            is_urgent: false,
            is_present: true,
            stalled_since: now,
            least_outstanding: usize::MAX,
            progressed_at: now,
            checks: 0,
            same_parts: 0,
            same_urgency: 0,
            clean_checks: 0,
            roots: BTreeSet::new(),
            faults: BTreeSet::new(),
            nodes: BTreeSet::new(),
            recoveries: Vec::new(),
        }
    }

    fn found(&mut self, diagnosis: &Diagnosis, outstanding: usize, now: Timestamp) {
        let count = |is_same: bool, before: u32| if is_same { before.saturating_add(1) } else { 1 };
        self.checks = self.checks.saturating_add(1);
        let (alert, before) = (&diagnosis.alert, &self.diagnosis.alert);
        self.same_parts = count(alert.parts == before.parts, self.same_parts);
        self.same_urgency = count(alert.urgent == before.urgent, self.same_urgency);
        if self.diagnosis.is_converging() {
            self.stalled_since = now;
        }
        // Steps run one at a time, so a service also waits for those of the others.
        if outstanding < self.least_outstanding {
            (self.least_outstanding, self.progressed_at) = (outstanding, now);
        }
        (self.diagnosis, self.is_present) = (diagnosis.clone(), true);
        self.roots.extend(diagnosis.roots.iter().cloned());
        self.faults.extend(diagnosis.faults.iter().cloned());
        self.nodes.extend(diagnosis.nodes.iter().cloned());
        if self.is_open && self.same_urgency == CHECKS_TO_OPEN && self.is_urgent != alert.urgent {
            self.open();
        }
    }

    fn open(&mut self) {
        (self.is_open, self.is_urgent) = (true, self.diagnosis.alert.urgent);
        self.recoveries.clone_from(&self.diagnosis.recoveries);
    }

    fn is_due(&self, now: Timestamp, patience: SignedDuration) -> bool {
        // A clock that was set back must not postpone an alert.
        let has_waited = now.duration_since(self.since.max(self.progressed_at)).abs() >= CONVERGING
            || match self.diagnosis.delay {
                AlertDelay::None => true,
                AlertDelay::Short => now.duration_since(self.stalled_since).abs() >= patience,
                AlertDelay::Converging => false,
            };
        // Effects take seconds to show, and belong in the first notification.
        has_waited && (self.same_parts >= CHECKS_TO_OPEN || self.checks >= 3 * CHECKS_TO_OPEN)
    }

    /// Whether each cause was seen to be healthy, or is no longer defined.
    fn is_repaired(&self, report: &HealthReport) -> bool {
        !self.is_present
            && self.roots.iter().all(|id| match report.states.get(id) {
                Some(state) => *state == HealthState::Up,
                None => self.nodes.is_disjoint(&report.unprobed),
            })
    }

    /// Whether `diagnosis` is what remains of this one, and no worse.
    fn left_behind(&self, diagnosis: &Diagnosis) -> bool {
        let is_related = !self.faults.is_disjoint(&diagnosis.faults)
            || !self.nodes.is_disjoint(&diagnosis.nodes);
        // A lost node degrades the same sites and services as most other faults do.
        let is_new_loss = diagnosis.alert.key.kind == AlertKind::NodeAway
            && !diagnosis.roots.is_subset(&self.diagnosis.faults);
        is_related && !is_new_loss && (self.is_urgent || !diagnosis.alert.urgent)
    }

    fn recovery(&self, report: &HealthReport) -> Option<String> {
        let sentences = self
            .recoveries
            .iter()
            .filter(|(id, _)| report.states.get(id) == Some(&HealthState::Up))
            .map(|(_, sentence)| sentence.plain());
        sentences.reduce(|text, sentence| format!("{text} {sentence}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::message::{Level, Message};

    /// `d`: a full disk with a member down. `m`: the member alone. `j`: it joins. `?`: their node
    /// is not probed. `r`: as `d`, in a rolling task. `.`: all is healthy.
    fn report(check: char) -> HealthReport {
        let node: NodeName = "vps1".parse().unwrap();
        let (faults, delay): (&[&str], _) = match check {
            'd' | 'r' => (&["D", "M"], AlertDelay::None),
            'm' => (&["M"], AlertDelay::Short),
            'j' => (&["M"], AlertDelay::Converging),
            _ => (&[], AlertDelay::None),
        };
        let faults: BTreeSet<String> = faults.iter().map(|id| (*id).to_owned()).collect();
        let diagnosis = faults.first().map(|root| Diagnosis {
            alert: Alert {
                parts: faults.clone(),
                ..Alert::new(
                    AlertKind::Component.about(root),
                    Message::new(Level::Attention, "It fails."),
                )
            },
            progress: None,
            delay,
            roots: [root.clone()].into(),
            faults: faults.clone(),
            nodes: [node.clone()].into(),
            recoveries: Vec::new(),
        });
        HealthReport {
            diagnoses: Vec::from_iter(diagnosis),
            in_maintenance: Some(check == 'r'),
            outstanding: 0,
            states: faults
                .into_iter()
                .map(|id| (id, HealthState::Down))
                .collect(),
            unprobed: BTreeSet::from_iter((check == '?').then_some(node)),
        }
    }

    #[test]
    fn an_alert_ends_when_only_the_impact_of_an_older_one_is_left() {
        let (mut tracker, mut now) = (AlertTracker::default(), Timestamp::UNIX_EPOCH);
        let mut both = report('d');
        both.diagnoses[0].faults.remove("M");
        both.diagnoses.extend(report('m').diagnoses);
        for (found, open) in [(report('d'), 1), (both, 2), (report('d'), 1)] {
            for _ in 0..CHECKS_TO_OPEN {
                now += SignedDuration::from_mins(1);
                tracker.advance(&found, now, SignedDuration::from_mins(1));
            }
            assert_eq!(
                tracker.alerts.values().filter(|it| it.is_open).count(),
                open
            );
        }
    }

    #[test]
    fn a_node_that_is_lost_after_a_repair_is_a_new_incident() {
        let (mut outage, mut loss) = (report('d'), report('d'));
        outage.diagnoses[0].alert.urgent = true;
        let lost = &mut loss.diagnoses[0];
        lost.alert.key = AlertKind::NodeAway.about("vps2");
        lost.roots = ["N".to_owned()].into();
        // As in the outage, a member is missing.
        lost.faults = ["N", "M"].map(str::to_owned).into();
        loss.states.insert("D".to_owned(), HealthState::Up);
        let (mut tracker, mut now) = (AlertTracker::default(), Timestamp::UNIX_EPOCH);
        for found in [outage, loss] {
            for _ in 0..CHECKS_TO_OPEN {
                now += SignedDuration::from_secs(5);
                tracker.advance(&found, now, SignedDuration::from_mins(1));
            }
            let open = tracker.alerts.iter().filter(|(_, it)| it.is_open);
            let open = Vec::from_iter(open.map(|(key, _)| key));
            assert_eq!(open, [&found.diagnoses[0].alert.key]);
        }
    }

    #[test]
    fn only_joining_members_slow_the_checks() {
        for (delay, expected) in [(AlertDelay::Short, true), (AlertDelay::None, false)] {
            let (mut tracker, mut found) = (AlertTracker::default(), report('j'));
            assert!(!tracker.only_awaits_members());
            let mut other = found.diagnoses[0].clone();
            (other.alert.key.subject, other.delay) = ("other".to_owned(), delay);
            found.diagnoses.push(other);
            tracker.advance(&found, Timestamp::UNIX_EPOCH, SignedDuration::from_mins(1));
            assert_eq!(tracker.only_awaits_members(), expected);
        }
    }

    #[test]
    fn a_fault_or_an_open_alert_is_more_than_converging() {
        for (checks, expected) in [("", false), ("jj", true), ("jm", false), ("jjjj", false)] {
            let (mut tracker, mut now) = (AlertTracker::default(), Timestamp::UNIX_EPOCH);
            for check in checks.chars() {
                now += SignedDuration::from_mins(10);
                tracker.advance(&report(check), now, SignedDuration::from_mins(1));
            }
            assert_eq!(tracker.is_only_converging(), expected, "{checks}");
        }
    }

    #[test]
    fn a_slow_bootstrap_is_no_alert_while_it_progresses() {
        for (counts, opens) in [([5, 4, 3, 2, 1], false), ([5, 4, 5, 4, 5], true)] {
            let (mut tracker, mut now) = (AlertTracker::default(), Timestamp::UNIX_EPOCH);
            for outstanding in counts {
                now += SignedDuration::from_mins(10);
                let found = HealthReport {
                    outstanding,
                    ..report('j')
                };
                tracker.advance(&found, now, SignedDuration::from_mins(1));
            }
            assert_eq!(tracker.alerts.values().any(|it| it.is_open), opens);
        }
    }

    #[test]
    fn an_incident_opens_once_and_ends_once() {
        // A check every 20 s, and the first alert that is open after each.
        for (checks, open) in [
            ("dd..dd..", "........"),
            ("dddd...", "..DDD.."),
            ("d.d.d.d..", "....DDDD."),
            ("ddd????..", "..DDDDDD."),
            ("rrrrrrrrrrrrdd..", "............DDD."),
            ("mmmm..", "...MM."),
            ("jjjjjjjjmjjjj..", "..............."),
            ("dddmmmmjjjj..", "..DDDDDDDDDD."),
            ("dddmmmmmmmmmmmm..", "..DDDDDDDDDDDMMM."),
        ] {
            let (mut tracker, mut now) = (AlertTracker::default(), Timestamp::UNIX_EPOCH);
            let found = checks.chars().map(|check| {
                now += SignedDuration::from_secs(20);
                tracker.advance(&report(check), now, SignedDuration::from_secs(60));
                let first = tracker.alerts.values().find(|it| it.is_open);
                first.map_or_else(
                    || ".".to_owned(),
                    |it| it.diagnosis.alert.key.subject.clone(),
                )
            });
            assert_eq!(found.collect::<String>(), open, "{checks}");
        }
    }
}
