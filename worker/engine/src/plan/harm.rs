//! Holds back a commit that newly brings a warning which names real harm. The comparison of a turn
//! cannot: it takes whatever the definitions say as intended.

use std::collections::BTreeMap;

use windlass_model::codes::{Code, components, definitions, plan as codes};
use windlass_model::finding::{Finding, Findings, Severity};
use windlass_model::model::regressions::{OnRegression, RegressionId, RegressionKind};
use windlass_model::model::{Loaded, Model, engine_changes, held_address};
use windlass_model::release::Bundle;
use windlass_render::component::Components;
use windlass_render::render::{lame_delegations, variable_findings};

use super::value::Plan;
use super::{moved_defaults, silenced_addresses, site_rules, stray_names};

/// Warnings of the definitions and of their variables.
const HARMFUL: &[Code] = &[
    definitions::OUT_OF_ZONE,
    definitions::ZONE_SERVERS,
    definitions::DANGLING,
    definitions::SHARED_HOST,
    definitions::ALIAS_LOOP,
    definitions::DELEGATION,
    definitions::POLICY_TWICE,
    definitions::POLICY_UNUSABLE,
    definitions::CONTRADICTION,
    definitions::CAA_FORBIDS,
    components::LOST_ENTRIES,
    components::LOCKS_OUT,
    components::SLOW_FAILOVER,
    components::ENDS_LOGIN,
];

/// A commit, and the newest one on the nodes.
pub struct DefinitionChange<'a> {
    pub before: &'a Loaded,
    pub model: &'a Model,
    pub bundle: &'a Bundle,
    pub components: &'a Components,
    pub findings: &'a Findings,
}

impl DefinitionChange<'_> {
    /// Adds an error for each new harm that is not accepted, if the policy refuses regressions.
    pub fn object(&self, plan: &mut Plan, accepted: &[RegressionId]) {
        let Some(old) = self.before.model.as_deref() else {
            return;
        };
        add_warnings(plan, old, (self.model, self.bundle));
        let policy = &self.model.cluster.policy;
        if policy.on_regression != OnRegression::Refuse || plan.turns.is_empty() {
            return;
        }
        let mut harms = self.new_warnings(old);
        harms.extend(engine_changes(old, self.model).map(|(_, finding)| finding));
        let all = self.findings.iter().chain(plan.findings.iter());
        harms.extend(
            all.filter(|found| self.harms_node(old, found) || sets_unsafe_mode(plan, found))
                .cloned(),
        );
        let is_accepted = |id: RegressionId| accepted.contains(&id) || policy.accept.contains(&id);
        harms.retain(|harm| !entry(&objection(harm)).is_some_and(is_accepted));
        let others = plan.findings.iter().filter(|found| !harms.contains(found));
        plan.findings = others.cloned().chain(harms.iter().map(objection)).collect();
    }

    /// Lines move, so a warning is recognised by its text.
    fn new_warnings(&self, old: &Model) -> Vec<Finding> {
        let mut warnings = Vec::from_iter(self.findings.iter().filter(|found| is_harmful(found)));
        if warnings.is_empty() {
            return Vec::new();
        }
        // With today's components, because an update of them reveals old mistakes.
        let of_variables = variable_findings(old, self.components);
        let of_delegations = lame_delegations::without_zone(old, std::iter::empty());
        let of_rendering = of_variables.iter().chain(&of_delegations);
        let mut known = BTreeMap::<(Code, &str), isize>::new();
        for found in self.before.findings.iter().chain(of_rendering) {
            *known.entry((found.code, &found.message)).or_default() += 1;
        }
        warnings.retain(|&found| {
            let count = known.entry((found.code, &found.message)).or_default();
            *count -= 1;
            *count < 0
        });
        warnings.into_iter().cloned().collect()
    }

    /// For the warnings about a node's file, roles or addresses: whether this commit is the cause.
    fn harms_node(&self, old: &Model, found: &Finding) -> bool {
        let file = found.at.as_ref().map(|at| at.file.as_str());
        let mut nodes = self.model.nodes.iter();
        let node = nodes.find(|(_, node)| Some(&*node.file) == file);
        match (found.code, node) {
            _ if found.severity != Severity::Warning => false,
            (codes::STRAY_NAME | codes::SILENCED, _) => true,
            (codes::LEFT, _) => found.node.iter().any(|name| old.nodes.contains_key(name)),
            // In the place of another role it is a misspelling.
            (components::UNUSED_ROLE, Some((name, node))) => {
                let was = old.nodes.get(name).filter(|_| !node.is_leaving());
                was.is_some_and(|was| {
                    was.roles.iter().any(|role| !node.has_role(role.as_str()))
                        && node.roles.iter().any(|role| !was.has_role(role.as_str()))
                })
            }
            (codes::UNUSABLE, Some((_, node))) => {
                node.addresses.iter().any(|(network, dialled)| {
                    let listen = node.listen.get(network);
                    let held = listen.unwrap_or(dialled);
                    // The worker has logged in there, so NAT leads it to the machine.
                    let is_proven =
                        listen.is_none() && node.ssh.network.as_deref() == Some(network);
                    let mut earlier = old.nodes.values().filter(|was| was.file == node.file);
                    let is_old = earlier.any(|was| held_address(was, network) == Some(held.value));
                    found.at == Some(node.place(held)) && !is_proven && !is_old
                })
            }
            _ => false,
        }
    }
}

/// Adds the warnings that only the difference between two commits shows.
pub fn add_warnings(plan: &mut Plan, old: &Model, (new, bundle): (&Model, &Bundle)) {
    let silenced = silenced_addresses::find(old, (new, bundle), plan);
    let is_repeated = |found: &Finding| {
        found.code == codes::SUDDEN && silenced.iter().any(|it| it.node == found.node)
    };
    plan.findings = plan
        .findings
        .iter()
        .filter(|found| !is_repeated(found))
        .cloned()
        .collect();
    plan.findings.extend(silenced);
    plan.findings.extend(stray_names::find(old, new));
    plan.findings.extend(moved_defaults::find(old, new));
    plan.findings.extend(site_rules::find(old, new));
}

fn is_harmful(found: &Finding) -> bool {
    // The earlier components are unknown, so a line of a template may be old.
    if found.code == components::SLOW_FAILOVER
        && found
            .at
            .as_ref()
            .is_some_and(|at| at.file.starts_with("components/"))
    {
        return false;
    }
    // Without a record that overrides it, the host's DNS may simply be elsewhere.
    let is_overridden = found.code == definitions::HOST_WITHOUT_ZONE && !found.related.is_empty();
    found.severity == Severity::Warning && (is_overridden || HARMFUL.contains(&found.code))
}

/// The component gets a new file, or one changes only in its mode or owner.
fn sets_unsafe_mode(plan: &Plan, found: &Finding) -> bool {
    let turns = plan.turns.values().filter(|turn| turn.base.is_some());
    found.code == components::UNSAFE_PERMISSIONS
        && turns.flat_map(|turn| &turn.changes).any(|change| {
            found.component.as_ref() == Some(&change.component)
                && (change.before.is_none() || change.before == change.after)
        })
}

fn objection(harm: &Finding) -> Finding {
    Finding {
        severity: Severity::Error,
        code: codes::NEEDS_ACCEPTANCE,
        message: format!("{} ({})", harm.message, harm.code),
        ..harm.clone()
    }
}

/// What accepts this finding, if it is an objection.
pub(crate) fn entry(found: &Finding) -> Option<RegressionId> {
    (found.code == codes::NEEDS_ACCEPTANCE).then(|| RegressionId {
        kind: RegressionKind::Warning,
        subject: Vec::from_iter(found.message.split_whitespace()).join(" "),
    })
}

/// For a preview: that the roll will wait, if the warnings that a change adds show it.
pub fn predicted(model: &Model, added: &Findings) -> Findings {
    let refuses = model.cluster.policy.on_regression == OnRegression::Refuse;
    let waits = |found: &&Finding| {
        is_harmful(found)
            || [
                codes::STRAY_NAME,
                codes::SILENCED,
                codes::LEFT,
                components::UNSAFE_PERMISSIONS,
            ]
            .contains(&found.code)
    };
    let harm = added.iter().find(waits).filter(|_| refuses);
    let warning = harm.map(|harm| {
        let message = format!("the roll will wait until {} is accepted", harm.code);
        Finding::warning(codes::NEEDS_ACCEPTANCE, message)
            .hint("correct that warning, or use `windlass accept` after the merge")
    });
    warning.into_iter().collect()
}
