//! One look at one component: from what the nodes told to the table, and from its steps to jobs. It
//! needs the nodes alone, which have the texts of their confirmed releases and the note. So it works
//! while the Git server is down, and never runs a text of a request.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};

use super::answer::{Answer, AnswerWord};
use super::job::JobKind;
use super::note::MembersNote;
use super::standing::{MachineStanding, Standing};
use super::stored_note::StoredNote;
use super::table::{Decision, MemberStep, Table, Verb, Wait};
use crate::gate::Gate;
use crate::ids::{ClusterName, ComponentName, Digest, NodeName};
use crate::model::Model;
use crate::observed::{ComponentState, DueMark, NodeObservation, NodeState, Observed, StateReply};
use crate::release::{Members, ReleaseComponent};

/// An old copy of the note must not have a person's word carried out a second time.
const WORD_LASTS: SignedDuration = SignedDuration::from_hours(1);

/// The machines of a repository, as a look needs them.
#[derive(Debug, Clone, Default)]
pub struct Machines {
    /// The cluster's name, and its former one.
    pub cluster: Vec<ClusterName>,
    pub order: Vec<NodeName>,
    pub addresses: BTreeMap<String, NodeName>,
}

impl Machines {
    pub fn from_model(model: &Model) -> Self {
        let former = model.cluster.renamed_from.iter().map(|at| at.value.clone());
        let addresses = model.nodes.iter().flat_map(|(name, node)| {
            let own = node.addresses.values();
            own.map(|address| (address.to_string(), name.clone()))
        });
        Self {
            cluster: former.chain([model.cluster.name.clone()]).collect(),
            order: model.in_order().map(|(name, _)| name.clone()).collect(),
            addresses: addresses.collect(),
        }
    }
}

/// A machine that answered, and whose note can be read.
pub(super) struct Heard<'a> {
    pub(super) state: &'a NodeState,
    /// Of its confirmed release.
    pub(super) held: Option<&'a ReleaseComponent>,
    own: Option<&'a ComponentState>,
    /// The note on its disk.
    pub(super) stored: Option<Vec<u8>>,
    pub(super) holds_data: bool,
}

impl<'a> Heard<'a> {
    pub(super) fn members(&self) -> Option<&'a Members> {
        self.held?.members.as_ref()
    }

    pub(super) fn reply(&self) -> Option<&'a StateReply> {
        self.own?.reply.as_ref()
    }

    fn is_due(&self, due: DueMark) -> bool {
        self.held.is_some() && self.own.is_some_and(|own| own.due.contains(&due))
    }
}

pub struct ComponentLook<'a> {
    pub component: &'a ComponentName,
    machines: &'a Machines,
    pub(super) heard: BTreeMap<&'a NodeName, Heard<'a>>,
    /// Why the others are silent.
    unheard: BTreeMap<&'a NodeName, String>,
    pub(super) stored: StoredNote,
    pub(super) table: Table<NodeName>,
    pub(super) now: Timestamp,
}

impl<'a> ComponentLook<'a> {
    /// The components that some node holds and that need looks, in the order in which they are applied.
    pub fn components(observed: &Observed) -> Vec<&ComponentName> {
        let held = observed.states().filter_map(|state| state.current.as_ref());
        let all = held.flat_map(|release| &release.components);
        let names = all.filter(|own| own.needs_looks()).map(|own| &own.name);
        let mut seen = BTreeSet::new();
        names.filter(|name| seen.insert(*name)).collect()
    }

    /// `wanted`: who has the component in a commit that was just rolled out, and when that was.
    pub fn new(
        component: &'a ComponentName,
        (machines, observed): (&'a Machines, &'a Observed),
        wanted: Option<(&[NodeName], Timestamp)>,
        now: Timestamp,
    ) -> Self {
        let mut look = Self {
            component,
            machines,
            heard: BTreeMap::new(),
            unheard: BTreeMap::new(),
            stored: StoredNote::default(),
            table: Table {
                wanted: Vec::new(),
                answers: BTreeMap::new(),
                note: MembersNote::default(),
            },
            now,
        };
        for (node, seen) in &observed.nodes {
            if let Err(why) = look.hear(node, seen) {
                look.unheard.insert(node, why);
            }
        }
        if let Some((nodes, rolled_out)) = wanted {
            look.stored.want(nodes, rolled_out);
        }
        look.table.wanted = look.stored.wanted().to_vec();
        let answers = observed.nodes.keys();
        look.table.answers = answers.map(|n| (n.clone(), look.answer(n))).collect();
        look.table.note = look.stored.note();
        look.learn();
        look
    }

    fn hear(&mut self, node: &'a NodeName, seen: &'a NodeObservation) -> Result<(), String> {
        let state = match seen {
            NodeObservation::State(state) => state,
            NodeObservation::Unreachable(why) | NodeObservation::Refused(why) => {
                return Err(why.clone());
            }
        };
        let cluster = state.cluster.as_ref();
        if let Some(other) = cluster.filter(|own| !self.machines.cluster.contains(own)) {
            return Err(format!("it belongs to the cluster {other}"));
        }
        let own = state.components.get(self.component);
        let stored = own.and_then(|own| own.note.clone());
        let note = StoredNote::read(stored.as_deref())
            .map_err(|error| format!("its note cannot be read: {error}"))?;
        self.stored.merge(&note);
        let heard = Heard {
            state,
            held: state.component(self.component),
            own,
            stored,
            holds_data: note.holds_data,
        };
        self.heard.insert(node, heard);
        Ok(())
    }

    /// The machine that the system means by a name or an address.
    fn machine(&self, text: &str) -> Option<NodeName> {
        let mut holders = self.heard.iter();
        let holder = holders.find(|(_, own)| own.members().is_some_and(|it| it.address == text));
        let mut noted = self.stored.addresses();
        let noted = noted.find(|(node, address)| *address == text || node.as_str() == text);
        let named = self.machines.order.iter().find(|own| own.as_str() == text);
        let holder = holder.map(|(node, _)| *node).or(named);
        let known = holder.or_else(|| noted.map(|(node, _)| node));
        known.or_else(|| self.machines.addresses.get(text)).cloned()
    }

    fn answer(&self, node: &NodeName) -> Option<Answer<NodeName>> {
        let heard = self.heard.get(node)?;
        if heard.members().is_none() {
            // A wanted one cannot be asked before it had its turn.
            return (!self.table.wanted.contains(node)).then(|| Answer::new(AnswerWord::None));
        }
        let said = heard.reply()?.said.as_ref().ok()?;
        let mut answer = Answer::parse(said, |member| self.machine(member))?;
        if answer.word == AnswerWord::None && heard.holds_data {
            answer.word = AnswerWord::Lost;
        }
        Some(answer)
    }

    fn learn(&mut self) {
        self.table.note = self.table.learned();
        self.stored.update(&self.table.note, self.now);
        for node in self.table.saying(AnswerWord::In) {
            if let Some(heard) = self.heard.get_mut(node)
                && let Some(members) = heard.members()
            {
                heard.holds_data = true;
                self.stored.seen_in(node, &members.address, self.now);
            }
        }
        let waits = self.decide(true).wait.is_some();
        self.stored.set_waiting(waits, self.now);
    }

    fn members(&self) -> Option<&'a Members> {
        self.heard.values().find_map(Heard::members)
    }

    /// For how long answers must stay the same before they count as settled.
    pub fn settle(&self) -> Option<SignedDuration> {
        let seconds = self.members()?.settle;
        Some(SignedDuration::from_secs(seconds.into()))
    }

    pub fn answers(&self) -> &BTreeMap<NodeName, Option<Answer<NodeName>>> {
        &self.table.answers
    }

    pub fn is_in(&self, node: &NodeName) -> bool {
        self.table.saying(AnswerWord::In).any(|own| own == node)
    }

    /// Whether a machine can be reached and gives no answer, as it does between two states.
    pub fn is_changing(&self) -> bool {
        let mut asked = self.heard.iter().filter(|(_, own)| own.members().is_some());
        asked.any(|(node, _)| matches!(self.table.answers.get(*node), Some(None)))
    }

    /// The table's decision, without the steps that must not or cannot be done here.
    pub fn decide(&self, settled: bool) -> Decision<NodeName> {
        let mut decision = self.table.decide(settled);
        if self.table.wanted.is_empty() {
            // No roll with it has ended yet.
            (decision.steps, decision.wait) = (Vec::new(), None);
        }
        let begins = |step: &MemberStep<NodeName>| step.verb == Verb::Bootstrap;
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
        let is_held = |step: &&MemberStep<NodeName>| {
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

    fn is_of_use(&self, step: &MemberStep<NodeName>, settled: bool) -> bool {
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
    ) -> Vec<(NodeName, JobKind)> {
        let decision = self.decide(settled);
        let steps = decision.steps.into_iter().map(|step| {
            let kind = match step.verb {
                Verb::Start if self.elects() => JobKind::Wake,
                verb => JobKind::from(verb),
            };
            (step.node, kind)
        });
        let mut all: Vec<_> = steps.collect();
        let is_whole = decision.wait.is_none() && self.is_whole();
        for node in &self.machines.order {
            let heard = self.heard.get(node);
            let Some((heard, held)) = heard.and_then(|own| Some((own, own.held?))) else {
                continue;
            };
            let is_ready = held.needs.iter().all(|other| is_in(other, node))
                && (held.members.is_none() || self.is_in(node))
                && !heard.state.is_changing();
            if is_ready && heard.is_due(DueMark::Apply) {
                all.extend(is_whole.then(|| (node.clone(), JobKind::Apply)));
            } else if is_ready && heard.is_due(DueMark::Once) {
                all.push((node.clone(), JobKind::Once));
            }
        }
        all
    }

    /// Whether a member may be restarted: all others are in, and no roll is about to restart one.
    fn is_whole(&self) -> bool {
        let counted = self.table.answers.values().flatten();
        let counted = counted.filter_map(|own| own.members.as_ref()).flatten();
        let mut expected = self.table.wanted.iter().chain(counted);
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
        gates.flatten().collect()
    }

    /// The entries of `watch`, without those of members that are not in.
    pub fn watch(&self) -> Vec<(&'a NodeName, &'a Gate)> {
        let asked = self.heard.iter().filter(|(node, own)| {
            (own.members().is_none() || self.is_in(node)) && !own.state.is_changing()
        });
        let held = asked.filter_map(|(node, own)| Some((*node, own.held?)));
        held.flat_map(|(node, held)| held.watch.iter().map(move |gate| (node, gate)))
            .collect()
    }

    /// Notes a person's word, and returns whose data is given up. `None` if the node does not answer,
    /// others serve without it, or a step is under way.
    pub fn choose(&mut self, node: &NodeName) -> Option<Vec<NodeName>> {
        self.heard.get(node)?.members()?;
        let mut note = self.table.chosen(node).filter(|_| !self.is_busy())?;
        let known = self.everybody();
        // One that answers and has nothing to do with it keeps what it may bring along later.
        note.given_up
            .retain(|own| known.contains(own) || !self.heard.contains_key(own));
        let given_up = known.into_iter().filter(|own| note.given_up.contains(own));
        let given_up = given_up.collect();
        self.stored.choose(&note, self.now);
        self.table.note = note;
        Some(given_up)
    }

    /// The notes that differ from what their machines store, each with the digest of that.
    pub fn notes(&self) -> Vec<(NodeName, Option<Digest>, Vec<u8>)> {
        let ours = self.heard.iter().filter(|(_, own)| {
            self.members().is_some() && own.state.cluster.is_some() && !own.state.is_changing()
        });
        let notes = ours.filter_map(|(node, own)| {
            let bytes = self.stored.bytes(own.holds_data);
            let seen = own.stored.as_deref().map(Digest::of);
            (own.stored.as_ref() != Some(&bytes)).then(|| ((*node).clone(), seen, bytes))
        });
        notes.collect()
    }

    pub fn noted(&mut self, node: &NodeName, bytes: Vec<u8>) {
        if let Some(heard) = self.heard.get_mut(node) {
            heard.stored = Some(bytes);
        }
    }

    fn everybody(&self) -> Vec<NodeName> {
        let holders = self.heard.iter().filter(|(_, own)| own.members().is_some());
        let others = self.table.note.took_part.iter();
        let all = self.table.wanted.iter().chain(others);
        let mut seen = BTreeSet::new();
        let all = all.chain(holders.map(|(node, _)| *node));
        all.filter(|node| seen.insert(*node)).cloned().collect()
    }

    fn says(&self, node: &NodeName) -> String {
        let Some(heard) = self.heard.get(node) else {
            let why = self.unheard.get(node);
            return format!("silent: {}", why.map_or("it has no file", String::as_str));
        };
        let answer = self.table.answers.get(node).and_then(Option::as_ref);
        match (heard.reply().map(|own| &own.said), answer) {
            (Some(Ok(said)), Some(own)) if own.word == AnswerWord::Lost => {
                format!("{said}, and had data")
            }
            (Some(Ok(said)), Some(_)) => said.clone(),
            (Some(Ok(said)), None) => format!("silent: `{said}` is no answer"),
            (Some(Err(why)), _) => format!("silent: {why}"),
            (None, _) if heard.state.is_changing() => "silent: it is in its turn".to_owned(),
            (None, _) => "does not have it".to_owned(),
        }
    }

    /// `due`: as `due` gave it. What failed and what is watched, the caller adds.
    pub fn standing(&self, settled: bool, due: &[(NodeName, JobKind)]) -> Standing {
        let decision = self.decide(settled);
        let since = self.stored.waits_since();
        // In the first seconds of every ordinary boot the line to type would be wrong.
        let waited = since.map(|since| self.now.duration_since(since));
        let is_long = waited >= self.settle().map(|settle| settle * 2);
        let machines = self.everybody().into_iter().map(|node| MachineStanding {
            is_in: self.is_in(&node),
            says: self.says(&node),
            node,
        });
        Standing {
            component: self.component.clone(),
            machines: machines.collect(),
            founded: self.stored.founded(),
            choice: decision.choice.filter(|_| is_long && !self.is_busy()),
            wait: decision.wait,
            since,
            next: due.iter().map(|(node, kind)| kind.words(node)).collect(),
            failed: Vec::new(),
            watched: Vec::new(),
        }
    }
}
