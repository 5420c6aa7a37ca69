//! Tries several ways to a node. A way that hangs gets a head start and no more, so that a node
//! that is offline takes little longer to give up than with one way.

use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use tokio::time::timeout;
use windlass_model::ids::NodeName;

use crate::ports::NodeError;

const HEAD_START: Duration = Duration::from_secs(3);

/// Each attempt comes with the number of its way, and starts when it is first polled.
pub(super) async fn first_success<T, F: Future<Output = Result<T, NodeError>>>(
    node: &NodeName,
    attempts: Vec<(usize, F)>,
) -> Result<(usize, T), NodeError> {
    let mut waiting = attempts.into_iter();
    let mut running = FuturesUnordered::new();
    let mut errors = Vec::new();
    loop {
        if let Some((way, attempt)) = waiting.next() {
            running.push(async move { (way, attempt.await) });
        }
        match timeout(HEAD_START, running.next()).await {
            Ok(Some((way, Ok(connection)))) => return Ok((way, connection)),
            Ok(Some((way, Err(error)))) => errors.push((way, error)),
            Ok(None) => break,
            Err(_) => {}
        }
    }
    errors.sort_by_key(|(way, _)| *way);
    let mut reasons: Vec<String> = Vec::new();
    for (_, error) in errors {
        // A machine that answers with the wrong host key must not be skipped as if it were down.
        let NodeError::Unreachable { why, .. } = error else {
            return Err(error);
        };
        reasons.push(why);
    }
    reasons.dedup();
    Err(NodeError::Unreachable {
        node: node.clone(),
        why: reasons.join("; "),
    })
}

#[cfg(test)]
mod tests {
    use tokio::time::{Instant, sleep};

    use super::*;

    /// Each way ends after so many seconds. Returns the result, and the seconds that it took.
    async fn tried(ways: &[(u64, &str)]) -> (Result<usize, NodeError>, u64) {
        let home: NodeName = "home".parse().unwrap();
        let attempts = ways.iter().map(|(seconds, end)| {
            let (node, why) = (home.clone(), (*end).to_owned());
            async move {
                sleep(Duration::from_secs(*seconds)).await;
                match *end {
                    "ok" => Ok(()),
                    "key" => Err(NodeError::HostKey { node, why }),
                    _ => Err(NodeError::Unreachable { node, why }),
                }
            }
        });
        let began = Instant::now();
        let result = first_success(&home, attempts.enumerate().collect()).await;
        (result.map(|(way, ())| way), began.elapsed().as_secs())
    }

    #[tokio::test(start_paused = true)]
    async fn the_next_way_starts_when_one_fails_or_hangs() {
        assert!(matches!(tried(&[(2, "ok"), (0, "ok")]).await, (Ok(0), 2)));
        assert!(matches!(tried(&[(0, "a"), (1, "ok")]).await, (Ok(1), 1)));
        assert!(matches!(tried(&[(10, "a"), (1, "ok")]).await, (Ok(1), 4)));
        assert!(matches!(tried(&[(8, "ok"), (0, "b")]).await, (Ok(0), 8)));
    }

    #[tokio::test(start_paused = true)]
    async fn an_error_names_every_way_and_a_wrong_host_key_wins() {
        let (result, seconds) = tried(&[(10, "a"), (1, "b"), (10, "c")]).await;
        let message = result.unwrap_err().to_string();
        assert_eq!(message, "home cannot be reached: a; b; c");
        assert_eq!(seconds, 14);
        let (result, _) = tried(&[(0, "a"), (0, "key")]).await;
        assert!(matches!(result, Err(NodeError::HostKey { .. })));
    }
}
