//! What a membership check lets happen: the table's steps that can be done here, and what turns have left.

use jiff::SignedDuration;
use windlass_model::gate::Gate;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::release::{Apply, ReleaseComponent};

use super::answer::AnswerWord;
use super::check::{Heard, MembershipCheck};
use super::step::StepKind;
use super::table::{Decision, Table, TableStep, Verb, Wait};
use crate::observed::{DueMark, NodeState, StateReply};

/// An old copy of the record must not have a person's word carried out a second time.
const WORD_LASTS: SignedDuration = SignedDuration::from_hours(1);

impl<'a> MembershipCheck<'a> {
    /// The table's decision with only those steps that also follow from who is wanted in the keeper's own
    /// commit. That may be behind the record, and the record may be forged.
    fn agreed(&self, settled: bool) -> Decision<NodeName> {
        let mut decision = self.table.decide(settled);
        if self.table.wanted.is_empty() {
            // No roll with it has ended yet.
            (decision.steps, decision.wait) = (Vec::new(), None);
        } else if self.defined.is_empty() {
            decision.steps.clear();
        } else if self.defined != self.table.wanted {
            let as_due =
                |step: &TableStep<NodeName>| (step.node.clone(), StepKind::from(step.verb.clone()));
            let own = self.with_wanted(self.defined.clone()).decide(settled);
            let own: Vec<(NodeName, StepKind)> = own.steps.iter().map(as_due).collect();
            let mut all = decision.steps.iter().map(as_due);
            let is_begun = all.all(|it| it.1 != StepKind::Bootstrap || own.contains(&it));
            let steps = &mut decision.steps;
            steps.retain(|step| is_begun && own.contains(&as_due(step)));
        }
        self.spare_the_chosen(&mut decision, settled);
        decision
    }

    fn with_wanted(&self, wanted: Vec<NodeName>) -> Table<NodeName> {
        Table {
            wanted,
            ..self.table.clone()
        }
    }

    /// A person's word without a witness is not carried out. But it may be true, so the line to type
    /// must not give up the machine that has recorded it.
    fn spare_the_chosen(&self, decision: &mut Decision<NodeName>, settled: bool) {
        let mut all = self.heard.keys().copied();
        let chosen = all.find(|node| !self.witnesses.given_up_by(node, &self.stored).is_empty());
        let Some(chosen) = chosen.filter(|_| decision.choice.is_some()) else {
            return;
        };
        if self.is_in(chosen) {
            let mut wanted = self.table.wanted.clone();
            wanted.sort_by_key(|node| node != chosen);
            let around = self.with_wanted(wanted).decide(settled);
            (decision.wait, decision.choice) = (around.wait, around.choice);
        } else {
            decision.choice = self.table.inside().is_empty().then(|| chosen.clone());
        }
    }

    /// The table's decision, without the steps that must not or cannot be done here.
    pub fn decide(&self, settled: bool) -> Decision<NodeName> {
        let mut decision = self.agreed(settled);
        if self.is_read_only {
            decision.steps.clear();
            decision.choice = None;
            return decision;
        }
        let begins = |step: &TableStep<NodeName>| step.verb == Verb::Bootstrap;
        let first = decision.steps.iter().find(|step| begins(step));
        let first = first.map(|step| step.node.clone());
        let chosen = self.stored.chosen_at();
        if let Some((first, chosen)) = first.clone().zip(chosen) {
            if self.now.duration_since(chosen) > WORD_LASTS {
                decision.steps.clear();
                decision.wait = Some(Wait::Beginner(first.clone()));
                decision.choice = Some(first);
            }
            return decision;
        }
        let is_held = |step: &&TableStep<NodeName>| {
            let starts = !matches!(step.verb, Verb::Forget(_) | Verb::Remove);
            starts && self.reply(&step.node).is_some_and(|own| own.by_hand)
        };
        let held = decision.steps.iter().filter(is_held);
        let held: Vec<NodeName> = held.map(|step| step.node.clone()).collect();
        let is_blocked = first.is_some_and(|first| held.contains(&first));
        decision.steps.retain(|step| {
            !is_blocked && !held.contains(&step.node) && self.is_of_use(step, settled)
        });
        if !held.is_empty() {
            (decision.wait, decision.choice) = (Some(Wait::ByHand(held)), None);
        }
        decision
    }

    fn reply(&self, node: &NodeName) -> Option<&'a StateReply> {
        self.heard.get(node)?.reply()
    }

    fn is_of_use(&self, step: &TableStep<NodeName>, settled: bool) -> bool {
        let Some(members) = self.heard.get(&step.node).and_then(Heard::members) else {
            return false;
        };
        let runs = self.reply(&step.node).is_some_and(|own| own.runs);
        match step.verb {
            Verb::Forget(_) => members.forget.is_some(),
            // What runs may find the others by itself, and among those that elect it is needed.
            Verb::Start if runs => settled && !self.elects(),
            _ => true,
        }
    }

    /// Nobody is in, and nobody is to begin.
    fn elects(&self) -> bool {
        self.table.decide(true).wait == Some(Wait::NoMajority)
    }

    /// What is to be done, in order. `is_in` says whether another component is in on a node.
    pub fn due(
        &self,
        settled: bool,
        is_in: impl Fn(&ComponentName, &NodeName) -> bool,
    ) -> Vec<(NodeName, StepKind)> {
        if self.is_read_only {
            return Vec::new();
        }
        let decision = self.decide(settled);
        let steps = decision.steps.into_iter().map(|step| {
            let kind = match step.verb {
                Verb::Start if self.elects() => StepKind::Wake,
                verb => StepKind::from(verb),
            };
            (step.node, kind)
        });
        let mut all: Vec<_> = steps.collect();
        let is_whole = decision.wait.is_none() && self.is_whole();
        let (mut behind, mut once) = (Vec::new(), Vec::new());
        let mut first_is_due = false;
        for node in &self.machines.order {
            let heard = self.heard.get(node);
            let Some((heard, held)) = heard.and_then(|own| Some((own, own.held?))) else {
                continue;
            };
            let is_ready = held.needs.iter().all(|other| is_in(other, node))
                && (held.members.is_none() || self.is_in(node))
                && !heard.state.is_changing()
                // The step would be blamed for the gates of a node in its turn.
                && heard.state.rolling_task.is_none()
                && !waits_for_earlier(heard.state, held, |other| is_in(other, node));
            if is_ready && heard.is_due(DueMark::Apply) {
                let step = is_whole.then(|| (node.clone(), StepKind::Apply));
                if held.apply.iter().any(Apply::is_first) && self.skips_first(node, heard.state) {
                    behind.extend(step);
                } else {
                    first_is_due = true;
                    all.extend(step);
                }
            } else if is_ready && heard.is_due(DueMark::Once) && !self.is_behind(node, heard.state)
            {
                once.push((node.clone(), StepKind::Once));
            }
        }
        all.extend(behind.into_iter().filter(|_| !first_is_due));
        all.extend(once);
        all
    }

    /// Whether a member may be restarted: all others are in, and no roll is about to restart one.
    fn is_whole(&self) -> bool {
        let counted = self.table.answers.values().flatten();
        let counted = counted.filter_map(|own| own.members.as_ref()).flatten();
        let mut expected = self.table.wanted.iter().chain(&self.defined).chain(counted);
        expected.all(|node| self.is_in(node)) && !self.any_reply(|own| own.awaits_turn)
    }

    fn any_reply(&self, is: impl Fn(&StateReply) -> bool) -> bool {
        self.heard.values().filter_map(Heard::reply).any(is)
    }

    /// Whether a step is under way on some machine. It may be a bootstrap.
    pub fn is_busy(&self) -> bool {
        self.any_reply(|own| own.busy)
    }

    /// Before it begins again by itself: the gates that prove the lines between those with data. Others
    /// could be serving behind a cut one.
    pub fn lines(&self) -> Vec<(&NodeName, &'a Gate)> {
        let out: Vec<&NodeName> = self.table.saying(AnswerWord::Out).collect();
        let asked = out.iter().filter(|_| self.stored.chosen_at().is_none());
        let gates = asked.filter_map(|node| {
            let heard = self.heard.get(*node)?;
            let (after, out) = (&heard.members()?.after, &out);
            let gates = heard.state.current.as_ref()?.gates.iter();
            let between = gates.filter(move |gate| {
                let is_between = gate.needs.iter().all(|other| out.contains(&other));
                after.contains(&gate.component) && !gate.needs.is_empty() && is_between
            });
            Some(between.map(|gate| (*node, gate)))
        });
        let gates = gates.flatten();
        gates
            .filter(|(node, gate)| self.machines.may_probe(node, gate))
            .collect()
    }

    /// The entries of `watch` for the links from this node to the members that are in.
    pub fn links_to_members(&self, node: &NodeName) -> Vec<&'a Gate> {
        let Some(heard) = self.heard.get(node) else {
            return Vec::new();
        };
        let state: &'a NodeState = heard.state;
        state
            .current
            .iter()
            .flat_map(|release| &release.components)
            .filter(|mesh| {
                heard
                    .members()
                    .is_some_and(|it| it.after.contains(&mesh.name))
            })
            .flat_map(|mesh| &mesh.watch)
            .filter(|gate| gate.watch.link && self.machines.may_probe(node, gate))
            .filter(|gate| gate.needs.iter().any(|peer| self.is_in(peer)))
            .collect()
    }
}

/// Deferred actions keep the order that a turn would have given them. An earlier component that
/// still waits for a member holds up nothing: that may be one which this component does not need.
fn waits_for_earlier(
    state: &NodeState,
    held: &ReleaseComponent,
    is_in: impl Fn(&ComponentName) -> bool,
) -> bool {
    let components = state.current.iter().flat_map(|it| &it.components);
    let mut earlier = components.take_while(|other| other.name != held.name);
    held.members.is_none()
        && earlier.any(|other| {
            let marks = state.components.get(&other.name);
            other.members.is_none()
                && other.needs_membership_checks()
                && other.needs.iter().all(&is_in)
                && marks.is_some_and(|marks| marks.due.contains(&DueMark::Apply))
        })
}
