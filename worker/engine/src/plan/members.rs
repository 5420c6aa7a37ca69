//! Fits turns to components with `members`. A turn restarts a member only if that is in, and more than
//! half stay in without it. For one that is not in, a turn only brings the files: who begins or joins,
//! the table decides after the roll. So a release is never taken back because a member was down before.

use std::collections::{BTreeMap, BTreeSet};

use windlass_model::codes::plan as codes;
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Finding;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::reason::SkipReason;
use windlass_model::release::{Command, ReleaseComponent};

use super::input::Input;
use super::{Skipped, Turn};
use crate::members::{Answer, AnswerWord, MembershipRecord, StoredRecord, Witnesses, shell};
use crate::observed::{DueMark, StateReply};

type Turns = BTreeMap<NodeName, Turn>;

/// One component with `members`, as the nodes have it and as the commit wants it.
pub(super) struct System<'a> {
    input: &'a Input<'a>,
    name: &'a ComponentName,
    /// In the cluster's order.
    wanted: Vec<&'a NodeName>,
    inside: BTreeSet<&'a NodeName>,
    record: MembershipRecord<NodeName>,
    /// Who was wanted when a roll ended last.
    recorded: Vec<NodeName>,
}

pub(super) fn systems<'a>(input: &'a Input<'a>) -> Vec<System<'a>> {
    let held = input.observed.states();
    let held = held.filter_map(|state| state.current.as_ref());
    let new = input.bundle.releases.values().map(|release| &release.meta);
    let all = held.chain(new).flat_map(|release| &release.components);
    let names = all.filter(|own| own.members.is_some()).map(|own| &own.name);
    let names: BTreeSet<&ComponentName> = names.collect();
    let systems = names.into_iter().map(|name| System::new(input, name));
    systems.collect()
}

impl<'a> System<'a> {
    fn new(input: &'a Input<'a>, name: &'a ComponentName) -> Self {
        let mut system = Self {
            input,
            name,
            wanted: Vec::new(),
            inside: BTreeSet::new(),
            record: MembershipRecord::default(),
            recorded: Vec::new(),
        };
        let order = || input.outline.order.iter();
        system.wanted = order().filter(|n| system.target(n).is_some()).collect();
        let stored = system.believed();
        (system.record, system.recorded) = (stored.record(), stored.wanted().to_vec());
        system.inside = order().filter(|node| system.says_in(node)).collect();
        system
    }

    fn believed(&self) -> StoredRecord {
        let (observed, order) = (self.input.observed, &self.input.outline.order);
        let copies = observed.nodes.keys().filter_map(|node| {
            let own = observed.state(node)?.components.get(self.name)?;
            Some((node, StoredRecord::read(Some(own.record.as_ref()?)).ok()?))
        });
        // A commit that ends it names nobody.
        let members = order.iter().filter(|node| match self.wanted.is_empty() {
            true => self.held(node).is_some(),
            false => self.wanted.contains(node),
        });
        let members: Vec<NodeName> = members.cloned().collect();
        let all_answer = members.iter().all(|node| observed.state(node).is_some());
        Witnesses::hear(copies.collect_map(), (&members, all_answer), self.input.now).1
    }

    fn held(&self, node: &NodeName) -> Option<&'a ReleaseComponent> {
        self.input.observed.state(node)?.component(self.name)
    }

    fn target(&self, node: &NodeName) -> Option<&'a ReleaseComponent> {
        let release = self.input.bundle.releases.get(node)?;
        release.meta.component(self.name)
    }

    /// A preview asks no `state`, and goes by the membership record.
    fn says_in(&self, node: &NodeName) -> bool {
        let state = self.input.observed.state(node);
        let own = state.and_then(|state| state.components.get(self.name));
        let is_member = self.held(node).is_some_and(|own| own.members.is_some());
        let Some(reply) = self.reply(node) else {
            let is_recorded = own.is_none() || self.record.members().any(|own| own == node);
            return is_member && is_recorded;
        };
        reply.said.as_deref().is_ok_and(AnswerWord::is_in)
    }

    pub(super) fn name(&self) -> &'a ComponentName {
        self.name
    }

    pub(super) fn is(&self, name: &ComponentName) -> bool {
        self.name == name
    }

    pub(super) fn is_in(&self, node: &NodeName) -> bool {
        self.inside.contains(node)
    }

    /// Whether the component and what it needs are in on the node, as far as they have members.
    pub(super) fn are_in(systems: &[Self], node: &NodeName, component: &ReleaseComponent) -> bool {
        let mut names = component.needs.iter().chain([&component.name]);
        !names.any(|name| systems.iter().any(|it| it.is(name) && !it.is_in(node)))
    }

    fn members(&self) -> BTreeSet<&NodeName> {
        // Where the system does not tell whom it counts, nothing ever takes a dead one off the record.
        let lists = self.inside.iter().any(|node| {
            let said = self.reply(node).and_then(|own| own.said.as_deref().ok());
            said.is_some_and(|said| said.contains(" members="))
        });
        let counts =
            |node: &&NodeName| lists || self.wanted.contains(node) || self.held(node).is_some();
        let inside = self.inside.iter().copied();
        inside.chain(self.record.members().filter(counts)).collect()
    }

    fn reply(&self, node: &NodeName) -> Option<&'a StateReply> {
        let state = self.input.observed.state(node)?;
        state.components.get(self.name)?.reply.as_ref()
    }

    /// Those that take part and are to have it no more. The last one leaves as from any component.
    fn leavers(&self) -> Vec<&NodeName> {
        let mut leavers = self.members();
        leavers.retain(|node| self.held(node).is_some() && !self.wanted.contains(node));
        let is_ended = self.wanted.is_empty() && self.inside.len() < 2;
        leavers.into_iter().filter(|_| !is_ended).collect()
    }

    pub(super) fn findings(&self) -> Option<Finding> {
        let mut nodes = self.input.outline.order.iter();
        let renaming = nodes.find_map(|node| self.renaming(node));
        renaming
            .or_else(|| self.refusal())
            .or_else(|| self.removal())
    }

    /// Refuses to rename a member that the service lists by name, and not by address: its former
    /// name would count as an absent member for ever.
    fn renaming(&self, node: &NodeName) -> Option<Finding> {
        let former = &self.input.observed.state(node)?.current.as_ref()?.node;
        let order = &self.input.outline.order;
        if order.contains(former) || self.held(node).is_none() {
            return None;
        }
        let listed = |other: &NodeName| {
            let said = self.reply(other)?.said.as_deref().ok()?;
            Answer::parse(said, |member| Some(member.to_owned()))?.members
        };
        let mut lists = order.iter().filter_map(listed);
        lists.any(|list| list.contains(former.as_str())).then(|| {
            let name = self.name;
            let message =
                format!("{former} cannot be renamed to {node} while it is a member of {name}");
            let hint = format!(
                "restore the name {former}. To rename it, first move {name} to other nodes"
            );
            let finding = Finding::error(codes::FOREIGN, message).on(node);
            finding.in_component(name).hint(hint)
        })
    }

    /// Says which members the commit removes: that happens after the roll, in no node's turn.
    fn removal(&self) -> Option<Finding> {
        let mut leaving = self.members();
        let before = leaving.len();
        leaving.retain(|node| self.held(node).is_some() && !self.wanted.contains(node));
        if leaving.is_empty() {
            return None;
        }
        let after = self.wanted.len();
        let members = if before == 1 {
            "member becomes"
        } else {
            "members become"
        };
        let message = format!(
            "removes {} from {}: {before} {members} {after}",
            names(leaving.into_iter().collect()),
            self.name
        );
        let risk = match after {
            1 | 2 => "with fewer than three members or witnesses, one crash stops the service. ",
            _ => "",
        };
        let hint = format!(
            "{risk}The service is stopped on a removed node; if that is not intended, check its `roles`"
        );
        let finding = Finding::warning(codes::MEMBER_REMOVED, message);
        Some(finding.in_component(self.name).hint(hint))
    }

    /// Refuses a commit that would leave too few of those that serve now.
    fn refusal(&self) -> Option<Finding> {
        let leaving = self.leavers().into_iter().filter(|node| self.is_in(node));
        let leaving: Vec<&NodeName> = leaving.collect();
        let staying = self.inside.len() - leaving.len();
        let all_in = self.wanted.iter().all(|node| self.is_in(node));
        if leaving.is_empty() || staying > leaving.len() || (staying > 0 && all_in) {
            return None;
        }
        let message = format!(
            "{} would lose {}, and {staying} of its active members would remain",
            self.name,
            names(leaving)
        );
        let hint = match self.wanted.is_empty() {
            true => "to shut it down, first remove all members but one",
            false => "first add the new members, and remove the old ones in a later commit",
        };
        let finding = Finding::error(codes::MEMBERS_LEAVE, message);
        Some(finding.in_component(self.name).hint(hint))
    }

    /// The nodes whose turns must wait, with the reason.
    pub(super) fn held_back(&self, turns: &Turns) -> Vec<Skipped> {
        let (name, leavers, members) = (self.name, self.leavers(), self.members());
        let absent = members.iter().copied().filter(|node| !self.is_in(node));
        let absent: Vec<&NodeName> = absent.collect();
        let mut all = self.wanted.iter().chain(&leavers);
        // Before the others' firewalls and meshes drop it, while it still counts. Only once: their turns may
        // bring a corrected `forget`.
        let is_news = leavers.iter().any(|node| self.recorded.contains(node));
        let leaves_now = is_news && all.all(|node| self.is_in(node));
        // Any node can claim to be in.
        let is_known = |node: &&&NodeName| {
            self.wanted.contains(node) || self.record.took_part.contains(**node)
        };
        let inside = self.inside.iter().filter(is_known).count();
        let stays_whole = absent.is_empty() || inside > absent.len() + 2;
        let held = turns.iter().filter_map(|(node, turn)| {
            let why = if leavers.contains(&node) {
                format!("until it is removed from {name}, which happens once the other members are healthy")
            } else if leaves_now && self.is_in(node) {
                format!("until {} has left {name}", names(leavers.clone()))
            } else if self.restarts(turn) && !stays_whole {
                let (left, all) = (inside.saturating_sub(1), inside + absent.len());
                let absent = names(absent.clone());
                format!(
                    "for {absent}: a restart here would leave {left} of {all} members of {name}"
                )
            } else if self.only_dependants_change(turn) {
                format!("until {name} is up there")
            } else {
                return None;
            };
            let (node, why) = (node.clone(), SkipReason::WaitsForMembers(&why).to_string());
            Some(Skipped { node, why })
        });
        held.collect()
    }

    /// Whether the turn only runs components that need this member, which is not in. Any other
    /// change may be the member's repair, so such a turn goes ahead and defers these components.
    fn only_dependants_change(&self, turn: &Turn) -> bool {
        let state = self.input.observed.state(&turn.node);
        let is_dependant = |name: &ComponentName| {
            let held = state.and_then(|state| state.component(name));
            let is_pending = state
                .and_then(|state| state.components.get(name))
                .is_some_and(|component| component.due.contains(&DueMark::Apply));
            !is_pending
                && held.is_some_and(|it| it.members.is_none() && it.needs.contains(self.name))
        };
        !self.is_in(&turn.node)
            && self.target(&turn.node).is_some()
            && !turn.forward.is_empty()
            && turn
                .forward
                .iter()
                .all(|step| is_dependant(&step.component))
            && turn
                .changes
                .iter()
                .all(|file| is_dependant(&file.component))
    }

    /// Actions that are `alone` are taken to leave a member running.
    fn restarts(&self, turn: &Turn) -> bool {
        let apply = self.target(&turn.node).into_iter();
        let mut usual = apply.flat_map(|own| &own.apply).filter(|own| !own.alone);
        self.is_in(&turn.node) && usual.any(|own| turn.forward.contains(&own.command))
    }

    /// The nodes that must not have their turns side by side.
    pub(super) fn restarted(&self, turns: &Turns) -> BTreeSet<NodeName> {
        let restarted = turns.values().filter(|turn| self.restarts(turn));
        restarted.map(|turn| turn.node.clone()).collect()
    }

    /// `earlier`: the nodes that hold the new release while this one goes forward, or back.
    pub(super) fn fit(&self, turn: &mut Turn, earlier: &[NodeName]) {
        let node = turn.node.clone();
        let Some(target) = self.target(&node) else {
            // Going back must not start what the table has stopped.
            turn.backward.retain(|own| !self.is(&own.component));
            return;
        };
        let Some(members) = &target.members else {
            return;
        };
        turn.gates.retain(|gate| {
            // The node that probes a gate need not be a member.
            let origin = gate.probe.origin();
            let is_ready = |other: &NodeName| self.is_in(other) || origin == Some(other);
            !self.is(&gate.component) || gate.needs.iter().all(is_ready)
        });
        if !self.is_in(&node) {
            return defer(
                turn,
                self.name,
                self.held(&node).is_none(),
                self.later(&node),
            );
        }
        if !self.restarts(turn) {
            return undrained(turn, self.name);
        }
        let mut comes_in = shell::comes_in(self.name, members);
        if self.members().len() < 3 {
            comes_in.label += " (with fewer than three members it may be unavailable meanwhile)";
        }
        insert_last(&mut turn.forward, comes_in);
        if let Some(before) = self.held(&node).and_then(|own| own.members.as_ref()) {
            insert_last(&mut turn.backward, shell::comes_in(self.name, before));
        }
        let others = self.inside.iter().filter(|other| ***other != node);
        turn.company.extend(others.filter_map(|other| {
            let own = match earlier.contains(other) {
                true => self.target(other),
                false => self.held(other),
            };
            let gate = shell::is_in(self.name, own?.members.as_ref()?, other);
            Some(((*other).clone(), gate))
        }));
    }

    /// What follows the roll on a node that is not in.
    fn later(&self, node: &NodeName) -> String {
        let (name, members) = (self.name, self.members());
        let what = match self.wanted.first() {
            _ if members.contains(node) => format!("{name} is restarted when that is safe"),
            Some(first) if members.is_empty() && *first == node => {
                format!("{name} is bootstrapped here, if no machine has it")
            }
            _ => format!("it joins {name}"),
        };
        format!("after the last turn: {what}")
    }
}

/// Replaces a component's commands and gates in a turn by a mark that a later membership check finds.
pub(super) fn defer(turn: &mut Turn, name: &ComponentName, is_new: bool, label: String) {
    let mark = shell::later(name, DueMark::Apply, label);
    let replace = |commands: &mut Vec<Command>, is_due: bool| {
        let count = commands.len();
        commands.retain(|own| own.component != *name);
        if is_due || commands.len() < count {
            commands.push(mark.clone());
        }
    };
    replace(&mut turn.forward, is_new);
    if !is_new {
        replace(&mut turn.backward, false);
    }
    turn.gates.retain(|gate| gate.component != *name);
    undrained(turn, name);
}

fn undrained(turn: &mut Turn, name: &ComponentName) {
    let stays = |it: &Command| it.component != *name || it.run.directives.always;
    turn.drain.retain(stays);
    turn.undrain.retain(stays);
}

/// After the last command of its component, so that those of later components find it in.
fn insert_last(commands: &mut Vec<Command>, command: Command) {
    let mut own = commands.iter();
    let last = own.rposition(|own| own.component == command.component);
    commands.insert(last.map_or(commands.len(), |last| last + 1), command);
}

fn names(nodes: Vec<&NodeName>) -> String {
    let names: Vec<&str> = nodes.into_iter().map(NodeName::as_str).collect();
    names.join(" and ")
}
