//! Publishes the comment and the status of a pull request. Both are edited in place, so that a
//! request does not fill with comments.

use windlass_adapters::ports::forge::{
    Account, Comment, ForgeError, ForgePullRequest, ForgeWriter,
};
use windlass_adapters::store::pull_requests::PullRequestRecord;
use windlass_report::preview::{CommitStatus, Preview, Verdict, comment, comment_waiting, status};

use super::error::of_forge;
use super::handler::{Previewer, PullRequestHandler, is_final};
use super::sticky_comment::ours;
use crate::pipeline::error::EventError;

impl<F: ForgeWriter, P: Previewer> PullRequestHandler<F, P> {
    /// Publishes what merging would do, and stores it.
    pub(super) async fn post(
        &self,
        request: &ForgePullRequest,
        mut known: PullRequestRecord,
        mut preview: Preview,
    ) -> Result<(), EventError> {
        preview.held.clone_from(&known.held);
        let text = comment(&preview, &self.limits);
        // Forges send a mail for a new comment and none for an edited one, so it begins with a
        // verdict, and only where something changes. Where they refuse statuses, it is needed.
        let has_status = !self.state.is_unset(request.number);
        let quiet = match preview.verdict {
            Verdict::Checking => true,
            Verdict::Failed { .. } => has_status,
            Verdict::NoChange => known.held.is_none() && preview.broken.is_none() && has_status,
            _ => false,
        };
        self.say_in_place(&mut known, &text, quiet).await?;
        self.status(&request.head, &mut known, &preview).await?;
        known.head.clone_from(&request.head);
        known.base.clone_from(&preview.pull_request.base);
        known.preview = Some(preview);
        Ok(self
            .store
            .remember_pull_request(&self.cluster, &known)
            .await?)
    }

    /// Says above the last preview that a newer commit waits for a roll to end.
    pub(super) async fn say_waiting(
        &self,
        request: &ForgePullRequest,
        known: &mut PullRequestRecord,
    ) -> Result<(), EventError> {
        let is_older = |last: &&Preview| is_final(last) && last.pull_request.head != request.head;
        let Some(mut last) = known.preview.as_ref().filter(is_older).cloned() else {
            return Ok(());
        };
        // Another worker may have previewed the pull request since.
        let shown = self.shown(known).await?;
        if shown.and_then(|shown| shown.reviewable()) != last.reviewable() {
            return Ok(());
        }
        last.held.clone_from(&known.held);
        let text = comment_waiting(&last, &request.head, &self.limits);
        self.say_in_place(known, &text, true).await.map(drop)
    }

    pub(super) async fn status(
        &self,
        commit: &str,
        known: &mut PullRequestRecord,
        preview: &Preview,
    ) -> Result<(), EventError> {
        self.set_status(commit, known, status(preview), preview.page.as_deref())
            .await
    }

    pub(super) async fn set_status(
        &self,
        commit: &str,
        known: &mut PullRequestRecord,
        status: CommitStatus,
        link: Option<&str>,
    ) -> Result<(), EventError> {
        let published = (commit.to_owned(), status);
        if known.status.as_ref() == Some(&published) {
            return Ok(());
        }
        match self.forge.set_status(commit, &published.1, link).await {
            Ok(()) => known.status = Some(published),
            Err(error @ (ForgeError::Away { .. } | ForgeError::Token(_))) => {
                return Err(of_forge(error));
            }
            // GitLab accepts no status for a fork's commit, and for a protected branch's only from
            // some accounts. The comment has the same result.
            Err(error) => self.log_refused_status(commit, known, &error),
        }
        Ok(())
    }

    /// Logs once for each pull request, and once for all commits of the branch.
    fn log_refused_status(&self, commit: &str, known: &PullRequestRecord, error: &ForgeError) {
        let of_branch = known.merged.is_some() && known.head != commit;
        let hint = match error {
            ForgeError::Denied(_) => {
                ". Run `windlass forge check` to see whether the token may set statuses"
            }
            _ => "",
        };
        if self.state.unset((!of_branch).then_some(known.number)) {
            tracing::warn!(cluster = %self.cluster, request = known.number, commit, %error, "the forge refused the status of this commit; the comment has the same result{hint}");
        }
    }

    /// Edits our comment, or writes a new one, also if the old one was deleted. With `quiet` it
    /// only edits. Returns whether the comment is new, and begins with this text.
    pub(super) async fn say_in_place(
        &self,
        known: &mut PullRequestRecord,
        text: &str,
        quiet: bool,
    ) -> Result<bool, EventError> {
        let me = self.me().await?;
        let found = match known.comment {
            Some(id) => self
                .forge
                .comment(known.number, id)
                .await
                .map_err(of_forge)?,
            None => None,
        };
        // After a change of the token's account, the old account's comment cannot be edited.
        let found = match found.filter(|comment| comment.author.id == me.id) {
            Some(comment) => Some(comment),
            None => self.search(known.number, &me).await?,
        };
        known.comment = found.as_ref().map(|comment| comment.id);
        if let Some(comment) = found {
            // Forges may change line endings.
            if same(&comment.body, text) {
                // Another worker may have begun it, or this one, before it died.
                return Ok(!comment.is_edited());
            }
            let edited = self
                .forge
                .edit_comment(known.number, comment.id, text)
                .await;
            if edited.map_err(of_forge)?.is_some() {
                return Ok(false);
            }
        }
        if quiet {
            return Ok(false);
        }
        let written = self.forge.write_comment(known.number, text).await;
        let written = written.map_err(of_forge)?;
        let kept = self.one_comment(known.number, text).await?;
        known.comment = kept.or(Some(written));
        Ok(true)
    }

    async fn search(&self, number: u64, me: &Account) -> Result<Option<Comment>, EventError> {
        let comments = self.forge.comments(number).await.map_err(of_forge)?;
        let ours = ours(&comments, me, &self.cluster);
        Ok(ours.first().copied().cloned())
    }
}

fn same(one: &str, other: &str) -> bool {
    one.trim_end().lines().eq(other.trim_end().lines())
}
