//! Finds commands whose webhook was lost: comments with a higher number than the last one read. For
//! a pull request without a record, only comments since the last poll count, so that a worker that
//! lost its database does not run old commands again.

use jiff::Timestamp;
use windlass_adapters::ports::forge::{Comment, ForgeWriter};
use windlass_adapters::store::pull_requests::{PullRequestPhase, PullRequestRecord};
use windlass_report::preview::comment;

use super::comment_commands::PullRequestCommand;
use super::error::of_forge;
use super::handler::{Previewer, PullRequestHandler, is_final};
use super::sticky_comment::ours;
use crate::pipeline::error::EventError;

/// What a search of a pull request's comments found.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MissedCommands {
    /// The comments with commands that no worker has carried out, the oldest first.
    pub comments: Vec<u64>,
    /// The newest comment, with or without a command.
    newest: Option<u64>,
}

impl<F: ForgeWriter, P: Previewer> PullRequestHandler<F, P> {
    /// Searches the comments for commands without a webhook.
    pub async fn missed(
        &self,
        number: u64,
        since: Timestamp,
    ) -> Result<MissedCommands, EventError> {
        // Wait for a command that is being carried out; it is recorded when it has ended.
        self.state.begin();
        let turn = self.turn(number);
        let _mine = turn.lock().await;
        let known = self.store.pull_request(&self.cluster, number).await?;
        let known = known.unwrap_or_else(|| PullRequestRecord::new(number));
        let comments = self.forge.comments(number).await.map_err(of_forge)?;
        let me = self.me().await?;
        if ours(&comments, &me, &self.cluster).len() > 1 {
            self.keep_one(known.clone()).await?;
        }
        let is_new = |comment: &Comment| match known.heard {
            Some(heard) => comment.id > heard,
            None => comment.written.is_some_and(|written| written >= since),
        };
        let missed = comments.iter().filter(|comment| {
            is_new(comment)
                && comment.author != me
                && !known.answered.contains(&comment.id)
                && PullRequestCommand::typed(comment, self.among()).is_some()
        });
        Ok(MissedCommands {
            comments: missed.map(|comment| comment.id).collect(),
            newest: comments.iter().map(|comment| comment.id).max(),
        })
    }

    /// Deletes a second comment of ours, which a worker leaves if it is killed at the wrong moment,
    /// and updates the one that stays.
    async fn keep_one(&self, mut known: PullRequestRecord) -> Result<(), EventError> {
        let finished = known.preview.as_ref().filter(|preview| is_final(preview));
        let Some(preview) = finished.filter(|_| known.stage == PullRequestPhase::Open) else {
            return Ok(());
        };
        let text = comment(preview, &self.limits);
        known.comment = self.one_comment(known.number, &text).await?;
        Ok(self
            .store
            .remember_pull_request(&self.cluster, &known)
            .await?)
    }

    /// Records the comments as read once their events are queued, so that no later poll finds them
    /// again.
    pub(crate) async fn mark_received(
        &self,
        number: u64,
        missed: &MissedCommands,
    ) -> Result<(), EventError> {
        let turn = self.turn(number);
        let _mine = turn.lock().await;
        let known = self.store.pull_request(&self.cluster, number).await?;
        let mut known = known.unwrap_or_else(|| PullRequestRecord::new(number));
        if known.heard < missed.newest {
            known.heard = missed.newest;
            self.store
                .remember_pull_request(&self.cluster, &known)
                .await?;
        }
        Ok(())
    }
}
