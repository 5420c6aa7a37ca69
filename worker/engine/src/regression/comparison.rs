//! Decides what is probed before a roll and in each turn, and which differences count.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_model::model::regressions::{
    OnRegression, RegressionId, RegressionKind as Kind, RegressionPolicy,
};
use windlass_model::release::Bundle;
use windlass_render::component::Components;
use windlass_render::render;

use super::challenges::{self, ChallengeRule};
use super::check_results::CheckResults;
use super::checks::{self, NodeChecks};
use super::commit::Commit;
use super::difference::Regression;
use super::expectation::ExpectedBehaviour;
use super::intent::{Intents, intents};
use super::machine::MachineFacts;
use super::names::{self, NameRule};
use super::ports::{self, PortRule};
use super::query::{Behaviour, ProbeAnswer, ProbeQuery, TimedQuery};
use super::sites::{SiteExpectations, SiteRule};
use crate::plan::Plan;

/// Long enough for a lost first packet to be sent again: a port that is taken for closed by mistake
/// would seem to open later.
const BASELINE_LIMIT: Duration = Duration::from_millis(1300);
/// Every turn waits so long for the ports that a firewall drops.
pub(super) const SILENCE_LIMIT: Duration = Duration::from_millis(400);
/// For services to start and tunnels to reconnect.
const RECOVERY_SECONDS: u32 = 30;
/// A mere warning is not worth a long wait.
const WARNING_SECONDS: u32 = 5;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Comparison {
    policy: RegressionPolicy,
    intents: Intents,
    tunnel_turns: Vec<NodeName>,
    names: Vec<ExpectedBehaviour<NameRule>>,
    sites: SiteExpectations,
    #[serde(default)]
    challenges: Vec<ExpectedBehaviour<ChallengeRule>>,
    #[serde(default)]
    checks: BTreeMap<NodeName, NodeChecks>,
    /// An application roll has them instead of `intents`, and compares only their services.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    application_nodes: Vec<NodeName>,
}

/// Where the roll stands when a node is compared.
#[derive(Debug, Clone)]
pub struct TurnScope {
    pub node: NodeName,
    /// They are not in service with their new release yet.
    pending: BTreeSet<NodeName>,
    /// Those of them in the same wave, which may be drained or restarting.
    changing: BTreeSet<NodeName>,
}

impl TurnScope {
    pub fn new(plan: &Plan, node: &NodeName, pending: BTreeSet<NodeName>) -> Self {
        let wave = plan
            .waves
            .iter()
            .filter(|wave| wave.contains(node))
            .flatten();
        Self {
            node: node.clone(),
            changing: wave.filter(|it| pending.contains(*it)).cloned().collect(),
            pending,
        }
    }

    fn includes<R>(&self, expectation: &ExpectedBehaviour<R>) -> bool {
        expectation.nodes().any(|node| *node == self.node)
            && !expectation.nodes().any(|node| self.changing.contains(node))
            && !expectation
                .needs
                .iter()
                .any(|node| self.pending.contains(node))
    }
}

/// What a turn can make worse.
struct Due<'a> {
    ports: Vec<ExpectedBehaviour<PortRule<'a>>>,
    names: Vec<&'a ExpectedBehaviour<NameRule>>,
    sites: Vec<&'a ExpectedBehaviour<SiteRule>>,
    challenges: Vec<&'a ExpectedBehaviour<ChallengeRule>>,
}

impl Comparison {
    /// For what must answer. Much longer than before the roll, so that a busy node does not fail.
    pub const ANSWER_LIMIT: Duration = Duration::from_secs(4);
    /// For the baseline's second try of what failed.
    pub const RETRY_LIMIT: Duration = Duration::from_secs(2);

    pub fn new(model: &Model, components: &Components, bundle: &Bundle, plan: &Plan) -> Self {
        let policy = model.cluster.policy.regressions();
        if policy.on_regression == OnRegression::Ignore {
            return Self {
                policy,
                ..Self::default()
            };
        }
        let commit = Commit {
            model: &render::typed_model(model, components),
            written: model,
            components,
            bundle,
            plan,
        };
        let (intents, tunnel_turns) = (intents(&commit), commit.tunnel_turns());
        let always = Self {
            policy,
            sites: SiteExpectations::new(&commit, &intents, &tunnel_turns),
            checks: checks::all(&commit, &intents),
            ..Self::default()
        };
        if plan.application_roll.is_some() {
            return Self {
                application_nodes: intents.into_keys().collect(),
                ..always
            };
        }
        Self {
            names: names::expectations(&commit, &intents),
            challenges: challenges::expectations(&commit, &intents),
            intents,
            tunnel_turns,
            ..always
        }
    }

    pub fn refuses(&self) -> bool {
        self.policy.on_regression == OnRegression::Refuse
    }

    /// For how long regressions that may recover are probed again before they count. What a slow
    /// node explains gets as long as a gate: a timeout, or a failure outside the turn's node.
    pub fn recovery_time(&self, plan: &Plan, scope: &TurnScope, found: &[Regression]) -> Duration {
        let may_be_slow = |it: &Regression| it.is_timeout || it.node != scope.node;
        let seconds = if !self.refuses() {
            WARNING_SECONDS
        } else if found.iter().any(may_be_slow) {
            plan.timing.healthy_deadline
        } else {
            RECOVERY_SECONDS
        };
        Duration::from_secs(seconds.min(plan.timing.healthy_deadline).into())
    }

    pub fn nodes(&self) -> impl Iterator<Item = &NodeName> {
        self.intents.keys().chain(&self.application_nodes)
    }

    /// Its output is for `MachineFacts::parse`. `None` for a node that is not compared.
    pub fn machine_script(&self, node: &NodeName) -> Option<String> {
        if self.application_nodes.contains(node) {
            return Some(MachineFacts::services_script());
        }
        Some(MachineFacts::script(&self.intents.get(node)?.services))
    }

    /// `before` has the machines' facts already.
    pub fn baseline_queries(&self, plan: &Plan, before: &Behaviour) -> Vec<TimedQuery> {
        fn of<'a, R>(
            all: &'a [ExpectedBehaviour<R>],
            plan: &'a Plan,
        ) -> impl Iterator<Item = &'a ProbeQuery> {
            all.iter()
                .filter(|it| it.nodes().any(|node| plan.turns.contains_key(node)))
                .map(|it| &it.query)
        }
        let is_listening = |query: &&ProbeQuery| {
            let both = self
                .intents
                .get(&query.node)
                .zip(before.machines.get(&query.node));
            both.is_some_and(|(intent, facts)| {
                intent
                    .addresses
                    .iter()
                    .any(|it| facts.ports_at(it.held).contains(&query.to.port()))
            })
        };
        let ports = ports::expectations(&self.intents, &self.tunnel_turns, before, before);
        of(&ports, plan)
            .chain(of(&self.sites.all, plan))
            .chain(of(&self.challenges, plan))
            .chain(of(&self.names, plan).filter(is_listening))
            .filter(|query| {
                query
                    .from
                    .iter()
                    .chain([&query.node])
                    .all(|it| before.machines.contains_key(it))
            })
            .map(|query| (query.clone(), BASELINE_LIMIT))
            .collect()
    }

    fn due(&self, scope: &TurnScope, before: &Behaviour, after: &Behaviour) -> Due<'_> {
        let mut due = Due {
            ports: ports::expectations(&self.intents, &self.tunnel_turns, before, after),
            names: self.names.iter().collect(),
            sites: self.sites.all.iter().collect(),
            challenges: self.challenges.iter().collect(),
        };
        due.challenges.retain(|it| {
            scope.includes(it)
                && matches!(before.answers.get(&it.query), Some(ProbeAnswer::Page(_)))
        });
        due.ports
            .retain(|it| scope.includes(it) && it.rule.can_worsen(&it.query, before));
        due.names
            .retain(|it| scope.includes(it) && it.rule.can_worsen(&it.query, before));
        due.sites
            .retain(|it| scope.includes(it) && it.rule.can_worsen(&it.query, before));
        due
    }

    /// What `after` still lacks. The node's facts add the ports that are new.
    pub fn queries(
        &self,
        scope: &TurnScope,
        before: &Behaviour,
        after: &Behaviour,
    ) -> Vec<TimedQuery> {
        let due = self.due(scope, before, after);
        let ports = due
            .ports
            .iter()
            .map(|it| (&it.query, it.rule.expects_silence()));
        ports
            .chain(due.sites.iter().map(|it| (&it.query, false)))
            .chain(due.challenges.iter().map(|it| (&it.query, false)))
            .chain(due.names.iter().map(|it| (&it.query, false)))
            .filter(|(query, _)| !after.answers.contains_key(*query))
            .map(|(query, is_silent)| {
                (
                    query.clone(),
                    if is_silent {
                        SILENCE_LIMIT
                    } else {
                        Self::ANSWER_LIMIT
                    },
                )
            })
            .collect()
    }

    /// The changes for the worse that are neither explained nor accepted, causes before effects.
    pub fn regressions(
        &self,
        scope: &TurnScope,
        before: &Behaviour,
        after: &Behaviour,
    ) -> Vec<Regression> {
        let due = self.due(scope, before, after);
        let now = |query: &ProbeQuery| after.answers.get(query);
        let mut found = self
            .on_machine(&scope.node, before, after)
            .unwrap_or_default();
        found.extend(
            due.ports
                .iter()
                .filter_map(|it| it.rule.judge(&it.query, now(&it.query)?)),
        );
        found.extend(
            due.names
                .iter()
                .filter_map(|it| it.rule.judge(&it.query, before, now(&it.query)?)),
        );
        found.extend(
            due.sites
                .iter()
                .filter_map(|it| self.sites.judge(it, before, now(&it.query)?)),
        );
        found.extend(
            due.challenges
                .iter()
                .filter_map(|it| it.rule.judge(&it.query, before, now(&it.query)?)),
        );
        for (node, facts) in &after.machines {
            let was = before
                .machines
                .get(node)
                .and_then(|was| was.checks.as_ref());
            if let (Some(was), Some(now)) = (was, &facts.checks) {
                let worse = now.worse_than(was);
                found
                    .extend(worse.map(|(id, why)| Regression::on(node, id.kind, &id.subject, why)));
            }
        }
        found.retain(|regression| !self.accepts(regression));
        for regression in &mut found {
            let answer = regression.query.as_ref().and_then(now);
            regression.is_timeout = answer.is_some_and(ProbeAnswer::is_timeout);
        }
        found.sort_by(|one, other| (&one.id, &one.query).cmp(&(&other.id, &other.query)));
        found
    }

    fn on_machine(
        &self,
        node: &NodeName,
        before: &Behaviour,
        after: &Behaviour,
    ) -> Option<Vec<Regression>> {
        let (was, now) = (before.machines.get(node)?, after.machines.get(node)?);
        let mut found = Vec::from_iter(was.running.intersection(&now.failed).map(|unit| {
            let what = format!("{unit} was running and has failed");
            Regression::on(node, Kind::ServiceFailed, unit, &what)
        }));
        let Some(intent) = self.intents.get(node) else {
            return Some(found);
        };
        found.extend(intent.logins.regressions(node, was, now));
        for address in intent.addresses.iter().filter(|address| address.is_public) {
            if was.addresses.contains(&address.held) && !now.addresses.contains(&address.held) {
                let what = format!("the machine no longer has the address {}", address.held);
                found.push(Regression::on(
                    node,
                    Kind::AddressLost,
                    &address.network,
                    &what,
                ));
            }
        }
        if let (Some(was), Some(now)) = (&was.exposed, &now.exposed) {
            found.extend(now.difference(was).map(|path| {
                let what = format!("the permissions of {path} now open it to other users");
                Regression::on(node, Kind::FileExposed, path, &what)
            }));
        }
        Some(found)
    }

    /// As if `policy.accept` had these entries too.
    pub fn accepting(self, entries: &[RegressionId]) -> Self {
        let mut comparison = self;
        comparison.policy.accept.extend_from_slice(entries);
        comparison
    }

    pub fn accepts(&self, found: &Regression) -> bool {
        let mut entries = self.policy.accept.iter();
        entries.any(|entry| found.is_accepted_by(entry))
    }

    /// The connections that the definitions do not allow, and that a firewall probably drops.
    pub fn unwanted_connections(&self, before: &Behaviour) -> BTreeSet<ProbeQuery> {
        let mut ports = ports::expectations(&self.intents, &self.tunnel_turns, before, before);
        ports.retain(|port| port.rule.expects_silence());
        ports.into_iter().map(|port| port.query).collect()
    }

    /// What the nodes check themselves in this turn, or without one for the baseline.
    pub fn check_scripts(&self, scope: Option<&TurnScope>) -> Vec<(NodeName, String)> {
        let is_last_turn = scope.is_none_or(|scope| scope.pending.is_empty());
        let scripts = self.checks.iter().filter_map(|(node, checks)| {
            let is_own_turn = scope.is_none_or(|scope| scope.node == *node);
            Some((node.clone(), checks.script(is_own_turn, is_last_turn)?))
        });
        scripts.collect()
    }
}

impl Behaviour {
    /// Adds the output of a script of `check_scripts` to the node's facts.
    pub fn add_checks(&mut self, node: &NodeName, output: &str) {
        if let Some(facts) = self.machines.get_mut(node) {
            facts.checks = CheckResults::parse(output);
        }
    }

    pub fn has_checks(&self, node: &NodeName) -> bool {
        self.machines
            .get(node)
            .is_some_and(|facts| facts.checks.is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::fixtures::{PlanFixture, bundle, node};

    #[test]
    fn what_a_slow_node_explains_is_repeated_as_long_as_a_gate() {
        use OnRegression::{Refuse, Warn};
        let mut plan = PlanFixture::new(bundle("new", Vec::new()), Vec::new()).plan();
        plan.timing.healthy_deadline = 120;
        let scope = TurnScope::new(&plan, &node("c"), BTreeSet::new());
        for (policy, on, why, wanted) in [
            (Refuse, "c", "refused", 30),
            (Refuse, "c", "no answer within 4 s", 120),
            (Refuse, "a", "refused", 120),
            (Warn, "a", "no answer within 4 s", 5),
        ] {
            let mut comparison = Comparison::default();
            comparison.policy.on_regression = policy;
            let mut found = Regression::on(&node(on), Kind::SiteBroken, "/", why);
            found.is_timeout = ProbeAnswer::Failed(why.to_owned()).is_timeout();
            let time = comparison.recovery_time(&plan, &scope, &[found]);
            assert_eq!(time.as_secs(), wanted, "{on}: {why}");
        }
    }
}
