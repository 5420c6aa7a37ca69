//! Finds the one comment that all workers share on a pull request. It is recognized by its marker
//! and its author, because anyone can write the marker. If two workers begin one at the same
//! moment, both read the comments again and keep the older one.

use windlass_adapters::ports::forge::{
    Account, Comment, ForgeError, ForgePullRequest, ForgeReader, ForgeWriter, MergeRight,
};
use windlass_adapters::store::Store;
use windlass_adapters::store::pull_requests::PullRequestRecord;
use windlass_model::ids::ClusterName;
use windlass_report::preview::{
    CommentMetadata, Preview, PullRequest, Verdict, is_preview_comment,
};

use super::comment_commands::{Among, PullRequestCommand};
use super::error::of_forge;
use super::handler::{Previewer, PullRequestHandler};
use crate::pipeline::error::EventError;

/// Our comments for this cluster, the oldest first. All but the first are duplicates.
pub(super) fn ours<'a>(
    comments: &'a [Comment],
    me: &Account,
    cluster: &ClusterName,
) -> Vec<&'a Comment> {
    let is_ours = |comment: &&Comment| {
        comment.author.id == me.id && is_preview_comment(&comment.body, cluster)
    };
    let mut ours: Vec<&Comment> = comments.iter().filter(is_ours).collect();
    ours.sort_by_key(|comment| comment.id);
    ours
}

/// Who holds a pull request, and the last comment that held or released it: the recorded state,
/// updated by later commands of people who may merge. Our own comments do not count, because the
/// differences in them may contain a stranger's line that reads like a command.
pub(super) async fn ruled<F: ForgeReader>(
    forge: &F,
    (branch, among): (&str, Among<'_>),
    (comments, me): (&[Comment], &Account),
    known: (Option<u64>, Option<String>),
) -> Result<(Option<u64>, Option<String>), ForgeError> {
    let (mut ruled, mut held) = known;
    for comment in since(comments, ruled.unwrap_or_default()) {
        if comment.author.id == me.id {
            continue;
        }
        // A hold or a release comes first.
        let typed = PullRequestCommand::typed(comment, among).unwrap_or_default();
        let holds = match typed.first() {
            Some(PullRequestCommand::Hold) => true,
            Some(PullRequestCommand::Release) => false,
            _ => continue,
        };
        let may = forge.may_merge(&comment.author, branch).await?;
        if may == MergeRight::Yes || (holds && may != MergeRight::No) {
            held = holds.then(|| comment.author.login.clone());
            ruled = ruled.max(comment.is_numbered().then_some(comment.id));
        }
    }
    Ok((ruled, held))
}

/// The comments after this one. A review without a number is ordered by its time, and one of the
/// same second counts as later.
fn since(comments: &[Comment], ruled: u64) -> impl Iterator<Item = &Comment> {
    let (numbered, apart): (Vec<&Comment>, Vec<&Comment>) =
        comments.iter().partition(|comment| comment.is_numbered());
    let before = numbered.iter().filter(|comment| comment.id <= ruled);
    let at = before.filter_map(|comment| comment.written).max();
    let mut later: Vec<&Comment> = numbered.into_iter().filter(|it| it.id > ruled).collect();
    if !apart.is_empty() {
        later.extend(apart.into_iter().filter(|it| it.written >= at));
        later.sort_by_key(|comment| comment.written);
    }
    later.into_iter()
}

/// Names a pull request of a cluster.
#[derive(Clone, Copy)]
pub(super) struct PullRequestKey<'a> {
    pub(super) cluster: &'a ClusterName,
    pub(super) branch: &'a str,
    pub(super) number: u64,
}

/// Rebuilds a pull request's record from its comments: from ours, and from who holds it.
pub(super) async fn recall(
    store: &Store,
    of: PullRequestKey<'_>,
    ours: Option<&Comment>,
    (ruled, held): (Option<u64>, Option<String>),
) -> Result<PullRequestRecord, EventError> {
    let mut known = PullRequestRecord::new(of.number);
    (known.ruled, known.held) = (ruled, held);
    let Some(comment) = ours else {
        return Ok(known);
    };
    known.comment = Some(comment.id);
    if let Some(mark) = CommentMetadata::read(&comment.body, of.cluster) {
        known.waits = mark.waiting();
        known.preview = Some(reviewed(store, of, mark).await?);
    }
    Ok(known)
}

/// The stored preview if it was replicated here, else what the comment's metadata has of it.
async fn reviewed(
    store: &Store,
    of: PullRequestKey<'_>,
    mark: CommentMetadata,
) -> Result<Preview, EventError> {
    let latest = store.latest_preview(of.cluster, of.number).await?;
    let marked = (mark.bundle, mark.whole, &mark.head);
    let is_it =
        |latest: &Preview| (latest.bundle, latest.whole, &latest.pull_request.head) == marked;
    if let Some(latest) = latest.filter(is_it) {
        return Ok(latest);
    }
    let request = PullRequest {
        number: of.number,
        head: mark.head,
        base: mark.base,
        branch: of.branch.to_owned(),
    };
    let mut preview = Preview::new(of.cluster.clone(), request, Verdict::Checking);
    (preview.bundle, preview.whole) = (mark.bundle, mark.whole);
    Ok(preview)
}

impl<F: ForgeWriter, P: Previewer> PullRequestHandler<F, P> {
    /// Rebuilds the record of a pull request that another worker handled, with who held it before
    /// the comment whose commands are to be carried out.
    pub(super) async fn recalled(
        &self,
        request: &ForgePullRequest,
        before: Option<u64>,
    ) -> Result<PullRequestRecord, EventError> {
        let comments = self
            .forge
            .comments(request.number)
            .await
            .map_err(of_forge)?;
        let me = self.me().await?;
        let ours = ours(&comments, &me, &self.cluster).first().copied();
        // A review without a number cannot be placed, so all comments count. Its commands are
        // carried out again.
        let before = before.filter(|before| *before != Comment::UNNUMBERED);
        let earlier = |comment: &&Comment| before.is_none_or(|before| comment.id < before);
        let earlier: Vec<Comment> = comments.iter().filter(earlier).cloned().collect();
        let on = (request.branch.as_str(), self.among());
        let ruled = ruled(&self.forge, on, (&earlier, &me), (None, None)).await;
        let ruled = ruled.map_err(of_forge)?;
        let of = PullRequestKey {
            cluster: &self.cluster,
            branch: &self.branch,
            number: request.number,
        };
        recall(&self.store, of, ours, ruled).await
    }

    /// Records who holds the pull request. A review without a number may be older than the last
    /// hold or release, so then all comments are read.
    pub(super) async fn rule(
        &self,
        request: &ForgePullRequest,
        known: &mut PullRequestRecord,
        (comment, held): (&Comment, Option<String>),
    ) -> Result<(), EventError> {
        if comment.is_numbered() {
            (known.ruled, known.held) = (Some(comment.id), held);
            return Ok(());
        }
        let comments = self.forge.comments(request.number).await;
        let comments = comments.map_err(of_forge)?;
        let me = self.me().await?;
        let before = (known.ruled, known.held.take());
        let on = (request.branch.as_str(), self.among());
        let ruled = ruled(&self.forge, on, (&comments, &me), before).await;
        (known.ruled, known.held) = ruled.map_err(of_forge)?;
        Ok(())
    }

    /// Called after a comment was begun. If another worker began one too, keeps the older and gives
    /// it this text.
    pub(super) async fn one_comment(
        &self,
        number: u64,
        text: &str,
    ) -> Result<Option<u64>, EventError> {
        let comments = self.forge.comments(number).await.map_err(of_forge)?;
        let me = self.me().await?;
        let ours = ours(&comments, &me, &self.cluster);
        let Some((first, others)) = ours.split_first() else {
            return Ok(None);
        };
        if !others.is_empty() {
            let edited = self.forge.edit_comment(number, first.id, text).await;
            edited.map_err(of_forge)?;
        }
        for other in others {
            let deleted = self.forge.delete_comment(number, other.id).await;
            deleted.map_err(of_forge)?;
        }
        Ok(Some(first.id))
    }

    /// What our comment shows, also if another worker wrote it.
    pub(super) async fn shown(
        &self,
        known: &PullRequestRecord,
    ) -> Result<Option<CommentMetadata>, EventError> {
        let Some(id) = known.comment else {
            return Ok(None);
        };
        let comment = self.forge.comment(known.number, id).await;
        let comment = comment.map_err(of_forge)?;
        Ok(comment.and_then(|comment| CommentMetadata::read(&comment.body, &self.cluster)))
    }

    /// Whether another worker has published a newer preview meanwhile: one against the branch's
    /// current commit.
    pub(super) async fn is_overtaken(
        &self,
        known: &PullRequestRecord,
        preview: &Preview,
    ) -> Result<bool, EventError> {
        let previewed = &preview.pull_request;
        if previewed.base.is_empty() {
            return Ok(false);
        }
        let mark = self.shown(known).await?;
        let published = [
            (known.head.clone(), known.base.clone()),
            mark.map(|mark| (mark.head, mark.base)).unwrap_or_default(),
        ];
        let newer =
            |(head, base): &&(String, String)| *head == previewed.head && *base != previewed.base;
        let Some((_, base)) = published.iter().find(newer) else {
            return Ok(false);
        };
        let tip = self.source.fetch_once().await;
        Ok(tip.is_ok_and(|tip| tip == *base))
    }
}
