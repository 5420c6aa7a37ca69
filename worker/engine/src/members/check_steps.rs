//! Turns a due step into what the nodes record before it, and the commands that carry it out.

use windlass_model::ids::{Digest, NodeName};
use windlass_model::release::{Apply, Command, ReleaseComponent};

use super::check::{Heard, MembershipCheck};
use super::record::MembershipRecord;
use super::shell;
use super::step::{MembershipStep, StepKind};
use crate::observed::DueMark;

impl MembershipCheck<'_> {
    /// Records what must be known before the step, and returns who must have stored that.
    pub fn prepare(&mut self, node: &NodeName, kind: &StepKind) -> Vec<NodeName> {
        let record = self.table.record.clone();
        let mut needed = vec![node.clone()];
        self.table.record = match kind {
            StepKind::Bootstrap => {
                // Of two workers that found it at once, only one can change all their records.
                let wanted = self.table.wanted.iter();
                let wanted = wanted.filter(|own| !record.given_up.contains(*own));
                needed.extend(wanted.chain(&record.took_part).cloned());
                record.before_bootstrap(node)
            }
            StepKind::Join => {
                needed.extend(self.member().cloned());
                if let Some(heard) = self.heard.get_mut(node) {
                    heard.holds_data = false;
                }
                record.before_join(node)
            }
            _ => record,
        };
        self.stored.update(&self.table.record, self.now);
        needed
    }

    /// One that is in and whose data counts; if there is a choice, one that stays.
    fn member(&self) -> Option<&NodeName> {
        let inside = self.table.inside().into_iter();
        let inside = inside.filter(|own| !self.table.record.given_up.contains(*own));
        inside.min_by_key(|own| !self.table.wanted.contains(own))
    }

    /// The step as the node gets it. That of a newcomer that needs an invitation only starts its service.
    pub fn step(&self, node: &NodeName, kind: StepKind) -> Option<MembershipStep> {
        let heard = self.heard.get(node)?;
        let (held, members) = (heard.held?, heard.members());
        let mut step = self.bare(node, kind.clone())?;
        let marks = self.marks_for_dependants(heard, &kind);
        let said = heard.reply().and_then(|own| own.said.clone().ok());
        step.expects = members.map(|own| own.state.to_string()).zip(said);
        match kind {
            StepKind::Bootstrap => {
                let own = members.map(|own| own.bootstrap.clone());
                let own = own.filter(|own| !own.is_empty());
                step.commands = own.unwrap_or_else(|| usual(held));
                step.variables.push(("WINDLASS_GIVEN_UP", self.given_up()));
                self.coming_in(&mut step, heard);
            }
            StepKind::Wake => (step.commands, step.clears) = (usual(held), vec![DueMark::Apply]),
            StepKind::Join if self.invitation(node).is_some() => {
                (step.commands, step.stops) = (usual(held), true);
            }
            StepKind::Join | StepKind::Start => {
                step.commands = usual(held);
                self.coming_in(&mut step, heard);
                // A restart that failed may have left it drained.
                let undrain = held.undrain.iter().filter(|_| kind == StepKind::Start);
                step.commands.extend(undrain.cloned());
            }
            StepKind::Apply => {
                let mut first = commands(held, Apply::is_first);
                first.retain(|_| !self.skips_first(node, heard.state));
                step.commands = [first, held.drain.clone(), usual(held)].concat();
                self.coming_in(&mut step, heard);
                step.commands.extend(held.undrain.iter().cloned());
            }
            StepKind::Once => {
                let last = commands(held, |apply| apply.once && !apply.is_first());
                step.commands = [commands(held, Apply::is_first), last].concat();
                step.clears = vec![DueMark::Once];
            }
            StepKind::Invite(other) => {
                step.commands.extend(members?.invite.clone());
                let address = self.held_address(&other).unwrap_or_default();
                step.variables.extend(about(&other, address));
                step.expects = None;
            }
            StepKind::Forget(other) => {
                step.commands.extend(members?.forget.clone());
                step.variables
                    .extend(about(&other, self.old_address(&other)));
            }
            StepKind::Remove => {
                step.commands.clone_from(&held.remove);
                step.after = Some(self.after(node, self.table.record.clone().left(node), false));
            }
        }
        step.commands.splice(..0, marks);
        Some(step)
    }

    /// For `members.reapply`. The marks are written before the step, so that no crash loses them.
    /// They take effect only once the node is in.
    fn marks_for_dependants(&self, heard: &Heard<'_>, kind: &StepKind) -> Vec<Command> {
        let members = heard.members();
        let reapplies = members.is_some_and(|members| members.state.directives.reapply);
        if !reapplies || !matches!(kind, StepKind::Bootstrap | StepKind::Join) {
            return Vec::new();
        }
        let release = heard.state.current.iter();
        let mut marks = Vec::new();
        for dependant in release.flat_map(|release| &release.components) {
            if dependant.needs.contains(self.component) {
                let name = &dependant.name;
                let mark = |due| shell::later(name, due, format!("have {name} applied again"));
                let mut actions = dependant.apply.iter();
                let has_last = actions.any(|apply| apply.once && !apply.is_first());
                marks.push(mark(DueMark::Apply));
                marks.extend(has_last.then(|| mark(DueMark::Once)));
            }
        }
        marks
    }

    /// For a newcomer whose component has `invite` or `join`: the member's step, and its own that
    /// follows. What the first prints is the input of the second.
    pub fn invitation(&self, node: &NodeName) -> Option<(NodeName, MembershipStep)> {
        let heard = self.heard.get(node)?;
        let members = heard.members()?;
        members.invite.as_ref().or(members.join.as_ref())?;
        let mut step = self.bare(node, StepKind::Join)?;
        step.commands.extend(members.join.clone());
        self.coming_in(&mut step, heard);
        Some((self.member()?.clone(), step))
    }

    fn bare(&self, node: &NodeName, kind: StepKind) -> Option<MembershipStep> {
        let heard = self.heard.get(node)?;
        let mut variables = vec![("WINDLASS_STEP", kind.word().to_owned())];
        if self.may_overlap(&kind) {
            // For the agent, whose lock otherwise keeps out another worker's steps.
            variables.push(("WINDLASS_PARALLEL", "yes".to_owned()));
        }
        Some(MembershipStep {
            node: node.clone(),
            component: self.component.clone(),
            release: heard.state.current.as_ref()?.digest,
            record: heard.stored.as_deref().map(Digest::of),
            expects: None,
            variables,
            commands: Vec::new(),
            units: heard.held?.units.clone(),
            stops: false,
            after: None,
            clears: Vec::new(),
            kind,
        })
    }

    fn coming_in(&self, step: &mut MembershipStep, heard: &Heard<'_>) {
        step.clears = vec![DueMark::Apply];
        if let Some(members) = heard.members() {
            step.commands.push(shell::comes_in(self.component, members));
            let record = self.table.record.clone().came_in(&step.node);
            step.after = Some(self.after(&step.node, record, true));
            step.stops = true;
        }
    }

    fn after(
        &self,
        node: &NodeName,
        record: MembershipRecord<NodeName>,
        holds_data: bool,
    ) -> Vec<u8> {
        let mut stored = self.stored.clone();
        stored.update(&record, self.now);
        self.copy_for(node, &stored).bytes(holds_data)
    }

    /// Empty unless a person chose.
    fn given_up(&self) -> String {
        let all = self.table.record.given_up.iter().map(NodeName::as_str);
        let all = all.filter(|_| self.stored.chosen_at().is_some());
        all.collect::<Vec<_>>().join(" ")
    }
}

/// All of `apply`, as on its first day.
fn usual(held: &ReleaseComponent) -> Vec<Command> {
    commands(held, |apply| !apply.alone && !apply.once)
}

fn commands(held: &ReleaseComponent, which: fn(&Apply) -> bool) -> Vec<Command> {
    let chosen = held.apply.iter().filter(|apply| which(apply));
    chosen.map(|apply| apply.command.clone()).collect()
}

fn about(node: &NodeName, address: &str) -> [(&'static str, String); 2] {
    [
        ("WINDLASS_MEMBER", node.to_string()),
        ("WINDLASS_ADDRESS", address.to_owned()),
    ]
}
