//! The fence: a number that keeps two workers from changing a node at the same time, and the claim
//! that a node stores beside it.
//!
//! A fence is `generation × 1000 + takeover`. A new roll takes the generation after the highest one
//! on any node. A worker that carries out one of its turns first takes the next number and claims
//! every node with it. So the nodes refuse a worker that was cut off, or stopped for a while,
//! wherever it resumes. Beside the number a node stores which worker claimed it, and for which
//! turn. From that alone each worker can decide whether a redelivered turn is still to be carried
//! out, even with an empty database.

use std::fmt;

/// Fences in one generation. Running out of them does no harm: the next number belongs to the next
/// generation, and a roll is recognised by its name there too.
const OF_A_GENERATION: u64 = 1000;

/// The first fence of the generation after the highest fence of any node. Nodes that were last
/// rolled before takeovers existed hold small numbers, all of generation 0.
pub fn next_generation(highest: u64) -> u64 {
    (highest / OF_A_GENERATION)
        .saturating_add(1)
        .saturating_mul(OF_A_GENERATION)
}

/// The generation of a fence. Each roll begins one.
pub fn generation(fence: u64) -> u64 {
    fence / OF_A_GENERATION
}

/// Which worker holds a node, stored beside the fence as `WORKER#TURN@AFTER/ROLL`, with a `!` once
/// the roll has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Claim {
    pub worker: String,
    pub turn: TurnId,
    /// The roll has ended; no worker carries out a turn of it.
    pub over: bool,
}

/// One turn message. Two messages of the same number can exist when a worker died between
/// publishing the next turn and acknowledging its own; they differ in the fence under which they
/// were published.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TurnId {
    pub roll: String,
    /// 0 in the event that begins the roll, while all nodes are staged.
    pub number: u32,
    /// The fence of the worker that published it.
    pub after: u64,
}

/// How a delivered turn compares with what the nodes store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TurnStatus {
    /// No other turn of the roll is ahead.
    Current,
    /// The roll continues, or ended, in another message than this one.
    Repeated,
    /// Another roll has claimed the nodes.
    Overtaken,
}

impl Claim {
    /// `None` where the holder is a worker that rolls without turn messages, or a person.
    pub fn parse(holder: &str) -> Option<Self> {
        let (worker, rest) = holder.split_once('#')?;
        let (number, rest) = rest.split_once('@')?;
        let (after, roll) = rest.split_once('/')?;
        Some(Self {
            worker: worker.to_owned(),
            over: roll.ends_with('!'),
            turn: TurnId {
                roll: roll.trim_end_matches('!').to_owned(),
                number: number.parse().ok()?,
                after: after.parse().ok()?,
            },
        })
    }

    /// A roll is under way from its first staged node on. If a worker could begin another roll
    /// before the first turn is received, this one would be dropped without a report.
    pub fn is_under_way(&self) -> bool {
        !self.over
    }
}

impl fmt::Display for Claim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (
            worker,
            TurnId {
                roll,
                number,
                after,
            },
        ) = (&self.worker, &self.turn);
        let over = if self.over { "!" } else { "" };
        write!(f, "{worker}#{number}@{after}/{roll}{over}")
    }
}

impl TurnId {
    /// Judges this turn by the fences and holders of all nodes that answer.
    ///
    /// A node that was claimed for another turn shows that the other one was published. If that one
    /// is ahead of this one, the roll continues without this one, and it may be dropped. "Ahead" is
    /// a fixed order of all turns, so no two turns can be dropped for each other, and the foremost
    /// is never dropped: no roll is lost. If another turn has released all nodes, only the worker
    /// that received that one reports how the roll ended.
    pub fn standing<'a>(&self, nodes: impl IntoIterator<Item = (u64, &'a str)>) -> TurnStatus {
        let mut status = TurnStatus::Current;
        let (mut answered, mut ended) = (0, 0);
        for (fence, holder) in nodes {
            answered += 1;
            ended += usize::from(self.is_ended_by(holder));
            match self.compare(fence, holder) {
                TurnStatus::Overtaken => return TurnStatus::Overtaken,
                TurnStatus::Repeated => status = TurnStatus::Repeated,
                TurnStatus::Current => {}
            }
        }
        if answered > 0 && answered == ended {
            status = TurnStatus::Repeated;
        }
        status
    }

    fn is_ended_by(&self, holder: &str) -> bool {
        let other = |claim: &Claim| claim.turn.roll == self.roll && claim.turn != *self;
        Claim::parse(holder).is_some_and(|claim| claim.over && other(&claim))
    }

    fn compare(&self, fence: u64, holder: &str) -> TurnStatus {
        let claim = Claim::parse(holder);
        // The name decides first: a roll whose end cannot be reported for days uses more numbers
        // than a generation has.
        if let Some(claim) = claim.as_ref().filter(|claim| claim.turn.roll == self.roll) {
            return if claim.turn.is_ahead_of(self) {
                TurnStatus::Repeated
            } else {
                TurnStatus::Current
            };
        }
        let (mine, theirs) = (generation(self.after), generation(fence));
        let overtaken = match claim {
            _ if theirs != mine => theirs > mine,
            None => fence > self.after,
            // Two workers that reached none of each other's nodes took the same generation.
            Some(claim) => claim.turn.roll > self.roll,
        };
        if overtaken {
            TurnStatus::Overtaken
        } else {
            TurnStatus::Current
        }
    }

    /// Of two turns of a roll, the one with the higher number is ahead. Of two with the same number
    /// it is the one that was published earlier, because what follows from it is ahead.
    fn is_ahead_of(&self, other: &Self) -> bool {
        self.number > other.number || (self.number == other.number && self.after < other.after)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn turn(number: u32, after: u64) -> TurnId {
        TurnId {
            roll: "r".to_owned(),
            number,
            after,
        }
    }

    fn claim(turn: TurnId) -> String {
        let worker = "worker-1".to_owned();
        let over = false;
        Claim { worker, turn, over }.to_string()
    }

    #[test]
    fn a_new_roll_is_above_everything_also_above_the_small_numbers_of_old() {
        for (highest, first) in [
            (0, 1000),
            (7, 1000),
            (999, 1000),
            (1000, 2000),
            (1003, 2000),
        ] {
            assert_eq!(next_generation(highest), first);
            assert!(first > highest);
        }
        assert_eq!(next_generation(u64::MAX), u64::MAX);
    }

    #[test]
    fn a_claim_is_read_as_it_was_written() {
        for over in [false, true] {
            let worker = "worker-1".to_owned();
            let turn = turn(3, 7001);
            let claim = Claim { worker, turn, over };
            assert_eq!(Claim::parse(&claim.to_string()), Some(claim.clone()));
            assert_eq!(claim.is_under_way(), !over);
        }
        assert!(Claim::parse(&claim(turn(0, 7000))).unwrap().is_under_way());
        for other in ["", "worker-1", "roll by root@host", "a#b@c/d", "a#1@2"] {
            assert_eq!(Claim::parse(other), None, "{other}");
        }
    }

    #[test]
    fn a_turn_stands_until_another_is_ahead() {
        let me = turn(3, 7002);
        let judge = |fence, holder: &str| me.standing([(7002, "x"), (fence, holder)]);
        let current = [
            (7002, claim(turn(2, 7001))),
            (7003, claim(turn(3, 7002))),
            (7004, claim(turn(3, 7003))),
            (6999, "old".to_owned()),
            (0, String::new()),
            // Claims of the same roll, after its generation ran out of numbers.
            (8001, claim(turn(3, 7002))),
            (8001, claim(turn(2, 7001))),
        ];
        for (fence, holder) in current {
            assert_eq!(judge(fence, &holder), TurnStatus::Current, "{holder}");
        }
        let repeated = [
            (7003, claim(turn(4, 7002))),
            (7003, claim(turn(3, 7001))),
            (8001, claim(turn(4, 7999))),
        ];
        for (fence, holder) in repeated {
            assert_eq!(judge(fence, &holder), TurnStatus::Repeated, "{holder}");
        }
        let other = claim(turn(0, 8000)).replace("/r", "/q");
        for (fence, holder) in [(8000, other), (7003, "person".to_owned())] {
            assert_eq!(judge(fence, &holder), TurnStatus::Overtaken, "{holder}");
        }
    }

    #[test]
    fn a_roll_that_another_turn_has_ended_everywhere_has_one_end() {
        let over = |turn| claim(turn) + "!";
        let (me, other) = (turn(3, 7002), turn(2, 7001));
        let judge = |one: &str, two: &str| me.standing([(7005, one), (7005, two)]);
        let (ended, own) = (over(other.clone()), over(me.clone()));
        assert_eq!(judge(&ended, &ended), TurnStatus::Repeated);
        assert_eq!(judge(&ended, &claim(other)), TurnStatus::Current);
        assert_eq!(
            judge(&own, &own),
            TurnStatus::Current,
            "its end may be unreported"
        );
        assert_eq!(me.standing([]), TurnStatus::Current);
    }

    /// However two turns of a roll came to be, at most one of them is dropped for the other.
    #[test]
    fn no_two_turns_are_dropped_for_each_other() {
        let all: Vec<TurnId> = (1..4)
            .flat_map(|number| (7000..7004).map(move |after| turn(number, after)))
            .collect();
        for one in &all {
            for other in &all {
                let drops = |a: &TurnId, b: &TurnId| {
                    a.standing([(7009, claim(b.clone()).as_str())]) == TurnStatus::Repeated
                };
                assert!(
                    !(drops(one, other) && drops(other, one)),
                    "{one:?} {other:?}"
                );
                assert!(one == other || drops(one, other) || drops(other, one));
            }
        }
    }
}
