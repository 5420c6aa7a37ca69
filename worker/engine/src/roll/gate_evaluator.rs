//! Judges gates by the results of their probes. A new gate must hold without a break, because a
//! service that comes and goes is not up. A gate that held may fail for a moment, because a single
//! probe can fail by chance, and may time out for longer, because a slow node is not a broken one.

use jiff::Timestamp;
use windlass_model::gate::{Probe, ProbeResult};
use windlass_model::reason::GateFailure;

use super::step::{Hold, HoldPurpose};

/// A gate counts as stalled after a quarter of its deadline. Most services that come up at all are
/// up by then, so a slow start is not rolled back however often people push, and the fix for a
/// broken service waits only for that quarter.
const STALLED_SHARE: i64 = 4;
/// It must also have failed for so long, because a single failed probe proves nothing.
const STALLED_SECONDS: i64 = 5;

/// The first probe of a gate may end so long after the deadline: on a slow machine a single
/// command can take longer than a short deadline.
const FIRST_PROBE_SECONDS: i64 = 45;

#[derive(Debug, Clone)]
pub struct GateEvaluator {
    hold: Hold,
    started: Timestamp,
    gates: Vec<Record>,
    /// Seconds for which a gate that held may time out.
    patience: u32,
    /// Some probe of this hold has timed out.
    has_timeouts: bool,
}

#[derive(Debug, Clone, Default)]
struct Record {
    /// The first and the last good result since the last bad one.
    good: Option<(Timestamp, Timestamp)>,
    /// The first bad result since the last good one.
    bad: Option<Timestamp>,
    /// The bad results since the last good one.
    failures: u32,
    /// Of the last result.
    failure: Option<GateFailure>,
    /// The first of the wrong answers that have come in a row.
    wrong: Option<Timestamp>,
    has_failed: bool,
    /// It has held as long as it must, and has at most been slow since.
    is_proven: bool,
    /// Of a login to a node behind a jump node.
    is_login: bool,
    seen: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GateVerdict {
    Pending,
    Held,
    /// Index into the hold's gates, and what was seen last.
    Failed {
        index: usize,
        seen: String,
    },
}

impl GateEvaluator {
    pub fn new(hold: Hold, now: Timestamp) -> Self {
        let gates = hold.gates.iter().map(|watched| Record {
            is_login: matches!(watched.gate.probe, Probe::Login { .. }),
            ..Record::default()
        });
        let gates = gates.collect();
        Self {
            hold,
            started: now,
            gates,
            patience: 0,
            has_timeouts: false,
        }
    }

    pub fn hold(&self) -> &Hold {
        &self.hold
    }

    /// Records the result of a probe that began at `began`, for the gate with this index.
    pub fn note(&mut self, index: usize, result: &ProbeResult, began: Timestamp, now: Timestamp) {
        let (Some(gate), Some(watched)) = (self.gates.get_mut(index), self.hold.gates.get(index))
        else {
            return;
        };
        if gate.failure == Some(GateFailure::Fatal) {
            return;
        }
        gate.seen.clone_from(&result.seen);
        let reconnects = result.ok && gate.awaits_login();
        if result.ok {
            // A silent port was closed during the whole probe; any other gate may hold only since
            // now.
            let since = match watched.gate.probe.is_closed_port() {
                true => began,
                false => now,
            };
            let first = gate.good.map_or(since, |(first, _)| first);
            gate.good = Some((first, now));
            gate.forget_failures();
            if let HoldPurpose::Must { hold, .. } = watched.purpose {
                gate.is_proven |= gate.has_held(hold);
            }
        } else {
            let failure = GateFailure::parse(&result.seen);
            self.has_timeouts |= failure == GateFailure::Unanswered;
            gate.note_failure(failure, now);
            gate.is_proven &= gate.may_be_slow(self.has_timeouts);
        }
        if reconnects {
            for other in self.gates.iter_mut().filter(|it| !it.is_login) {
                other.forget_failures();
                other.has_failed = false;
            }
        }
    }

    pub fn verdict(&self, now: Timestamp) -> GateVerdict {
        let failed_at = |index: usize, record: &Record| GateVerdict::Failed {
            index,
            seen: record.seen.clone(),
        };
        let mut records = self.gates.iter().enumerate();
        if let Some((index, fatal)) = records.find(|(_, it)| it.failure == Some(GateFailure::Fatal))
        {
            return failed_at(index, fatal);
        }
        let mut all = seconds(self.started, now) >= i64::from(self.hold.at_least);
        // Other gates may be probed through the node that is cut off. They must neither get the
        // blame, nor end the time that a tunnel has to reconnect.
        let is_cut_off = self.gates.iter().any(Record::awaits_login);
        for (index, (watched, record)) in self.hold.gates.iter().zip(&self.gates).enumerate() {
            let failed = match watched.purpose {
                // The hold may outlast this deadline, while it waits for another gate.
                HoldPurpose::Must { deadline, .. } if record.is_proven => {
                    all &= record.good.is_some();
                    self.is_late(record, deadline, now) && self.is_broken(record, 0, now)
                }
                HoldPurpose::Must { hold, deadline } => {
                    all &= record.has_held(hold);
                    self.is_late(record, deadline, now)
                }
                HoldPurpose::Keep { tolerance } => {
                    all &= record.good.is_some();
                    self.is_broken(record, tolerance, now)
                }
            };
            if failed && (record.is_login || !is_cut_off) {
                return failed_at(index, record);
            }
        }
        if all {
            GateVerdict::Held
        } else {
            GateVerdict::Pending
        }
    }

    /// The first gate that keeps the others waiting, with what was seen.
    pub fn waiting_for(&self) -> Option<(usize, &str)> {
        let gates = self.hold.gates.iter().zip(&self.gates).enumerate();
        gates
            .filter(|(_, (_, record))| record.good.is_none())
            .map(|(index, (_, record))| (index, record.seen.as_str()))
            .next()
    }

    /// Whether a gate that must begin to hold has failed for so long that a newer commit should not
    /// wait for it.
    pub fn is_stalled(&self, now: Timestamp) -> bool {
        let gates = self.hold.gates.iter().zip(&self.gates);
        let spent = seconds(self.started, now);
        gates.into_iter().any(|(watched, record)| {
            let HoldPurpose::Must { deadline, .. } = watched.purpose else {
                return false;
            };
            let broken = record.bad.map_or(0, |since| seconds(since, now));
            broken >= STALLED_SECONDS && spent.saturating_mul(STALLED_SHARE) >= i64::from(deadline)
        })
    }

    fn is_late(&self, record: &Record, deadline: u32, now: Timestamp) -> bool {
        let began = record.good.map_or(now, |(first, _)| first);
        let grace = if record.has_failed {
            0
        } else {
            FIRST_PROBE_SECONDS
        };
        seconds(self.started, began) > i64::from(deadline) + grace
    }

    /// Of a gate that held. A probe that timed out is repeated, however long that takes.
    fn is_broken(&self, record: &Record, tolerance: u32, now: Timestamp) -> bool {
        let outlasts = |since: Option<Timestamp>, limit: u32| {
            since.is_some_and(|since| seconds(since, now) > i64::from(limit))
        };
        let is_overdue = record.failures > 1 && outlasts(record.bad, self.patience.max(tolerance));
        is_overdue || !record.may_be_slow(self.has_timeouts) && outlasts(record.wrong, tolerance)
    }

    /// Lets a gate that held time out for so many seconds.
    pub fn with_patience(self, patience: u32) -> Self {
        Self { patience, ..self }
    }
}

impl Record {
    fn awaits_login(&self) -> bool {
        self.is_login && self.good.is_none()
    }

    fn has_held(&self, hold: u32) -> bool {
        let held = self.good.map(|(first, last)| seconds(first, last));
        held.is_some_and(|held| held >= i64::from(hold))
    }

    fn forget_failures(&mut self) {
        (self.bad, self.wrong, self.failure, self.failures) = (None, None, None, 0);
    }

    fn note_failure(&mut self, failure: GateFailure, now: Timestamp) {
        self.has_failed = true;
        self.good = None;
        self.bad.get_or_insert(now);
        self.failures += 1;
        self.failure = Some(failure);
        self.wrong = (failure != GateFailure::Unanswered).then(|| self.wrong.unwrap_or(now));
    }

    /// Whether a slow node explains the last result. A proxy gives up on a slow backend too.
    fn may_be_slow(&self, has_timeouts: bool) -> bool {
        match self.failure {
            Some(GateFailure::Unanswered) => true,
            Some(GateFailure::BadGateway) => has_timeouts,
            _ => false,
        }
    }
}

fn seconds(from: Timestamp, to: Timestamp) -> i64 {
    to.duration_since(from).as_secs()
}

#[cfg(test)]
mod tests {
    use jiff::SignedDuration;
    use windlass_model::gate::Probe;

    use super::*;
    use crate::plan::fixtures::{gate, node, now};
    use crate::roll::{TurnAction, WatchedGate};

    fn hold(purpose: HoldPurpose) -> Hold {
        let watched = WatchedGate {
            node: node("a"),
            gate: gate("up", "x"),
            purpose,
        };
        Hold {
            node: node("a"),
            act: TurnAction::Gates,
            gates: vec![watched],
            at_least: 0,
        }
    }

    #[test]
    fn a_gate_must_hold_without_a_break() {
        let hold = hold(HoldPurpose::Must {
            hold: 5,
            deadline: 120,
        });
        let at = |seconds: i64| {
            now()
                .saturating_add(SignedDuration::from_secs(seconds))
                .unwrap()
        };
        let result = |ok: bool| ProbeResult {
            ok,
            seen: format!("{ok}"),
        };
        let mut evaluator = GateEvaluator::new(hold, at(0));
        evaluator.note(0, &result(true), at(1), at(1));
        evaluator.note(0, &result(true), at(4), at(4));
        evaluator.note(0, &result(false), at(5), at(5));
        evaluator.note(0, &result(true), at(6), at(6));
        evaluator.note(0, &result(true), at(10), at(10));
        assert_eq!(evaluator.verdict(at(10)), GateVerdict::Pending);
        assert_eq!(
            evaluator.verdict(at(200)),
            GateVerdict::Pending,
            "no result says that it broke"
        );
        evaluator.note(0, &result(true), at(11), at(11));
        assert_eq!(evaluator.verdict(at(11)), GateVerdict::Held);
        evaluator.note(0, &result(false), at(12), at(12));
        assert_eq!(evaluator.verdict(at(120)), GateVerdict::Pending);
        let seen = "false".to_owned();
        assert_eq!(
            evaluator.verdict(at(121)),
            GateVerdict::Failed { index: 0, seen }
        );
    }

    #[test]
    fn while_a_node_is_cut_off_only_its_login_can_fail() {
        let at = |seconds| now() + SignedDuration::from_secs(seconds);
        let result = |ok| ProbeResult {
            ok,
            seen: String::new(),
        };
        let mut both = hold(HoldPurpose::Keep { tolerance: 5 });
        let mut login = hold(HoldPurpose::Must {
            hold: 0,
            deadline: 60,
        });
        login.gates[0].gate.probe = Probe::Login { node: node("b") };
        both.gates.extend(login.gates);
        let mut evaluator = GateEvaluator::new(both, at(0));
        evaluator.note(0, &result(false), at(1), at(1));
        evaluator.note(1, &result(false), at(1), at(1));
        let failed = |evaluator: &GateEvaluator, seconds| match evaluator.verdict(at(seconds)) {
            GateVerdict::Failed { index, .. } => Some(index),
            _ => None,
        };
        assert_eq!(failed(&evaluator, 30), None);
        assert_eq!(failed(&evaluator, 61), Some(1));
        evaluator.note(1, &result(true), at(30), at(30));
        evaluator.note(0, &result(false), at(31), at(31));
        assert_eq!(failed(&evaluator, 36), None);
        assert_eq!(failed(&evaluator, 37), Some(0));
    }

    #[test]
    fn a_slow_first_probe_may_finish() {
        let at = |seconds| now() + SignedDuration::from_secs(seconds);
        let verdict = |ok: Option<bool>, seconds| {
            let purpose = HoldPurpose::Must {
                hold: 0,
                deadline: 5,
            };
            let mut evaluator = GateEvaluator::new(hold(purpose), at(0));
            if let Some(ok) = ok {
                let seen = String::new();
                evaluator.note(0, &ProbeResult { ok, seen }, at(0), at(seconds));
            }
            evaluator.verdict(at(seconds))
        };
        assert_eq!(verdict(None, 20), GateVerdict::Pending);
        assert_eq!(verdict(Some(true), 20), GateVerdict::Held);
        assert!(matches!(
            verdict(Some(false), 20),
            GateVerdict::Failed { .. }
        ));
        assert!(matches!(verdict(None, 51), GateVerdict::Failed { .. }));
    }

    #[test]
    fn a_gate_that_held_may_be_broken_for_a_moment() {
        let hold = hold(HoldPurpose::Keep { tolerance: 5 });
        let at = |seconds: i64| {
            now()
                .saturating_add(SignedDuration::from_secs(seconds))
                .unwrap()
        };
        let result = |ok: bool| ProbeResult {
            ok,
            seen: "x".into(),
        };
        let mut evaluator = GateEvaluator::new(hold, at(0));
        evaluator.note(0, &result(false), at(1), at(1));
        assert_eq!(evaluator.verdict(at(6)), GateVerdict::Pending);
        evaluator.note(0, &result(true), at(6), at(6));
        assert_eq!(evaluator.verdict(at(6)), GateVerdict::Held);
        evaluator.note(0, &result(false), at(7), at(7));
        assert!(matches!(
            evaluator.verdict(at(13)),
            GateVerdict::Failed { index: 0, .. }
        ));
    }

    /// Each result is its second, the gate's index, and what was seen. Returns the second and the
    /// index of the first failure, with a patience of 60 seconds.
    fn first_failure(purpose: HoldPurpose, results: &[(i64, usize, &str)]) -> Option<(i64, usize)> {
        let at = |seconds| now() + SignedDuration::from_secs(seconds);
        let mut both = hold(purpose);
        both.gates
            .extend(hold(HoldPurpose::Keep { tolerance: 5 }).gates);
        let mut evaluator = GateEvaluator::new(both, at(0)).with_patience(60);
        (0..300).find_map(|second| {
            for (_, index, seen) in results.iter().filter(|(time, ..)| *time == second) {
                let (ok, seen) = (*seen == "200", (*seen).to_owned());
                evaluator.note(*index, &ProbeResult { ok, seen }, at(second), at(second));
            }
            match evaluator.verdict(at(second)) {
                GateVerdict::Failed { index, .. } => Some((second, index)),
                _ => None,
            }
        })
    }

    const SLOW: &str = "no answer within 4 s";
    const CRASH: &str = "fatal: shop 2 crashed; cause: web exited with status 1";

    #[test]
    fn a_gate_that_held_may_time_out_for_longer_than_it_may_be_wrong() {
        let check = |case: &str, results: &[(i64, usize, &str)], wanted| {
            let found = first_failure(HoldPurpose::Keep { tolerance: 5 }, results);
            assert_eq!(found, wanted, "{case}");
        };
        check("slow", &[(4, 0, SLOW), (9, 0, SLOW), (50, 0, "200")], None);
        check("a slow repetition", &[(4, 0, SLOW), (99, 0, "200")], None);
        check("silent", &[(4, 0, SLOW), (9, 0, SLOW)], Some((65, 0)));
        check("then wrong", &[(4, 0, SLOW), (20, 0, "500")], Some((26, 0)));
        let reset = [(1, 0, "refused"), (6, 0, SLOW), (30, 0, "200")];
        check("wrong, then slow", &reset, None);
        check("no backend", &[(1, 0, "503"), (2, 0, "503")], Some((7, 0)));
        let behind_proxy = [(1, 0, "503"), (4, 1, SLOW), (30, 0, "200"), (30, 1, "200")];
        check("a slow backend", &behind_proxy, None);
        check("a crash", &[(1, 1, CRASH), (1, 1, "200")], Some((1, 1)));
    }

    #[test]
    fn a_gate_that_has_held_survives_a_timeout_after_its_deadline() {
        let check = |case: &str, results: &[(i64, usize, &str)], wanted| {
            let (hold, deadline) = (0, 20);
            let found = first_failure(HoldPurpose::Must { hold, deadline }, results);
            assert_eq!(found, wanted, "{case}");
        };
        check(
            "slow",
            &[(1, 0, "200"), (30, 0, SLOW), (40, 0, "200")],
            None,
        );
        let silent = [(1, 0, "200"), (30, 0, SLOW), (35, 0, SLOW)];
        check("silent", &silent, Some((91, 0)));
        check("wrong", &[(1, 0, "200"), (30, 0, "500")], Some((30, 0)));
        check("it never held", &[(4, 0, SLOW)], Some((21, 0)));
        check("a crash", &[(1, 0, "200"), (2, 0, CRASH)], Some((2, 0)));
    }

    #[test]
    fn a_gate_stalls_when_it_fails_for_a_good_part_of_its_deadline() {
        let at = |seconds: i64| {
            now()
                .saturating_add(SignedDuration::from_secs(seconds))
                .unwrap()
        };
        let result = |ok: bool| ProbeResult {
            ok,
            seen: "x".into(),
        };
        let must = |deadline| HoldPurpose::Must { hold: 5, deadline };
        let mut evaluator = GateEvaluator::new(hold(must(120)), at(0));
        assert!(!evaluator.is_stalled(at(60)), "nothing was seen yet");
        evaluator.note(0, &result(false), at(1), at(1));
        assert!(!evaluator.is_stalled(at(29)), "a slow start");
        assert!(evaluator.is_stalled(at(30)));
        evaluator.note(0, &result(true), at(31), at(31));
        assert!(!evaluator.is_stalled(at(31)), "it came up");
        evaluator.note(0, &result(false), at(33), at(33));
        assert!(!evaluator.is_stalled(at(37)), "an unlucky probe");
        assert!(evaluator.is_stalled(at(38)), "it went down again");

        let mut short = GateEvaluator::new(hold(must(4)), at(0));
        short.note(0, &result(false), at(0), at(0));
        assert!(!short.is_stalled(at(4)) && short.is_stalled(at(5)));
        // A gate that held before fails by itself, and soon.
        let mut kept = GateEvaluator::new(hold(HoldPurpose::Keep { tolerance: 5 }), at(0));
        kept.note(0, &result(false), at(0), at(0));
        assert!(!kept.is_stalled(at(100)));
    }

    #[test]
    fn silence_counts_from_its_beginning() {
        let at = |seconds: i64| {
            now()
                .saturating_add(SignedDuration::from_secs(seconds))
                .unwrap()
        };
        let result = ProbeResult {
            ok: true,
            seen: "x".into(),
        };
        let must = HoldPurpose::Must {
            hold: 1,
            deadline: 9,
        };
        let mut open = GateEvaluator::new(hold(must), at(0));
        open.note(0, &result, at(0), at(1));
        assert_eq!(
            open.verdict(at(1)),
            GateVerdict::Pending,
            "it may have come up just now"
        );

        let closed = Probe::Closed {
            connect: "127.0.0.1:1".parse().unwrap(),
        };
        let remote = Probe::From {
            node: node("b"),
            probe: Box::new(closed.clone()),
        };
        for probe in [closed, remote] {
            let mut silent = hold(must);
            silent.gates[0].gate.probe = probe;
            let mut silent = GateEvaluator::new(silent, at(0));
            silent.note(0, &result, at(0), at(1));
            assert_eq!(silent.verdict(at(1)), GateVerdict::Held);
        }
    }
}
