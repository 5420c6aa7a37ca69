//! What happens to the machines.

use std::collections::BTreeSet;

use super::plant::{ALL, Kind, Machine, Plant, Service, Set, each, has, those};

/// What happened and to whom, the plant after it, and the machines whose records went too.
pub(super) type Event = ((&'static str, Set), Plant, Set);

fn subsets(set: Set) -> impl Iterator<Item = Set> {
    (1..=ALL).filter(move |some| some & set == *some)
}

struct Events {
    plant: Plant,
    kind: Kind,
    all: Vec<Event>,
}

pub(super) fn events(plant: Plant, wanted: Set, kind: Kind) -> Vec<Event> {
    let all = Vec::new();
    let mut events = Events { plant, kind, all };
    events.power(wanted);
    events.lines();
    each(ALL).for_each(|i| events.of_machine(i));
    events.writes();
    events.all
}

impl Events {
    fn add(&mut self, what: (&'static str, Set), mut new: Plant, blank: Set) {
        new.survive(&self.plant, self.kind);
        // What no disk has any more, nobody can throw away.
        let held = new.disks().filter(|data| data.history == new.history);
        new.acked = new.acked.min(held.map(|data| data.at).max().unwrap_or(0));
        self.all.push((what, new.tidy(), blank));
    }

    fn to(&mut self, what: &'static str, some: Set, change: impl Fn(&mut Machine)) {
        let mut new = self.plant;
        each(some).for_each(|i| change(&mut new.machines[i]));
        self.add((what, some), new, 0);
    }

    fn power(&mut self, wanted: Set) {
        let dark = those(ALL, |i| self.plant.machines[i].off);
        let holding = self.plant.holding();
        for some in subsets((holding | wanted) & !dark) {
            self.to("power cut", some, |own| {
                (own.off, own.service) = (true, Service::Stopped);
            });
        }
        for some in subsets(dark) {
            self.to("back without services", some, |own| own.off = false);
            if some & holding != 0 {
                self.to("back", some, |own| {
                    own.off = false;
                    own.service = own.data.map_or(Service::Stopped, |_| Service::Runs);
                });
            }
        }
    }

    fn lines(&mut self) {
        let plant = self.plant;
        if plant.apart != 0 {
            return self.add(("lines mended", 0), Plant { apart: 0, ..plant }, 0);
        }
        let running = ALL & !plant.doing(Service::Stopped);
        for apart in (1..8).filter(|part| running & part != 0 && running & !part != 0) {
            self.add(("lines cut", apart), Plant { apart, ..plant }, 0);
        }
    }

    fn of_machine(&mut self, i: usize) {
        let (plant, me) = (self.plant, 1 << i);
        let machine = plant.machines[i];
        if machine.data.or(machine.away).is_some() {
            let mut new = plant;
            new.machines[i] = Machine {
                bereft: true,
                ..Machine::default()
            };
            self.add(("replaced by an empty machine", me), new, me);
        }
        if !machine.off && machine.away.is_some() {
            self.to("boots, the disk is mounted", me, |own| {
                (own.service, own.bereft) = (Service::Stopped, own.data.is_some());
                own.data = own.away.take();
            });
        } else if !machine.off && machine.data.is_some() {
            self.to("boots, a disk is not mounted", me, |own| {
                (own.service, own.away) = (Service::Stopped, own.data.take());
            });
        }
        let (inside, group) = (plant.doing(Service::In), plant.data(i).group);
        if has(inside, i) && group.count_ones() > 2 && inside & group == group {
            let mut new = plant;
            new.stop(i, self.kind);
            self.add(("restarted by a roll, and stays away", me), new, 0);
        }
    }

    fn writes(&mut self) {
        let plant = self.plant;
        let inside = each(plant.doing(Service::In)).map(|i| plant.data(i));
        let parts = inside.map(|data| (data.history, data.group, plant.company(data)));
        for (history, group, members) in parts.collect::<BTreeSet<_>>() {
            let enough = match self.kind {
                Kind::ByHand => 1,
                Kind::Elects | Kind::NoIds => group.count_ones() / 2 + 1,
            };
            let top = plant.top(members) + 1;
            for some in subsets(members).filter(|s| *s == members || s.count_ones() == enough) {
                let mut new = plant;
                each(some).for_each(|i| new.change(i, |data| data.at = top));
                if history == plant.history {
                    new.acked = top;
                }
                self.all
                    .push((("a write, on these disks", some), new.tidy(), 0));
            }
        }
    }
}
