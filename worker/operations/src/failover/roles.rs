//! Which nodes get which roles for failover, and what that costs in memory.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, ensure};
use windlass_adapters::node::SshTarget;
use windlass_model::ids::NodeName;
use windlass_model::model::Model;
use windlass_report::report::message::Text;
use windlass_report::report::terminal::Layout;

use crate::checkout::Checkout;
use crate::setup::login::Login;
use crate::setup::memory;

pub(super) const STORE: &str = "backup-store";
const WORKER: &str = "windlass-worker";
const SWARM: &str = "swarm";
const MEMBERS: usize = 3;
/// The idle memory of each role in MiB. docs/sizing.md has the method.
const MEMORY: [(&str, u32); 7] = [
    ("dns-failover", 40),
    ("galera", 150),
    ("gluster", 40),
    ("postgresql", 150),
    ("rabbitmq", 80),
    (SWARM, 80),
    (WORKER, 100),
];

pub(super) struct RolePlan {
    /// The nodes that stay in the cluster, the best for a further member first.
    candidates: Vec<NodeName>,
    pub(super) added: BTreeMap<&'static str, Vec<NodeName>>,
    /// Apart, because a worker needs its node's broker first.
    pub(super) new_workers: Vec<NodeName>,
}

impl RolePlan {
    pub(super) fn new(model: &Model) -> Result<Self> {
        let mut nodes = Vec::from_iter(model.in_order().filter(|(_, node)| !node.is_leaving()));
        ensure!(
            nodes.len() >= MEMBERS,
            "failover needs three nodes, and this cluster has {}: run `windlass node add USER@HOST --same-roles`",
            nodes.len()
        );
        let preferred = [SWARM, "rabbitmq", model.cluster.edge.role.as_str()];
        nodes.sort_by_key(|(_, node)| preferred.map(|role| !node.has_role(role)));
        let mut plan = Self {
            candidates: nodes.into_iter().map(|(name, _)| name.clone()).collect(),
            added: BTreeMap::new(),
            new_workers: Vec::new(),
        };
        for role in [SWARM, "galera", "postgresql"] {
            let count = plan.holders(model, role).len();
            let has_witness =
                role == "postgresql" && count > 1 && !plan.holders(model, "etcd").is_empty();
            if count > 0 && !has_witness {
                plan.give(model, role, plan.further(model, role, MEMBERS));
            }
        }
        // A worker on another machine is not lost with a node.
        let workers = plan.holders(model, WORKER);
        if !workers.is_empty() {
            plan.new_workers = plan.further(model, WORKER, MEMBERS);
        }
        if !plan.new_workers.is_empty() {
            plan.give(
                model,
                "rabbitmq",
                [workers, plan.new_workers.clone()].concat(),
            );
        }
        Ok(plan)
    }

    pub(super) fn add_storage(&mut self, model: &Model, shares_uploads: bool, has_data: bool) {
        if shares_uploads
            || !self.holders(model, "gluster").is_empty() && self.added.contains_key(SWARM)
        {
            let mut nodes = self.holders(model, SWARM);
            nodes.extend(self.added.get(SWARM).into_iter().flatten().cloned());
            self.give(model, "gluster", nodes);
        }
        if has_data {
            // The last candidates share the least risk with the data.
            self.candidates.reverse();
            self.give(model, STORE, self.further(model, STORE, 2));
        }
    }

    fn holders(&self, model: &Model, role: &str) -> Vec<NodeName> {
        let holders = self
            .candidates
            .iter()
            .filter(|name| has_role(model, name, role));
        holders.cloned().collect()
    }

    /// The nodes that bring the role to `count` holders.
    fn further(&self, model: &Model, role: &str, count: usize) -> Vec<NodeName> {
        let missing = count.saturating_sub(self.holders(model, role).len());
        let others = self
            .candidates
            .iter()
            .filter(|name| !has_role(model, name, role));
        others.take(missing).cloned().collect()
    }

    fn give(&mut self, model: &Model, role: &'static str, mut nodes: Vec<NodeName>) {
        nodes.retain(|name| !has_role(model, name, role));
        if !nodes.is_empty() {
            self.added.insert(role, nodes);
        }
    }

    /// A table of each node's new roles, and warnings of machines that are too small.
    pub(super) fn costs(
        &self,
        session: &Checkout,
        layout: &Layout,
        before: &Model,
        after: &Model,
    ) -> Result<(String, Vec<Text>)> {
        let (mut rows, mut warnings) = (Vec::new(), Vec::new());
        for (name, target) in SshTarget::all(after) {
            let node = after.nodes.get(&name).context("the node has no file")?;
            let mut new = Vec::from_iter(node.roles.iter().map(|role| role.as_str()));
            new.retain(|role| node.has_role(role) && !has_role(before, &name, role));
            new.extend(self.new_workers.contains(&name).then_some(WORKER));
            if new.is_empty() {
                continue;
            }
            let printed = Login::of_node(session, &target)?.as_root(memory::SCRIPT, &[]);
            let printed = printed.with_context(|| format!("cannot log in to {name}"))?;
            let total = memory::parse(&printed)
                .with_context(|| format!("{name} does not report its memory"))?;
            let will_have = |role: &str| node.has_role(role) || new.contains(&role);
            warnings.extend(memory::warning(name.as_str(), total, will_have).map(Text::from));
            let costs = MEMORY.iter().filter(|(role, _)| new.contains(role));
            let cost: u32 = costs.map(|(_, mib)| mib).sum();
            rows.push([
                name.to_string(),
                format!("about {cost} of {total} MiB"),
                new.join(", "),
            ]);
        }
        let table = match rows.is_empty() {
            true => "The nodes have their roles already.\n".to_owned(),
            false => layout.table(["NODE", "MORE MEMORY", "NEW ROLES"], &rows),
        };
        Ok((table, warnings))
    }
}

fn has_role(model: &Model, name: &NodeName, role: &str) -> bool {
    model
        .nodes
        .get(name)
        .is_some_and(|node| node.has_role(role))
}

#[cfg(test)]
mod tests {
    use windlass_model::snapshot::{Snapshot, SnapshotEntry};

    use super::*;
    use crate::checkout_files::FILES;
    use crate::setup::yaml_edit;

    /// For the starter's nodes, with these further roles.
    fn planned(roles: [&str; 4], shares_uploads: bool) -> String {
        let read = |path: &str| {
            FILES
                .starter
                .get_file(path)
                .unwrap()
                .contents_utf8()
                .unwrap()
                .to_owned()
        };
        let mut files = vec![("cluster.yaml".to_owned(), read("cluster.yaml"))];
        for (node, roles) in ["vps1", "vps2", "vps3", "homelab"].into_iter().zip(roles) {
            let path = format!("nodes/{node}.yaml");
            let add = |text: String, role| yaml_edit::append(&text, &["roles"], role).unwrap();
            files.push((
                path.clone(),
                roles.split_whitespace().fold(read(&path), add),
            ));
        }
        let mut snapshot = Snapshot::default();
        for (path, text) in files {
            snapshot
                .entries
                .insert(path, SnapshotEntry::File(text.as_bytes().into()));
        }
        let model = windlass_model::model::load_partly(&snapshot).unwrap();
        let mut plan = RolePlan::new(&model).unwrap();
        plan.add_storage(&model, shares_uploads, true);
        let all = plan.added.into_iter().chain([("worker", plan.new_workers)]);
        let lines = all
            .filter(|(_, nodes)| !nodes.is_empty())
            .map(|(role, nodes)| {
                format!(
                    "{role} {}",
                    Vec::from_iter(nodes.iter().map(NodeName::as_str)).join(" ")
                )
            });
        Vec::from_iter(lines).join(", ")
    }

    #[test]
    fn each_role_grows_only_to_what_it_needs() {
        assert_eq!(
            planned(
                ["swarm galera windlass-worker backup-store", "", "", ""],
                true
            ),
            "backup-store homelab, galera vps2 vps3, gluster vps1 vps2 vps3, rabbitmq vps1 vps2 vps3, swarm vps2 vps3, worker vps2 vps3"
        );
        assert_eq!(
            planned(
                ["postgresql", "postgresql", "etcd", "windlass-worker"],
                false
            ),
            "backup-store homelab vps3, rabbitmq homelab vps1 vps2, worker vps1 vps2"
        );
        let complete = "swarm gluster rabbitmq windlass-worker backup-store";
        assert_eq!(planned([complete, complete, complete, ""], true), "");
    }
}
