//! Keeps one follower running for each `x-follow` of the branch, so that a slow server delays no other.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use tokio::sync::watch;
use tokio_util::task::AbortOnDropHandle;
use windlass_model::model::follow_rule::{self, FollowRule, FollowedSource};
use windlass_model::snapshot::Snapshot;

use super::context::FollowContext;
use super::follower::SourceFollower;
use super::obstacles::FollowObstacles;
use super::problem::FollowProblem;
use super::settings;
use crate::periodic::PeriodicTask;

/// It reads only the mirror, which the watcher fetches.
const INTERVAL: Duration = Duration::from_secs(2);

/// By the name in their alerts. A problem concerns a whole stack, and has that stack's name.
type Rules = BTreeMap<String, Result<FollowRule, FollowProblem>>;

pub(in crate::daemon) struct AppFollowTask {
    context: Arc<FollowContext>,
    head: Option<String>,
    snapshots: watch::Sender<Arc<Snapshot>>,
    rules: Rules,
    followers: BTreeMap<String, AbortOnDropHandle<()>>,
    /// With the other workers, once there is a follower.
    exchange: Option<AbortOnDropHandle<()>>,
}

impl PeriodicTask for AppFollowTask {
    const NAME: &'static str = "applications";

    async fn run_once(&mut self, _: Timestamp) -> anyhow::Result<Duration> {
        let source = &self.context.deployer.reconciler.pipeline.source;
        let Some(head) = source
            .last_fetched()
            .await
            .filter(|head| self.head.as_ref() != Some(head))
        else {
            return Ok(INTERVAL);
        };
        let snapshot = source.snapshot(&head).await?;
        let rules = named_rules(
            &snapshot,
            self.context.cluster.repository.signed_by.is_some(),
        );
        if !rules.is_empty() {
            self.snapshots.send_replace(Arc::new(snapshot));
        }
        self.apply(rules).await;
        self.head = Some(head);
        Ok(INTERVAL)
    }

    async fn woken(&mut self) {
        std::future::pending::<()>().await;
    }
}

impl AppFollowTask {
    pub(in crate::daemon) fn new(context: Arc<FollowContext>) -> Self {
        Self {
            context,
            head: None,
            snapshots: watch::Sender::default(),
            rules: Rules::new(),
            followers: BTreeMap::new(),
            exchange: None,
        }
    }

    async fn apply(&mut self, rules: Rules) {
        for (name, old) in &self.rules {
            if rules.get(name) == Some(old) {
                continue;
            }
            if let Some(follower) = self.followers.remove(name) {
                follower.abort();
                drop(follower.await);
            }
            self.context.show(name, name, &FollowObstacles::default());
        }
        let servers = rules.values().flatten();
        let servers = servers.map(|rule| settings::server(&rule.source).to_owned());
        self.context.servers.set_followed(servers.collect());
        for (name, new) in &rules {
            match new {
                Ok(_) if self.followers.contains_key(name) => {}
                Ok(rule) => {
                    let follower = SourceFollower::new(
                        Arc::clone(&self.context),
                        name.clone(),
                        rule.clone(),
                        self.snapshots.subscribe(),
                    );
                    let running = tokio::spawn(follower.run());
                    self.followers
                        .insert(name.clone(), AbortOnDropHandle::new(running));
                }
                Err(problem) => {
                    let obstacles = FollowObstacles::certain(problem.clone());
                    self.context.show(name, name, &obstacles);
                }
            }
        }
        self.rules = rules;
        if self.exchange.is_none() && !self.followers.is_empty() {
            let context = Arc::clone(&self.context);
            let running = tokio::spawn(async move {
                let exchange = context
                    .peers
                    .exchange(&context.config, &context.cluster.name);
                Box::pin(exchange).await;
            });
            self.exchange = Some(AbortOnDropHandle::new(running));
        }
    }
}

/// Where signatures are required, no rule is followed: an unsigned commit could send a secret anywhere.
fn named_rules(snapshot: &Snapshot, needs_signatures: bool) -> Rules {
    let mut named = Vec::new();
    for (stack, rules) in follow_rule::all(snapshot) {
        match rules {
            Err(mistake) => named.push((stack, Err(FollowProblem::Invalid(mistake)))),
            Ok(rules) if needs_signatures && !rules.is_empty() => {
                named.push((stack, Err(FollowProblem::SignaturesRequired)))
            }
            Ok(rules) => named.extend(rules.into_iter().map(|rule| match &rule.source {
                FollowedSource::Branch(_) => (stack.clone(), Ok(rule)),
                FollowedSource::Image(image) => (format!("{stack}/{image}"), Ok(rule)),
            })),
        }
    }
    Rules::from_iter(named)
}
