//! Finds how far a commit of an application has come for one stack. It reads the source and the
//! cluster's branch itself, so every worker has the same answer, whichever of them polls.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Result;
use windlass_engine::follower::ReleaseOutcome;
use windlass_model::model::follow_rule::{self, FollowRule};
use windlass_model::snapshot::Snapshot;
use windlass_report::report::message::Message;

use super::context::FollowContext;
use super::obstacles::ReleaseDelay;
use super::peers::source_key;
use super::problem::FollowProblem;
use super::servers::{RequestLimit, ServerInterface};
use super::upstream::SourceAccess;
use super::{history, outcome, settings};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::daemon) enum CommitStanding {
    /// The stack follows no branch or tag that has the commit.
    Elsewhere,
    /// The follower has yet to release this version, which is the commit or contains it.
    Unreleased(String),
    /// The cluster's branch has this version for the stack.
    Released(String, VersionMatch),
    /// The stack has had this newest version, and has another now.
    RolledBack(String),
}

/// Why a version stands for the awaited commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::daemon) enum VersionMatch {
    Same,
    Contains,
    /// They differ only outside of `x-follow.paths`.
    SameFiles,
}

pub(in crate::daemon) struct AwaitedCommit {
    context: Arc<FollowContext>,
    pub(in crate::daemon) rule: FollowRule,
    pub(in crate::daemon) commit: String,
    /// Whether the source had a newer commit at the last query.
    pub(in crate::daemon) is_superseded: bool,
    /// Whether each of these commits contains it. Each answer costs a download.
    descendants: BTreeMap<String, bool>,
}

impl AwaitedCommit {
    pub(in crate::daemon) fn new(
        context: &Arc<FollowContext>,
        rule: FollowRule,
        commit: &str,
    ) -> Self {
        Self {
            context: Arc::clone(context),
            rule,
            commit: commit.to_owned(),
            is_superseded: false,
            descendants: BTreeMap::new(),
        }
    }

    /// Has the same effect as a webhook.
    pub(in crate::daemon) fn wake_follower(&self) {
        let own = self.rule.branch().map(|branch| branch.url.as_str());
        let live = &self.context.deployer.reconciler.roller.live;
        live.pushes.announce(|url| Some(url) == own);
    }

    /// `head` is the cluster's newest commit.
    pub(in crate::daemon) async fn standing(
        &mut self,
        head: &str,
    ) -> Result<CommitStanding, Message> {
        match Box::pin(self.read(head)).await {
            Ok(standing) => Ok(standing),
            Err(FollowProblem::NoBranch(_) | FollowProblem::NoTag(_)) => {
                Ok(CommitStanding::Elsewhere)
            }
            Err(problem) => Err(problem.message(&self.rule.stack)),
        }
    }

    /// What keeps the polling worker from releasing this version.
    pub(in crate::daemon) fn delay(&self, version: &str) -> Option<ReleaseDelay> {
        let shown = self.context.peers.shown(&source_key(&self.rule))?;
        shown.delay(&self.rule.stack, version)
    }

    /// The cluster's commit that last changed the stack. A variable may have corrected its release.
    pub(in crate::daemon) async fn last_change(&self, head: &str) -> Result<String> {
        history::last_change(&self.context, head, &self.rule).await
    }

    /// `change` is a commit of the cluster in which the stack has `version`.
    pub(in crate::daemon) async fn outcome(
        &self,
        change: &str,
        version: &str,
    ) -> Result<ReleaseOutcome> {
        let source = &self.context.deployer.reconciler.pipeline.source;
        let head = source.last_fetched().await;
        let stack = (self.rule.stack.as_str(), self.rule.file.as_str());
        let head = head.as_deref().unwrap_or(change);
        outcome::of_release(&self.context, (change, version), stack, head).await
    }

    async fn read(&mut self, head: &str) -> Result<CommitStanding, FollowProblem> {
        let (context, commit) = (Arc::clone(&self.context), self.commit.clone());
        let snapshot = self.snapshot(head).await?;
        let rules = follow_rule::all(&snapshot).remove(&self.rule.stack);
        let mut rules = rules.into_iter().flatten().flatten();
        let Some(rule) = rules.find(|rule| rule.branch().is_some()) else {
            return Ok(CommitStanding::Elsewhere);
        };
        self.rule = rule;
        let latest = history::latest(&context, head, &self.rule).await?;
        let written = self.rule.current_version(&snapshot);
        let mut versions = Vec::from_iter(written.clone());
        // A release that changed no build is not written in the stack.
        if let Some(latest) = &latest
            && self
                .rule
                .current_version(&self.snapshot(&latest.commit).await?)
                == written
        {
            versions.push(latest.version.clone());
        }
        if versions.contains(&commit) {
            return Ok(CommitStanding::Released(commit, VersionMatch::Same));
        }
        let upstream = self.open(snapshot, latest.map(|it| it.version)).await?;
        let tip = upstream.tip().await?;
        self.is_superseded = tip != commit;
        if self.is_superseded {
            if !self.is_in(&upstream, &tip).await? {
                return Ok(CommitStanding::Elsewhere);
            }
            // After a force push, the server may lack the stack's version.
            if let Some(version) = versions.last()
                && self.is_in(&upstream, version).await == Ok(true)
            {
                let version = version.clone();
                return Ok(CommitStanding::Released(version, VersionMatch::Contains));
            }
        }
        let newest = upstream.version_for(tip).await?;
        Ok(if versions.contains(&newest) {
            CommitStanding::Released(newest, VersionMatch::SameFiles)
        } else if history::has(&context, head, &self.rule, &newest).await? {
            CommitStanding::RolledBack(newest)
        } else {
            CommitStanding::Unreleased(newest)
        })
    }

    async fn snapshot(&self, commit: &str) -> Result<Snapshot> {
        let source = &self.context.deployer.reconciler.pipeline.source;
        Ok(source.snapshot(commit).await?)
    }

    /// Fails where the follower must not query the source either.
    async fn open(
        &self,
        snapshot: Snapshot,
        latest: Option<String>,
    ) -> Result<SourceAccess, FollowProblem> {
        if self.context.cluster.repository.signed_by.is_some() {
            return Err(FollowProblem::SignaturesRequired);
        }
        let (context, rule) = (Arc::clone(&self.context), self.rule.clone());
        let opening = tokio::task::spawn_blocking(move || {
            SourceAccess::open(&context, &snapshot, &rule, latest)
        });
        let upstream = opening.await.map_err(anyhow::Error::from)??;
        let limit = RequestLimit {
            server: settings::server(&self.rule.source).to_owned(),
            interface: ServerInterface::Source,
            has_token: upstream.git.token.is_some(),
        };
        match self.context.servers.pause(&limit) {
            Some((_, problem)) => Err(problem),
            None => Ok(upstream),
        }
    }

    async fn is_in(&mut self, upstream: &SourceAccess, newer: &str) -> Result<bool, FollowProblem> {
        if let Some(known) = self.descendants.get(newer) {
            return Ok(*known);
        }
        let is_contained = upstream.contains(newer, &self.commit).await?;
        self.descendants.insert(newer.to_owned(), is_contained);
        Ok(is_contained)
    }
}
