//! One round over the components that need membership checks: ask all machines, record what was
//! learned, do the first steps that are due. The worker and `windlass roll` repeat it. While a step is
//! overdue, the round goes on looking after the other components.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use jiff::Timestamp;
use tokio::sync::Mutex;
use tokio::time::Instant;
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::members::policy::{
    self, LONGEST_INTERVAL, MembershipAction, MembershipPause, SHORTEST_INTERVAL,
};
use windlass_engine::members::{
    ComponentMemory, ComponentView, DueStep, Machines, MembershipCheck, Standing, StepBatch,
    StepKind, Wait, Watched,
};
use windlass_engine::observed::Observed;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::Model;
use windlass_render::component::Components;

use super::execution;
use super::listener::{Listener, StepHost};
use super::memory::Memory;
use super::probing::failing;
use super::steps::{MARK_SECONDS, NoRoll, PlannedSteps, StepRunner};
use crate::roll::{Probes, observe};

const SHORT_PAUSE: Duration = SHORTEST_INTERVAL.unsigned_abs();
const LONGEST_PAUSE: Duration = LONGEST_INTERVAL.unsigned_abs();
/// The running steps need the nodes' processors.
const PAUSE_BESIDE_STEPS: Duration = Duration::from_secs(10);

/// Who has which component in a commit. Only these, and whom their records name, are believed as members.
#[derive(Debug, Clone)]
pub struct Wanted {
    nodes: BTreeMap<ComponentName, Vec<NodeName>>,
    /// The epoch, until the commit was seen rolled out.
    pub rolled_out: Timestamp,
}

impl Wanted {
    /// `None` if no node has a component that needs membership checks.
    pub fn new(model: &Model, components: &Components, rolled_out: Timestamp) -> Option<Self> {
        let all = components
            .iter()
            .filter(|own| own.needs_membership_checks());
        let all = all.map(|folder| (folder, folder.nodes(model)));
        let all: Vec<_> = all.filter(|(_, nodes)| !nodes.is_empty()).collect();
        let systems = all
            .iter()
            .filter(|(own, _)| own.definition.members.is_some());
        let nodes = systems.map(|(own, nodes)| (own.name().clone(), nodes.clone()));
        let nodes = nodes.collect_map();
        (!all.is_empty()).then_some(Self { nodes, rolled_out })
    }

    /// As `MembershipCheck::new` takes it.
    pub fn of(&self, component: &ComponentName) -> (&[NodeName], Timestamp) {
        let nodes = self.nodes.get(component).map(Vec::as_slice);
        (nodes.unwrap_or_default(), self.rolled_out)
    }
}

#[derive(Debug, Default)]
pub struct Round {
    /// Empty if a step was begun, because they are out of date then.
    pub standings: Vec<Standing>,
    /// A step was done.
    pub changed: bool,
    /// Something is on its way, so a check soon may find more to do.
    pub is_busy: bool,
    pub pause: Duration,
}

enum Next {
    Run(DueStep),
    Wait {
        pause: MembershipPause,
        cut_off: Vec<NodeName>,
    },
}

pub struct Keeper<'a, N, P> {
    pub probes: Probes<'a, N, P>,
    pub machines: &'a Machines,
    /// Without it no member gets a step.
    pub wanted: Option<&'a Wanted>,
    /// Held by a roll of this process. No step begins meanwhile.
    pub rolling: &'a Mutex<()>,
    pub listener: &'a dyn Listener,
}

fn checks<'a>(
    (machines, observed): (&'a Machines, &'a Observed),
    wanted: Option<&Wanted>,
) -> Vec<MembershipCheck<'a>> {
    let check = |name| {
        let wanted = wanted.map(|own| own.of(name));
        MembershipCheck::new(name, (machines, observed), wanted, Timestamp::now())
    };
    MembershipCheck::components(observed)
        .into_iter()
        .map(check)
        .collect()
}

fn views(checks: &[MembershipCheck<'_>]) -> Vec<ComponentView> {
    checks.iter().map(|check| check.view(checks)).collect()
}

async fn watched<N: NodeWriter, P: Prober>(
    probes: &Probes<'_, N, P>,
    check: &MembershipCheck<'_>,
) -> Vec<Watched> {
    let failing = failing(probes, check.watch()).await;
    failing.into_iter().map(|(_, watched)| watched).collect()
}

/// The standings without `watch`, and each component's `prompt_choice`.
pub(crate) async fn membership<N: NodeWriter>(
    nodes: &N,
    machines: &Machines,
    wanted: Option<&Wanted>,
    observed: &mut Observed,
) -> (Vec<Standing>, BTreeMap<ComponentName, NodeName>) {
    observe::members(nodes, observed).await;
    let first = views(&checks((machines, observed), wanted));
    if first.iter().any(ComponentView::is_split_brain) {
        // One that has just come in is not yet counted by who was asked a moment before.
        tokio::time::sleep(SHORT_PAUSE).await;
        observe::members(nodes, observed).await;
    }
    let (all, mut standings) = (checks((machines, observed), wanted), Vec::new());
    for check in &all {
        let view = check.view(&all);
        let mut standing = check.standing(true, view.settled_steps());
        for (node, kind) in view.settled_steps() {
            if let Some(script) = check.read_failure(kind)
                && let Ok((_, printed)) = nodes.run(node, &script, MARK_SECONDS).await
            {
                let failure = MembershipCheck::noted_failure(node, kind, &printed);
                standing.failed.extend(failure);
            }
        }
        standing.watched.clear();
        standings.push(standing);
    }
    let choices = all
        .iter()
        .filter_map(|check| Some((check.component.clone(), check.prompt_choice()?)));
    (standings, choices.collect_map())
}

/// Adds the action's step to the batch, if it may run with the others. Links are probed only for a bootstrap.
fn admit(
    batch: &mut StepBatch,
    check: &MembershipCheck<'_>,
    action: &MembershipAction<DueStep>,
) -> bool {
    match action {
        MembershipAction::Run((_, kind)) => batch.admit(check, kind),
        MembershipAction::ProbeLinks => batch.admit(check, &StepKind::Bootstrap),
        MembershipAction::Wait(_) => false,
    }
}

impl<N: NodeWriter, P: Prober> Keeper<'_, N, P> {
    pub async fn round(&self, memory: &mut Memory) -> Round {
        self.round_in(None, memory).await
    }

    pub(crate) async fn round_in(&self, host: Option<&dyn StepHost>, memory: &mut Memory) -> Round {
        let observed = self.observe(memory, &[]).await;
        let probes_watch = memory.querying.is_none();
        let mut checks = checks((self.machines, &observed), self.wanted);
        self.read_fences(&observed, &mut checks).await;
        let (views, now) = (views(&checks), Timestamp::now());
        // For all at once, so that their answers settle also while an earlier component has steps.
        let actions: Vec<_> = checks
            .iter()
            .zip(&views)
            .map(|(check, view)| policy::next(view, memory.of(check.component), now))
            .collect();
        let mut round = Round {
            pause: LONGEST_PAUSE,
            ..Round::default()
        };
        let (mut batch, mut steps) = (StepBatch::default(), Vec::new());
        for ((check, mut view), action) in checks.iter_mut().zip(views).zip(actions) {
            let memory = memory.of(check.component);
            if !steps.is_empty() {
                if admit(&mut batch, check, &action) {
                    let next = self.probe_links(check, &mut view, action, memory, now);
                    if let Next::Run(step) = Box::pin(next).await {
                        steps.push((check, step));
                    }
                }
                continue;
            }
            execution::write_records(self.probes.nodes, check).await;
            let next = self.probe_links(check, &mut view, action, memory, now);
            let (waiting, cut_off) = match Box::pin(next).await {
                Next::Wait { pause, cut_off } => (pause, cut_off),
                Next::Run(step) => {
                    batch.admit(check, &step.1);
                    steps.push((check, step));
                    continue;
                }
            };
            let mut standing = check.standing(waiting.settled, view.settled_steps());
            if waiting.vetoed {
                standing.wait = Some(Wait::Unconnected(cut_off));
            }
            standing.failed = view.failures(memory);
            if probes_watch {
                standing.watched.extend(watched(&self.probes, check).await);
            }
            round
                .standings
                .extend(waiting.reportable.then_some(standing));
            round.is_busy |= waiting.busy;
            round.pause = round.pause.min(waiting.interval.unsigned_abs());
        }
        if steps.is_empty() {
            return round;
        }
        Box::pin(self.run_steps(steps, &observed, host, memory)).await
    }

    async fn read_fences(&self, observed: &Observed, checks: &mut [MembershipCheck<'_>]) {
        let mut components = observed.states().flat_map(|it| it.components.values());
        if components.any(|component| !component.due.is_empty()) {
            let fences = observe::release_fences(self.probes.nodes, observed).await;
            for check in checks {
                check.set_release_fences(fences.clone());
            }
        }
    }

    /// Probes the links that the policy's action depends on, and asks it again.
    async fn probe_links(
        &self,
        check: &MembershipCheck<'_>,
        view: &mut ComponentView,
        mut action: MembershipAction<DueStep>,
        memory: &mut ComponentMemory,
        now: Timestamp,
    ) -> Next {
        let mut cut_off = Vec::new();
        loop {
            match action {
                MembershipAction::Run(step) => {
                    if !Box::pin(self.starts_isolated_member(check, &step)).await {
                        return Next::Run(step);
                    }
                    view.postpone(&step);
                }
                MembershipAction::Wait(pause) => return Next::Wait { pause, cut_off },
                MembershipAction::ProbeLinks => {
                    cut_off = self.cut_off(check).await;
                    view.set_connected(cut_off.is_empty());
                }
            }
            action = policy::next(view, memory, now);
        }
    }

    /// `busy`: components that are not queried, because a query would compete with their step.
    async fn observe(&self, memory: &Memory, busy: &[ComponentName]) -> Observed {
        let mut observed = observe::releases(self.probes.nodes, &self.machines.order).await;
        let querying = memory.querying.clone().unwrap_or_default();
        let _alone = querying.lock().await;
        observe::members_except(self.probes.nodes, &mut observed, busy).await;
        observed
    }

    async fn cut_off(&self, check: &MembershipCheck<'_>) -> Vec<NodeName> {
        let failing = failing(&self.probes, check.lines()).await;
        let mut nodes: Vec<NodeName> = failing.into_iter().map(|(node, _)| node.clone()).collect();
        nodes.dedup();
        nodes
    }

    /// Such a start would fail and leave the service stopped, for a backoff that outlasts the
    /// partition. A member that keeps running rejoins as soon as a link is back.
    async fn starts_isolated_member(&self, check: &MembershipCheck<'_>, step: &DueStep) -> bool {
        let (node, StepKind::Start) = step else {
            return false;
        };
        let links: Vec<_> = check
            .links_to_members(node)
            .into_iter()
            .map(|gate| (node, gate))
            .collect();
        let count = links.len();
        count > 0 && failing(&self.probes, links).await.len() == count
    }

    /// Ends when no step runs any more.
    async fn run_steps(
        &self,
        steps: PlannedSteps<'_, '_>,
        observed: &Observed,
        host: Option<&dyn StepHost>,
        memory: &mut Memory,
    ) -> Round {
        let mut round = Round {
            is_busy: true,
            pause: SHORT_PAUSE,
            ..Round::default()
        };
        let Ok(no_roll) = self.rolling.try_lock().map(Arc::new) else {
            return round;
        };
        // Once it is released, a roll may make `wanted` out of date.
        let still_no_roll = Arc::downgrade(&no_roll);
        let runner = StepRunner::new(&self.probes, self.listener, host, memory);
        let state = runner.state.lock().await;
        let mut first = Box::pin(runner.run(state, steps, observed, no_roll));
        let (mut is_first_over, mut later) = (false, FuturesUnordered::new());
        while !(is_first_over && later.is_empty()) {
            tokio::select! {
                () = &mut first, if !is_first_over => is_first_over = true,
                Some(()) = later.next() => {}
                () = runner.until_check_is_due() => {
                    if let Some(no_roll) = still_no_roll.upgrade() {
                        later.push(Box::pin(self.check_beside(&runner, no_roll)));
                    }
                }
            }
        }
        if runner.state.lock().await.changed {
            (round.changed, round.pause) = (true, Duration::ZERO);
        }
        round
    }

    /// Looks after the components without a running step, and runs the steps that need not wait.
    async fn check_beside(&self, runner: &StepRunner<'_, N, P>, no_roll: NoRoll<'_>) {
        let mut state = runner.state.lock().await;
        // That step may have ended just now, and a waiting roll must not find it begun again.
        if !state.has_overdue_step() {
            return;
        }
        let (busy, mut batch) = (state.busy_components(), state.later_batch());
        let observed = self.observe(state.memory, &busy).await;
        let mut checks = checks((self.machines, &observed), self.wanted);
        let (views, now) = (views(&checks), Timestamp::now());
        let (mut steps, mut pause) = (Vec::new(), LONGEST_PAUSE);
        for (check, mut view) in checks.iter_mut().zip(views) {
            if busy.contains(check.component) {
                continue;
            }
            let memory = state.memory.of(check.component);
            let action = policy::next(&view, memory, now);
            let next = Box::pin(self.probe_links(check, &mut view, action, memory, now)).await;
            match next {
                Next::Run(step) if batch.admit(check, &step) => steps.push((check, step)),
                Next::Run(_) => {}
                Next::Wait { pause: own, .. } => pause = pause.min(own.interval.unsigned_abs()),
            }
        }
        state.next_check = Instant::now() + pause.max(PAUSE_BESIDE_STEPS);
        runner.run(state, steps, &observed, no_roll).await;
    }
}

#[cfg(test)]
mod tests;
