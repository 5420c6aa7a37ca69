//! Finds nodes that do not answer at their new address, and removed nodes that still serve. A
//! silent node may be down, or its file may be ahead of the machine; so it is queried at its
//! address in the commit that the nodes hold.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::timeout;
use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::git::source::GitSource;
use windlass_adapters::node::SshTarget;
use windlass_adapters::ports::NodeReader;
use windlass_engine::observed::{NodeObservation, Observed};
use windlass_engine::plan::{self, Inventory};
use windlass_model::ids::NodeName;
use windlass_model::model::{Defined, Model, Node, address_of};
use windlass_model::release::ReleaseMeta;
use windlass_render::component::Components;

use super::fleet::Fleet;
use crate::pipeline::branch::Pipeline;
use crate::pipeline::prepare::RenderedCommit;
use crate::roll::observe;

/// Machines that no longer exist must not delay a roll for longer.
const PATIENCE: Duration = Duration::from_secs(5);

/// The commit that most nodes hold and its inventory, after querying the nodes of it that are
/// missing.
pub(super) async fn before<F: Fleet>(
    pipeline: &Pipeline,
    fleet: &F,
    observed: &mut Observed,
    now: &RenderedCommit,
) -> Option<(Arc<Model>, Inventory)> {
    let commit = plan::base_commit(observed)?.to_owned();
    let before = pipeline.defined(&commit).await?;
    let nodes = |old: &Model| fleet.nodes(old).ok().map(Arc::new);
    let left = query_old_addresses(&before, now, observed, nodes).await;
    let mut inventory = inventory_with_removed(&before, left);
    if let Some(newest) = newest_held(&pipeline.source, observed).await
        && newest != commit
        && let Some(model) = pipeline.defined(&newest).await
    {
        inventory.dns_records = Inventory::from_model(&model).dns_records;
    }
    Some((before, inventory))
}

/// A commit that changes only a zone reaches only its primary, so most nodes name an older one.
pub(crate) async fn newest_held(source: &GitSource, observed: &Observed) -> Option<String> {
    let mut newest = plan::base_commit(observed)?.to_owned();
    let held: BTreeSet<String> = observed
        .states()
        .filter_map(|state| Some(state.current.as_ref()?.commit.clone()))
        .collect();
    for commit in held {
        if matches!(source.step(&newest, &commit).await, Ok(BranchMove::Forward)) {
            newest = commit;
        }
    }
    Some(newest)
}

/// A commit's inventory with its removed nodes that still serve.
pub fn inventory_with_removed(before: &Model, left: BTreeSet<NodeName>) -> Inventory {
    Inventory {
        left,
        ..Inventory::from_model(before)
    }
}

/// Queries missing nodes at their old addresses. A node that answers there is refused, with what to
/// do about it. Returns the nodes that no file names and that still serve.
pub async fn query_old_addresses<N: NodeReader + 'static>(
    before: &Model,
    now: &RenderedCommit,
    observed: &mut Observed,
    nodes: impl FnOnce(&Model) -> Option<Arc<N>>,
) -> BTreeSet<NodeName> {
    let renamed = before.renamed_in(&now.model);
    let mut old = before.clone();
    let missed = missed(before, &now.model, &renamed, observed);
    let jumps = missed
        .iter()
        .filter_map(|name| before.nodes.get(name))
        .flat_map(|node| node.jumps().map(|jump| &jump.value));
    let jumps: BTreeSet<&NodeName> = jumps.collect();
    old.nodes
        .retain(|name, _| missed.contains(name) || jumps.contains(name));
    let mut left = BTreeSet::new();
    if old.nodes.is_empty() {
        return left;
    }
    let Some(nodes) = nodes(&old) else {
        return left;
    };
    let (was, is) = (SshTarget::all(before), SshTarget::all(&now.model));
    let queries = missed.into_iter();
    let queries = queries.map(|name| timeout(PATIENCE, observe::one(Arc::clone(&nodes), name)));
    for (name, seen) in join_all(queries).await.into_iter().flatten() {
        let NodeObservation::State(state) = seen else {
            continue;
        };
        let Some(current) = state.current.filter(|current| current.node == name) else {
            continue;
        };
        let called = renamed.get(&name).unwrap_or(&name);
        match (was.get(&name), is.get(called)) {
            (Some(was), Some(is)) => {
                let own = before.nodes.get(&name);
                let listens = own.is_some_and(|own| own.ssh.listens().contains(&is.port));
                let why = NodeObservation::Refused(not_there(called, was, is, listens));
                observed.nodes.insert(called.clone(), why);
            }
            _ if serves(&current, before, &now.components) => drop(left.insert(name)),
            _ => {}
        }
    }
    left
}

/// The nodes that do not answer at a new address, and those without a file. A renamed node is
/// recognized by its host key or address, and a retired one has nothing left to serve.
fn missed(
    before: &Model,
    now: &Model,
    renamed: &BTreeMap<NodeName, NodeName>,
    observed: &Observed,
) -> BTreeSet<NodeName> {
    let (was, is) = (SshTarget::all(before), SshTarget::all(now));
    let at = |target: &SshTarget| (target.host.clone(), target.port);
    let places: BTreeSet<(String, u16)> = is.values().map(at).collect();
    let was_renamed = |name: &NodeName| {
        let mut states = observed.states().filter_map(|state| state.current.as_ref());
        states.any(|current| current.node == *name)
    };
    let was_retired = |name: &NodeName| before.nodes.get(name).is_some_and(|own| own.is_retired());
    let missed = was.iter().filter(|(name, was)| {
        let called = renamed.get(*name).unwrap_or(name);
        match is.get(called) {
            Some(is) => {
                let silent = matches!(
                    observed.nodes.get(called),
                    Some(NodeObservation::Unreachable(_))
                );
                silent
                    && at(is) != at(was)
                    && !only_gets_a_jump(before.nodes.get(*name), now.nodes.get(called))
            }
            None => !places.contains(&at(was)) && !was_renamed(name) && !was_retired(name),
        }
    });
    missed.map(|(name, _)| name.clone()).collect()
}

/// Such a node is skipped and refuses no roll, because it may be this roll that lets the jump node
/// forward.
fn only_gets_a_jump(was: Option<&Defined<Node>>, is: Option<&Defined<Node>>) -> bool {
    was.zip(is).is_some_and(|(was, is)| {
        let mut addresses = was.addresses.iter();
        let stay = addresses.all(|(network, own)| address_of(is, network) == Some(own.value));
        stay && !is.ssh.jump.is_empty() && !is.jumps().eq(was.jumps())
    })
}

/// Whether the release has a component beyond those that every node has.
fn serves(current: &ReleaseMeta, model: &Model, components: &Components) -> bool {
    current.components.iter().any(|own| {
        let known = components.get(own.name.as_str());
        known.is_none_or(|folder| !folder.is_on_all(model))
    })
}

/// `listens`: the previous commit has sshd listen at the new port too.
fn not_there(node: &NodeName, was: &SshTarget, is: &SshTarget, listens: bool) -> String {
    if was.host != is.host {
        return format!(
            "{node} answers at {} as before, and not at {}: give the machine its new address beside the old one first",
            was.host, is.host
        );
    }
    let (old, new) = (was.port, is.port);
    if listens {
        return format!(
            "{node} answers at port {old} as before, and not at port {new}, where sshd should listen too: check whether the \
             provider's firewall closes it, and whether a port under `vars` wins over `ssh.listen`"
        );
    }
    format!(
        "{node} answers at port {old} as before, and not at port {new}: a port moves in two commits, first \
         `ssh: {{ port: {old}, listen: [{old}, {new}] }}`, then `ssh: {{ port: {new} }}`"
    )
}

#[cfg(test)]
mod tests {
    use windlass_model::model;
    use windlass_model::snapshot::Snapshot;

    use super::*;

    /// A node with this name and address, beside one that does not change.
    fn model(name: &str, address: &str, more: &str) -> Arc<Model> {
        let cluster = format!(
            "name: example\ndomain: example.org\nnetworks: {{ public: 10.80.0.0/24 }}\norder: [{name}, vps1]\nedge: {{ role: edge, network: public }}\n"
        );
        let node = |address: &str, last: char, more: &str| {
            format!(
                "roles: [edge]\n{more}addresses: {{ public: {address} }}\nssh:\n  network: public\n  host_keys:\n    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4{last}\n"
            )
        };
        let (own, other) = (node(address, 'f', more), node("10.80.0.1", 'g', ""));
        let file = format!("nodes/{name}.yaml");
        let files = [
            ("cluster.yaml", cluster.as_str()),
            (file.as_str(), own.as_str()),
            ("nodes/vps1.yaml", other.as_str()),
        ];
        model::load(&Snapshot::of_texts("c", files)).model.unwrap()
    }

    fn missed_after(before: &Model, now: &Model) -> Vec<String> {
        let silent = |name: &NodeName| {
            (
                name.clone(),
                NodeObservation::Unreachable("no answer".to_owned()),
            )
        };
        let observed = Observed {
            nodes: now.nodes.keys().map(silent).collect(),
            ..Observed::default()
        };
        let missed = missed(before, now, &before.renamed_in(now), &observed);
        missed.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_renamed_machine_is_asked_where_it_was_and_a_retired_one_is_left_alone() {
        let old = model("vps3", "10.80.0.3", "");
        let renamed = model("fra1", "10.80.0.3", "");
        assert_eq!(missed_after(&old, &renamed), [""; 0], "it is just down");
        let moved = model("fra1", "10.80.0.4", "");
        assert_eq!(missed_after(&old, &moved), ["vps3"]);
        let mut without = (*moved).clone();
        without.nodes.remove("fra1");
        assert_eq!(missed_after(&old, &without), ["vps3"]);
        let retired = model("vps3", "10.80.0.3", "retired: true\n");
        assert_eq!(missed_after(&retired, &without), [""; 0]);
    }

    #[test]
    fn a_port_that_is_closed_elsewhere_is_not_told_to_move_in_two_commits() {
        let was = SshTarget::all(&model("vps3", "10.80.0.3", ""));
        let name: NodeName = "vps3".parse().unwrap();
        let is = SshTarget {
            port: 2222,
            ..was[&name].clone()
        };
        let message = |listens| not_there(&name, &was[&name], &is, listens);
        assert!(message(false).contains("listen: [22, 2222]"));
        assert!(message(true).contains("provider's firewall"));
    }
}
