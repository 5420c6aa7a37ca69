//! What is really there, and what the systems do by themselves.

use std::collections::BTreeSet;

pub(super) const ALL: Set = 0b1111;

/// Machines, one bit each.
pub(super) type Set = u8;
/// One of the things that must never happen.
pub(super) type Broken = &'static str;

pub(super) fn each(set: Set) -> impl Iterator<Item = usize> + Clone {
    (0..4).filter(move |i| has(set, *i))
}

pub(super) fn has(set: Set, i: usize) -> bool {
    set >> i & 1 == 1
}

pub(super) fn those(among: Set, is: impl Fn(usize) -> bool) -> Set {
    each(among)
        .filter(|i| is(*i))
        .fold(0, |set, i| set | 1 << i)
}

pub(super) fn is_majority(part: Set, all: Set) -> bool {
    2 * part.count_ones() > all.count_ones()
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Tells positions, and must be begun again after a power cut.
    ByHand,
    /// A majority of its list elects a leader.
    Elects,
    /// The same, and it has no id.
    NoIds,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Service {
    #[default]
    Stopped,
    /// It serves nobody.
    Runs,
    In,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Data {
    /// A person's word begins a new one, whatever the system calls it.
    pub(super) history: u8,
    pub(super) id: u8,
    pub(super) at: u8,
    /// Who belongs together, as far as this machine knows.
    pub(super) group: Set,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Machine {
    pub(super) off: bool,
    pub(super) service: Service,
    pub(super) data: Option<Data>,
    /// On a disk that is not mounted.
    pub(super) away: Option<Data>,
    /// It has recorded that it holds data.
    pub(super) marked: bool,
    /// Its data went with a machine or below a disk, and it was not in since.
    pub(super) bereft: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Plant {
    pub(super) machines: [Machine; 4],
    /// The machines behind a cut line.
    pub(super) apart: Set,
    /// The history that counts, 0 before the first; and its newest acknowledged write.
    pub(super) history: u8,
    pub(super) acked: u8,
}

impl Plant {
    pub(super) fn data(&self, i: usize) -> Data {
        self.machines[i].data.unwrap_or_default()
    }

    pub(super) fn change(&mut self, i: usize, how: impl FnOnce(&mut Data)) {
        if let Some(data) = &mut self.machines[i].data {
            how(data);
        }
    }

    pub(super) fn holding(&self) -> Set {
        those(ALL, |i| self.machines[i].data.is_some())
    }

    pub(super) fn doing(&self, service: Service) -> Set {
        those(ALL, |i| self.machines[i].service == service)
    }

    pub(super) fn inside(&self, history: u8) -> Set {
        those(self.doing(Service::In), |i| self.data(i).history == history)
    }

    /// Those that are in with the history of this data, and that it counts.
    pub(super) fn company(&self, data: Data) -> Set {
        self.inside(data.history) & data.group
    }

    pub(super) fn near(&self, i: usize) -> Set {
        if has(self.apart, i) {
            self.apart
        } else {
            ALL & !self.apart
        }
    }

    pub(super) fn top(&self, set: Set) -> u8 {
        each(set).map(|i| self.data(i).at).max().unwrap_or(0)
    }

    pub(super) fn disks(&self) -> impl Iterator<Item = Data> {
        self.machines
            .iter()
            .flat_map(|own| [own.data, own.away])
            .flatten()
    }

    fn alike(&self, among: Set, data: Data) -> Set {
        let key = |data: Data| (data.history, data.group);
        those(among & self.holding(), |i| key(self.data(i)) == key(data))
    }

    /// Positions, histories and ids count only by their order.
    pub(super) fn tidy(mut self) -> Self {
        let disks: Vec<Data> = self.disks().collect();
        let bits = |all: &mut dyn Iterator<Item = u8>| all.fold(0_u64, |set, n| set | 1 << n);
        let rank = |set: u64, n: u8| (set & ((1 << n) - 1)).count_ones() as u8;
        let histories = bits(&mut disks.iter().map(|own| own.history).chain([0, self.history]));
        let ids = bits(&mut disks.iter().map(|own| own.id));
        let newest = (self.history, self.acked);
        let at = |history: u8, at: u8| {
            let marks = disks
                .iter()
                .map(|own| (own.history, own.at))
                .chain([newest]);
            let mut own = marks.filter(|mark| mark.0 == history).map(|mark| mark.1);
            rank(bits(&mut own), at)
        };
        for machine in &mut self.machines {
            for data in [&mut machine.data, &mut machine.away].into_iter().flatten() {
                data.at = at(data.history, data.at);
                (data.history, data.id) = (rank(histories, data.history), rank(ids, data.id) + 1);
            }
        }
        self.acked = at(self.history, self.acked);
        self.history = rank(histories, self.history);
        self
    }

    /// Machines or lines went or came: who still serves?
    pub(super) fn react(&mut self, kind: Kind) {
        if kind != Kind::ByHand {
            return self.elect();
        }
        let before = *self;
        for i in each(before.doing(Service::In)) {
            let data = before.data(i);
            let part = before.company(data) & before.near(i);
            match is_majority(part, data.group) {
                true => self.change(i, |data| data.group = part),
                false => self.machines[i].service = Service::Runs,
            }
        }
    }

    /// The same after a blow: what one member acknowledged, the others had in memory.
    pub(super) fn survive(&mut self, before: &Self, kind: Kind) {
        for i in each(self.doing(Service::In)).filter(|_| kind == Kind::ByHand) {
            let top = before.top(before.alike(before.doing(Service::In), self.data(i)));
            self.change(i, |data| data.at = data.at.max(top));
        }
        self.react(kind);
    }

    /// Whoever has a majority of its own list on its side, and of these the newest data, leads.
    fn elect(&mut self) {
        for side in [ALL & !self.apart, self.apart] {
            let here = side & !self.doing(Service::Stopped);
            // An empty machine in an old place votes for anybody.
            let blank = here & !self.holding();
            let histories: BTreeSet<u8> =
                each(here & !blank).map(|i| self.data(i).history).collect();
            for history in histories {
                let own = those(here & self.holding(), |i| self.data(i).history == history);
                let wins = |i: &usize| {
                    let data = self.data(*i);
                    let votes = those(own, |j| self.data(j).at <= data.at) | blank;
                    has(data.group, *i) && is_majority(votes & data.group, data.group)
                };
                let leader = each(own).filter(wins).map(|i| self.data(i));
                let leader = leader.min_by_key(|data| u8::MAX - data.at);
                for i in each(own | blank) {
                    let machine = &mut self.machines[i];
                    if leader.is_some_and(|data| has(data.group, i)) {
                        (machine.service, machine.data) = (Service::In, leader);
                    } else if machine.data.is_some() {
                        machine.service = Service::Runs;
                    }
                }
            }
        }
    }

    /// Within a minute who runs finds the others, or all of the last group find each other.
    pub(super) fn healed(mut self, kind: Kind) -> Result<Self, Broken> {
        for i in (0..16).map(|n| n % 4).filter(|_| kind == Kind::ByHand) {
            let waiting = self.doing(Service::Runs) & self.holding() & self.near(i);
            if !has(waiting, i) {
                continue;
            }
            let data = self.data(i);
            if let Some(member) = each(self.doing(Service::In) & self.near(i)).next() {
                self.enter(i, member, kind)?;
            } else if data.group != 0 && self.alike(waiting, data) & data.group == data.group {
                let top = self.top(data.group);
                for j in each(data.group) {
                    self.machines[j].service = Service::In;
                    self.change(j, |data| data.at = top);
                }
            }
        }
        Ok(self.tidy())
    }

    /// A machine comes in where `member` is in, and gets what it misses.
    pub(super) fn enter(&mut self, i: usize, member: usize, kind: Kind) -> Result<(), Broken> {
        let (old, mut data) = (self.machines[i].data, self.data(member));
        match old {
            Some(old) if kind != Kind::ByHand && old.id != data.id => return Ok(()),
            Some(old)
                if kind == Kind::ByHand && old.id == data.id && old.history != data.history =>
            {
                return Err("data: two histories are mixed");
            }
            Some(old)
                if kind == Kind::ByHand && old.history == data.history && old.at > data.at =>
            {
                self.machines[i].service = Service::Stopped;
                return Ok(());
            }
            _ => {}
        }
        let members = self.company(data);
        data.at = self.top(members);
        if !has(data.group, i) || old.is_some_and(|old| old.history != data.history) {
            data.at += u8::from(kind != Kind::ByHand);
            data.group |= 1 << i;
        }
        for j in each(members | 1 << i) {
            (self.machines[j].service, self.machines[j].data) = (Service::In, Some(data));
        }
        Ok(())
    }

    /// A service stops in good order, so the others know that it left.
    pub(super) fn stop(&mut self, i: usize, kind: Kind) {
        if kind == Kind::ByHand && self.machines[i].service == Service::In {
            let data = self.data(i);
            let all = self.alike(self.company(data), data) | 1 << i;
            let top = self.top(all);
            for j in each(all) {
                let group = if j == i { 0 } else { data.group & !(1 << i) };
                self.change(j, |data| (data.at, data.group) = (top, group));
            }
        }
        self.machines[i].service = Service::Stopped;
    }

    /// Every machine, disk and line is back; services do not start by themselves.
    pub(super) fn mended(self, kind: Kind) -> Self {
        let mut new = Self { apart: 0, ..self };
        for own in new
            .machines
            .iter_mut()
            .filter(|own| own.off || own.away.is_some())
        {
            *own = Machine {
                data: own.away.or(own.data),
                marked: own.marked,
                bereft: own.bereft || (own.away.is_some() && own.data.is_some()),
                ..Machine::default()
            };
        }
        new.survive(&self, kind);
        new.tidy()
    }

    pub(super) fn sound(&self, kind: Kind) -> Result<(), Broken> {
        let active = self.inside(self.history);
        let groups: BTreeSet<Set> = each(active).map(|i| self.data(i).group).collect();
        if kind == Kind::ByHand && groups.len() > 1 {
            return Err("two: two parts serve at once");
        }
        if active != 0 && self.top(active) < self.acked {
            return Err("data: it serves without its newest data");
        }
        let is_newest = |data: Data| data.history == self.history && data.at >= self.acked;
        if self.history != 0 && self.acked != 0 && !self.disks().any(is_newest) {
            return Err("data: the newest data is overwritten");
        }
        Ok(())
    }
}
