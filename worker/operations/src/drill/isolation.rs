//! Calls drill.sh on the nodes.

use std::time::Duration;

use anyhow::{Result, ensure};
use tokio::time::{sleep, timeout};
use windlass_adapters::node::Nodes;
use windlass_adapters::ports::NodeWriter as _;
use windlass_model::ids::NodeName;
use windlass_model::shell::shell_quote;

const SCRIPT: &str = include_str!("../../node/drill.sh");
const CALL_SECONDS: u32 = 60;
const POLL_INTERVAL: Duration = Duration::from_secs(3);
const STOP_TIMEOUT: Duration = Duration::from_secs(15);
/// Between `start` and the isolation.
pub(super) const LEAD: Duration = Duration::from_secs(2);

pub(super) struct Isolation<'a> {
    /// Their connection to the node is exempt from the isolation, so no probe may use it.
    pub(super) nodes: &'a Nodes,
    pub(super) node: &'a NodeName,
    pub(super) run: &'a str,
    pub(super) duration: Duration,
}

impl Isolation<'_> {
    /// Fails if the node cannot be isolated safely. Returns its boot id.
    pub(super) async fn inspect(&self) -> Result<String> {
        self.call(self.node, "inspect").await
    }

    /// From here on, these nodes return the lease even if the command is killed.
    pub(super) async fn prepare(&self, all: &[NodeName]) -> Result<()> {
        for node in all {
            self.call(node, "hold").await?;
        }
        self.call(self.node, "prepare").await.map(drop)
    }

    pub(super) async fn start(&self) -> Result<()> {
        self.call(self.node, "start").await.map(drop)
    }

    /// Whether the node confirms that it is connected.
    pub(super) async fn stop(&self) -> bool {
        matches!(
            timeout(STOP_TIMEOUT, self.call(self.node, "stop")).await,
            Ok(Ok(_))
        )
    }

    /// Waits until the node reports the end. Returns whether the isolation lasted its whole time.
    pub(super) async fn ended(&self) -> bool {
        loop {
            match self.call(self.node, "state").await.ok().as_deref() {
                Some("complete") => return true,
                Some("ended") => return false,
                _ => {}
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn call(&self, node: &NodeName, verb: &str) -> Result<String> {
        let script = format!(
            "script={}\nset -- {verb} {} {} {}\neval \"$script\"\n",
            shell_quote(SCRIPT),
            shell_quote(self.run),
            self.duration.as_secs(),
            LEAD.as_secs()
        );
        let (exit, output) = Box::pin(self.nodes.run(node, &script, CALL_SECONDS)).await?;
        ensure!(
            exit.is_some(),
            "{node} did not respond within {CALL_SECONDS} s"
        );
        ensure!(exit == Some(0), "{node}: {}", output.trim());
        Ok(output.lines().last().unwrap_or_default().to_owned())
    }
}
