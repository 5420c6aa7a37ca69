//! Plans without querying nodes, as if each held what the base renders to. It has the findings of a
//! pull request's plan, except those that only nodes can cause.

use std::collections::BTreeMap;

use jiff::Timestamp;
use windlass_engine::observed::{NodeObservation, NodeState, Observed};
use windlass_engine::plan::{self, Inventory, Outline, Plan};
use windlass_model::collect::CollectMap as _;
use windlass_model::release::Release;

use super::prepare::RenderedCommit;

/// The plan of merging `head` into `base`.
pub fn plan(base: &RenderedCommit, head: &RenderedCommit, subject: &str) -> Plan {
    let now = Timestamp::now();
    let renamed = base.model.renamed_in(&head.model);
    let nodes = base.bundle.releases.iter();
    let nodes = nodes.map(|(name, release)| (renamed.get(name).unwrap_or(name), release));
    let nodes = nodes.filter(|(name, _)| head.bundle.releases.contains_key(*name));
    let nodes = nodes.map(|(name, release)| {
        (
            name.clone(),
            NodeObservation::State(Box::new(assumed_state(release, now))),
        )
    });
    let mut outline = Outline::new(&head.model, Some(&head.components));
    if base.model.cluster.name == head.model.cluster.name {
        // No node was asked whether it has the new name.
        outline.renamed_from = None;
    }
    let observed = Observed {
        nodes: nodes.collect_map(),
        found: BTreeMap::new(),
    };
    let before = Inventory::before(&base.model, &head.model);
    let (bundle, before) = (&head.bundle, Some(&before));
    let mut plan = plan::make(&plan::Input {
        // Without the keys of secrets a plan is still useful; it is never rolled.
        incomplete: false,
        ..plan::Input::new(&outline, bundle, subject, &observed, before, now)
    });
    plan.add_cautions(&head.bundle.remarks);
    plan
}

fn assumed_state(release: &Release, now: Timestamp) -> NodeState {
    NodeState {
        clock: now.as_second(),
        cluster: Some(release.meta.cluster.clone()),
        current: Some(release.meta.clone()),
        ..NodeState::default()
    }
}
