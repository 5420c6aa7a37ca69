//! Compares a node with the baseline at the end of its soak, while its rollback timer still runs. A
//! difference counts only if every further probe shows it too, and what could not be compared is
//! reported instead of failing the turn.

use std::collections::BTreeSet;
use std::sync::Arc;

use tokio::sync::OnceCell;
use tokio::time::{Duration, Instant, sleep};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::regression::{
    Behaviour, Comparison, ComparisonWarning, Regression, RollBaseline, TurnScope,
};
use windlass_engine::roll::{Hold, RollEvent, RollStep, TurnAction, repeated};
use windlass_model::ids::NodeName;

use super::executor::StepExecutor;

/// So much earlier the owner's login is repeated, in order to end with the soak.
const LOGIN_TIME: Duration = Duration::from_secs(3);
/// Gates are probed again if the comparison ends so long after them.
const STALE_AFTER: Duration = Duration::from_secs(5);
const CONFIRMATIONS: u32 = 2;
const CONFIRMATION_DELAY: Duration = Duration::from_secs(1);

/// Performs the steps of a roll, with the comparison around them.
pub(super) struct ComparingExecutor<N, P> {
    executor: Arc<StepExecutor<N, P>>,
    stored: Option<RollBaseline>,
    /// What of the stored baseline is valid here and now.
    inherited: Option<Behaviour>,
    is_complete: bool,
    /// The same with the rest, taken before this process first changed a node.
    completed: OnceCell<Behaviour>,
}

impl<N: NodeWriter + 'static, P: Prober + 'static> ComparingExecutor<N, P> {
    pub(super) fn new(executor: Arc<StepExecutor<N, P>>) -> Self {
        let stored = RollBaseline::of(&executor.plan);
        let is_own = stored.as_ref().map(|it| &it.vantage) == executor.prober.vantage().as_ref();
        let inherited = stored
            .as_ref()
            .and_then(|stored| stored.behaviour(executor.clock.now()))
            .map(|all| if is_own { all } else { all.without_worker() });
        Self {
            executor,
            stored,
            is_complete: is_own && inherited.is_some(),
            inherited,
            completed: OnceCell::new(),
        }
    }

    /// `pending`: the nodes that are not in service with their new release yet.
    pub(super) async fn perform(&self, step: RollStep, pending: BTreeSet<NodeName>) -> RollEvent {
        match step {
            RollStep::Hold(hold) if hold.act == TurnAction::Soak => {
                Box::pin(self.soak(hold, pending)).await
            }
            RollStep::Check { node } => {
                let step = RollStep::Check { node: node.clone() };
                let event = Box::pin(Arc::clone(&self.executor).perform(step)).await;
                // Not beside the checks, which would see its interfaces come and go.
                if matches!(event, RollEvent::Done { .. }) && self.may_lock_out(&node) {
                    Box::pin(self.executor.record_access(&node)).await;
                }
                event
            }
            step => {
                if matches!(step.act(), Some(TurnAction::Drain | TurnAction::Activate)) {
                    Box::pin(self.complete_baseline()).await;
                }
                Box::pin(Arc::clone(&self.executor).perform(step)).await
            }
        }
    }

    /// Whether the turn could keep the owner from a worker, so that the owner's login is repeated.
    fn may_lock_out(&self, node: &NodeName) -> bool {
        let stored = self.stored.as_ref();
        self.executor.plan.application_roll.is_none()
            && stored.is_none_or(|stored| stored.may_have_worker(node))
    }

    async fn complete_baseline(&self) {
        let Some(stored) = self.stored.as_ref().filter(|_| !self.is_complete) else {
            return;
        };
        let complete = async {
            let (probes, plan) = (self.executor.probes(), &self.executor.plan);
            let mut before = self.inherited.clone().unwrap_or_default();
            before.complete_with(probes.baseline(plan, &stored.comparison).await);
            before
        };
        self.completed.get_or_init(|| complete).await;
    }

    async fn soak(&self, hold: Hold, pending: BTreeSet<NodeName>) -> RollEvent {
        let scope = TurnScope::new(&self.executor.plan, &hold.node, pending.clone());
        // As late as possible without prolonging the soak: a service may take a while to listen.
        let delay = Duration::from_secs(hold.at_least.saturating_sub(1).into());
        let again = repeated(hold.clone());
        let traffic = Box::pin(self.executor.judge_traffic(&hold, &pending));
        let gates = async {
            match self.executor.watch_gates(hold.clone()).await {
                done @ RollEvent::Done { .. } => Ok((done, Instant::now())),
                failed => Err(Box::new(failed)),
            }
        };
        // A gate's failure says more, so the comparison's waits for the gates.
        let comparing = async { Ok(Box::pin(self.compare(&scope, delay)).await) };
        let access = async {
            if !self.may_lock_out(&scope.node) {
                return Ok(());
            }
            sleep(delay.saturating_sub(LOGIN_TIME)).await;
            let comparison = self.stored.as_ref().map(|stored| &stored.comparison);
            let lockout = Box::pin(self.executor.lockout(&scope.node, comparison)).await;
            lockout.map(Box::new).map_or(Ok(()), Err)
        };
        let (mut event, missed) = match tokio::try_join!(gates, comparing, access, traffic) {
            Ok((_, Some(failure), ..)) => return failure,
            Ok(((_, passed_at), None, (), missed)) if passed_at.elapsed() > STALE_AFTER => {
                (Box::pin(self.executor.watch_gates(again)).await, missed)
            }
            Ok(((done, _), None, (), missed)) => (done, missed),
            Err(failed) => return *failed,
        };
        if let RollEvent::Done { uncounted, .. } = &mut event {
            *uncounted = missed;
        }
        event
    }

    fn warn(&self, scope: &TurnScope, warning: &ComparisonWarning) {
        self.executor.observer.compared(&scope.node, warning);
    }

    fn baseline(&self, scope: &TurnScope) -> Option<(&Comparison, &Behaviour)> {
        self.executor.prober.vantage()?;
        let comparison = self.stored.as_ref().map(|stored| &stored.comparison);
        if comparison.is_some_and(|it| it.nodes().next().is_none()) {
            return None;
        }
        let both = comparison.zip(self.completed.get().or(self.inherited.as_ref()));
        let lacks_node = both.is_none_or(|(comparison, before)| {
            comparison.nodes().any(|node| *node == scope.node)
                && !before.machines.contains_key(&scope.node)
        });
        if lacks_node {
            self.warn(scope, &ComparisonWarning::NoBaseline);
        } else if !self.is_complete && !self.completed.initialized() {
            self.warn(scope, &ComparisonWarning::NoWorkerBaseline);
        }
        both
    }

    /// The turn's failure, if there is one.
    async fn compare(&self, scope: &TurnScope, delay: Duration) -> Option<RollEvent> {
        let (comparison, before) = self.baseline(scope)?;
        sleep(delay).await;
        let after = self.observe(comparison, scope, before).await;
        let suspected = comparison.regressions(scope, before, &after);
        let found = self.confirm(comparison, scope, before, suspected).await;
        if comparison.refuses() {
            return Some(RollEvent::Failed {
                node: scope.node.clone(),
                act: TurnAction::Soak,
                what: Regression::FAILURE.to_owned(),
                message: found.first()?.to_string(),
                log: Regression::entries(&found),
                culprit: None,
            });
        }
        for warning in ComparisonWarning::of_regressions(found) {
            self.warn(scope, &warning);
        }
        None
    }

    async fn observe(
        &self,
        comparison: &Comparison,
        scope: &TurnScope,
        before: &Behaviour,
    ) -> Behaviour {
        let probes = self.executor.probes();
        let mut nodes = BTreeSet::from([scope.node.clone()]);
        let mut checks = comparison.check_scripts(Some(scope));
        checks.retain(|(node, _)| before.machines.contains_key(node));
        nodes.extend(checks.iter().map(|(node, _)| node.clone()));
        nodes.retain(|node| before.machines.contains_key(node));
        let known = comparison.queries(scope, before, &Behaviour::default());
        let mut after = probes.behaviour(comparison, &nodes, &known, &checks).await;
        // New listeners, and what a busy node did not get to in time.
        let mut rest = comparison.queries(scope, before, &after);
        for timed in &mut rest {
            if known.contains(timed) {
                timed.1 = Comparison::ANSWER_LIMIT;
            }
        }
        after.answers.extend(probes.answers(&rest).await);
        nodes.retain(|node| !after.machines.contains_key(node));
        checks.retain(|(node, _)| !before.has_checks(node) || !after.has_checks(node));
        nodes.extend(checks.into_iter().map(|(node, _)| node));
        rest.retain(|(query, _)| !after.answers.contains_key(query));
        nodes.extend(rest.into_iter().filter_map(|(query, _)| query.from));
        for node in nodes {
            self.warn(scope, &ComparisonWarning::NoResult(node));
        }
        after
    }

    async fn confirm(
        &self,
        comparison: &Comparison,
        scope: &TurnScope,
        before: &Behaviour,
        mut found: Vec<Regression>,
    ) -> Vec<Regression> {
        let began = Instant::now();
        let (mut end, mut round) = (began, 0);
        loop {
            end = end.max(began + comparison.recovery_time(&self.executor.plan, scope, &found));
            let may_recover = Instant::now() < end && found.iter().all(Regression::may_recover);
            if found.is_empty() || round >= CONFIRMATIONS && !may_recover {
                break;
            }
            sleep(CONFIRMATION_DELAY).await;
            let nodes = found.iter().map(|it| it.node.clone()).collect();
            let queries = Vec::from_iter(
                found
                    .iter()
                    .filter_map(|it| Some((it.query.clone()?, Comparison::ANSWER_LIMIT))),
            );
            let mut checks = comparison.check_scripts(Some(scope));
            checks.retain(|(node, _)| {
                found
                    .iter()
                    .any(|it| it.node == *node && it.query.is_none())
            });
            let after = self
                .executor
                .probes()
                .behaviour(comparison, &nodes, &queries, &checks)
                .await;
            let lacks_checks = checks.iter().any(|(node, _)| !after.has_checks(node));
            if (lacks_checks || after.machines.len() < nodes.len()) && Instant::now() < end {
                // A busy node may respond next time.
                continue;
            }
            round += 1;
            let mut again = comparison.regressions(scope, before, &after);
            // A node that is down altogether says nothing about this turn.
            again.retain(|it| {
                after.machines.contains_key(&it.node) && found.iter().any(|old| old.is_same(it))
            });
            for node in nodes
                .into_iter()
                .filter(|node| !after.machines.contains_key(node))
            {
                self.warn(scope, &ComparisonWarning::NoResult(node));
            }
            found = again;
        }
        found
    }
}
