//! What a follower does between two passes: it shows its obstacles and waits. While another worker
//! polls the source, it shows that worker's obstacles, and passes webhooks on.

use std::sync::Arc;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use tokio::sync::watch;
use tokio::time::sleep;
use windlass_engine::follower::{CiHold, FollowAlert, PolledSource};
use windlass_model::model::follow_rule::FollowRule;
use windlass_model::snapshot::Snapshot;

use super::context::FollowContext;
use super::obstacles::FollowObstacles;
use super::peers::source_key;
use super::problem::FollowProblem;

/// The time between two checks of the other workers' reports.
const PEER_CHECK: Duration = Duration::from_secs(1);

pub(super) struct FollowWaiter {
    context: Arc<FollowContext>,
    stack: String,
    name: String,
    source: String,
    heads: watch::Receiver<Arc<Snapshot>>,
    pushes: watch::Receiver<()>,
    own: PolledSource<FollowObstacles>,
    /// The last webhook at another worker that has begun a pass here.
    passed_on: Option<Timestamp>,
}

impl FollowWaiter {
    pub(super) fn new(
        context: Arc<FollowContext>,
        name: String,
        rule: &FollowRule,
        heads: watch::Receiver<Arc<Snapshot>>,
    ) -> Self {
        let url = rule.branch().map_or("", |branch| &branch.url);
        let live = &context.deployer.reconciler.roller.live;
        let pushes = live.pushes.subscribe(url);
        let waiter = Self {
            context,
            stack: rule.stack.clone(),
            name,
            source: source_key(rule),
            heads,
            pushes,
            own: PolledSource::default(),
            passed_on: None,
        };
        waiter.publish();
        waiter
    }

    /// The cluster's newest commit.
    pub(super) fn head(&mut self) -> Arc<Snapshot> {
        Arc::clone(&self.heads.borrow_and_update())
    }

    /// Shows how a pass has ended.
    pub(super) fn show(
        &mut self,
        alert: FollowAlert<String, FollowProblem>,
        ci_wait: Option<CiHold<String>>,
        newest: Option<String>,
        began: Timestamp,
    ) {
        self.own.shown.update(alert, ci_wait, newest, began);
        self.own.has_failed = self.own.shown.may_be_local();
        self.publish();
    }

    /// Returns when this worker must begin a pass, and whether the source must be queried at once.
    pub(super) async fn wait(&mut self, delay: Duration) -> bool {
        let began = Instant::now();
        let (mut is_due, mut by_webhook, mut stands_by) = (false, false, false);
        loop {
            let mut pause = PEER_CHECK;
            if let Some(shown) = self.context.peers.polled_by_other(&self.source) {
                (self.own.has_failed, self.own.shown) = (false, shown);
                self.publish();
                if !std::mem::replace(&mut stands_by, true) {
                    tracing::info!(source = self.name, "another worker polls this source");
                }
            } else if stands_by {
                tracing::info!(source = self.name, "this worker now polls this source");
                return true;
            } else {
                by_webhook |= self.takes_webhook();
                pause = pause.min(delay.saturating_sub(began.elapsed()));
                if is_due || by_webhook || pause.is_zero() {
                    return by_webhook;
                }
            }
            tokio::select! {
                () = sleep(pause) => {}
                Ok(()) = self.heads.changed() => is_due = true,
                Ok(()) = self.pushes.changed() => {
                    by_webhook = true;
                    self.own.webhook = Some(Timestamp::now());
                }
            }
        }
    }

    fn takes_webhook(&mut self) -> bool {
        let last = self.context.peers.last_webhook(&self.source);
        let is_new = last > self.passed_on;
        self.passed_on = self.passed_on.max(last);
        is_new
    }

    fn publish(&self) {
        self.context.show(&self.stack, &self.name, &self.own.shown);
        let own = Some(self.own.clone());
        self.context.peers.report(&self.source, own);
    }
}

impl Drop for FollowWaiter {
    fn drop(&mut self) {
        self.context.peers.report(&self.source, None);
    }
}
