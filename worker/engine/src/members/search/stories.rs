//! The search itself: situation by situation, those with the fewest events first.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::events::events;
use super::plant::{ALL, Broken, Kind, Service, Set, each, has, those};
use super::rules::{Flaw, Lines, Rules};
use super::worker::{Ending, Step, Worker, World};

/// What happened, and to whom.
type Move = (&'static str, Set);

const HEALS: &str = "it heals itself";

struct Search {
    worker: Worker,
    /// Each situation with the one before it.
    came: BTreeMap<World, Option<(World, Move)>>,
    /// Those from which all come in.
    good: BTreeSet<World>,
}

/// How many situations there are, and the story of the first thing that breaks.
pub(super) fn search(kind: Kind, flaw: Option<Flaw>, depth: usize) -> (usize, Option<String>) {
    let start = World {
        wanted: 0b111,
        ..World::default()
    };
    let mut search = Search {
        worker: Worker::new(Rules { kind, flaw }),
        came: BTreeMap::from([(start, None)]),
        good: BTreeSet::new(),
    };
    let mut layer = VecDeque::from([start]);
    for level in 0..=depth {
        let mut later = VecDeque::new();
        while let Some(world) = layer.pop_front() {
            for (what, new) in search.moves(&world, level < depth) {
                let new = new.and_then(|new| new.plant.sound(kind).map(|()| new));
                let new = match new {
                    Ok(new) if search.came.contains_key(&new) => continue,
                    Ok(new) => new,
                    Err(broken) => {
                        return (search.came.len(), Some(search.story(world, what, broken)));
                    }
                };
                search.came.insert(new, Some((world, what)));
                match what.0 {
                    HEALS | "the worker" => layer.push_back(new),
                    _ => later.push_back(new),
                }
            }
        }
        layer = later;
    }
    (search.came.len(), None)
}

impl Search {
    fn story(&self, mut world: World, last: Move, broken: Broken) -> String {
        let mut moves = vec![last];
        while let Some(Some((before, what))) = self.came.get(&world) {
            moves.push(*what);
            world = *before;
        }
        let told = moves.iter().rev().map(|(what, whom)| {
            let whom: String = each(*whom).map(|i| format!(" vps{}", i + 1)).collect();
            format!("{what}{whom}; ")
        });
        told.chain([broken.to_owned()]).collect()
    }

    /// Everything that can come next. `more`: further events too.
    fn moves(&mut self, world: &World, more: bool) -> Vec<(Move, Result<World, Broken>)> {
        let mut moves = Vec::new();
        if let Err(broken) = self.comes_in(world) {
            moves.push((("all is mended", 0), Err(broken)));
        }
        let (worker, seen) = (&self.worker, self.worker.check(world));
        let first = worker.first_step(world);
        let first = first.as_ref();
        let whom = first.map_or(0, |step| 1 << step.node);
        moves.extend(
            worker
                .act(world)
                .transpose()
                .map(|new| (("the worker", whom), new)),
        );
        let late = |new: World, step: &Step| worker.carry_out(new, (step, world), Ending::Whole);
        if worker.rules.kind == Kind::ByHand {
            let healed = world.plant.healed(Kind::ByHand);
            let healed = healed.map(|plant| World {
                plant,
                calm: false,
                ..*world
            });
            moves.push(((HEALS, 0), healed));
            let changed = healed.ok().filter(|new| new.plant != world.plant);
            moves.extend(
                changed
                    .zip(first)
                    .map(|(new, step)| ((HEALS, whom), late(new, step))),
            );
        }
        if !more {
            return moves;
        }
        for (what, ending) in [
            ("fails half way", Ending::HalfWay),
            ("no report", Ending::ReportLost),
        ] {
            let ended = first.map(|step| worker.carry_out(*world, (step, world), ending));
            moves.extend(ended.map(|new| ((what, whom), new)));
        }
        if seen.decision.choice.is_some() {
            let serving = world.plant.doing(Service::In) & world.reached();
            let others = (world.wanted | world.plant.holding()) & world.reached();
            for i in each(if serving == 0 { others } else { serving }) {
                moves.push((("a person chooses", 1 << i), worker.person(*world, i)));
            }
        }
        for (what, new) in self.events(world) {
            moves.push((what, Ok(new)));
            moves.extend(first.map(|step| (what, late(new, step))));
        }
        moves
    }

    fn events(&self, world: &World) -> Vec<(Move, World)> {
        let world = World {
            calm: false,
            ..*world
        };
        let mut all = Vec::new();
        for (what, plant, blank) in events(world.plant, world.wanted, self.worker.rules.kind) {
            let mut new = World { plant, ..world };
            each(blank).for_each(|i| new.records[i] = Lines::default());
            all.push((what, new.tidy()));
        }
        if world.deaf != 0 {
            all.push((("the worker reaches all", 0), World { deaf: 0, ..world }));
        }
        for i in each(ALL) {
            let (deaf, wanted) = (world.deaf | 1 << i, world.wanted ^ 1 << i);
            if !has(world.deaf, i) {
                all.push((
                    ("the worker does not reach", 1 << i),
                    World { deaf, ..world },
                ));
            }
            if wanted & world.wanted != 0 {
                all.push((
                    ("a commit changes the role of", 1 << i),
                    World { wanted, ..world },
                ));
            }
        }
        all
    }

    /// Everything answers from now on, and nothing else happens. Where the table waits for a person,
    /// the line that it prints is typed, and must help.
    fn comes_in(&mut self, first: &World) -> Result<(), Broken> {
        let (worker, kind) = (&self.worker, self.worker.rules.kind);
        let mut world = World {
            plant: first.plant.mended(kind),
            deaf: 0,
            calm: false,
            ..*first
        };
        let (mut path, mut typed) = (Vec::new(), 0);
        while !self.good.contains(&world) {
            if path.contains(&world) {
                return Err("stuck: it goes round in circles");
            }
            path.push(world);
            if let Some(new) = worker.act(&world)? {
                new.plant.sound(kind)?;
                world = new;
                continue;
            }
            let plant = world.plant;
            let serves = |i| plant.inside(plant.data(i).history) & world.wanted == world.wanted;
            if those(world.wanted, serves) != 0 {
                break;
            }
            let choice = worker.check(&world).decision.choice.filter(|_| typed < 2);
            let choice = choice.ok_or("stuck: it waits, and no line helps")?;
            let histories: BTreeSet<u8> = each(plant.holding())
                .map(|i| plant.data(i).history)
                .collect();
            let is_bereft = plant.machines.iter().any(|own| own.bereft);
            // What no wanted machine has ever recorded looks the same as what the others have made up.
            let is_blank = |i: usize| world.records[i].iter().all(|line| line.0 == 0);
            let is_hearsay =
                plant.holding() & !world.wanted != 0 && each(world.wanted).all(is_blank);
            if !is_bereft && !is_hearsay && histories.len() < 2 && world.chosen.is_none() {
                return Err("stuck: it asks a person, though nothing is lost");
            }
            typed += 1;
            world = worker.person(world, choice)?;
        }
        self.good.extend(path);
        Ok(())
    }
}
