//! Carries out commands in comments, by people who may merge. A crash may repeat a command, so each
//! step has the same effect when it is done again.

use serde_json::json;
use windlass_adapters::ports::forge::{
    Comment, ForgePullRequest, ForgeWriter, MergeRight, PullRequestState,
};
use windlass_adapters::queue::{Event, EventKind, OperatorRequest};
use windlass_adapters::store::pull_requests::{self as store, PullRequestRecord};
use windlass_engine::acceptance::reported;
use windlass_model::codes;
use windlass_model::ids::{ClusterName, Digest, short_commit};
use windlass_report::preview::{TypedCommand, status_typed};

use super::comment_commands::PullRequestCommand;
use super::error::of_forge;
use super::handler::{Next, Previewer, PullRequestHandler};
use crate::deploy::acceptance;
use crate::pipeline::error::EventError;

impl<F: ForgeWriter, P: Previewer> PullRequestHandler<F, P> {
    /// Carries out a comment's commands, if its author may merge.
    pub(super) async fn command(
        &self,
        request: &ForgePullRequest,
        known: &mut PullRequestRecord,
        comment: u64,
    ) -> Result<Next, EventError> {
        if known.answered.contains(&comment) {
            return Ok(Next::Look);
        }
        let comments = if comment == Comment::UNNUMBERED {
            self.unread_comments(request.number, known).await?
        } else {
            let found = self.forge.comment(request.number, comment).await;
            found.map_err(of_forge)?.into_iter().collect()
        };
        let mut next = None;
        for comment in comments {
            let then = self.carry_out(request, known, comment).await?;
            next = Some(merge_next(next, then));
        }
        Ok(next.unwrap_or(Next::Look))
    }

    /// Commands in a closed pull request get a reply too.
    pub(super) async fn typed_late(
        &self,
        request: &ForgePullRequest,
        known: Option<PullRequestRecord>,
        comment: Option<u64>,
    ) -> Result<Option<PullRequestRecord>, EventError> {
        let Some(comment) = comment else {
            return Ok(known);
        };
        let mut known = known.unwrap_or_else(|| PullRequestRecord::new(request.number));
        self.command(request, &mut known, comment).await?;
        Ok(Some(known))
    }

    /// The comments that were not read yet. Gitea and Forgejo report a review without its number,
    /// so it must be searched among these.
    async fn unread_comments(
        &self,
        request: u64,
        known: &PullRequestRecord,
    ) -> Result<Vec<Comment>, EventError> {
        let mut comments = self.forge.comments(request).await.map_err(of_forge)?;
        let me = self.me().await?;
        comments.retain(|comment| comment.author != me);
        match known.heard {
            Some(heard) => comments.retain(|comment| comment.id > heard),
            // Without a record of the pull request only the newest comment counts: old commands
            // must not run again.
            None => drop(comments.drain(..comments.len().saturating_sub(1))),
        }
        comments.retain(|it| it.is_numbered() && !known.answered.contains(&it.id));
        Ok(comments)
    }

    async fn carry_out(
        &self,
        request: &ForgePullRequest,
        known: &mut PullRequestRecord,
        comment: Comment,
    ) -> Result<Next, EventError> {
        let Some(mut commands) = PullRequestCommand::typed(&comment, self.among()) else {
            return Ok(Next::Look);
        };
        if comment.author == self.me().await? {
            return Ok(Next::Look);
        }
        let may = self.forge.may_merge(&comment.author, &request.branch).await;
        let may = may.map_err(of_forge)?;
        if matches!(may, MergeRight::Unseen(_)) {
            commands.retain(|command| *command == PullRequestCommand::Hold);
        }
        if may == MergeRight::No || commands.is_empty() {
            tracing::info!(cluster = %self.cluster, request = request.number, by = comment.author.login, "declining a command: its author may not merge");
            self.decline(known, &comment, &may).await?;
            return Ok(Next::Nothing);
        }
        let (mut next, mut answers) = (None, Vec::new());
        for command in commands {
            tracing::info!(cluster = %self.cluster, request = request.number, by = comment.author.login, ?command, "carrying out a command");
            let (then, words) = self.run_one(request, known, (&comment, command)).await?;
            next = Some(merge_next(next, then));
            answers.extend(words);
        }
        if !answers.is_empty() {
            // One reply for each comment, however many commands it has.
            self.reply(request.number, comment.id, &answers.join("\n\n"))
                .await?;
        }
        self.mark_answered(known, comment.id).await?;
        Ok(next.unwrap_or(Next::Look))
    }

    /// Carries out one command, and returns the text of a reply, if any.
    async fn run_one(
        &self,
        request: &ForgePullRequest,
        known: &mut PullRequestRecord,
        (comment, command): (&Comment, PullRequestCommand),
    ) -> Result<(Next, Option<String>), EventError> {
        let by = comment.author.login.as_str();
        Ok(match command {
            PullRequestCommand::Preview(_) if request.stage == PullRequestState::Closed => {
                let words = "The pull request is closed. It is checked when it is reopened.";
                (Next::Nothing, Some(words.to_owned()))
            }
            PullRequestCommand::Preview(named) => {
                known.preview = None;
                let words = self.preview_on_request(request, known, (comment, named.as_deref()));
                (Next::Look, words.await?)
            }
            PullRequestCommand::Retry => {
                let event = retry(&self.cluster, (request.number, comment.id));
                self.publish(&event).await?;
                self.start_rolling(request, known, (TypedCommand::Retry, by))
                    .await?;
                (Next::Nothing, None)
            }
            PullRequestCommand::Accept => {
                let words = self.accept(request, known, comment).await?;
                (Next::Nothing, words.map(str::to_owned))
            }
            PullRequestCommand::Hold if is_rolled(request, known) => {
                let words = "It was rolled already; there is nothing to hold.";
                (Next::Nothing, Some(words.to_owned()))
            }
            PullRequestCommand::Hold => {
                self.rule(request, known, (comment, Some(by.to_owned())))
                    .await?;
                let words = "The pull request is closed. It stays on hold when it is reopened.";
                let is_closed = request.stage == PullRequestState::Closed;
                (Next::Look, is_closed.then(|| words.to_owned()))
            }
            PullRequestCommand::Release => {
                // After a crash the release may be recorded already, and the pull request no longer
                // held.
                let is_repeated = comment.is_numbered() && known.ruled >= Some(comment.id);
                let was_held = known.held.is_some() || is_repeated;
                self.rule(request, known, (comment, None)).await?;
                self.release(request, known, (comment, was_held)).await?
            }
            PullRequestCommand::Explain(code) => (Next::Nothing, Some(explanation(&code))),
            PullRequestCommand::Unknown => {
                let words = "Windlass knows `windlass preview`, `windlass hold`, `windlass release`, `windlass retry`, `windlass accept` and `windlass explain CODE`.";
                (Next::Nothing, Some(words.to_owned()))
            }
        })
    }

    /// Accepts what our comment reported when the command was typed, or returns why not.
    async fn accept(
        &self,
        request: &ForgePullRequest,
        known: &mut PullRequestRecord,
        comment: &Comment,
    ) -> Result<Option<&'static str>, EventError> {
        let nothing = Some(
            "Nothing here waits for acceptance. A difference can be accepted after the merge, once its roll has reported it.",
        );
        let ours = match known.comment.filter(|_| !is_rolled(request, known)) {
            Some(id) => self
                .forge
                .comment(request.number, id)
                .await
                .map_err(of_forge)?,
            None => None,
        };
        let shown = match &known.told {
            Some(roll) => self.store.report_of(roll).await?,
            None => None,
        };
        let shown = shown.filter(|shown| !reported(&shown.outcome).is_empty());
        let (Some(ours), Some(shown)) = (ours, shown) else {
            return Ok(nothing);
        };
        if ours.edited > comment.written {
            return Ok(Some(
                "The report changed after that was typed. Read it, and comment again.",
            ));
        }
        // Only the branch's newest commit is rolled. A later merge may have failed for the same reason.
        let newest = self.source.fetch_once().await;
        let newest = newest.map_err(|error| EventError::Retry(error.to_string()))?;
        let pending = acceptance::pending(&self.store, &self.cluster, &newest).await?;
        let seen = reported(&shown.outcome);
        let is_same =
            pending.is_some_and(|pending| pending.accepted.iter().all(|id| seen.contains(id)));
        if newest != shown.commit && !is_same {
            return Ok(Some(
                "Nothing was accepted: the branch has moved on, and its newest commit has not reported the same. `windlass status` shows what it waits for.",
            ));
        }
        let id = id(&self.cluster, (request.number, comment.id), "accept");
        let Some(event) =
            acceptance::event(&self.store, &self.cluster, &newest, "/forge", id).await?
        else {
            return Ok(nothing);
        };
        self.publish(&event).await?;
        self.start_rolling(request, known, (TypedCommand::Retry, &comment.author.login))
            .await?;
        Ok(None)
    }

    /// Allows the preview of a stranger's pull request if the commenter has seen its head. A
    /// stranger may have pushed since the comment was typed, and that commit must not be previewed
    /// unseen. Where everyone gets previews, the nodes are asked more for such a head.
    async fn preview_on_request(
        &self,
        request: &ForgePullRequest,
        known: &mut PullRequestRecord,
        (comment, named): (&Comment, Option<&str>),
    ) -> Result<Option<String>, EventError> {
        let saw = match named {
            Some(named) => request.head.starts_with(named),
            None => self.showed(request, known, comment).await?,
        };
        if saw {
            known.wanted = Some(request.head.clone());
        }
        let withheld = self.policy.withholds(&self.forge, request, known).await?;
        if withheld.is_none() {
            return Ok(None);
        }
        let head = short_commit(&request.head);
        if let Some(old) = named {
            return Ok(Some(format!(
                "`{old}` is not the newest commit of this pull request. Review `{head}`, and comment `windlass preview {head}`."
            )));
        }
        Ok(Some(format!(
            "Whether `{head}` was meant is not certain: our comment did not show it yet when that was typed. Review it, and comment `windlass preview {head}`."
        )))
    }

    /// Whether our comment showed the pull request's head before this comment was written.
    async fn showed(
        &self,
        request: &ForgePullRequest,
        known: &PullRequestRecord,
        comment: &Comment,
    ) -> Result<bool, EventError> {
        let Some(ours) = known.comment.filter(|_| known.head == request.head) else {
            return Ok(false);
        };
        let ours = self.forge.comment(request.number, ours).await;
        let shown = ours.map_err(of_forge)?.and_then(|ours| ours.edited);
        Ok(shown.is_some_and(|shown| comment.written.is_some_and(|written| shown < written)))
    }

    async fn release(
        &self,
        request: &ForgePullRequest,
        known: &mut PullRequestRecord,
        (comment, was_held): (&Comment, bool),
    ) -> Result<(Next, Option<String>), EventError> {
        if is_rolled(request, known) {
            let words = "It was rolled already; nothing waits here.";
            return Ok((Next::Nothing, Some(words.to_owned())));
        }
        if matches!(request.stage, PullRequestState::Merged(_)) {
            // Stored before the event, so that the roll does not find the pull request held, even
            // if the forge is unreachable.
            self.store
                .remember_pull_request(&self.cluster, known)
                .await?;
            // `known.waits` stays as our comment shows it, until a later report changes it.
            let event = release(&self.cluster, (request.number, comment.id), known.waits);
            self.publish(&event).await?;
            if !was_held && known.waits.is_none() {
                let words = "Nothing is known to wait here. The branch is checked again.";
                return Ok((Next::Nothing, Some(words.to_owned())));
            }
            let by = comment.author.login.as_str();
            self.start_rolling(request, known, (TypedCommand::Release, by))
                .await?;
            return Ok((Next::Nothing, None));
        }
        let words = (!was_held).then(|| "Nothing is held here.".to_owned());
        Ok((Next::Look, words))
    }

    /// Sets the status as soon as a merge is about to roll, so that people do not type the command
    /// again.
    async fn start_rolling(
        &self,
        request: &ForgePullRequest,
        known: &mut PullRequestRecord,
        (typed, by): (TypedCommand, &str),
    ) -> Result<(), EventError> {
        if !matches!(request.stage, PullRequestState::Merged(_)) || is_rolled(request, known) {
            return Ok(());
        }
        let status = status_typed(&self.cluster, typed, by);
        self.set_status(&request.head, known, status, None).await
    }

    /// Publishes before the command is recorded as answered. A crash in between repeats it, and the
    /// queue drops the second event by its id.
    async fn publish(&self, event: &Event) -> Result<(), EventError> {
        let published = self.queue.publish(event).await;
        published.map_err(|error| EventError::Retry(error.to_string()))
    }
}

/// Combines what follows from two commands: one preview serves both.
fn merge_next(one: Option<Next>, other: Next) -> Next {
    match one {
        Some(Next::Look) => Next::Look,
        Some(Next::Nothing) | None => other,
    }
}

fn is_rolled(request: &ForgePullRequest, known: &PullRequestRecord) -> bool {
    let is_over = known.stage == store::PullRequestPhase::Over && known.merged.is_some();
    is_over && matches!(request.stage, PullRequestState::Merged(_))
}

/// The event that has the branch planned again, with the bundle that was released.
fn release(cluster: &ClusterName, asked: (u64, u64), waits: Option<Digest>) -> Event {
    // Several workers may publish this event, and the queue keeps one per id. One without a bundle
    // needs an id of its own, or it could displace the one that has it. The bundle itself is not
    // part of the id: redelivered, the same comment must not release what was shown only later.
    let word = waits.map_or("moved", |_| "release");
    let id = id(cluster, asked, word);
    let event = Event::new(EventKind::Moved, "/forge", cluster, id);
    match waits {
        Some(bundle) => event.with(json!(OperatorRequest::Release(bundle))),
        None => event,
    }
}

/// The same event as `windlass retry` publishes.
fn retry(cluster: &ClusterName, asked: (u64, u64)) -> Event {
    let id = id(cluster, asked, "retry");
    Event::new(EventKind::Asked, "/forge", cluster, id).with(json!(OperatorRequest::Retry))
}

/// The same id at all workers that receive the comment, however often.
fn id(cluster: &ClusterName, (request, comment): (u64, u64), word: &str) -> String {
    format!("{cluster}-{request}-{word}-{comment}")
}

/// Never quotes the code as it was typed: it could contain a mention or a link.
fn explanation(code: &str) -> String {
    match codes::explain(code) {
        Some(found) => {
            let code = found.code;
            let entry = codes::CodeEntry::from(found);
            format!("**{code}: {}**\n\n{}", entry.title, entry.text)
        }
        None => "There is no finding with that code.".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_explanation_repeats_nothing_that_was_asked() {
        assert!(explanation("wl601").starts_with("**WL601: "));
        assert!(!explanation("@everyone").contains('@'));
    }
}
