//! Turns a step into what the nodes note before it, and the jobs that carry it out.

use windlass_model::ids::{Digest, NodeName};
use windlass_model::release::{Apply, Command, ReleaseComponent};

use super::job::{Job, JobKind};
use super::look::{ComponentLook, Heard};
use super::note::MembersNote;
use super::shell;
use crate::observed::DueMark;

impl ComponentLook<'_> {
    /// Notes what must be known before the step, and returns who must have stored that.
    pub fn prepare(&mut self, node: &NodeName, kind: &JobKind) -> Vec<NodeName> {
        let note = self.table.note.clone();
        let mut needed = vec![node.clone()];
        self.table.note = match kind {
            JobKind::Bootstrap => {
                // Of two workers that found it at once, only one can change all their notes.
                let wanted = self.table.wanted.iter();
                let wanted = wanted.filter(|own| !note.given_up.contains(*own));
                needed.extend(wanted.chain(&note.took_part).cloned());
                note.before_bootstrap(node)
            }
            JobKind::Join => {
                needed.extend(self.member().cloned());
                if let Some(heard) = self.heard.get_mut(node) {
                    heard.holds_data = false;
                }
                note.before_join(node)
            }
            _ => note,
        };
        self.stored.update(&self.table.note, self.now);
        needed
    }

    /// One that is in and whose data counts; if there is a choice, one that stays.
    fn member(&self) -> Option<&NodeName> {
        let inside = self.table.inside().into_iter();
        let inside = inside.filter(|own| !self.table.note.given_up.contains(*own));
        inside.min_by_key(|own| !self.table.wanted.contains(own))
    }

    /// The job of a step. That of a newcomer that needs an invitation only starts its service.
    pub fn job(&self, node: &NodeName, kind: JobKind) -> Option<Job> {
        let heard = self.heard.get(node)?;
        let (held, members) = (heard.held?, heard.members());
        let mut job = self.bare(node, kind.clone())?;
        let marks = self.marks_for_dependants(heard, &kind);
        let said = heard.reply().and_then(|own| own.said.clone().ok());
        job.expects = members.map(|own| own.state.to_string()).zip(said);
        match kind {
            JobKind::Bootstrap => {
                let own = members.map(|own| own.bootstrap.clone());
                let own = own.filter(|own| !own.is_empty());
                job.commands = own.unwrap_or_else(|| usual(held));
                job.variables.push(("WINDLASS_GIVEN_UP", self.given_up()));
                self.coming_in(&mut job, heard);
            }
            JobKind::Wake => (job.commands, job.clears) = (usual(held), vec![DueMark::Apply]),
            JobKind::Join if self.invitation(node).is_some() => {
                (job.commands, job.stops) = (usual(held), true);
            }
            JobKind::Join | JobKind::Start => {
                job.commands = usual(held);
                self.coming_in(&mut job, heard);
                // A restart that failed may have left it drained.
                let undrain = held.undrain.iter().filter(|_| kind == JobKind::Start);
                job.commands.extend(undrain.cloned());
            }
            JobKind::Apply => {
                let mut first = commands(held, Apply::is_first);
                first.retain(|_| !self.skips_first(node, heard.state));
                job.commands = [first, held.drain.clone(), usual(held)].concat();
                self.coming_in(&mut job, heard);
                job.commands.extend(held.undrain.iter().cloned());
            }
            JobKind::Once => {
                let last = commands(held, |apply| apply.once && !apply.is_first());
                job.commands = [commands(held, Apply::is_first), last].concat();
                job.clears = vec![DueMark::Once];
            }
            JobKind::Invite(other) => {
                job.commands.extend(members?.invite.clone());
                let address = self.held_address(&other).unwrap_or_default();
                job.variables.extend(about(&other, address));
                job.expects = None;
            }
            JobKind::Forget(other) => {
                job.commands.extend(members?.forget.clone());
                job.variables
                    .extend(about(&other, self.old_address(&other)));
            }
            JobKind::Remove => {
                job.commands.clone_from(&held.remove);
                job.after = Some(self.after(node, self.table.note.clone().left(node), false));
            }
        }
        job.commands.splice(..0, marks);
        Some(job)
    }

    /// For `members.reapply`. The marks are written before the step, so that no crash loses them.
    /// They take effect only once the node is in.
    fn marks_for_dependants(&self, heard: &Heard<'_>, kind: &JobKind) -> Vec<Command> {
        let members = heard.members();
        let reapplies = members.is_some_and(|members| members.state.directives.reapply);
        if !reapplies || !matches!(kind, JobKind::Bootstrap | JobKind::Join) {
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

    /// For a newcomer whose component has `invite` or `join`: the member's job, and its own that
    /// follows. What the first prints is the input of the second.
    pub fn invitation(&self, node: &NodeName) -> Option<(NodeName, Job)> {
        let heard = self.heard.get(node)?;
        let members = heard.members()?;
        members.invite.as_ref().or(members.join.as_ref())?;
        let mut job = self.bare(node, JobKind::Join)?;
        job.commands.extend(members.join.clone());
        self.coming_in(&mut job, heard);
        Some((self.member()?.clone(), job))
    }

    fn bare(&self, node: &NodeName, kind: JobKind) -> Option<Job> {
        let heard = self.heard.get(node)?;
        let mut variables = vec![("WINDLASS_STEP", kind.word().to_owned())];
        if self.may_overlap(&kind) {
            // For the agent, whose lock otherwise keeps out another worker's steps.
            variables.push(("WINDLASS_PARALLEL", "yes".to_owned()));
        }
        Some(Job {
            node: node.clone(),
            component: self.component.clone(),
            release: heard.state.current.as_ref()?.digest,
            note: heard.stored.as_deref().map(Digest::of),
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

    fn coming_in(&self, job: &mut Job, heard: &Heard<'_>) {
        job.clears = vec![DueMark::Apply];
        if let Some(members) = heard.members() {
            job.commands.push(shell::comes_in(self.component, members));
            let note = self.table.note.clone().came_in(&job.node);
            job.after = Some(self.after(&job.node, note, true));
            job.stops = true;
        }
    }

    fn after(&self, node: &NodeName, note: MembersNote<NodeName>, holds_data: bool) -> Vec<u8> {
        let mut stored = self.stored.clone();
        stored.update(&note, self.now);
        self.copy_for(node, &stored).bytes(holds_data)
    }

    /// Empty unless a person chose.
    fn given_up(&self) -> String {
        let all = self.table.note.given_up.iter().map(NodeName::as_str);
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
