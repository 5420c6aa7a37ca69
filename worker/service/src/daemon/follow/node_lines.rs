//! Reads what the agent and the actions report on the nodes, whichever worker started them. It has
//! its own connections, so that it neither delays a turn nor counts as proof that a node is reachable.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use tokio::task::JoinSet;
use windlass_adapters::node::Nodes;
use windlass_adapters::ports::NodeWriter as _;
use windlass_model::ids::NodeName;
use windlass_report::report::escape::clean;

use crate::deploy::report::short;
use crate::roll::progress::DeployProgress;

const SCRIPT: &str = include_str!("node_lines.sh");
const SCRIPT_SECONDS: u32 = 30;
/// Failed logins must stay too rare for a ban.
const AFTER_ERROR: Duration = Duration::from_secs(300);
/// Each costs a login.
const MOST_AT_ONCE: usize = 12;
/// A turn that ends so soon after an event of this worker was this worker's, which reports it itself.
const LOCAL_TURN: SignedDuration = SignedDuration::from_secs(15);

pub(super) struct NodeLines {
    pub(super) commit: String,
    pub(super) order: Vec<NodeName>,
    nodes: Arc<Nodes>,
    /// How many lines of each node were read.
    counts: BTreeMap<NodeName, u64>,
    reading: BTreeSet<NodeName>,
    reads: JoinSet<(NodeName, String)>,
}

impl NodeLines {
    pub(super) fn new(commit: String, order: Vec<NodeName>, nodes: Arc<Nodes>) -> Self {
        Self {
            commit,
            order,
            nodes,
            counts: BTreeMap::new(),
            reading: BTreeSet::new(),
            reads: JoinSet::new(),
        }
    }

    /// Starts to wait for the node's next lines. `since`: when its work began.
    pub(super) fn read(&mut self, node: NodeName, since: Timestamp) {
        if self.reading.len() >= MOST_AT_ONCE || !self.reading.insert(node.clone()) {
            return;
        }
        let count = self.counts.get(&node).copied().unwrap_or(0);
        let nodes = Arc::clone(&self.nodes);
        self.reads.spawn(async move {
            nodes.log_in(&node).await;
            let age = Timestamp::now().duration_since(since).as_secs().max(0) + 1;
            let script = format!("set -- {count} {age}\n{SCRIPT}");
            if let Ok((Some(0), printed)) = nodes.run(&node, &script, SCRIPT_SECONDS).await {
                return (node, printed);
            }
            tokio::time::sleep(AFTER_ERROR).await;
            (node, String::new())
        });
    }

    /// The lines that have arrived, by node.
    pub(super) fn take(&mut self) -> Vec<(NodeName, String)> {
        let mut arrived = Vec::new();
        while let Some(Ok((node, printed))) = self.reads.try_join_next() {
            self.reading.remove(&node);
            let (count, lines) = printed.split_once('\n').unwrap_or((&printed, ""));
            self.counts
                .extend(count.parse().ok().map(|count| (node.clone(), count)));
            if !lines.is_empty() {
                arrived.push((node, lines.to_owned()));
            }
        }
        arrived
    }
}

pub(super) fn record(progress: &mut DeployProgress, node: &NodeName, lines: &str, now: Timestamp) {
    let turn = progress.turns.get(node).copied();
    let local = turn.filter(|turn| turn.is_working || now.duration_since(turn.since) < LOCAL_TURN);
    let before = progress.activity.clone();
    for (kind, words) in lines.lines().filter_map(|line| line.split_once('\t')) {
        let line = |words: &str| format!("{node}  {}", clean(short(words)));
        match (kind, words) {
            ("line", _) => progress.add_line(line(words), now),
            ("action", _) => progress.set_activity(line(words), now),
            _ if local.is_some() => {}
            ("phase", "activated") => progress.set_activity(line("is probed"), now),
            ("phase", "confirmed") => progress.add_line(line("runs the new release"), now),
            ("phase", "rolling-back") => progress.add_line(line("rolls back"), now),
            _ => {}
        }
    }
    // The turn has gone on while these lines were on their way.
    if !progress.has_step && local.is_some_and(|turn| !turn.is_working) {
        progress.activity = before;
    }
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead as _, BufReader};
    use std::process::{Command, Stdio};

    use super::SCRIPT;

    #[test]
    fn the_script_waits_for_a_new_line() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("progress");
        std::fs::write(&file, "old\n").unwrap();
        let script = SCRIPT.replace("/run/windlass-progress", "progress");
        let mut reader = Command::new("sh")
            .args(["-euxc", &script, "sh", "1", "5"])
            .current_dir(folder.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut trace = BufReader::new(reader.stderr.take().unwrap()).lines();
        assert!(trace.any(|line| line.unwrap().contains("timeout")));
        std::fs::write(&file, "old\nnew\n").unwrap();
        assert_eq!(reader.wait_with_output().unwrap().stdout, b"2\nline\tnew\n");
    }
}
