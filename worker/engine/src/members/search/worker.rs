//! The worker and the person in the model, and what their steps do to the machines.

use std::cell::RefCell;
use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

use jiff::{SignedDuration, Timestamp};

use super::plant::{ALL, Broken, Data, Kind, Plant, Service, Set, each, has, is_majority, those};
use super::records;
use super::rules::{self, Flaw, Lines, Rules};
use crate::members::policy::{
    self, MembershipAction, MembershipMemory, MembershipView, PolicyStep, StepError,
};
use crate::members::table::TableStep;
use crate::members::{Decision, MembershipRecord, Verb};

pub(super) type Step = TableStep<usize>;

const SETTLE: SignedDuration = SignedDuration::from_mins(1);

impl PolicyStep for Step {
    type Node = usize;

    fn subject(&self) -> &usize {
        match &self.verb {
            Verb::Forget(other) => other,
            _ => &self.node,
        }
    }

    fn is_bootstrap(&self) -> bool {
        self.verb == Verb::Bootstrap
    }

    fn is_polled(&self) -> bool {
        false
    }
}

/// The real policy in one situation, on a simulated clock.
struct Pass {
    view: MembershipView<(), Step>,
    memory: MembershipMemory<(), Step>,
    now: Timestamp,
    connected: bool,
}

impl Pass {
    fn next_step(&mut self) -> Option<Step> {
        loop {
            match policy::next(&self.view, &mut self.memory, self.now) {
                MembershipAction::Run(step) => return Some(step),
                MembershipAction::ProbeLinks => self.view.set_connected(self.connected),
                MembershipAction::Wait(_) => return None,
            }
        }
    }

    fn fail(&mut self, step: Step) {
        self.memory
            .failed(step, StepError::Failed(String::new()), self.now);
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct World {
    pub(super) plant: Plant,
    pub(super) records: [Lines; 4],
    pub(super) wanted: Set,
    /// The machines that the worker does not reach.
    pub(super) deaf: Set,
    /// Nothing has changed for a minute.
    pub(super) calm: bool,
    /// A person's word that is not carried out yet.
    pub(super) chosen: Option<u8>,
}

impl World {
    pub(super) fn reached(&self) -> Set {
        those(ALL & !self.deaf, |i| !self.plant.machines[i].off)
    }

    /// Gives the lines that differ a time that is later than all.
    fn dated(&self, mut lines: Lines, old: [u8; 5], new: &MembershipRecord<usize>) -> Lines {
        let now = self.records.as_flattened().iter().map(|line| line.0).max();
        let new = rules::values(new);
        for n in (0..5).filter(|n| old[*n] != new[*n]) {
            lines[n] = (now.unwrap_or(0) + 1, new[n]);
        }
        lines
    }

    /// Times count only by their order.
    pub(super) fn tidy(mut self) -> Self {
        let lines = self.records.as_flattened_mut();
        let times = lines.iter().fold(1_u64, |set, line| set | 1 << line.0);
        for line in lines {
            line.0 = (times & ((1 << line.0) - 1)).count_ones() as u8;
        }
        self
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    Whole,
    HalfWay,
    ReportLost,
}

pub(super) struct Seen {
    pub(super) decision: Decision<usize>,
    stored: [u8; 5],
    learned: MembershipRecord<usize>,
}

/// The records of those that are reached, who these are, and who is wanted.
type Copies = ([Lines; 4], Set, Set);

type Question = (Plant, Set, Set, bool, [u8; 5]);

pub(super) struct Worker {
    pub(super) rules: Rules,
    seen: RefCell<BTreeMap<Question, Rc<Seen>>>,
    believed: RefCell<HashMap<Copies, Lines>>,
}

impl Worker {
    pub(super) fn new(rules: Rules) -> Self {
        let (seen, believed) = Default::default();
        Self {
            rules,
            seen,
            believed,
        }
    }

    fn read(&self, world: &World, reached: Set) -> Lines {
        let copies = each(reached).map(|i| world.records[i]);
        if self.rules.has(Flaw::WholeRecordCounts) {
            return copies
                .max_by_key(|copy| copy.iter().copied().max())
                .unwrap_or_default();
        }
        let mut heard = [Lines::default(); 4];
        each(reached).for_each(|i| heard[i] = world.records[i]);
        let mut believed = self.believed.borrow_mut();
        let believed = believed.entry((heard, reached, world.wanted));
        *believed.or_insert_with(|| records::believed(&heard, reached, world.wanted))
    }

    /// The lines that differ are written anew on all that are reached.
    fn write(&self, world: &mut World, reached: Set, old: [u8; 5], new: &MembershipRecord<usize>) {
        let lines = world.dated(self.read(world, reached), old, new);
        for i in each(reached) {
            let is_ahead = (0..5).any(|n| world.records[i][n].0 > lines[n].0);
            world.records[i] = if is_ahead && !self.rules.has(Flaw::WholeRecordCounts) {
                let table = self.rules.table(&world.plant, reached, world.wanted, lines);
                records::copy_for((&world.records, i), lines, |j| !table.are_united(&i, &j))
            } else {
                lines
            };
        }
        *world = world.tidy();
    }

    pub(super) fn check(&self, world: &World) -> Rc<Seen> {
        let reached = world.reached();
        let lines = self.read(world, reached);
        let stored = lines.map(|line| line.1);
        let question = (world.plant, reached, world.wanted, world.calm, stored);
        let mut seen = self.seen.borrow_mut();
        let seen = seen.entry(question).or_insert_with(|| {
            let table = self.rules.table(&world.plant, reached, world.wanted, lines);
            Rc::new(Seen {
                learned: table.learned(),
                decision: self.rules.decide(table, world.calm),
                stored,
            })
        });
        Rc::clone(seen)
    }

    /// One step in `world`, as the worker decided it when it saw `before`.
    pub(super) fn carry_out(
        &self,
        mut world: World,
        (step, before): (&Step, &World),
        ending: Ending,
    ) -> Result<World, Broken> {
        let (seen, reached, i) = (self.check(before), world.reached(), step.node);
        let record = &seen.learned;
        let chosen = world.chosen == Some(i as u8) && record.begins == Some(i);
        let is_awaited = |j| {
            record.took_part.contains(&j) || (has(world.wanted, j) && !record.given_up.contains(&j))
        };
        let needed = match step.verb {
            Verb::Join(member) => 1 << member,
            Verb::Bootstrap if !chosen => those(ALL, is_awaited),
            _ => 0,
        };
        self.write(
            &mut world,
            reached,
            seen.stored,
            &self.rules.before(step, record.clone()),
        );
        world.calm = false;
        let is_as_seen = self.rules.has(Flaw::NotAskedAgain)
            || self.rules.answer(&before.plant, i) == self.rules.answer(&world.plant, i);
        if (needed | 1 << i) & !reached != 0 || !is_as_seen {
            return Ok(world);
        }
        let is_done = self.work(&mut world.plant, step, chosen, ending == Ending::HalfWay)?;
        let is_lost = ending == Ending::ReportLost;
        if is_done && !(is_lost && self.rules.has(Flaw::OnlyWorkerRecords)) {
            let own = rules::record(world.records[i]);
            let old = rules::values(&own);
            let new = if step.verb == Verb::Remove {
                own.left(&i)
            } else {
                own.came_in(&i)
            };
            if is_lost {
                world.records[i] = world.dated(world.records[i], old, &new);
                world = world.tidy();
            } else {
                self.write(&mut world, reached, old, &new);
            }
        }
        if is_done && chosen && step.verb == Verb::Bootstrap {
            world.chosen = None;
        }
        Ok(world)
    }

    /// Whether the machine has something to record afterwards.
    fn work(
        &self,
        plant: &mut Plant,
        step: &Step,
        chosen: bool,
        half: bool,
    ) -> Result<bool, Broken> {
        let (i, kind) = (step.node, self.rules.kind);
        let forgets = matches!(step.verb, Verb::Forget(_));
        if !forgets {
            let data = plant.data(i);
            let (rest, all) = (
                (plant.company(data) & !(1 << i)).count_ones(),
                data.group.count_ones(),
            );
            if has(plant.inside(plant.history), i) && !chosen && 2 * (all - rest) > all && all > 1 {
                return Err("majority: more than half of the members are stopped");
            }
            plant.stop(i, kind);
        }
        match step.verb {
            Verb::Bootstrap => self.bootstrap(plant, i, chosen, half)?,
            Verb::Start | Verb::Join(_) if !half => self.start(plant, step)?,
            Verb::Forget(other) if !half && kind != Kind::ByHand => forget(plant, i, other),
            _ => {}
        }
        plant.react(kind);
        if kind != Kind::ByHand {
            plant.acked = plant.acked.max(plant.top(plant.inside(plant.history)));
        }
        let inside = plant.doing(Service::In);
        let came_in = !half && !forgets && step.verb != Verb::Remove && has(inside, i);
        plant.machines[i].marked |= came_in;
        each(inside).for_each(|j| plant.machines[j].bereft = false);
        *plant = plant.tidy();
        Ok(came_in || (!half && step.verb == Verb::Remove))
    }

    fn bootstrap(
        &self,
        plant: &mut Plant,
        i: usize,
        chosen: bool,
        half: bool,
    ) -> Result<(), Broken> {
        let (history, old) = (plant.history, plant.machines[i].data);
        let fresh = plant
            .disks()
            .map(|data| data.history)
            .fold(history, u8::max)
            + 1;
        let exists = plant.disks().any(|data| data.history == history);
        let mut data = old.unwrap_or_default();
        match old {
            Some(_) if chosen && self.rules.has(Flaw::IdStays) => data.history = fresh,
            None if !chosen && exists => return Err("two: founded again beside the old data"),
            _ if chosen || old.is_none() => (data.history, data.id) = (fresh, fresh),
            _ if history != 0 && plant.inside(history) != 0 => {
                return Err("two: begun again while it runs");
            }
            _ if data.history != history && exists => {
                return Err("data: an old history is continued");
            }
            _ if data.history == history && data.at < plant.acked => {
                return Err("data: begun with an older state");
            }
            _ => {}
        }
        data.group = 1 << i;
        if half {
            plant.machines[i].data = old.or(Some(data));
            return Ok(());
        }
        (plant.machines[i].service, plant.machines[i].data) = (Service::In, Some(data));
        if chosen || data.history != history {
            (plant.history, plant.acked) = (data.history, data.at);
        }
        Ok(())
    }

    fn start(&self, plant: &mut Plant, step: &Step) -> Result<(), Broken> {
        let (i, kind) = (step.node, self.rules.kind);
        let near = plant.doing(Service::In) & plant.near(i);
        let mut member = each(near).next();
        if let Verb::Join(inviter) = step.verb {
            (plant.machines[i].data, plant.machines[i].marked) = (None, false);
            member = has(near, inviter).then_some(inviter).or(member);
        }
        plant.machines[i].service = Service::Runs;
        if kind == Kind::ByHand && !self.rules.has(Flaw::LinesUnasked) {
            plant.change(i, |data| data.group = 0);
        }
        if let Some(member) = member {
            plant.enter(i, member, kind)?;
        }
        plant.react(kind);
        if plant.machines[i].data.is_none() {
            plant.machines[i].service = Service::Stopped;
        }
        Ok(())
    }

    /// The first step that the policy takes and that changes something, else a minute passes;
    /// `None` if that has, too.
    pub(super) fn act(&self, world: &World) -> Result<Option<World>, Broken> {
        let (seen, kind) = (self.check(world), self.rules.kind);
        let mut pass = self.pass(world, &seen);
        while let Some(step) = pass.next_step() {
            let new = self.carry_out(*world, (&step, world), Ending::Whole)?;
            if (new.plant, new.records) != (world.plant, world.records) {
                return Ok(Some(new));
            }
            if self.rules.has(Flaw::FailureHoldsUpOthers) {
                break;
            }
            pass.fail(step);
        }
        if world.calm {
            return Ok(None);
        }
        let mut new = World {
            calm: true,
            ..*world
        };
        // A cut outlasts the minute, so only the policy's veto keeps a bootstrap from following.
        if world.plant.apart == 0 || self.rules.has(Flaw::LinesUnasked) {
            new.plant = world.plant.healed(kind)?;
        }
        self.write(&mut new, world.reached(), seen.stored, &seen.learned);
        Ok(Some(new))
    }

    /// The step that the policy would take now.
    pub(super) fn first_step(&self, world: &World) -> Option<Step> {
        self.pass(world, &self.check(world)).next_step()
    }

    fn pass(&self, world: &World, seen: &Seen) -> Pass {
        let (view, mut memory) = (self.view(world, seen), MembershipMemory::new(true));
        let start = Timestamp::UNIX_EPOCH;
        memory.observe(&view, start);
        Pass {
            view,
            memory,
            now: if world.calm { start + SETTLE } else { start },
            connected: self.is_connected(world),
        }
    }

    /// The table was asked for this world alone, so the steps of the other case are left empty: a
    /// policy that took those would never bring the members in.
    fn view(&self, world: &World, seen: &Seen) -> MembershipView<(), Step> {
        let mut steps = seen.decision.steps.clone();
        steps.retain(|step| {
            self.rules.kind != Kind::ByHand || !matches!(step.verb, Verb::Forget(_))
        });
        let (early_steps, settled_steps) = if world.calm {
            (Vec::new(), steps)
        } else {
            (steps, Vec::new())
        };
        MembershipView {
            answers: (),
            settle: Some(SETTLE),
            early_steps,
            settled_steps,
            split_brain: false,
            in_transition: false,
            connected: None,
        }
    }

    /// As `MembershipCheck::lines` probes it: between those that hold data, unless a person chose.
    fn is_connected(&self, world: &World) -> bool {
        let (holders, apart) = (world.plant.holding() & world.reached(), world.plant.apart);
        let is_cut = holders & apart != 0 && holders & !apart != 0;
        !is_cut || world.chosen.is_some() || self.rules.has(Flaw::LinesUnasked)
    }

    /// `windlass bootstrap`, typed and confirmed.
    pub(super) fn person(&self, mut world: World, i: usize) -> Result<World, Broken> {
        let reached = world.reached();
        let lines = self.read(&world, reached);
        let table = self.rules.table(&world.plant, reached, world.wanted, lines);
        let record = table
            .chosen(&i)
            .ok_or("stuck: the line to type is refused")?;
        self.write(&mut world, reached, lines.map(|line| line.1), &record);
        let plant = &mut world.plant;
        let data = plant.data(i);
        if record.begins.is_none() {
            plant.history = data.history;
            plant.acked = plant.top(plant.inside(data.history));
        } else if data.history == plant.history {
            plant.acked = plant.acked.min(data.at);
        } else {
            plant.acked = 0;
        }
        for j in record.given_up.iter().chain([&i]) {
            plant.machines[*j].away = None;
        }
        *plant = plant.tidy();
        (world.calm, world.chosen) = (false, record.begins.map(|first| first as u8));
        Ok(world)
    }
}

fn forget(plant: &mut Plant, i: usize, other: usize) {
    let old = plant.data(i);
    let members = plant.company(old);
    let (group, here) = (old.group & !(1 << other), members & !(1 << other));
    if plant.machines[i].service == Service::In && is_majority(here, group) {
        let at = plant.top(members) + 1;
        each(here).for_each(|j| plant.machines[j].data = Some(Data { at, group, ..old }));
    }
}
