//! Connects two tasks, so that each reads what the other writes, as the two ends of rsync do.

use anyhow::{Context as _, Result};
use tokio::process::{Child, ChildStdin};
use windlass_adapters::node::{Nodes, TaskCall};

use super::rolls;
use super::runner::INTERRUPTED;
use crate::checkout::Checkout;

/// Returns the higher exit status.
pub(super) async fn run(
    session: &Checkout,
    nodes: &Nodes,
    call: &TaskCall<'_>,
    peer: &TaskCall<'_>,
) -> Result<u8> {
    let (mut first, mut second) = tokio::try_join!(
        Box::pin(rolls::start(session, nodes, call)),
        Box::pin(rolls::start(session, nodes, peer))
    )?;
    let (to_first, to_second) = (first.ssh.stdin.take(), second.ssh.stdin.take());
    let exchange = async {
        tokio::join!(
            forward(&mut first.ssh, to_second),
            forward(&mut second.ssh, to_first)
        )
    };
    session.cancel.run_until_cancelled(exchange).await;
    let (first, second) = tokio::join!(
        nodes.end_task(call.node, first),
        nodes.end_task(peer.node, second)
    );
    if session.cancel.is_cancelled() {
        return Ok(INTERRUPTED);
    }
    let (first, second) = first?.zip(second?).context("the connection broke off")?;
    Ok(first.max(second))
}

/// Both pipes are closed when either fails, so that neither task waits for one that has ended.
async fn forward(ssh: &mut Child, to: Option<ChildStdin>) {
    if let (Some(mut from), Some(mut to)) = (ssh.stdout.take(), to) {
        drop(tokio::io::copy(&mut from, &mut to).await);
    }
    drop(ssh.wait().await);
}
