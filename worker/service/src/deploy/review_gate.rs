//! Checks the pull requests that a commit merges before it is rolled: whether one is held, and
//! whether the nodes would get what was reviewed. Two requests that were reviewed apart can render
//! to something that neither review showed; that gets a preview of its own.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use windlass_adapters::git::mirror::BranchMove;
use windlass_adapters::ports::NodeReader;
use windlass_engine::effects::shown_between;
use windlass_engine::observed::Observed;
use windlass_engine::plan::{self, Inventory, Merge, Plan, ReviewState};
use windlass_model::finding::Findings;
use windlass_model::ids::{Digest, is_full_commit};
use windlass_model::model::OnDivergence;
use windlass_model::release::{Bundle, Reviewable};
use windlass_report::preview::built_in::UpdateBundles;
use windlass_report::preview::{Against, Preview, PullRequest, Verdict};
use windlass_report::report::alike;
use windlass_report::report::commands::{self, CommandDiff};
use windlass_report::report::diff::{self, Fingerprints};

use super::moved_nodes::newest_held;
use super::report::Reports;
use crate::pipeline::branch::Pipeline;
use crate::pipeline::error::EventError;
use crate::pipeline::plan::old_contents;
use crate::pipeline::prepare::{PreparedCommit, RenderedCommit};
use crate::preview::{assemble, outside};

/// A pull request whose merge is part of the commit to roll.
#[derive(Debug, Clone)]
pub struct MergedPullRequest {
    pub merge: Merge,
    /// The commit of the branch that it was reviewed against.
    pub seen: Option<String>,
    pub head: String,
    pub branch: String,
    /// The merge's commit; absent while the forge does not report it.
    pub commit: Option<String>,
}

/// The commits whose merged pull requests are to be found.
#[derive(Debug, Clone, Copy)]
pub struct CommitRange<'a> {
    /// What the nodes hold already. Pull requests that it contains need no review any longer.
    pub base: Option<&'a str>,
    pub commit: &'a str,
    /// Fail rather than return an incomplete list.
    pub strict: bool,
}

/// Finds merged pull requests; at the forge, except in tests.
pub trait MergedPullRequests: Send + Sync {
    fn brought<'a>(
        &'a self,
        span: CommitRange<'a>,
    ) -> BoxFuture<'a, Result<Vec<MergedPullRequest>, EventError>>;
}

#[derive(Clone)]
pub(crate) struct ReviewGate {
    pub merged_pull_requests: Arc<dyn MergedPullRequests>,
    /// The address at which people reach this worker.
    pub address: Option<String>,
}

/// A plan, its inputs, and where to read more about them.
pub(super) struct PlanContext<'a, N> {
    pub(super) plan: &'a Plan,
    pub(super) prepared: &'a PreparedCommit,
    pub(super) rendered: &'a RenderedCommit,
    pub(super) observed: &'a Observed,
    pub(super) nodes: &'a N,
    pub(super) pipeline: &'a Pipeline,
    pub(super) reports: Reports<'a>,
}

/// What to show on pull requests that were not reviewed as they would be rolled.
struct Shown<'a> {
    brought: Vec<&'a MergedPullRequest>,
    commands: Vec<CommandDiff>,
    now: Reviewable,
}

impl ReviewGate {
    /// The findings against rolling the plan: holds and missing reviews.
    pub(super) async fn findings<N: NodeReader>(
        &self,
        context: &PlanContext<'_, N>,
    ) -> Result<Findings, EventError> {
        let (plan, Reports { cluster, store, .. }) = (context.plan, context.reports);
        let record = store.cluster(cluster).await?;
        // This commit was rolled out already; the plan is for nodes that were unreachable.
        let is_settled = record.rolled.as_ref() == Some(&plan.commit);
        if is_settled || plan.findings.has_errors() {
            return Ok(Findings::default());
        }
        let held = plan::base_commit(context.observed).map(str::to_owned);
        let base = record.rolled.or(held).filter(|base| is_full_commit(base));
        // A changed command gives no node a turn, but runs in the next one. So it needs a review
        // too.
        let mut commands = None;
        if plan.turns.is_empty() {
            let changes = context.commands(base.as_deref()).await;
            if changes.is_empty() {
                return Ok(Findings::default());
            }
            commands = Some(changes);
        }
        let policy = context.rendered.model.cluster.policy.on_divergence;
        let span = CommitRange {
            base: base.as_deref(),
            commit: &plan.commit,
            strict: policy == OnDivergence::Wait,
        };
        let brought = self.merged_pull_requests.brought(span).await?;
        let now = context.rendered.bundle.reviewable();
        let mut reviews = ReviewState {
            merges: brought.iter().map(|it| it.merge.clone()).collect(),
            released: record.released,
        };
        context
            .compare_merges(&mut reviews, &brought, (&now, span))
            .await?;
        let unreviewed = reviews.unreviewed(&now).into_iter();
        let unreviewed = unreviewed.filter(|merge| !merge.released);
        let numbers: Vec<u64> = unreviewed.map(|merge| merge.pull_request).collect();
        if !numbers.is_empty() {
            let brought = brought.iter();
            let brought = brought.filter(|it| numbers.contains(&it.merge.pull_request));
            let commands = match commands {
                Some(commands) => commands,
                None => context.commands(base.as_deref()).await,
            };
            let shown = Shown {
                brought: brought.collect(),
                commands,
                now,
            };
            context
                .store_preview(shown, self.address.as_deref())
                .await?;
        }
        Ok(reviews.findings(&now, policy))
    }
}

impl<N: NodeReader> PlanContext<'_, N> {
    /// Fills in what can still cover the merges whose own review did not show what would be rolled:
    /// a release, or the bundle that their merge alone renders to.
    async fn compare_merges(
        &self,
        reviews: &mut ReviewState,
        brought: &[MergedPullRequest],
        (now, span): (&Reviewable, CommitRange<'_>),
    ) -> Result<(), EventError> {
        for (merge, brought) in reviews.merges.iter_mut().zip(brought) {
            if merge.is_reviewed(now) {
                continue;
            }
            merge.released = self
                .was_released(merge.pull_request, reviews.released)
                .await?;
            let Some(reviewed) = merge.reviewed else {
                continue;
            };
            let commit = brought.commit.as_deref().unwrap_or(span.commit);
            if commit != span.commit {
                let merged = self.pipeline.bundle_of(commit).await;
                merge.merged = merged.map(|bundle| bundle.reviewable());
            }
            if !merge.is_reviewed(now)
                && let Some(alone) = self.alone(brought.seen.as_deref(), span.base, commit).await
                && reviewed.is(&alone)
            {
                merge.merged = Some(alone);
            }
        }
        Ok(())
    }

    /// What the merge renders to on the commit that it was reviewed against, without what was
    /// rolled out since. That was reviewed in other pull requests, and the nodes hold it.
    async fn alone(
        &self,
        seen: Option<&str>,
        rolled: Option<&str>,
        merged: &str,
    ) -> Option<Reviewable> {
        let (seen, rolled) = (seen?, rolled?);
        let source = &self.pipeline.source;
        if seen == rolled || source.step(seen, rolled).await.ok()? != BranchMove::Forward {
            return None;
        }
        let snapshot = source.replay(seen, rolled, merged).await.ok()??;
        Some(self.pipeline.rendered(snapshot).await?.reviewable())
    }

    /// Whether what the pull request's comment showed after its merge was released. Other merges
    /// may have followed.
    async fn was_released(
        &self,
        pull_request: u64,
        released: Option<Digest>,
    ) -> Result<bool, EventError> {
        let Reports { cluster, store, .. } = self.reports;
        let latest = store.latest_preview(cluster, pull_request).await?;
        let latest = latest.and_then(|latest| latest.reviewable());
        Ok(latest
            .zip(released)
            .is_some_and(|(latest, released)| latest.is_released_by(released)))
    }

    /// The commands that differ from those of the commit rolled out last.
    async fn commands(&self, base: Option<&str>) -> Vec<CommandDiff> {
        let Some(base) = base else {
            return Vec::new();
        };
        let old = self.pipeline.bundle_of(base).await;
        // If that commit cannot be read, the nodes report what they ran last.
        let old = match &old {
            Some(old) => commands::of_bundle(old),
            None => commands::of_nodes(self.observed),
        };
        commands::changes(&old, &commands::of_bundle(&self.rendered.bundle))
    }

    /// Stores what would be rolled now, so that each pull request's comment can show it.
    async fn store_preview(
        &self,
        shown: Shown<'_>,
        address: Option<&str>,
    ) -> Result<(), EventError> {
        let Reports { cluster, store, .. } = self.reports;
        let mut kept: Option<Preview> = None;
        for brought in &shown.brought {
            let number = brought.merge.pull_request;
            let latest = store.latest_preview(cluster, number).await?;
            if latest.is_some_and(|latest| is_shown(&latest, &shown.now, self.plan)) {
                continue;
            }
            let pull_request = PullRequest {
                number,
                head: brought.head.clone(),
                base: self.plan.commit.clone(),
                branch: brought.branch.clone(),
            };
            let preview = match &kept {
                Some(kept) => kept.clone(),
                None => self.preview(pull_request.clone(), &shown).await,
            };
            let preview = Preview {
                pull_request,
                ..preview
            };
            store.add_preview(preview.clone(), address).await?;
            kept = Some(preview);
        }
        Ok(())
    }

    async fn preview(&self, pull_request: PullRequest, shown: &Shown<'_>) -> Preview {
        let (plan, rendered) = (self.plan, self.rendered);
        let held = old_contents(self.nodes, plan, None).await;
        let key = uuid::Uuid::new_v4().into_bytes();
        let diffs = diff::of_plan(plan, &held, &rendered.bundle, &Fingerprints(&key));
        let (mut base, mut before) = (None, None);
        if let Some(commit) = &newest_held(&self.pipeline.source, self.observed).await {
            base = self.pipeline.defined(commit).await;
            before = self.pipeline.rendered_commit(commit).await;
        }
        let inventory = base.as_deref().map(Inventory::from_model);
        let target = Inventory::from_model(&rendered.model);
        let mut preview = Preview::new(
            self.reports.cluster.clone(),
            pull_request,
            Verdict::Checking,
        );
        preview.shows(shown.now);
        preview.commands.clone_from(&shown.commands);
        assemble::findings(&mut preview, &plan.findings, &self.prepared.snapshot);
        let inventories = (inventory.as_ref(), &target);
        assemble::planned(&mut preview, plan, inventories, Against::Nodes, &diffs);
        preview.alike = alike::groups(&preview.diffs, &alike::addresses(&rendered.model));
        if let Some(base) = &base {
            let result = (&*rendered.model, &*rendered.bundle);
            let bundle = before.as_ref().map(|before| &*before.bundle);
            let between = |before: &RenderedCommit| {
                shown_between(&before.bundle.remarks, &rendered.bundle.remarks)
            };
            let shows = before.as_ref().map(between).unwrap_or_default();
            preview.effects = outside::changes((base, bundle), result, shows);
        }
        if let Some(before) = &before {
            self.fold_update(&mut preview, &before.bundle).await;
        }
        preview
    }

    /// `None` if nothing can be folded.
    async fn fold_update(&self, preview: &mut Preview, old: &Bundle) -> Option<()> {
        let before = self
            .pipeline
            .source
            .rolled_snapshot(&old.commit)
            .await
            .ok()?;
        let (source, after) = (&self.pipeline.source, &self.prepared.snapshot);
        let update = source.built_in_update(&before, after).await?;
        let alone = &*self.pipeline.rendered(update.alone.clone()).await?;
        let new = &*self.rendered.bundle;
        update.fold(preview, UpdateBundles { old, alone, new });
        Some(())
    }
}

/// Whether a preview shows this bundle, and only changes that the nodes do not hold yet.
fn is_shown(preview: &Preview, now: &Reviewable, plan: &Plan) -> bool {
    let turns = preview.roll.iter().flat_map(|roll| &roll.turns);
    let shown: usize = turns.map(|turn| turn.files).sum();
    let planned: usize = plan.turns.values().map(|turn| turn.changes.len()).sum();
    preview.reviewable().is_some_and(|shown| shown.is(now)) && shown == planned
}
