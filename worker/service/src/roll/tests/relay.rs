//! Workers that pass a roll on in messages, over a queue that loses nothing: it redelivers what was
//! not acknowledged.

use std::collections::VecDeque;
use std::sync::Arc;

use jiff::Timestamp;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use windlass_adapters::ports::{Fence, NodeWriter as _};
use windlass_engine::outcome::Outcome;
use windlass_engine::roll::{RollEvent, TurnMessage};
use windlass_model::fence::{Claim, TurnStatus, next_generation};

use super::fixture::{RollFixture, cluster, node};
use super::fleet::Fleet;
use super::probes::Probes;
use crate::roll::error::RollError;
use crate::roll::observer::NoObserver;
use crate::roll::turns::{MessageJournal, TurnResult};
use crate::roll::{Driver, RollPermit, RollSignals};

/// What a worker receives.
#[derive(Debug, Clone)]
pub(super) enum Delivery {
    /// Plan, and roll what is new.
    Event,
    Turn(Box<TurnMessage>),
}

enum Flow {
    Roll,
    Later,
    Nothing,
}

pub(super) struct Relay {
    pub(super) world: RollFixture,
    pub(super) queue: VecDeque<Delivery>,
    /// The reported outcome of each roll.
    pub(super) told: Vec<(String, Outcome)>,
    pub(super) taken: usize,
    pub(super) pause: CancellationToken,
    /// Bytes for the entries, in each message but the first.
    pub(super) room: usize,
}

impl Relay {
    pub(super) fn new(broken: Option<&str>) -> Self {
        Self {
            world: RollFixture::new(broken),
            queue: VecDeque::from([Delivery::Event]),
            told: Vec::new(),
            taken: 0,
            pause: CancellationToken::new(),
            room: usize::MAX,
        }
    }

    fn driver(&self, delivery: &Delivery) -> Driver<Fleet, Probes, MessageJournal> {
        let room = match delivery {
            Delivery::Event => usize::MAX,
            Delivery::Turn(_) => self.room,
        };
        Driver {
            signals: RollSignals {
                call_off: self.world.cancel.clone(),
                newer: Arc::clone(&self.world.newer),
                pause: self.pause.clone(),
            },
            ..Driver::new(
                Arc::clone(&self.world.fleet),
                Arc::clone(&self.world.probes),
                MessageJournal::new(room),
                Arc::new(NoObserver),
            )
        }
    }

    /// Starts a worker with its own name and state directory. Aborting the task kills it.
    pub(super) fn work(
        &mut self,
        delivery: &Delivery,
    ) -> JoinHandle<Result<TurnResult, RollError>> {
        let worker = format!("worker-{}", self.taken);
        self.taken += 1;
        let dir = tempfile::tempdir().unwrap();
        let permit = RollPermit::try_acquire(dir.path(), &cluster())
            .unwrap()
            .unwrap();
        let driver = self.driver(delivery);
        let mut plan = self.world.plan();
        let highest = self
            .world
            .fleet
            .look(|nodes| nodes.values().map(|node| node.state.fence).max());
        plan.fence = next_generation(highest.unwrap());
        let delivery = delivery.clone();
        let roll = format!("roll-{:02}", self.taken);
        tokio::spawn(async move {
            let _dir = dir;
            match delivery {
                Delivery::Event => {
                    let bundle = RollFixture::bundle();
                    driver.open(&permit, plan, bundle, &worker, &roll).await
                }
                Delivery::Turn(message) => {
                    let text = serde_json::to_string(&message).unwrap();
                    let message = serde_json::from_str(&text).unwrap();
                    let message: TurnMessage = message;
                    let result = driver.turn(&permit, &message, &worker).await?;
                    if let TurnResult::Over(_, Some(fence)) = &result {
                        drop(driver.release_nodes(&message.plan, fence).await);
                    }
                    Ok(result)
                }
            }
        })
    }

    /// Whether an event has to wait for a roll, and whether anything is left to roll.
    fn flow(&self) -> Flow {
        let claims = self.world.fleet.look(|nodes| {
            let highest = nodes.values().max_by_key(|node| node.state.fence);
            highest.and_then(|node| Claim::parse(&node.state.holder))
        });
        match claims {
            Some(claim) if claim.is_under_way() => Flow::Later,
            Some(claim) if claim.over => Flow::Nothing,
            _ => Flow::Roll,
        }
    }

    /// Publishes what follows from the result, as a worker does before it acknowledges.
    pub(super) fn publish(&mut self, delivery: &Delivery, result: TurnResult) {
        match (result, delivery) {
            (TurnResult::Over(outcome, _), _) => self.told.push((roll_of(delivery), outcome)),
            (TurnResult::Stale(TurnStatus::Current), _) => panic!("a current turn was dropped"),
            (TurnResult::Stale(_), _) => {}
            (TurnResult::Contested(_), again) => self.queue.push_back(again.clone()),
            (TurnResult::Next(entries), Delivery::Event) => {
                let Some(RollEvent::Opened { holder, .. }) = entries.first().map(|e| &e.event)
                else {
                    panic!("{entries:?}");
                };
                let turn = Claim::parse(holder).unwrap().turn;
                let mut plan = self.world.plan();
                plan.fence = turn.after;
                let message = TurnMessage {
                    roll: turn.roll,
                    turn: 1,
                    trigger: "push".to_owned(),
                    started: Timestamp::UNIX_EPOCH,
                    plan,
                    entries,
                };
                self.queue.push_front(Delivery::Turn(Box::new(message)));
            }
            (TurnResult::Next(entries), Delivery::Turn(before)) => {
                let message = before.followed_by(entries).unwrap();
                self.queue.push_front(Delivery::Turn(Box::new(message)));
            }
        }
    }

    /// Ends an abandoned roll, as `deploy::abandoned_roll` does.
    async fn overtake(&mut self) {
        let held = self.world.fleet.look(|nodes| {
            let all = nodes.values().map(|node| &node.state);
            let highest = all.max_by_key(|state| state.fence).unwrap();
            (highest.fence, Claim::parse(&highest.holder).unwrap())
        });
        let (after, mut claim) = held;
        (claim.turn.number, claim.turn.after) = (u32::MAX, after);
        for (number, over) in [(after + 1, false), (after + 2, true)] {
            let fence = Fence {
                cluster: cluster(),
                number,
                holder: Claim {
                    over,
                    ..claim.clone()
                }
                .to_string(),
            };
            for name in ["a", "b", "c"] {
                // The next roll's fence protects a node that does not answer.
                drop(self.world.fleet.claim(&fence, &node(name)).await);
            }
        }
        let (by, roll) = ("newer".to_owned(), claim.turn.roll);
        let (nodes, left) = (Vec::new(), vec![node("a"), node("b"), node("c")]);
        self.told
            .push((roll, Outcome::Overtaken { by, nodes, left }));
    }

    /// Takes the first message and works on it.
    pub(super) async fn step(&mut self) -> bool {
        let Some(delivery) = self.queue.pop_front() else {
            return false;
        };
        match (&delivery, self.flow()) {
            (Delivery::Event, Flow::Nothing) => return true,
            (Delivery::Event, Flow::Later) if self.queue.is_empty() => self.overtake().await,
            (Delivery::Event, Flow::Later) => {
                self.queue.push_back(delivery);
                return true;
            }
            _ => {}
        }
        let result = self.work(&delivery).await.unwrap().unwrap();
        self.publish(&delivery, result);
        true
    }

    pub(super) async fn drain(&mut self) {
        while self.step().await {
            assert!(self.taken < 60, "it does not end: {:?}", self.told);
        }
    }

    /// Checks that each roll has one outcome, and that the nodes agree with it.
    pub(super) fn check_end(&self, what: &str) {
        let (_, last) = self.told.last().unwrap_or_else(|| panic!("{what}: lost"));
        let over = !matches!(self.flow(), Flow::Later);
        assert!(
            over,
            "{what}: a later event would wait for a roll that has ended"
        );
        self.world.check_end(Some(last), what);
        for (roll, outcome) in &self.told {
            for (other, told) in &self.told {
                assert!(
                    roll != other || outcome.word() == told.word(),
                    "{what}: {:?}",
                    self.told
                );
            }
        }
        let activations = self.world.fleet.look(|nodes| {
            let each = nodes.values().map(|node| node.activations);
            each.collect::<Vec<_>>()
        });
        assert!(
            activations.iter().all(|count| *count <= 1),
            "{what}: a turn ran twice on a node: {activations:?}"
        );
    }
}

fn roll_of(delivery: &Delivery) -> String {
    match delivery {
        Delivery::Event => "none".to_owned(),
        Delivery::Turn(message) => message.roll.clone(),
    }
}
