//! Reads and steers the nodes' trials as `Trials` decides, and ends them after the roll.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use tokio::time::{Duration, timeout};
use windlass_adapters::ports::NodeWriter;
use windlass_engine::traffic::{Steering, TrialReport};
use windlass_model::ids::NodeName;
use windlass_model::shell::shell_quote;

/// For a report or a command.
const SECONDS: u32 = 4;
/// For draining and removing the containers. What is left then expires on the node.
const END_SECONDS: u32 = 120;

/// The nodes of a roll that have trials, each with its program for them.
pub(super) struct TrialNodes<'a, N> {
    pub(super) nodes: &'a N,
    pub(super) programs: &'a BTreeMap<NodeName, String>,
}

impl<N: NodeWriter> TrialNodes<'_, N> {
    /// Of the nodes that answer. Before its turn, a node may lack the program.
    pub(super) async fn reports(&self) -> BTreeMap<NodeName, TrialReport> {
        let outputs = self.run_all(self.each("report"), SECONDS).await;
        let reports = outputs.filter_map(|(node, it)| Some((node, TrialReport::parse(&it)?)));
        BTreeMap::from_iter(reports)
    }

    /// A node that misses a grant reports its budget as spent, and gets another.
    pub(super) async fn steer(&self, steering: &Steering) {
        let scripts = Vec::from_iter(steering.scripts(self.programs));
        drop(self.run_all(scripts, SECONDS).await);
    }

    /// Leaves one container of each service, whatever the roll's outcome is.
    pub(super) async fn end(&self) {
        drop(self.run_all(self.each("end"), END_SECONDS).await);
    }

    fn each(&self, verb: &str) -> Vec<(&NodeName, String)> {
        let programs = self.programs.iter();
        let scripts = programs.map(|(node, it)| (node, format!("exec {} {verb}", shell_quote(it))));
        scripts.collect()
    }

    /// The output of each script that succeeds.
    async fn run_all(
        &self,
        scripts: Vec<(&NodeName, String)>,
        seconds: u32,
    ) -> impl Iterator<Item = (NodeName, String)> + use<N> {
        let mut calls = Vec::new();
        for (node, script) in scripts {
            calls.push(async move {
                // The node's own timeout does not end the call to a frozen one.
                let limit = Duration::from_secs(u64::from(seconds) + 2);
                match timeout(limit, self.nodes.run(node, &script, seconds)).await {
                    Ok(Ok((Some(0), output))) => Some((node.clone(), output)),
                    _ => None,
                }
            });
        }
        join_all(calls).await.into_iter().flatten()
    }
}
