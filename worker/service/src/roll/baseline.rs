//! Observes how the cluster behaves, from the worker and from the nodes.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use jiff::Timestamp;
use tokio::sync::Semaphore;
use tokio::time::{Duration, Instant, timeout};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::plan::{Plan, PortProbe};
use windlass_engine::regression::answer::NodeQueries;
use windlass_engine::regression::{
    Behaviour, Comparison, MachineFacts, ProbeAnswer, ProbeQuery, RollBaseline, TimedQuery,
};
use windlass_model::collect::CollectMap as _;
use windlass_model::ids::NodeName;

use super::jumped_gates::Probes;

const QUERIES_AT_ONCE: usize = 128;
const SCRIPT_SECONDS: u32 = 12;
/// The kernel repeats a lost first packet only after a second.
const REDIAL_AFTER: Duration = Duration::from_millis(250);

type Answers = Vec<(ProbeQuery, ProbeAnswer)>;

impl<N: NodeWriter, P: Prober> Probes<'_, N, P> {
    /// The plan's baseline with its second part, the probes. They mostly wait for ports that a
    /// firewall drops, so they run while the nodes are staged.
    pub(super) async fn probed_baseline(&self, plan: &Plan) -> Option<RollBaseline> {
        let (stored, now) = (RollBaseline::of(plan)?, Timestamp::now());
        let (facts, vantage) = (stored.behaviour(now)?, self.prober.vantage()?);
        let silence = stored.silence_limit();
        let before = self
            .with_answers(plan, &stored.comparison, facts, silence)
            .await;
        Some(RollBaseline::new(stored.comparison, before, vantage, now))
    }

    pub(super) async fn baseline(&self, plan: &Plan, comparison: &Comparison) -> Behaviour {
        let facts = self.facts(comparison).await;
        self.with_answers(plan, comparison, facts, None).await
    }

    async fn facts(&self, comparison: &Comparison) -> Behaviour {
        let nodes = comparison.nodes().cloned().collect();
        self.behaviour(comparison, &nodes, &[], &[]).await
    }

    async fn with_answers(
        &self,
        plan: &Plan,
        comparison: &Comparison,
        mut before: Behaviour,
        silence: Option<Duration>,
    ) -> Behaviour {
        let mut queries = comparison.baseline_queries(plan, &before);
        let unwanted = comparison.unwanted_connections(&before);
        let mut redials = Vec::new();
        for (query, limit) in &mut queries {
            if let Some(silence) = silence.filter(|_| unwanted.contains(query)) {
                *limit = silence;
                redials.push((query.clone(), silence.saturating_sub(REDIAL_AFTER)));
            }
        }
        let mut scripts = comparison.check_scripts(None);
        scripts.retain(|(node, _)| before.machines.contains_key(node));
        let answers = with_redials(self.answers(&queries), self.answers(&redials));
        let (answers, outputs) = tokio::join!(Box::pin(answers), self.outputs(&scripts));
        before.answers.extend(answers);
        for (node, output) in outputs {
            before.add_checks(&node, &output);
        }
        let again: Vec<TimedQuery> = before
            .doubtful()
            .map(|query| (query.clone(), Comparison::RETRY_LIMIT))
            .collect();
        before.answers.extend(self.answers(&again).await);
        before
    }

    pub(super) async fn behaviour(
        &self,
        comparison: &Comparison,
        nodes: &BTreeSet<NodeName>,
        queries: &[TimedQuery],
        checks: &[(NodeName, String)],
    ) -> Behaviour {
        let machines = join_all(nodes.iter().map(|node| self.machine(comparison, node)));
        let (machines, answers, outputs) =
            tokio::join!(machines, self.answers(queries), self.outputs(checks));
        let mut behaviour = Behaviour {
            machines: machines.into_iter().flatten().collect_map(),
            answers: answers.into_iter().collect_map(),
        };
        for (node, output) in outputs {
            behaviour.add_checks(&node, &output);
        }
        behaviour
    }

    async fn outputs(&self, scripts: &[(NodeName, String)]) -> Vec<(NodeName, String)> {
        let mut running = Vec::new();
        for (node, script) in scripts {
            running.push(async move { Some((node.clone(), self.output(node, script).await?)) });
        }
        join_all(running).await.into_iter().flatten().collect()
    }

    async fn machine(
        &self,
        comparison: &Comparison,
        node: &NodeName,
    ) -> Option<(NodeName, MachineFacts)> {
        let output = self.output(node, &comparison.machine_script(node)?).await?;
        Some((node.clone(), MachineFacts::parse(&output)?))
    }

    pub(super) async fn answers(&self, queries: &[TimedQuery]) -> Answers {
        let permits = Semaphore::new(QUERIES_AT_ONCE);
        let (mut direct, mut remote) = (Vec::new(), Vec::new());
        let mut by_node: BTreeMap<&NodeName, Vec<&TimedQuery>> = BTreeMap::new();
        for timed in queries {
            match &timed.0.from {
                Some(node) => by_node.entry(node).or_default().push(timed),
                None => direct.push(self.ask_directly(timed, &permits)),
            }
        }
        for (node, queries) in by_node {
            remote.push(self.ask_through(node, queries));
        }
        let (direct, remote) = tokio::join!(join_all(direct), join_all(remote));
        remote.into_iter().flatten().chain(direct).collect()
    }

    async fn ask_directly(
        &self,
        timed: &TimedQuery,
        permits: &Semaphore,
    ) -> (ProbeQuery, ProbeAnswer) {
        let (query, limit) = timed;
        let _permit = permits.acquire().await;
        (query.clone(), self.prober.observe(query, *limit).await)
    }

    async fn ask_through(&self, node: &NodeName, queries: Vec<&TimedQuery>) -> Answers {
        let mut answers = Vec::new();
        for batch in queries.chunks(PortProbe::BATCH) {
            let batch = NodeQueries::new(batch);
            let Some(output) = self.output(node, &batch.script()).await else {
                break;
            };
            answers.extend(batch.answers(&output));
        }
        answers
    }

    async fn output(&self, node: &NodeName, script: &str) -> Option<String> {
        let running = Box::pin(self.nodes.run(node, script, SCRIPT_SECONDS));
        let limit = Duration::from_secs(SCRIPT_SECONDS.into());
        let (_, output) = timeout(limit, running).await.ok()?.ok()?;
        Some(output)
    }

    /// Adds the first part of what each turn is compared with: the machines' facts, which staging
    /// may change by installing packages.
    pub async fn add_baseline(
        &self,
        plan: &mut Plan,
        comparison: impl FnOnce(&Plan) -> Comparison,
    ) {
        let is_rolled = !plan.turns.is_empty() && !plan.findings.has_errors();
        if is_rolled && self.prober.vantage().is_some() {
            let comparison = comparison(plan);
            let began = Instant::now();
            let facts = Box::pin(self.facts(&comparison)).await;
            let has_facts = !facts.machines.is_empty();
            let mut baseline =
                RollBaseline::new(comparison, facts, String::new(), Timestamp::now());
            if has_facts {
                baseline.set_response_time(began.elapsed());
            }
            baseline.store_in(plan);
        }
    }
}

/// `redials` begins only if `first` takes a while. Its answers come last, and so replace silence.
async fn with_redials(
    first: impl Future<Output = Answers>,
    redials: impl Future<Output = Answers>,
) -> Answers {
    let mut first = Box::pin(first);
    if let Ok(answers) = timeout(REDIAL_AFTER, &mut first).await {
        return answers;
    }
    let (mut answers, mut again) = tokio::join!(first, redials);
    again.retain(|(_, answer)| matches!(answer, ProbeAnswer::Open | ProbeAnswer::Refused));
    answers.extend(again);
    answers
}

#[cfg(test)]
mod tests {
    use windlass_engine::regression::ProbeRequest;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_port_is_silent_only_if_both_attempts_are() {
        use ProbeAnswer::{Dropped, Open};
        let attempt = async |answer: ProbeAnswer| {
            tokio::time::sleep(REDIAL_AFTER * 2).await;
            let query = ProbeQuery {
                from: None,
                node: "vps1".parse().unwrap(),
                to: "192.0.2.1:3306".parse().unwrap(),
                request: ProbeRequest::Connect,
            };
            vec![(query, answer)]
        };
        for (first, second, wanted) in [
            (Dropped, Open, Open),
            (Open, Dropped, Open),
            (Dropped, Dropped, Dropped),
        ] {
            let mut answers = with_redials(attempt(first), attempt(second)).await;
            assert_eq!(answers.pop().unwrap().1, wanted);
        }
    }
}
