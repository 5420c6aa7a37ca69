//! Tells each turn's actions which sites they try on visitors, and who may start containers early.

use std::collections::BTreeMap;

use serde::Serialize;
use windlass_model::ids::NodeName;
use windlass_model::model::names::{Label, PathPrefix};
use windlass_model::release::Bundle;
use windlass_model::shell::shell_quote;

use super::trial::BUDGET;
use crate::plan::Plan;

/// The value of `$WINDLASS_TRIAL`.
#[derive(Serialize)]
struct TrialOrder<'a> {
    budget: u64,
    sites: &'a BTreeMap<Label, SiteOrder>,
    later: Vec<&'a NodeName>,
}

#[derive(Serialize)]
struct SiteOrder {
    tolerance: u8,
    ignore: Vec<String>,
}

/// After the plan has got its traffic gate.
pub fn order_trials(bundle: &Bundle, plan: &mut Plan) {
    let gated = plan.traffic_gate.iter().flat_map(|gate| &gate.sites);
    // Without a soak, nobody would grant a second budget.
    let tried = gated.filter(|(_, site)| site.at_instances && plan.timing.min_healthy_time > 0);
    let sites = BTreeMap::from_iter(tried.map(|(name, site)| {
        let ignore = site.policy.ignore.iter().map(PathPrefix::to_string);
        let order = SiteOrder {
            tolerance: site.policy.trial_tolerance().get(),
            ignore: ignore.collect(),
        };
        (name.clone(), order)
    }));
    for (index, wave) in plan.waves.iter().enumerate() {
        // In any other roll, a container may need what its node's turn brings.
        let later = plan.waves[index + 1..].iter().flatten();
        let order = TrialOrder {
            budget: BUDGET,
            sites: &sites,
            later: later.filter(|_| plan.application_roll.is_some()).collect(),
        };
        let json = serde_json::to_string(&order).unwrap_or_default();
        let export = format!("export WINDLASS_TRIAL={}\n", shell_quote(&json));
        for node in wave {
            let offer = bundle
                .releases
                .get(node)
                .and_then(|it| it.meta.trials.as_ref());
            let Some((offer, turn)) = offer.zip(plan.turns.get_mut(node)) else {
                continue;
            };
            for action in turn
                .forward
                .iter_mut()
                .filter(|it| it.component == offer.component)
            {
                action.run.body.insert_str(0, &export);
                plan.trial_programs
                    .insert(node.clone(), offer.command.clone());
            }
        }
    }
}

/// The nodes whose trials this node's soak follows. The soaks of a wave run side by side, and a
/// report can be read only once, so the first of them takes the other waves' nodes.
pub fn followed_programs(plan: &Plan, node: &NodeName) -> BTreeMap<NodeName, String> {
    let wave = plan.waves.iter().find(|wave| wave.contains(node));
    let is_first = wave.is_none_or(|wave| wave.first() == Some(node));
    let is_outside = |other| wave.is_none_or(|wave| !wave.contains(other));
    let programs = plan.trial_programs.iter();
    let own = programs.filter(|(other, _)| *other == node || is_first && is_outside(*other));
    BTreeMap::from_iter(own.map(|(other, program)| (other.clone(), program.clone())))
}
