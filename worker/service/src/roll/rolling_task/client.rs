//! Calls rolling-task.sh on the nodes.

use std::fmt::Write as _;

use futures_util::future::join_all;
use windlass_adapters::ports::{NodeError, NodeWriter};
use windlass_engine::plan::rolling_task::{Obstacle, RollingRecord};
use windlass_model::ids::NodeName;
use windlass_model::shell::shell_quote;

use super::outcome::RollingError;

const SCRIPT: &str = concat!(
    include_str!("../../../node/agent/01-timeouts.sh"),
    include_str!("../../../node/rolling-task.sh"),
);
const CALL_SECONDS: u32 = 60;
const NO_RECORD: &str = "none";
const REFUSED: i32 = 75;

pub(super) type RecordReply = Result<Option<RollingRecord>, RollingError>;

pub struct RollingClient<'a, N> {
    pub nodes: &'a N,
    /// Names this process in the lease.
    pub holder: &'a str,
}

impl<N: NodeWriter> RollingClient<'_, N> {
    /// The record of a run that has not ended: one with a live driver, if there is any.
    pub async fn open_run(&self, nodes: &[NodeName]) -> Option<RollingRecord> {
        let replies = join_all(nodes.iter().map(|node| self.call(node, "read", "", &[]))).await;
        let records = replies.into_iter().flatten().flatten();
        records
            .filter(RollingRecord::is_open)
            .max_by_key(|it| it.is_driven)
    }

    /// By the node's clock and time zone, as for a timer.
    pub(crate) async fn is_due(&self, node: &NodeName, task: &str, at: &str) -> bool {
        self.call(node, "due", "", &[task, at]).await.is_ok()
    }

    /// Stores the failure on the first of these nodes that answers, where a `watch` finds it.
    pub async fn report(&self, nodes: &[NodeName], task: &str, error: &RollingError) {
        let text = error.to_string().replace(char::is_control, " ");
        for node in nodes {
            if self.call(node, "report", "", &[task, &text]).await.is_ok() {
                return;
            }
        }
    }

    pub(super) async fn open(
        &self,
        node: &NodeName,
        run: &str,
        files: &[(String, String)],
    ) -> RecordReply {
        let mut head = "write_files() {\n".to_owned();
        for (path, text) in files {
            let _ = writeln!(head, "printf %s {} >{path}", shell_quote(text));
        }
        head.push_str("}\n");
        self.send(node, &head, &["open", run, self.holder]).await
    }

    pub(super) async fn call(
        &self,
        node: &NodeName,
        verb: &str,
        run: &str,
        arguments: &[&str],
    ) -> RecordReply {
        let words = [&[verb, run, self.holder][..], arguments].concat();
        self.send(node, "", &words).await
    }

    async fn send(&self, node: &NodeName, head: &str, words: &[&str]) -> RecordReply {
        let words = Vec::from_iter(words.iter().map(|word| shell_quote(word)));
        let script = format!("{head}set -- {}\n{SCRIPT}", words.join(" "));
        let obstacle = match Box::pin(self.nodes.run(node, &script, CALL_SECONDS)).await {
            Ok((Some(0), output)) => match RollingRecord::parse(node, &output) {
                // An upgrade may break the agent's own tools for a moment.
                None if output.lines().last() != Some(NO_RECORD) => {
                    Obstacle::Step(format!("cannot read the node's record: {}", output.trim()))
                }
                record => return Ok(record),
            },
            Ok((Some(REFUSED), why)) => {
                return Err(RollingError::Busy(node.clone(), why.trim().to_owned()));
            }
            Ok((_, why)) => Obstacle::Step(format!("cannot record the run: {}", why.trim())),
            Err(NodeError::Unreachable { why, .. }) => Obstacle::Unreachable(node.clone(), why),
            Err(error) => Obstacle::Step(error.to_string()),
        };
        Err(RollingError::Failed(node.clone(), obstacle))
    }
}
