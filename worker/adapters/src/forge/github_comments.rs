//! Reads the comments on pull requests at GitHub, Gitea and Forgejo, with reviews and their
//! comments on lines. A review counts as one comment, because its parts are written over time and
//! sent together.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;
use windlass_report::preview::ForgeKind;

use super::github::GitHub;
use super::json::{User, account, all, known, plain, read, time, unseen};
use crate::ports::forge::{Comment, ForgeError, ForgeResult};

/// For Gitea's timeline, which also lists pushes and labels.
const MAX_PAGES: u32 = 100;
/// Gitea returns the comments on lines for one review at a time. Those of older reviews are not
/// read.
const MAX_REVIEWS: usize = 20;

#[derive(Deserialize)]
struct Said {
    id: u64,
    #[serde(default, deserialize_with = "known")]
    user: Option<User>,
    #[serde(default, deserialize_with = "plain")]
    body: String,
    #[serde(default, deserialize_with = "known")]
    created_at: Option<String>,
    #[serde(default, deserialize_with = "known")]
    updated_at: Option<String>,
    /// GitHub: the pull request's issue. Gitea leaves it empty for requests and sets
    /// `pull_request_url`.
    #[serde(default, deserialize_with = "plain")]
    issue_url: String,
    #[serde(default, deserialize_with = "plain")]
    pull_request_url: String,
    /// In Gitea's timeline.
    #[serde(default, deserialize_with = "known")]
    r#type: Option<String>,
    #[serde(default, deserialize_with = "known")]
    review_id: Option<u64>,
}

impl Said {
    /// A comment's id is valid in the whole repository, so the id of another pull request's comment
    /// must not be read here.
    fn is_of(&self, pull_request: u64) -> bool {
        let end = format!("/{pull_request}");
        [&self.issue_url, &self.pull_request_url]
            .iter()
            .any(|url| url.ends_with(&end))
    }
}

impl From<Said> for Comment {
    fn from(entry: Said) -> Self {
        Self {
            id: entry.id,
            author: account(entry.user),
            body: entry.body,
            written: time(entry.created_at),
            edited: time(entry.updated_at),
        }
    }
}

/// Adds a part that was sent together with the review.
pub(super) fn join(review: &mut Comment, part: Comment) {
    review.body.push(Comment::APART);
    review.body += &part.body;
    // If the time of one edit is unknown, so is the time of the last one.
    review.edited = review
        .edited
        .zip(part.edited)
        .map(|(one, other)| one.max(other));
}

impl GitHub {
    pub(super) async fn comments_of(&self, pull_request: u64) -> Result<Vec<Comment>, ForgeError> {
        if self.kind != ForgeKind::GitHub {
            return self.timeline(pull_request).await;
        }
        let path = format!("issues/{pull_request}/comments?{}", self.pages());
        let comments = all::<Said>(self.listed(&path).await?)?.into_iter();
        let mut comments: Vec<Comment> = comments.map(Comment::from).collect();
        comments.extend(self.reviews(pull_request).await?);
        comments.sort_by_key(|comment| comment.written);
        Ok(comments)
    }

    pub(super) async fn find_comment(&self, pull_request: u64, id: u64) -> ForgeResult<Comment> {
        if let Some(review) = id.checked_sub(Comment::REVIEWS) {
            return self.review(pull_request, review).await;
        }
        let path = self.at(&format!("issues/comments/{id}"));
        let answer = self.http.get(&path).await?;
        let body = answer.map_or(Value::Null, |answer| answer.body);
        if !body.is_null() {
            let comment = read::<Said>(body)?;
            return Ok(Some(comment)
                .filter(|it| it.is_of(pull_request))
                .map(Comment::from));
        }
        if self.kind == ForgeKind::GitHub {
            return Ok(None);
        }
        // Gitea has no such comment, or returns nothing for it, because it is a review or a comment
        // on a line.
        let comments = self.comments_of(pull_request).await?;
        Ok(comments.into_iter().find(|comment| comment.id == id))
    }

    /// Gitea and Forgejo number comments and reviews in one order.
    async fn timeline(&self, pull_request: u64) -> Result<Vec<Comment>, ForgeError> {
        let mut entries = BTreeMap::new();
        // Gitea removes comments on lines from a page after it was cut, and no header has the
        // number of pages. So reading ends after a page with nothing new.
        for page in 1..=MAX_PAGES {
            let path = format!(
                "issues/{pull_request}/timeline?{}&page={page}",
                self.pages()
            );
            let items = self.http.page(&self.at(&path)).await?;
            let items = items.ok_or_else(|| unseen(&self.project))?;
            let before = entries.len();
            entries.extend(
                all::<Said>(items)?
                    .into_iter()
                    .map(|entry| (entry.id, entry)),
            );
            if entries.len() == before {
                break;
            }
        }
        let (mut comments, mut reviews) = (BTreeMap::new(), Vec::new());
        for (id, entry) in entries {
            match entry.r#type.as_deref() {
                Some("comment") => {}
                Some("review") => reviews.extend(entry.review_id.map(|review| (id, review))),
                _ => continue,
            }
            comments.insert(id, Comment::from(entry));
        }
        for (id, review) in reviews.into_iter().rev().take(MAX_REVIEWS) {
            let path = format!("pulls/{pull_request}/reviews/{review}/comments");
            let lines = self.http.page(&self.at(&path)).await?.unwrap_or_default();
            let mut lines: Vec<Comment> = all::<Said>(lines)?.into_iter().map(Into::into).collect();
            lines.sort_by_key(|line| line.id);
            for line in lines {
                match comments.get_mut(&id) {
                    Some(review) if line.id < id && line.author == review.author => {
                        join(review, line);
                    }
                    // A reply to one of them, written later and perhaps by another account.
                    _ => {
                        comments.insert(line.id, line);
                    }
                }
            }
        }
        Ok(comments.into_values().collect())
    }
}
