//! One round over the components that need looks: ask all machines, note what was learned, do the first
//! steps that are due. The worker and `windlass roll` repeat it. While a step is overdue, the round
//! goes on looking after the other components.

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
    ComponentLook, ComponentMemory, ComponentView, DueStep, JobKind, Machines, Standing, StepBatch,
    Wait, Watched,
};
use windlass_engine::observed::Observed;
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::{ComponentName, NodeName};
use windlass_model::model::Model;
use windlass_render::component::Components;

use super::jobs;
use super::listener::{Listener, StepHost};
use super::memory::Memory;
use super::probing::failing;
use super::steps::{MARK_SECONDS, NoRoll, PlannedSteps, StepRunner};
use crate::roll::{Probes, observe};

const SHORT_PAUSE: Duration = SHORTEST_INTERVAL.unsigned_abs();
const LONGEST_PAUSE: Duration = LONGEST_INTERVAL.unsigned_abs();
/// The running steps need the nodes' processors.
const PAUSE_BESIDE_STEPS: Duration = Duration::from_secs(10);

/// Who has which component in a commit. Only these, and whom their notes name, are believed as members.
#[derive(Debug, Clone)]
pub struct Wanted {
    nodes: BTreeMap<ComponentName, Vec<NodeName>>,
    /// The epoch, until the commit was seen rolled out.
    pub rolled_out: Timestamp,
}

impl Wanted {
    /// `None` if no node has a component that needs looks.
    pub fn new(model: &Model, components: &Components, rolled_out: Timestamp) -> Option<Self> {
        let all = components.iter().filter(|own| own.needs_looks());
        let all = all.map(|folder| (folder, folder.nodes(model)));
        let all: Vec<_> = all.filter(|(_, nodes)| !nodes.is_empty()).collect();
        let systems = all
            .iter()
            .filter(|(own, _)| own.definition.members.is_some());
        let nodes = systems.map(|(own, nodes)| (own.name().clone(), nodes.clone()));
        let nodes = nodes.collect_map();
        (!all.is_empty()).then_some(Self { nodes, rolled_out })
    }

    /// As a look takes it.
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
    /// Something is on its way, so a look soon may find more to do.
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

fn looks<'a>(
    (machines, observed): (&'a Machines, &'a Observed),
    wanted: Option<&Wanted>,
) -> Vec<ComponentLook<'a>> {
    let look = |name| {
        let wanted = wanted.map(|own| own.of(name));
        ComponentLook::new(name, (machines, observed), wanted, Timestamp::now())
    };
    ComponentLook::components(observed)
        .into_iter()
        .map(look)
        .collect()
}

fn views(looks: &[ComponentLook<'_>]) -> Vec<ComponentView> {
    looks.iter().map(|look| look.view(looks)).collect()
}

async fn watched<N: NodeWriter, P: Prober>(
    probes: &Probes<'_, N, P>,
    look: &ComponentLook<'_>,
) -> Vec<Watched> {
    let failing = failing(probes, look.watch()).await;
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
    let first = views(&looks((machines, observed), wanted));
    if first.iter().any(ComponentView::is_split_brain) {
        // One that has just come in is not yet counted by who was asked a moment before.
        tokio::time::sleep(SHORT_PAUSE).await;
        observe::members(nodes, observed).await;
    }
    let (all, mut standings) = (looks((machines, observed), wanted), Vec::new());
    for look in &all {
        let view = look.view(&all);
        let mut standing = look.standing(true, view.settled_steps());
        for (node, kind) in view.settled_steps() {
            if let Some(script) = look.read_failure(kind)
                && let Ok((_, printed)) = nodes.run(node, &script, MARK_SECONDS).await
            {
                let failure = ComponentLook::noted_failure(node, kind, &printed);
                standing.failed.extend(failure);
            }
        }
        standing.watched.clear();
        standings.push(standing);
    }
    let choices = all
        .iter()
        .filter_map(|look| Some((look.component.clone(), look.prompt_choice()?)));
    (standings, choices.collect_map())
}

/// Adds the action's step to the batch, if it may run with the others. Links are probed only for a bootstrap.
fn admit(
    batch: &mut StepBatch,
    look: &ComponentLook<'_>,
    action: &MembershipAction<DueStep>,
) -> bool {
    match action {
        MembershipAction::Run((_, kind)) => batch.admit(look, kind),
        MembershipAction::ProbeLinks => batch.admit(look, &JobKind::Bootstrap),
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
        let mut looks = looks((self.machines, &observed), self.wanted);
        self.read_fences(&observed, &mut looks).await;
        let (views, now) = (views(&looks), Timestamp::now());
        // For all at once, so that their answers settle also while an earlier component has steps.
        let actions: Vec<_> = looks
            .iter()
            .zip(&views)
            .map(|(look, view)| policy::next(view, memory.of(look.component), now))
            .collect();
        let mut round = Round {
            pause: LONGEST_PAUSE,
            ..Round::default()
        };
        let (mut batch, mut steps) = (StepBatch::default(), Vec::new());
        for ((look, mut view), action) in looks.iter_mut().zip(views).zip(actions) {
            let memory = memory.of(look.component);
            if !steps.is_empty() {
                if admit(&mut batch, look, &action) {
                    let next = self.probe_links(look, &mut view, action, memory, now);
                    if let Next::Run(step) = Box::pin(next).await {
                        steps.push((look, step));
                    }
                }
                continue;
            }
            jobs::write_notes(self.probes.nodes, look).await;
            let next = self.probe_links(look, &mut view, action, memory, now);
            let (waiting, cut_off) = match Box::pin(next).await {
                Next::Wait { pause, cut_off } => (pause, cut_off),
                Next::Run(step) => {
                    batch.admit(look, &step.1);
                    steps.push((look, step));
                    continue;
                }
            };
            let mut standing = look.standing(waiting.settled, view.settled_steps());
            if waiting.vetoed {
                standing.wait = Some(Wait::Unconnected(cut_off));
            }
            standing.failed = view.failures(memory);
            if probes_watch {
                standing.watched.extend(watched(&self.probes, look).await);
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

    async fn read_fences(&self, observed: &Observed, looks: &mut [ComponentLook<'_>]) {
        let mut components = observed.states().flat_map(|it| it.components.values());
        if components.any(|component| !component.due.is_empty()) {
            let fences = observe::release_fences(self.probes.nodes, observed).await;
            for look in looks {
                look.set_release_fences(fences.clone());
            }
        }
    }

    /// Probes the links that the policy's action depends on, and asks it again.
    async fn probe_links(
        &self,
        look: &ComponentLook<'_>,
        view: &mut ComponentView,
        mut action: MembershipAction<DueStep>,
        memory: &mut ComponentMemory,
        now: Timestamp,
    ) -> Next {
        let mut cut_off = Vec::new();
        loop {
            match action {
                MembershipAction::Run(step) => {
                    if !Box::pin(self.starts_isolated_member(look, &step)).await {
                        return Next::Run(step);
                    }
                    view.postpone(&step);
                }
                MembershipAction::Wait(pause) => return Next::Wait { pause, cut_off },
                MembershipAction::ProbeLinks => {
                    cut_off = self.cut_off(look).await;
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

    async fn cut_off(&self, look: &ComponentLook<'_>) -> Vec<NodeName> {
        let failing = failing(&self.probes, look.lines()).await;
        let mut nodes: Vec<NodeName> = failing.into_iter().map(|(node, _)| node.clone()).collect();
        nodes.dedup();
        nodes
    }

    /// Such a start would fail and leave the service stopped, for a backoff that outlasts the
    /// partition. A member that keeps running rejoins as soon as a link is back.
    async fn starts_isolated_member(&self, look: &ComponentLook<'_>, step: &DueStep) -> bool {
        let (node, JobKind::Start) = step else {
            return false;
        };
        let links: Vec<_> = look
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
                () = runner.until_look_is_due() => {
                    if let Some(no_roll) = still_no_roll.upgrade() {
                        later.push(Box::pin(self.look_beside(&runner, no_roll)));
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
    async fn look_beside(&self, runner: &StepRunner<'_, N, P>, no_roll: NoRoll<'_>) {
        let mut state = runner.state.lock().await;
        // That step may have ended just now, and a waiting roll must not find it begun again.
        if !state.has_overdue_step() {
            return;
        }
        let (busy, mut batch) = (state.busy_components(), state.later_batch());
        let observed = self.observe(state.memory, &busy).await;
        let mut looks = looks((self.machines, &observed), self.wanted);
        let (views, now) = (views(&looks), Timestamp::now());
        let (mut steps, mut pause) = (Vec::new(), LONGEST_PAUSE);
        for (look, mut view) in looks.iter_mut().zip(views) {
            if busy.contains(look.component) {
                continue;
            }
            let memory = state.memory.of(look.component);
            let action = policy::next(&view, memory, now);
            let next = Box::pin(self.probe_links(look, &mut view, action, memory, now)).await;
            match next {
                Next::Run(step) if batch.admit(look, &step) => steps.push((look, step)),
                Next::Run(_) => {}
                Next::Wait { pause: own, .. } => pause = pause.min(own.interval.unsigned_abs()),
            }
        }
        state.next_look = Instant::now() + pause.max(PAUSE_BESIDE_STEPS);
        runner.run(state, steps, &observed, no_roll).await;
    }
}

#[cfg(test)]
mod tests;
