//! Writes each reply to a command once, and each notice after a merge, however many workers handle
//! the event. A worker may die between writing one and recording it, and the record may not be
//! replicated yet. So only the pull request itself counts: comments by our account with the same
//! marker.

use windlass_adapters::ports::forge::{Account, Comment, ForgeWriter, MergeRight};
use windlass_adapters::store::pull_requests::PullRequestRecord;
use windlass_report::preview::{answered_comment, reply};

use super::error::of_forge;
use super::handler::{Previewer, PullRequestHandler};
use crate::pipeline::error::EventError;

const NO: &str =
    "Sorry, Windlass takes commands only from people who may merge here. Please ask one of them.";

const UNSEEN: &str = "Windlass cannot see your permissions; the worker's log shows what is missing. Your `windlass hold` still applies.";

impl<F: ForgeWriter, P: Previewer> PullRequestHandler<F, P> {
    /// Replies to a comment, unless it has a reply.
    pub(super) async fn reply(&self, request: u64, to: u64, words: &str) -> Result<(), EventError> {
        let text = reply(&self.cluster, to, words);
        let is_reply = |text: &str| answered_comment(text, &self.cluster) == Some(to);
        self.write_once(request, &text, is_reply).await
    }

    /// Writes a comment, unless `is_it` holds for the text of one of ours.
    pub(super) async fn write_once(
        &self,
        request: u64,
        text: &str,
        is_it: impl Fn(&str) -> bool + Send + Sync,
    ) -> Result<(), EventError> {
        let mut written = self.written(request, &is_it).await?;
        if written.is_empty() {
            let new = self.forge.write_comment(request, text).await;
            new.map_err(of_forge)?;
            written = self.written(request, &is_it).await?;
        }
        // Two workers may write at the same moment. Both read the comments again, and keep the
        // older one.
        for other in written.iter().skip(1) {
            let deleted = self.forge.delete_comment(request, *other).await;
            deleted.map_err(of_forge)?;
        }
        Ok(())
    }

    /// Refuses a command, with one reply for each person, so that a stranger cannot make the worker
    /// fill a pull request with comments.
    pub(super) async fn decline(
        &self,
        known: &mut PullRequestRecord,
        comment: &Comment,
        may: &MergeRight,
    ) -> Result<(), EventError> {
        let author = &comment.author;
        if !known.refused.contains(&author.login) {
            if !self.has_declined(known.number, author).await? {
                let words = match may {
                    MergeRight::Unseen(_) => format!("{NO} {UNSEEN}"),
                    MergeRight::Yes | MergeRight::No => NO.to_owned(),
                };
                self.reply(known.number, comment.id, &words).await?;
            }
            known.refused.push(author.login.clone());
        }
        self.mark_answered(known, comment.id).await
    }

    pub(super) async fn mark_answered(
        &self,
        known: &mut PullRequestRecord,
        comment: u64,
    ) -> Result<(), EventError> {
        known.answered.push(comment);
        Ok(self
            .store
            .remember_pull_request(&self.cluster, known)
            .await?)
    }

    /// Our comments for whose text `is_it` holds, the oldest first.
    async fn written(
        &self,
        request: u64,
        is_it: impl Fn(&str) -> bool + Send,
    ) -> Result<Vec<u64>, EventError> {
        let comments = self.forge.comments(request).await.map_err(of_forge)?;
        let me = self.me().await?;
        let ours = comments.iter().filter(|it| it.author.id == me.id);
        let found = ours.filter(|comment| is_it(&comment.body));
        let mut ids: Vec<u64> = found.map(|comment| comment.id).collect();
        ids.sort_unstable();
        Ok(ids)
    }

    /// Whether any worker has refused a command of this person, in a reply to a comment that still
    /// exists.
    async fn has_declined(&self, request: u64, author: &Account) -> Result<bool, EventError> {
        let comments = self.forge.comments(request).await.map_err(of_forge)?;
        let me = self.me().await?;
        let ours = comments.iter().filter(|it| it.author.id == me.id);
        let refusals = ours.filter(|comment| comment.body.starts_with(NO));
        let mut refused = refusals.filter_map(|it| answered_comment(&it.body, &self.cluster));
        let is_theirs = |id: u64| {
            let mut theirs = comments.iter().filter(|it| it.author.id == author.id);
            theirs.any(|comment| comment.id == id)
        };
        Ok(refused.any(is_theirs))
    }
}
