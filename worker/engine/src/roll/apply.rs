//! Applies a roll's events to its state, each one checked. An event that cannot follow is an error;
//! the caller stops there, so a half-changed state does no harm.

use std::collections::BTreeSet;

use jiff::Timestamp;
use windlass_model::gate::Probe;
use windlass_model::ids::NodeName;
use windlass_model::reason::{NotYet, RollbackReason, StuckReason};

use super::blame;
use super::event::{JournalEntry, RollEvent, TurnAction, TurnRecordStatus};
use super::next::{forward, must_go_back};
use super::outage::RollOutage;
use super::state::{Doubt, IllegalEvent, NodeRoll, RollState, TurnPhase};
use crate::outcome::RollFailure;
use crate::plan::Plan;

impl RollState {
    pub fn apply(&mut self, plan: &Plan, entry: &JournalEntry) -> Result<(), IllegalEvent> {
        let event = &entry.event;
        if self.opened == matches!(event, RollEvent::Opened { .. }) {
            return Err(illegal(event, "a roll is opened once, and first"));
        }
        match event {
            RollEvent::Opened { holder, tokens } => {
                self.opened = true;
                self.holder.clone_from(holder);
                self.tokens.clone_from(tokens);
                (self.began, self.progress_at) = (entry.at, entry.at);
            }
            RollEvent::Cancelled => {
                self.cancelled = true;
                if let Some(node) = self.current(plan) {
                    let failure = RollFailure::cancelled(node, "someone stopped the roll");
                    self.failure.get_or_insert(failure);
                }
            }
            RollEvent::Newer { commit } => self.newer(plan, commit),
            RollEvent::Overdue => {
                self.wait_for_lost_nodes(plan);
                let message = "no node became healthy in time";
                self.fail_current(plan, "progress", "progress deadline", message);
            }
            RollEvent::Overgrown => {
                let message = "the roll's history exceeds the queue's message size; roll it with `windlass roll`, or push it in smaller steps";
                self.fail_current(plan, "hand-over", "the message's size", message);
            }
            RollEvent::Prechecked { failing, refused } => {
                if self.precheck(plan).is_none() {
                    return Err(illegal(event, "no gates were due to be probed"));
                }
                self.record_precheck(failing);
                self.refused.extend(refused.clone());
            }
            RollEvent::Resumed => self.resume(entry.at),
            RollEvent::TakenOver {
                holder,
                fence,
                unsure,
            } => {
                if *fence <= self.fence {
                    return Err(illegal(event, "a fence only grows"));
                }
                self.holder.clone_from(holder);
                self.fence = *fence;
                self.taken_over(unsure, entry.at);
            }
            _ => self.of_node(plan, entry)?,
        }
        Ok(())
    }

    fn of_node(&mut self, plan: &Plan, entry: &JournalEntry) -> Result<(), IllegalEvent> {
        let event = &entry.event;
        let known = event.node().filter(|node| self.nodes.contains_key(*node));
        let Some(name) = known.cloned() else {
            return Err(illegal(event, "the node has no turn in this roll"));
        };
        match event {
            RollEvent::Begun { act, .. } => self.record_begun(plan, &name, *act),
            RollEvent::Done { act, uncounted, .. } => self.ended(&name, *act).map(|()| {
                self.uncounted.extend(uncounted.clone());
                self.advanced(plan, &name, *act, entry.at);
            }),
            RollEvent::Failed {
                act,
                what,
                message,
                log,
                culprit,
                ..
            } => self.ended(&name, *act).map(|()| {
                let node = culprit.as_ref().unwrap_or(&name);
                let mut failure = failure_of(node, *act, what, message);
                failure.log.clone_from(log);
                if act.is_read_only() && !failure.waits() {
                    failure.causes = blame::of_gate(plan, &name, *act, &failure);
                } else if *act == TurnAction::Activate && !failure.waits() {
                    failure.causes = blame::of_action(plan, &failure);
                }
                self.failed(&name, *act, failure);
            }),
            RollEvent::Declined { act, message, .. } => self
                .ended(&name, *act)
                .map(|()| self.declined(&name, *act, message, entry.at)),
            RollEvent::Refused { findings, .. } => {
                self.refused.extend(findings.clone());
                self.change(&name, |node| node.begun = None);
                Ok(())
            }
            RollEvent::Lost { act, message, .. } => self
                .ended(&name, *act)
                .map(|()| self.lost(&name, *act, message, entry.at)),
            RollEvent::Learned { fate, .. } => self
                .in_doubt(&name)
                .map(|()| self.learned(plan, &name, fate, entry.at)),
            RollEvent::NoAnswer { message, .. } => self.in_doubt(&name).map(|()| {
                self.record_question(&name, entry.at);
                self.in_vain(&name, message);
            }),
            RollEvent::GivenUp { .. } => self.in_doubt(&name).map(|()| self.given_up(plan, &name)),
            RollEvent::Stuck { message, .. } => {
                self.stuck(&name, message);
                Ok(())
            }
            RollEvent::Fenced { message, .. } => {
                self.fenced = Some(message.clone());
                self.change(&name, |node| node.begun = None);
                Ok(())
            }
            // `apply` handles the events that concern no node.
            _ => Ok(()),
        }
        .map_err(|why| illegal(event, why))
    }

    fn record_begun(
        &mut self,
        plan: &Plan,
        name: &NodeName,
        act: TurnAction,
    ) -> Result<(), &'static str> {
        let (Some(turn), Some(node)) = (plan.turns.get(name), self.nodes.get(name)) else {
            return Err("the node has no turn in this roll");
        };
        let free = node
            .begun
            .is_none_or(|before| before == act || before.is_read_only());
        let due = if self.is_going_back() {
            (act == TurnAction::Rollback && must_go_back(plan, self, name))
                || node.begun == Some(act)
        } else if self.gives_way(plan) && node.is_perhaps_drained() {
            act == TurnAction::Rollback
        } else {
            forward(turn, node) == Some(act) && (node.touched || !self.gives_way(plan))
        };
        if !free {
            return Err("something else was begun on the node");
        }
        if node.is_in_doubt() || !due {
            return Err("it is not the node's next step");
        }
        self.change(name, |node| {
            node.begun = Some(act);
            node.touched |= matches!(act, TurnAction::Drain | TurnAction::Activate);
        });
        Ok(())
    }

    fn ended(&mut self, name: &NodeName, act: TurnAction) -> Result<(), &'static str> {
        match self.nodes.get_mut(name) {
            Some(node) if node.begun == Some(act) => {
                node.begun = None;
                Ok(())
            }
            _ => Err("it was not begun"),
        }
    }

    fn in_doubt(&self, name: &NodeName) -> Result<(), &'static str> {
        match self.nodes.get(name) {
            Some(node) if node.is_in_doubt() => Ok(()),
            _ => Err("the node's state is not in doubt"),
        }
    }

    /// Actions have their own timeouts: a migration or a transfer may outlast the progress deadline.
    fn advanced(&mut self, plan: &Plan, name: &NodeName, act: TurnAction, at: Timestamp) {
        self.record_done(name, act, at);
        if matches!(
            act,
            TurnAction::Drain | TurnAction::Activate | TurnAction::Undrain
        ) {
            self.progress_at = at;
        }
        if act == TurnAction::Rollback {
            self.retry_lost_nodes(plan, name, at);
        }
    }

    /// A node that was given up may have been cut off by a jump node. It is queried again once the
    /// last node whose turn could have done that has rolled back.
    fn retry_lost_nodes(&mut self, plan: &Plan, back: &NodeName, at: Timestamp) {
        let leads_to = |node: &NodeName, lost: &NodeName| {
            let login = Probe::Login { node: lost.clone() };
            let turn = plan.turns.get(node);
            turn.is_some_and(|turn| turn.gates.iter().any(|gate| gate.probe == login))
        };
        let is_due = |lost: &NodeName| {
            let mut to_go = plan.turns.keys().filter(|it| must_go_back(plan, self, it));
            leads_to(back, lost) && !to_go.any(|node| leads_to(node, lost))
        };
        let lost: Vec<(NodeName, TurnPhase)> = (self.nodes.iter())
            .filter_map(|(name, node)| Some((name.clone(), node.lost_in?)))
            .filter(|(name, _)| is_due(name))
            .collect();
        for (name, phase) in lost {
            // It may turn out not to be stuck after all.
            let why = self.nodes.get(&name).and_then(|node| node.stuck.as_ref());
            if let Some(failure) = self.failure.as_mut().filter(|it| Some(&it.message) == why) {
                "contact was lost".clone_into(&mut failure.what);
            }
            self.change(&name, |node| {
                (node.phase, node.stuck, node.lost_in) = (phase, None, None);
                node.doubt = Some(Doubt {
                    is_last_try: true,
                    ..Doubt::new(at, "no answer after its jump node rolled back")
                });
            });
        }
    }

    fn record_done(&mut self, name: &NodeName, act: TurnAction, at: Timestamp) {
        self.change(name, |node| {
            node.doubt = None;
            node.phase = match act {
                TurnAction::Stage => TurnPhase::Staged,
                TurnAction::Check => TurnPhase::Ready,
                TurnAction::Before => TurnPhase::Admitted,
                TurnAction::Drain => TurnPhase::Drained,
                TurnAction::Activate => TurnPhase::Active,
                TurnAction::Extend => TurnPhase::Reached,
                TurnAction::Gates => TurnPhase::Healthy,
                TurnAction::Undrain => TurnPhase::InRotation,
                TurnAction::Soak => TurnPhase::Soaked,
                TurnAction::Confirm => TurnPhase::Confirmed,
                TurnAction::Rollback => TurnPhase::Back,
            };
        });
        if act == TurnAction::Confirm {
            self.confirmed.push(name.clone());
        }
        if matches!(act, TurnAction::Confirm | TurnAction::Check) {
            self.progress_at = at;
        }
    }

    fn failed(&mut self, name: &NodeName, act: TurnAction, failure: RollFailure) {
        if act == TurnAction::Rollback {
            self.stuck(name, &failure.message);
        }
        if failure.node != *name {
            self.condemned.insert(failure.node.clone());
        }
        self.failure.get_or_insert(failure);
    }

    fn declined(&mut self, name: &NodeName, act: TurnAction, message: &str, at: Timestamp) {
        if !matches!(act, TurnAction::Drain | TurnAction::Activate) {
            return self.doubt(name, message, at);
        }
        let failure = RollFailure::declined(name, act.word(), message);
        self.failure.get_or_insert(failure);
    }

    fn lost(&mut self, name: &NodeName, act: TurnAction, message: &str, at: Timestamp) {
        // Until now the node was running its actions, and it goes on without the connection.
        let is_first_loss = self
            .nodes
            .get(name)
            .is_some_and(|node| node.doubt.is_none());
        if act == TurnAction::Activate && is_first_loss {
            self.progress_at = at;
        }
        self.doubt(name, message, at);
        self.in_vain(name, message);
    }

    fn doubt(&mut self, name: &NodeName, message: &str, at: Timestamp) {
        self.change(name, |node| {
            let before = node.doubt.take();
            let since = before.as_ref().map_or(at, |doubt| doubt.since);
            let busy_at = before.as_ref().and_then(|doubt| doubt.busy_at);
            let attempts = before.map_or_else(Vec::new, |doubt| doubt.attempts);
            node.doubt = Some(Doubt {
                busy_at,
                attempts,
                ..Doubt::new(since, message)
            });
        });
    }

    /// Keeps why the node did not answer: the reason for the failure, should it go back by itself.
    fn in_vain(&mut self, name: &NodeName, message: &str) {
        self.change(name, |node| {
            if let Some(doubt) = &mut node.doubt {
                doubt.tried(name, message);
            }
        });
    }

    fn record_question(&mut self, name: &NodeName, at: Timestamp) {
        self.change(name, |node| {
            if let Some(doubt) = &mut node.doubt {
                doubt.queried = Some(at);
            }
        });
    }

    fn learned(&mut self, plan: &Plan, name: &NodeName, fate: &TurnRecordStatus, at: Timestamp) {
        if *fate == TurnRecordStatus::Busy {
            self.progress_at = at;
            return self.change(name, |node| {
                if let Some(doubt) = &mut node.doubt {
                    (doubt.queried, doubt.busy_at) = (Some(at), Some(at));
                }
            });
        }
        self.change(name, |node| {
            if let Some(doubt) = &mut node.doubt {
                doubt.open = false;
            }
        });
        match fate {
            TurnRecordStatus::Untouched => self.untouched(name),
            TurnRecordStatus::Activated => self.change(name, |node| {
                node.phase = node.phase.max(TurnPhase::Active);
            }),
            TurnRecordStatus::Confirmed => {
                if !self.confirmed.contains(name) {
                    self.record_done(name, TurnAction::Confirm, at);
                }
            }
            TurnRecordStatus::WentBack { reason } => {
                self.change(name, |node| node.phase = TurnPhase::Back);
                let cancelled = RollbackReason::is_cancelled(reason);
                if cancelled && self.gives_way(plan) {
                    return;
                }
                // Where the node lost its worker, nothing speaks against the release.
                let failure = if let Some(NotYet(message)) = RollbackReason::not_yet(reason) {
                    RollFailure::waiting(name, message)
                } else if cancelled {
                    RollFailure::cancelled(name, reason)
                } else if spares_application(plan, name, reason) {
                    RollFailure::waiting(name, reason)
                } else {
                    self.locked_out(plan, name, reason)
                };
                self.failure.get_or_insert(failure);
            }
            TurnRecordStatus::Stuck { message } => self.stuck(name, message),
            TurnRecordStatus::Fenced { message } => self.fenced = Some(message.clone()),
            TurnRecordStatus::Busy => {}
        }
    }

    fn locked_out(&self, plan: &Plan, name: &NodeName, reason: &str) -> RollFailure {
        let mut failure = RollFailure::rolled_back_itself(name, reason);
        let doubt = self.nodes.get(name).and_then(|node| node.doubt.as_ref());
        if let Some(doubt) = doubt.filter(|doubt| !doubt.attempts.is_empty()) {
            failure.attempts.clone_from(&doubt.attempts);
            failure.causes = blame::of_turn(plan, name);
        }
        failure
    }

    /// The command was lost before it arrived, so it can be sent again. If the node was active
    /// before and does not know the turn, the roll fails.
    fn untouched(&mut self, name: &NodeName) {
        let forgot = self.place(name) >= TurnPhase::Active;
        if forgot {
            let message = "it no longer knows of this attempt";
            let failure = RollFailure::new(name, "confirm", "the node forgot", message);
            self.failure.get_or_insert(failure);
        }
    }

    /// An application cannot cut a node off, so its release is tried again if the node returns.
    fn wait_for_lost_nodes(&mut self, plan: &Plan) {
        let is_lost = |node: &NodeRoll| {
            let doubt = node.doubt.as_ref();
            doubt.is_some_and(|it| it.open && !it.attempts.is_empty() && !it.is_busy())
        };
        let lost = self.nodes.iter().filter(|(_, node)| is_lost(node));
        let lost: BTreeSet<NodeName> = lost.map(|(name, _)| name.clone()).collect();
        if let Some(first) = lost.first().cloned()
            && plan.application_roll.is_some()
        {
            let message = RollOutage::LostContact(lost).to_string();
            let failure = RollFailure::waiting(&first, &message);
            self.failure.get_or_insert(failure);
        }
    }

    fn given_up(&mut self, plan: &Plan, name: &NodeName) {
        let doubt = self.nodes.get(name).and_then(|node| node.doubt.clone());
        let (why, attempts) =
            doubt.map_or_else(Default::default, |own| (own.message, own.attempts));
        let message = StuckReason::Unreachable(&why).to_string();
        let mut failure = RollFailure::new(name, "rollback", "stuck", &message);
        failure.causes = blame::of_turn(plan, name);
        failure.attempts = attempts;
        // The release may have brought the node down, and a retry would bring down the next one.
        if plan.application_roll.is_some() {
            self.failure.take_if(|earlier| earlier.waits());
        }
        self.failure.get_or_insert(failure);
        self.change(name, |node| node.lost_in = Some(node.phase));
        self.stuck(name, &message);
    }

    fn stuck(&mut self, name: &NodeName, message: &str) {
        self.change(name, |node| {
            node.phase = TurnPhase::Stuck;
            node.begun = None;
            node.doubt = None;
            node.touched = true;
            node.stuck = Some(message.to_owned());
        });
        let failure = RollFailure::new(name, "rollback", "stuck", message);
        self.failure.get_or_insert(failure);
    }

    /// Another process continues the roll, so it must ask about every step that was under way.
    fn resume(&mut self, at: Timestamp) {
        self.progress_at = at;
        for node in self.nodes.values_mut() {
            // Also a node that was confirmed and is going back: its old doubt would count time in
            // which no worker waited.
            let done = node.phase == TurnPhase::Confirmed && !node.is_in_doubt();
            let middle = node.begun.take().is_some() || !done;
            if node.touched && middle && !node.is_over() {
                node.doubt = Some(Doubt::new(at, "the worker was restarted"));
            }
        }
    }

    /// As in `resume`. Another worker may have begun this turn and drained a node that looks
    /// untouched.
    fn taken_over(&mut self, unsure: &BTreeSet<NodeName>, at: Timestamp) {
        self.progress_at = at;
        for (name, node) in &mut self.nodes {
            node.begun = None;
            let confirmed = node.phase == TurnPhase::Confirmed && !node.is_in_doubt();
            let done = node.is_over() || confirmed;
            if !done && (node.touched || unsure.contains(name)) {
                node.touched = true;
                node.doubt = Some(Doubt::new(at, "another worker takes over"));
            }
        }
    }

    /// If the roll stops for the newer commit, a node whose turn has only probed gates does not get
    /// its turn.
    fn newer(&mut self, plan: &Plan, commit: &str) {
        self.newer.get_or_insert_with(|| commit.to_owned());
        if !self.gives_way(plan) {
            return;
        }
        for node in self.nodes.values_mut().filter(|node| !node.touched) {
            // Staging ends by itself, or is stopped with the roll.
            node.begun = node.begun.filter(|act| !act.is_read_only());
            node.phase = node.phase.min(TurnPhase::Ready);
        }
    }

    /// The first node that is not confirmed yet.
    fn current<'p>(&self, plan: &'p Plan) -> Option<&'p NodeName> {
        let wave = plan.waves.get(self.wave(plan)?)?;
        wave.iter()
            .find(|node| self.place(node) != TurnPhase::Confirmed)
    }

    fn fail_current(&mut self, plan: &Plan, step: &str, what: &str, message: &str) {
        if let Some(node) = self.current(plan) {
            let failure = RollFailure::new(node, step, what, message);
            self.failure.get_or_insert(failure);
        }
    }

    fn change(&mut self, name: &NodeName, change: impl FnOnce(&mut NodeRoll)) {
        if let Some(node) = self.nodes.get_mut(name) {
            change(node);
        }
    }
}

/// Whether a node has left an application roll for another reason than a failed action, such as a
/// reboot or a worker that did not return.
fn spares_application(plan: &Plan, name: &NodeName, reason: &str) -> bool {
    let mut actions = plan.turns.get(name).into_iter().flat_map(|it| &it.forward);
    plan.application_roll.is_some()
        && !actions.any(|action| reason.starts_with(&format!("{}:", action.label)))
}

fn failure_of(node: &NodeName, act: TurnAction, what: &str, message: &str) -> RollFailure {
    match what {
        NotYet::STEP => RollFailure::waiting(node, message),
        _ => RollFailure::new(node, act.word(), what, message),
    }
}

fn illegal(event: &RollEvent, why: &'static str) -> IllegalEvent {
    let event = format!("{event:?}").chars().take(200).collect();
    IllegalEvent { event, why }
}
