//! Handles machines that are renamed, and machines that are retired. SSH proves which machine it
//! is, by the host key that its file pins; the name that the machine stores may be an old one.

use std::collections::BTreeMap;

use windlass_model::codes::plan as codes;
use windlass_model::collect::CollectMap as _;
use windlass_model::finding::Finding;
use windlass_model::ids::{ComponentName, NodeName};

use super::input::Input;
use super::outline::Inventory;
use super::{Skipped, Turn, waves as batches};
use crate::observed::{NodeObservation, NodeState};

/// An error where the name that a machine stores belongs to another node's file. Where no file has
/// that name, the machine was renamed.
pub(super) fn taken_for_another(
    input: &Input<'_>,
    node: &NodeName,
    state: &NodeState,
) -> Option<Finding> {
    let own = &state.current.as_ref()?.node;
    if own == node || !input.outline.order.contains(own) {
        return None;
    }
    let message = format!("the machine at the address of {node} is {own}");
    let hint = format!(
        "free the name first if the machine was called {own} before: give nodes/{own}.yaml another name, roll that, and use the \
         name {own} again in the next commit. If it is a copy of {own}, give it host keys of its own and remove /var/lib/windlass \
         there. Else correct nodes/{node}.yaml, which has the address and the host key of {own}"
    );
    Some(Finding::error(codes::FOREIGN, message).on(node).hint(hint))
}

/// Warnings of machines that still serve, though their files were removed.
pub(super) fn removed_while_serving(input: &Input<'_>) -> Vec<Finding> {
    let left = input.base.iter().flat_map(|base| &base.left);
    left.map(|node| {
        let message = format!("{node} has no file, and still serves its last release");
        let hint = format!(
            "restore nodes/{node}.yaml with `retired: true` and roll that; remove the file after it"
        );
        Finding::warning(codes::LEFT, message).on(node).hint(hint)
    })
    .collect()
}

/// Warnings of machines that stop while the names of sites still have their addresses.
pub(super) fn sudden(input: &Input<'_>) -> Vec<Finding> {
    let published = input.base.iter().flat_map(|base| &base.published);
    let stops =
        |node: &&NodeName| input.outline.retired.contains(*node) && loses_components(input, node);
    published
        .filter(stops)
        .map(|node| {
            let message = format!("{node} stops while site names still resolve to its address");
            let hint = "begin with `retired: soon`, and wait for as long as the zone's `ttl`: until then some visitors get no answer";
            Finding::warning(codes::SUDDEN, message).on(node).hint(hint)
        })
        .collect()
}

/// Whether its turn removes a component from it.
fn loses_components(input: &Input<'_>, node: &NodeName) -> bool {
    let Some(NodeObservation::State(state)) = input.observed.nodes.get(node) else {
        return false;
    };
    let target = input.bundle.releases.get(node);
    let stays = |name: &ComponentName| {
        let mut components = target.iter().flat_map(|release| &release.meta.components);
        components.any(|own| own.name == *name)
    };
    let mut held = state.current.iter().flat_map(|held| &held.components);
    held.any(|own| !stays(&own.name))
}

/// Old name → new name, of machines whose old name no file has.
fn renamed<'a>(input: &Input<'a>) -> BTreeMap<&'a str, &'a str> {
    let seen = input.observed.nodes.iter();
    let renamed = seen.filter_map(|(node, seen)| match seen {
        NodeObservation::State(state) => {
            let own = &state.current.as_ref()?.node;
            let is_free = own != node && !input.outline.order.contains(own);
            is_free.then_some((own.as_str(), node.as_str()))
        }
        NodeObservation::Unreachable(_) | NodeObservation::Refused(_) => None,
    });
    renamed.collect_map()
}

/// How many backends the roll removes though the definitions do not say so. A renamed machine keeps
/// its own, those of a retired one are removed on purpose, and a machine without a file keeps them
/// or is gone.
pub(super) fn backends_lost(input: &Input<'_>, base: &Inventory) -> usize {
    let renamed = renamed(input);
    let now = &input.outline.inventory.backends;
    let lost = base.backends.iter().filter(|(site, node)| {
        let name = renamed.get(node.as_str()).copied().unwrap_or(node.as_str());
        input.outline.order.iter().any(|own| {
            let stays = own.as_str() == name && !input.outline.retired.contains(own);
            stays && !now.contains(&(site.clone(), own.clone()))
        })
    });
    lost.count()
}

/// The policy's waves, then the retired machines one by one: by then no node sends requests there.
pub(super) fn waves(input: &Input<'_>, in_order: &[NodeName]) -> Vec<Vec<NodeName>> {
    let outline = input.outline;
    let goes = |node: &NodeName| outline.retired.contains(node);
    let (going, staying): (Vec<NodeName>, Vec<NodeName>) = in_order.iter().cloned().partition(goes);
    let waves = match batches::needs_no_canary(input) {
        true => vec![staying],
        false => batches::waves(&staying, &outline.policy.serial),
    };
    let mut waves = batches::apart_from_jumps(waves, &outline.jumps);
    waves.extend(going.into_iter().map(|node| vec![node]));
    waves
}

/// Skips retired machines that are to be emptied while another node is unreachable, because that
/// node still sends requests there. An emptied machine gets its turns as all others do: a person's
/// key that is removed must leave it too.
pub(super) fn held_back(input: &Input<'_>, turns: &mut BTreeMap<NodeName, Turn>) -> Vec<Skipped> {
    let retired = &input.outline.retired;
    let mut staying = input
        .outline
        .order
        .iter()
        .filter(|node| !retired.contains(*node));
    let seen = |node: &NodeName| input.observed.nodes.get(node);
    let Some(away) =
        staying.find(|node| matches!(seen(node), Some(NodeObservation::Unreachable(_))))
    else {
        return Vec::new();
    };
    let why = format!(
        "it is retired, and keeps serving until {away} can be reached and no longer needs it"
    );
    let emptying = retired.iter().filter(|node| loses_components(input, node));
    let held = emptying.filter(|node| turns.remove(*node).is_some());
    held.map(|node| Skipped {
        node: node.clone(),
        why: why.clone(),
    })
    .collect()
}
