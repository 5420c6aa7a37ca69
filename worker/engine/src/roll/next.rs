//! Decides the next steps of a roll. All its policy is here: the order of a turn, when a node may
//! begin, what a failure means for the other nodes. Each node gets at most one step. A step that is
//! under way is returned again, so that it is repeated after a crash.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use windlass_model::gate::{Gate, Probe};
use windlass_model::ids::NodeName;
use windlass_model::model::OnFailure;
use windlass_model::reason::RollbackReason;
use windlass_model::release::ApplicationRoll;

use super::event::{RollEvent, TurnAction};
use super::state::{NodeRoll, RollState, TurnPhase};
use super::step::{Hold, HoldPurpose, RollStep, WatchedGate, extend_seconds, turn_deadline};
use crate::plan::{Plan, Turn};

/// For how long a gate of a confirmed node may fail during the other nodes' turns. A service that
/// restarts now and then must not undo the roll; one that stays down must.
const TOLERANCE_SECONDS: u32 = 5;
/// Between two questions to a node that does not answer.
const ASK_EVERY: SignedDuration = SignedDuration::from_secs(2);
/// An action that watches its own progress has a timeout of days. A dead node must not hold up the
/// roll for that long.
const SILENT_ACTION_SECONDS: u32 = 40 * 60;

pub fn next(plan: &Plan, state: &RollState, now: Timestamp) -> Vec<RollStep> {
    if state.fenced.is_some() {
        return finish(plan, state);
    }
    if state.is_going_back() {
        return going_back(plan, state, now);
    }
    if state.gives_way(plan) {
        return giving_way(plan, state, now);
    }
    let staging: Vec<RollStep> = state
        .nodes
        .iter()
        .filter_map(|(name, node)| staging(state, name, node))
        .collect();
    let precheck = || state.precheck(plan).map(RollStep::Precheck);
    if !staging.is_empty() {
        return staging.into_iter().chain(precheck()).collect();
    }
    let wave = state.wave(plan).and_then(|wave| plan.waves.get(wave));
    let Some(wave) = wave.filter(|_| state.refused.is_empty()) else {
        return finish(plan, state);
    };
    if seconds_left(plan, state, now) == 0 {
        return vec![RollStep::Record(RollEvent::Overdue)];
    }
    if let Some(precheck) = precheck() {
        return vec![precheck];
    }
    let steps = wave.iter().filter_map(|name| turn(plan, state, name, now));
    steps.collect()
}

/// The roll stops for a newer commit. A node in the middle of its turn finishes it, so that the
/// next roll finds every node at rest. No other node is begun, not even if this turn is redelivered
/// after the outcome was reported; so a node that may be drained goes back.
fn giving_way(plan: &Plan, state: &RollState, now: Timestamp) -> Vec<RollStep> {
    let nodes = state.nodes.iter();
    let middle: Vec<RollStep> = nodes
        .filter(|(_, node)| node.is_under_way())
        .filter_map(|(name, node)| {
            if node.is_perhaps_drained() {
                let turn = plan.turns.get(name)?;
                return Some(step(plan, state, turn, TurnAction::Rollback, now));
            }
            turn(plan, state, name, now)
        })
        .collect();
    if middle.is_empty() {
        return finish(plan, state);
    }
    if seconds_left(plan, state, now) == 0 {
        return vec![RollStep::Record(RollEvent::Overdue)];
    }
    middle
}

fn finish(plan: &Plan, state: &RollState) -> Vec<RollStep> {
    vec![RollStep::Finish(super::outcome::outcome(plan, state))]
}

fn seconds_left(plan: &Plan, state: &RollState, now: Timestamp) -> u32 {
    let spent = now.duration_since(state.progress_at).as_secs().max(0);
    let spent = u32::try_from(spent).unwrap_or(u32::MAX);
    plan.timing.progress_deadline.saturating_sub(spent)
}

/// Every node is staged, even if another one was refused, so that all findings are reported at
/// once.
fn staging(state: &RollState, name: &NodeName, node: &NodeRoll) -> Option<RollStep> {
    let refused = state.refused.iter().any(|f| f.node.as_ref() == Some(name));
    let name = name.clone();
    match node.phase {
        _ if refused => None,
        TurnPhase::Fresh => Some(RollStep::Stage { node: name }),
        TurnPhase::Staged => Some(RollStep::Check { node: name }),
        _ => None,
    }
}

/// The next act of a turn that goes well.
pub(super) fn forward(turn: &Turn, node: &NodeRoll) -> Option<TurnAction> {
    let act = match node.phase {
        TurnPhase::Fresh => TurnAction::Stage,
        TurnPhase::Staged => TurnAction::Check,
        TurnPhase::Ready if !turn.company.is_empty() => TurnAction::Before,
        TurnPhase::Ready if turn.gates.iter().any(|gate| gate.before) => TurnAction::Before,
        TurnPhase::Ready | TurnPhase::Admitted if !turn.drain.is_empty() => TurnAction::Drain,
        TurnPhase::Ready | TurnPhase::Admitted | TurnPhase::Drained => TurnAction::Activate,
        TurnPhase::Active => TurnAction::Extend,
        TurnPhase::Reached => TurnAction::Gates,
        TurnPhase::Healthy if !turn.undrain.is_empty() => TurnAction::Undrain,
        TurnPhase::Healthy | TurnPhase::InRotation => TurnAction::Soak,
        TurnPhase::Soaked => TurnAction::Confirm,
        TurnPhase::Confirmed | TurnPhase::Back | TurnPhase::Stuck => return None,
    };
    Some(act)
}

fn turn(plan: &Plan, state: &RollState, name: &NodeName, now: Timestamp) -> Option<RollStep> {
    let (turn, node) = (plan.turns.get(name)?, state.nodes.get(name)?);
    if let Some(step) = in_doubt(plan, turn, name, node, now) {
        return Some(step);
    }
    let act = forward(turn, node)?;
    Some(step(plan, state, turn, act, now))
}

fn step(plan: &Plan, state: &RollState, turn: &Turn, act: TurnAction, now: Timestamp) -> RollStep {
    let node = turn.node.clone();
    match act {
        TurnAction::Stage => RollStep::Stage { node },
        TurnAction::Check => RollStep::Check { node },
        TurnAction::Drain => RollStep::Drain { node },
        TurnAction::Activate => RollStep::Activate {
            node,
            seconds: plan.timing.reconnect_deadline,
        },
        TurnAction::Extend => RollStep::Extend {
            node,
            seconds: extend_seconds(turn, &plan.timing),
        },
        TurnAction::Undrain => RollStep::Undrain { node },
        TurnAction::Confirm => RollStep::Confirm { node },
        TurnAction::Rollback => RollStep::Rollback {
            reason: reason(state),
            waits: company(plan, state, turn),
            node,
        },
        TurnAction::Before | TurnAction::Gates | TurnAction::Soak => {
            RollStep::Hold(hold(plan, state, turn, act, now))
        }
    }
}

/// A node in the middle of its turn is out already. A confirmed one serves, and must not be the second
/// member that is out.
fn company(plan: &Plan, state: &RollState, turn: &Turn) -> Option<Hold> {
    let purpose = HoldPurpose::Must {
        hold: 0,
        deadline: plan.timing.healthy_deadline,
    };
    let gates = turn.company.iter().map(|(node, gate)| WatchedGate {
        node: node.clone(),
        gate: gate.clone(),
        purpose,
    });
    let serves = state.place(&turn.node) == TurnPhase::Confirmed;
    (serves && !turn.company.is_empty()).then(|| Hold {
        node: turn.node.clone(),
        act: TurnAction::Before,
        gates: gates.collect(),
        at_least: 0,
    })
}

fn reason(state: &RollState) -> String {
    match &state.failure {
        Some(failure) => failure.rollback_reason(),
        None => RollbackReason::Cancelled("a newer commit is rolled instead").to_string(),
    }
}

fn in_doubt(
    plan: &Plan,
    turn: &Turn,
    name: &NodeName,
    node: &NodeRoll,
    now: Timestamp,
) -> Option<RollStep> {
    let doubt = node.doubt.as_ref().filter(|doubt| doubt.open)?;
    let reached = node.phase >= TurnPhase::Reached;
    let has_passed =
        |since: Timestamp, seconds: u32| now.duration_since(since).as_secs() >= i64::from(seconds);
    let deadline = |longest| turn_deadline(turn, &plan.timing, reached, longest);
    let is_overdue = if doubt.is_last_try {
        has_passed(doubt.since, plan.timing.reconnect_deadline)
    } else {
        let last_heard = doubt.busy_at.unwrap_or(doubt.since);
        let silence = match plan.application_roll {
            // No action of an application interrupts the network, and other releases wait.
            Some(_) => turn_deadline(turn, &plan.timing, true, 0),
            None => deadline(SILENT_ACTION_SECONDS),
        };
        has_passed(last_heard, silence) || has_passed(doubt.since, deadline(u32::MAX))
    };
    if is_overdue {
        let node = name.clone();
        return Some(RollStep::Record(RollEvent::GivenUp { node }));
    }
    let not_before = match doubt.queried {
        Some(asked) => asked.saturating_add(ASK_EVERY).unwrap_or(asked),
        None => doubt.since,
    };
    Some(RollStep::Ask {
        node: name.clone(),
        not_before,
    })
}

/// Whether this node must be rolled back.
pub(super) fn must_go_back(plan: &Plan, state: &RollState, name: &NodeName) -> bool {
    let Some(node) = state.nodes.get(name) else {
        return false;
    };
    let affected = node.touched && !node.is_over();
    affected && !state.keeps_release(plan, name)
}

impl RollState {
    /// Whether the node keeps its new release if the roll fails now. An edge does not while the
    /// node that its sites depend on lacks its own.
    pub fn keeps_release(&self, plan: &Plan, name: &NodeName) -> bool {
        let is_confirmed = |node: &NodeName| self.place(node) == TurnPhase::Confirmed;
        let is_judged = |turn: &Turn| turn.awaited(plan).all(is_confirmed);
        plan.on_failure == OnFailure::Stop
            && is_confirmed(name)
            && !self.condemned.contains(name)
            && plan.turns.get(name).is_none_or(is_judged)
    }

    pub fn began(&self) -> Timestamp {
        self.began
    }

    /// From when on a crash counts against the release that the roll brings. `None` if the roll
    /// restarts a clustered service, whose clients may then exit through no fault of their own.
    pub fn crashes_count_from(&self, plan: &Plan) -> Option<Timestamp> {
        let restarts_members = plan.turns.values().any(|turn| !turn.company.is_empty());
        (!restarts_members).then_some(self.began)
    }
}

/// First the nodes in the middle of their turn, then the confirmed ones, the last one first and one
/// at a time, so that no two are out of rotation that were not already.
fn going_back(plan: &Plan, state: &RollState, now: Timestamp) -> Vec<RollStep> {
    let middle: Vec<RollStep> = state
        .nodes
        .iter()
        .filter(|(_, node)| node.phase != TurnPhase::Confirmed)
        .filter_map(|(name, _)| back(plan, state, name, now))
        .collect();
    if !middle.is_empty() {
        return middle;
    }
    let done = state.confirmed.iter().rev();
    match done.filter_map(|name| back(plan, state, name, now)).next() {
        Some(step) => vec![step],
        None => finish(plan, state),
    }
}

fn back(plan: &Plan, state: &RollState, name: &NodeName, now: Timestamp) -> Option<RollStep> {
    let (turn, node) = (plan.turns.get(name)?, state.nodes.get(name)?);
    if node.is_over() {
        return None;
    }
    if let Some(step) = in_doubt(plan, turn, name, node, now) {
        return Some(step);
    }
    // What was begun on the node must end before it can be undone.
    let begun = node
        .begun
        .filter(|act| !act.is_read_only() && !act.is_staging());
    if let Some(act) = begun {
        return Some(step(plan, state, turn, act, now));
    }
    if !must_go_back(plan, state, name) {
        return None;
    }
    Some(step(plan, state, turn, TurnAction::Rollback, now))
}

/// The nodes that hold their new release.
fn ready<'a>(plan: &'a Plan, state: &'a RollState) -> BTreeSet<&'a NodeName> {
    let reached =
        |name: &NodeName| (TurnPhase::Reached..=TurnPhase::Confirmed).contains(&state.place(name));
    state
        .nodes
        .keys()
        .filter(|name| reached(name))
        .chain(plan.unchanged.keys())
        .collect()
}

/// The gates that count in this step: the node's own; those of confirmed nodes; those of unchanged
/// nodes that watch the whole cluster or a site. A gate that needs other nodes counts once those have been
/// changed, and one that failed before the roll counts once it has held.
fn hold(plan: &Plan, state: &RollState, turn: &Turn, act: TurnAction, now: Timestamp) -> Hold {
    let (timing, left) = (&plan.timing, seconds_left(plan, state, now));
    let ready = ready(plan, state);
    let counts = |gate: &Gate| gate.needs.iter().all(|node| ready.contains(node));
    let postponed = &plan.postponed_soaks;
    let soaks = act == TurnAction::Soak && !postponed.nodes.contains(&turn.node);
    let at_least = if soaks { timing.min_healthy_time } else { 0 };
    let application = plan.application_roll.as_ref();
    let is_bystander = |gate: &Gate| application.is_some_and(|it| it.is_bystander(gate));
    let must = |gate: &Gate| {
        let (hold, deadline) = match act {
            // Its two probes take about the remaining second.
            TurnAction::Soak if is_bystander(gate) => {
                (at_least.saturating_sub(1), timing.healthy_deadline)
            }
            TurnAction::Soak => (at_least, timing.healthy_deadline),
            _ => (gate.hold, gate.deadline.unwrap_or(timing.healthy_deadline)),
        };
        HoldPurpose::Must {
            hold,
            deadline: deadline.min(left),
        }
    };
    let own = turn
        .gates
        .iter()
        .filter(|gate| act != TurnAction::Before || gate.before);
    let company = turn.company.iter().filter(|_| act == TurnAction::Before);
    let own = own.map(|gate| (&turn.node, gate, must(gate)));
    let own = own.chain(company.map(|(node, gate)| (node, gate, must(gate))));
    let is_last_soak = at_least > 0 && postponed.until.contains(&turn.node);
    // Other nodes' commands have passed a moment ago, and a later soak repeats them.
    let skips_commands = act == TurnAction::Soak && !soaks && turn.undrain.is_empty();
    let others = gates_elsewhere(plan, state, turn).filter(|(_, gate)| {
        !(skips_commands && matches!(gate.probe, Probe::Command { .. } | Probe::Instance(_)))
    });
    let others = others.map(|(name, gate)| {
        let purpose = if is_last_soak && postponed.nodes.contains(name) {
            must(gate)
        } else {
            purpose_elsewhere(state, gate, turn, act, must(gate))
        };
        (name, gate, purpose)
    });
    let gates = own.chain(others);
    let gates = gates.filter(|(_, gate, _)| !is_left_out(application, gate, turn, act));
    let gates = gates.filter(|(node, gate, _)| counts(gate) && !state.is_excused(node, gate));
    Hold {
        node: turn.node.clone(),
        act,
        gates: gates
            .map(|(node, gate, purpose)| WatchedGate {
                node: node.clone(),
                gate: gate.clone(),
                purpose,
            })
            .collect(),
        at_least,
    }
}

/// Probes once more the gates of a hold that has passed.
pub fn repeated(mut hold: Hold) -> Hold {
    hold.at_least = 0;
    for watched in &mut hold.gates {
        watched.purpose = HoldPurpose::Keep {
            tolerance: TOLERANCE_SECONDS,
        };
    }
    hold
}

/// Whether the gate is probed in another step of the turn instead.
fn is_left_out(roll: Option<&ApplicationRoll>, gate: &Gate, turn: &Turn, act: TurnAction) -> bool {
    match roll {
        None => is_left_to_soak(gate, turn, act),
        // The way from an edge to an instance has just been proven, and the instance's own node
        // keeps probing it.
        Some(_) if act == TurnAction::Soak => {
            matches!(gate.probe, Probe::Instance(_)) && !gate.needs.is_empty()
        }
        Some(roll) => can_wait(gate, turn, act) && roll.is_bystander(gate),
    }
}

/// A closed port's probe waits for silence, and the soak has to wait anyway.
fn is_left_to_soak(gate: &Gate, turn: &Turn, act: TurnAction) -> bool {
    can_wait(gate, turn, act) && gate.probe.is_closed_port()
}

/// Whether nothing depends on the gate's result before the soak.
fn can_wait(gate: &Gate, turn: &Turn, act: TurnAction) -> bool {
    match act {
        // Only the gates that were written for it show whether this node can be spared.
        TurnAction::Before => !gate.before,
        // The soak comes after the undrain, and ignores a gate's own times.
        TurnAction::Gates => turn.undrain.is_empty() && gate.hold == 0 && gate.deadline.is_none(),
        _ => false,
    }
}

fn gates_elsewhere<'a>(
    plan: &'a Plan,
    state: &'a RollState,
    turn: &'a Turn,
) -> impl Iterator<Item = (&'a NodeName, &'a Gate)> {
    let ready = ready(plan, state);
    // A node of the same wave is not confirmed yet, and its gates may have waited for this one.
    let changed = plan
        .turns
        .iter()
        .filter(move |(name, _)| ready.contains(name) && **name != turn.node);
    let changed = changed.flat_map(move |(name, other)| {
        let is_confirmed = state.place(name) == TurnPhase::Confirmed;
        let gates = other.gates.iter();
        // The turns that could cut a node off have a gate of their own for it.
        gates
            .filter(move |gate| is_confirmed || gate.needs.contains(&turn.node))
            .filter(|gate| !matches!(gate.probe, Probe::Login { .. }))
            .map(move |gate| (name, gate))
    });
    let unchanged = plan.unchanged.iter();
    let unchanged = unchanged.flat_map(|(name, gates)| gates.iter().map(move |gate| (name, gate)));
    changed.chain(unchanged)
}

/// What is asked of another node's gate in this turn. `must`: what would be asked of the turn's own.
fn purpose_elsewhere(
    state: &RollState,
    gate: &Gate,
    turn: &Turn,
    act: TurnAction,
    must: HoldPurpose,
) -> HoldPurpose {
    let is_changing =
        |node| (TurnPhase::Reached..TurnPhase::Confirmed).contains(&state.place(node));
    let crosses_nodes = matches!(
        gate.probe,
        Probe::Http(_) | Probe::From { .. } | Probe::Instance(_)
    );
    let first_probed_in = match is_left_to_soak(gate, turn, TurnAction::Gates) {
        true => TurnAction::Soak,
        false => TurnAction::Gates,
    };
    match must {
        // It could not hold before that node's turn.
        _ if gate.needs.iter().any(is_changing) => must,
        // Any turn may interrupt a site or a route for a while, such as a gateway's or a database's.
        HoldPurpose::Must { deadline, .. }
            if crosses_nodes && !gate.needs.is_empty() && act == first_probed_in =>
        {
            HoldPurpose::Must { hold: 0, deadline }
        }
        _ => HoldPurpose::Keep {
            tolerance: TOLERANCE_SECONDS,
        },
    }
}
