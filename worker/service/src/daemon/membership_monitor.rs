//! Looks after a cluster's members between rolls. It needs neither the Git server nor the broker, which
//! may be waiting for the very database that it is to bring back.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context as _;
use futures_util::future::BoxFuture;
use jiff::{Timestamp, ZonedDateTime};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};
use windlass_adapters::node::Nodes;
use windlass_engine::members::policy::LONGEST_INTERVAL;
use windlass_engine::members::{Machines, Standing};
use windlass_model::ids::ComponentName;
use windlass_model::model::Model;
use windlass_report::report;

use super::deploy_handler::DeployHandler;
use super::rolled_commit::RolledCommit;
use crate::deploy::fleet::{Fleet as _, SshFleet};
use crate::deploy::report::short;
use crate::members::{Calm, Keeper, Listener, Memory, Round, StepHost, Wanted};
use crate::periodic::PeriodicTask;
use crate::roll::Probes;

/// Without clustered services, only another commit gives the task work.
const IDLE_PAUSE: Duration = Duration::from_secs(60);
/// Less than two pauses, so that a late health check is replaced by a membership check.
const HEALTH_LASTS: Duration = Duration::from_secs(45);
const LOCK_INTERVAL: Duration = Duration::from_millis(250);

/// The last commit for which a step of each component was interrupted.
type InterruptedFor = parking_lot::Mutex<BTreeMap<ComponentName, String>>;

pub(super) struct MembershipMonitor {
    deployer: Arc<DeployHandler<SshFleet>>,
    rolled: RolledCommit,
    commit: Option<String>,
    /// `None` where nothing needs membership checks.
    definitions: Option<(Arc<Model>, Wanted)>,
    /// The connections to the nodes of the known commit.
    nodes: Option<Nodes>,
    memory: Memory,
    /// A step has succeeded since there was last nothing to do.
    has_stepped: bool,
    /// When the last membership check or its substitute ended, if it found everything healthy.
    calm_at: Option<Timestamp>,
    calm: Option<Calm>,
    /// The sentences that were logged last.
    told: BTreeMap<ComponentName, String>,
    interrupted_for: InterruptedFor,
}

impl MembershipMonitor {
    pub(super) fn new(
        deployer: Arc<DeployHandler<SshFleet>>,
        rolled: RolledCommit,
        querying: Arc<Mutex<()>>,
    ) -> Self {
        Self {
            deployer,
            rolled,
            commit: None,
            definitions: None,
            nodes: None,
            memory: Memory::beside_health_monitor(querying),
            has_stepped: false,
            calm_at: None,
            calm: None,
            told: BTreeMap::new(),
            interrupted_for: InterruptedFor::default(),
        }
    }

    fn follow_rolled_commit(&mut self) {
        let Some(commit) = self.rolled.borrow_and_update().clone() else {
            return;
        };
        self.definitions = commit.model.and_then(|model| {
            let wanted = Wanted::new(&model, &commit.components, commit.confirmed)?;
            Some((model, wanted))
        });
        if self.commit.as_ref() != Some(&commit.id) {
            self.memory.forget_failures();
            (self.commit, self.nodes) = (Some(commit.id), None);
            // The health monitor must forget the failures too.
            self.publish(&Round::default());
        }
    }

    /// `None` where nothing needs membership checks.
    async fn check(&mut self) -> anyhow::Result<Option<Round>> {
        let Some((model, wanted)) = &self.definitions else {
            return Ok(None);
        };
        let reconciler = &self.deployer.reconciler;
        let nodes = match self.nodes.take() {
            Some(nodes) => nodes,
            None => reconciler
                .roller
                .fleet
                .nodes(model)
                .context("cannot set up ssh")?,
        };
        let keeper = Keeper {
            probes: Probes {
                nodes: &*self.nodes.insert(nodes),
                prober: &*reconciler.roller.fleet.prober(),
            },
            machines: &Machines::from_model(model),
            wanted: Some(wanted),
            rolling: &self.deployer.rolling,
            listener: &Log(&self.deployer),
        };
        let host = Host {
            deployer: &self.deployer,
            rolled: self.commit.as_ref(),
            interrupted_for: &self.interrupted_for,
        };
        Ok(Some(keeper.round_in(Some(&host), &mut self.memory).await))
    }

    /// For the health monitor, which cannot see on the nodes which steps failed.
    fn publish(&mut self, round: &Round) {
        let reconciler = &self.deployer.reconciler;
        let observations = reconciler.roller.live.observations();
        let (cluster, now) = (&reconciler.cluster, Timestamp::now());
        match round.is_busy {
            true => observations.put_some_standings(cluster, &round.standings, now),
            false => observations.put_standings(cluster, &round.standings, now),
        }
        self.has_stepped |= round.changed;
        let is_over = !round.is_busy && std::mem::take(&mut self.has_stepped);
        observations.change_progress(cluster, |progress| {
            if progress.has_step && !round.changed && !progress.has_event {
                progress.activity = None;
            }
            progress.has_step &= round.changed;
            if is_over {
                progress.check_from = now;
            }
        });
    }

    /// A health check queries the members too, so one that found them healthy replaces a membership
    /// check. Never two in a row: the records may have to be written.
    fn pause_after_health_check(&mut self, now: Timestamp) -> Option<Duration> {
        let (calm_at, reconciler) = (self.calm_at.take()?, &self.deployer.reconciler);
        let observations = reconciler.roller.live.observations();
        let health = observations.get(&reconciler.cluster).health?;
        let (checked, standings) = (health.facts.now.timestamp(), &health.facts.standings);
        let counts = (calm_at..now).contains(&checked) && are_healthy(standings);
        let left = Duration::try_from(LONGEST_INTERVAL - now.duration_since(checked)).ok()?;
        (counts && !self.is_rolling()).then_some(left)
    }

    /// `None` unless the last membership check and a recent health check both found the members healthy.
    async fn fingerprint(&mut self, now: Timestamp) -> Option<String> {
        let reconciler = &self.deployer.reconciler;
        let observations = reconciler.roller.live.observations();
        let health = observations.get(&reconciler.cluster).health?;
        let age = Duration::try_from(now.duration_since(health.facts.now.timestamp())).ok()?;
        let is_healthy = age < HEALTH_LASTS && are_healthy(&health.facts.standings);
        if self.calm.is_none() || !is_healthy || self.is_rolling() {
            return None;
        }
        Calm::fingerprint(self.nodes.as_ref()?, &health.facts.observed).await
    }

    fn is_rolling(&self) -> bool {
        let reconciler = &self.deployer.reconciler;
        reconciler.roller.live.trace(&reconciler.cluster).is_some()
    }

    /// Once for each change. The health monitor decides what is an alert.
    fn tell(&mut self, standing: &Standing) {
        let (cluster, component) = (&self.deployer.reconciler.cluster, &standing.component);
        let state = report::members::message(standing, &ZonedDateTime::now())
            .headline
            .plain();
        if self.told.insert(component.clone(), state.clone()).as_ref() != Some(&state) {
            tracing::info!(%cluster, %component, "{state}");
        }
    }
}

fn are_healthy(standings: &[Standing]) -> bool {
    !standings.is_empty() && standings.iter().all(Standing::is_well)
}

/// A due step or a member in its turn asks for a membership check every two seconds, which slows a
/// roll down, although no step can begin before its end. Answers that must settle for a step stay watched.
async fn wait_while_blocked(round: &Round, rolling: &Mutex<()>) {
    let may_settle = round.standings.iter().any(|it| !it.next.is_empty());
    if !round.is_busy || round.changed || may_settle {
        return;
    }
    let end = Instant::now() + LONGEST_INTERVAL.unsigned_abs().saturating_sub(round.pause);
    // Not `lock`: where turns are messages, it would succeed after each.
    while rolling.try_lock().is_err() && Instant::now() < end {
        sleep(LOCK_INTERVAL).await;
    }
}

/// At a stop, a step that is under way goes on on its node.
impl PeriodicTask for MembershipMonitor {
    const NAME: &'static str = "membership";
    const RETRY: Duration = Duration::from_secs(60);

    async fn run_once(&mut self, now: Timestamp) -> anyhow::Result<Duration> {
        if let Some(pause) = self.pause_after_health_check(now) {
            return Ok(pause);
        }
        let fingerprint = self.fingerprint(now).await;
        self.calm
            .take_if(|calm| !calm.lasts(fingerprint.as_deref()));
        if self.calm.is_some() {
            self.calm_at = Some(Timestamp::now());
            return Ok(LONGEST_INTERVAL.unsigned_abs());
        }
        self.follow_rolled_commit();
        let was_rolling = self.is_rolling();
        let Some(round) = self.check().await? else {
            return Ok(IDLE_PAUSE);
        };
        if self.has_stepped && !round.changed {
            // Turns may have waited for the steps. A drift check between two would slow them down.
            match round.is_busy {
                true => self.deployer.behind.notify_one(),
                false => self.deployer.stepped.notify_one(),
            }
        }
        self.publish(&round);
        let has_met_roll = was_rolling || self.is_rolling();
        wait_while_blocked(&round, &self.deployer.rolling).await;
        // A node in its turn is not queried, and would be logged as down. A check may outlast the roll.
        if has_met_roll {
            return Ok(round.pause);
        }
        for standing in round.standings.iter().filter(|it| !it.machines.is_empty()) {
            self.tell(standing);
        }
        let is_calm =
            round.pause == LONGEST_INTERVAL.unsigned_abs() && are_healthy(&round.standings);
        self.calm_at = is_calm.then(Timestamp::now);
        self.calm = is_calm.then(|| Calm::new(fingerprint));
        Ok(round.pause)
    }

    async fn woken(&mut self) {
        _ = self.rolled.changed().await;
        self.calm_at = None;
        self.calm = None;
    }
}

struct Host<'a> {
    deployer: &'a DeployHandler<SshFleet>,
    rolled: Option<&'a String>,
    interrupted_for: &'a InterruptedFor,
}

impl StepHost for Host<'_> {
    fn is_roll_waiting(&self) -> bool {
        self.deployer.is_blocked()
    }

    /// Asks the branch, because the commit's event may be with another worker, behind another
    /// event, or in the broker whose step hangs.
    fn gives_way<'a>(&'a self, component: &'a ComponentName) -> BoxFuture<'a, bool> {
        Box::pin(async move {
            let source = &self.deployer.reconciler.pipeline.source;
            let Ok(head) = source.fetch_once().await else {
                return false;
            };
            if self.rolled == Some(&head) || source.verify(&head).await.is_err() {
                return false;
            }
            let mut commits = self.interrupted_for.lock();
            commits.insert(component.clone(), head.clone()) != Some(head)
        })
    }

    fn show_running(&self, steps: &[String]) {
        self.deployer
            .change_progress(|progress| progress.set_running_steps(steps));
    }
}

struct Log<'a>(&'a DeployHandler<SshFleet>);

impl Listener for Log<'_> {
    fn begins(&self, component: &ComponentName, step: &str) {
        tracing::info!(cluster = %self.0.reconciler.cluster, %component, "{component}: {step}");
        self.0.change_progress(|progress| {
            (progress.has_step, progress.activity) = (true, Some(format!("{component}: {step}")));
        });
    }

    fn done(&self, component: &ComponentName, step: &str) {
        tracing::info!(cluster = %self.0.reconciler.cluster, %component, "{component}: {step}");
        self.0.change_progress(|progress| {
            progress.is_retrying = false;
            progress.add_line(format!("{component}: {step}"), Timestamp::now());
        });
    }

    fn failed(&self, component: &ComponentName, words: &str) {
        let why = short(words);
        tracing::warn!(cluster = %self.0.reconciler.cluster, %component, why, "a step failed, and is retried later");
        self.0.change_progress(|progress| {
            progress.is_retrying = true;
            progress.add_line(format!("{component}: {why}"), Timestamp::now());
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_settling_answers_are_watched_closely_during_a_roll() {
        for (case, is_busy, next, roll_millis, wanted) in [
            ("short roll", true, None, 7_100, 7),
            ("long roll", true, None, 200_000, 30),
            ("calm", false, None, 7_100, 0),
            ("settling", true, Some("vps1 bootstraps"), 7_100, 0),
        ] {
            let standing = Standing {
                component: "galera".parse().unwrap(),
                machines: Vec::new(),
                founded: None,
                choice: None,
                wait: None,
                since: None,
                next: Vec::from_iter(next.map(str::to_owned)),
                failed: Vec::new(),
                watched: Vec::new(),
            };
            let round = Round {
                standings: vec![standing],
                is_busy,
                ..Round::default()
            };
            let (rolling, began) = (Arc::new(Mutex::new(())), Instant::now());
            let roll = Arc::clone(&rolling).lock_owned().await;
            tokio::spawn(async move {
                sleep(Duration::from_millis(roll_millis)).await;
                drop(roll);
            });
            wait_while_blocked(&round, &rolling).await;
            assert_eq!(began.elapsed().as_secs(), wanted, "{case}");
        }
    }
}
