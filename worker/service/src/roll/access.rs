//! Fails a turn that locks the owner out of a worker's own node. `policy.on_regression` does not
//! apply, because a warning would reach nobody who can still push.

use tokio::time::{Duration, sleep, timeout};
use windlass_adapters::ports::{NodeWriter, Prober};
use windlass_engine::regression::{Comparison, ComparisonWarning, OwnerAccess, Regression};
use windlass_engine::roll::{RollEvent, TurnAction};
use windlass_model::ids::NodeName;

use super::executor::StepExecutor;

/// Each login in the script has a shorter limit of its own.
const SCRIPT_SECONDS: u32 = 120;
const ATTEMPTS: u32 = 2;
const RETRY_DELAY: Duration = Duration::from_secs(2);

impl<N: NodeWriter + 'static, P: Prober + 'static> StepExecutor<N, P> {
    /// Without this baseline, `lockout` warns that it proves nothing.
    pub(super) async fn record_access(&self, node: &NodeName) {
        if let Some(token) = self.guarded_turn(node) {
            self.access_output(node, &OwnerAccess::baseline_script(token))
                .await;
        }
    }

    /// The turn's failure, if every attempt that gives a result shows a lock-out.
    pub(super) async fn lockout(
        &self,
        node: &NodeName,
        comparison: Option<&Comparison>,
    ) -> Option<RollEvent> {
        let script = OwnerAccess::comparison_script(self.guarded_turn(node)?);
        let (mut found, mut is_proven) = (Vec::new(), false);
        for attempt in 0..ATTEMPTS {
            sleep(RETRY_DELAY * attempt).await;
            let output = self.access_output(node, &script).await;
            let Some(access) = output.as_deref().and_then(OwnerAccess::parse) else {
                continue;
            };
            (found, is_proven) = (access.lockouts(node), access.is_proven());
            found
                .retain(|lockout| comparison.is_none_or(|comparison| !comparison.accepts(lockout)));
            if found.is_empty() {
                break;
            }
        }
        if !is_proven {
            tracing::warn!(%node, "the owner's login could not be repeated: see `windlass help lockouts`");
            self.observer
                .compared(node, &ComparisonWarning::NoResult(node.clone()));
        }
        Some(RollEvent::Failed {
            node: node.clone(),
            act: TurnAction::Soak,
            what: Regression::FAILURE.to_owned(),
            message: found.first()?.to_string(),
            log: Regression::entries(&found),
            culprit: None,
        })
    }

    /// The turn's token. A prober without a vantage compares nothing.
    fn guarded_turn(&self, node: &NodeName) -> Option<&String> {
        self.prober.vantage().and_then(|_| self.tokens.get(node))
    }

    async fn access_output(&self, node: &NodeName, script: &str) -> Option<String> {
        let running = Box::pin(self.nodes.run(node, script, SCRIPT_SECONDS));
        let limit = Duration::from_secs(SCRIPT_SECONDS.into());
        let (_, output) = timeout(limit, running).await.ok()?.ok()?;
        Some(output)
    }
}
