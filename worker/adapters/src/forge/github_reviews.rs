//! Reads GitHub's reviews. Their numbers are separate from those of comments. The REST interface
//! does not tell whether another account has edited a review since, which every account with write
//! access can do. So GraphQL is asked for the last edit of each text that may contain a command.

use std::collections::BTreeMap;

use jiff::Timestamp;
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use windlass_model::collect::CollectMap as _;

use super::github::GitHub;
use super::github_comments::join;
use super::json::{User, account, all, known, plain, read, time};
use crate::ports::forge::{Comment, ForgeError, ForgeResult};

/// The most nodes that one query may name.
const MAX_NODES: usize = 100;
const EDITS: &str =
    "query($ids: [ID!]!) { nodes(ids: $ids) { id ... on Comment { lastEditedAt } } }";

/// A review, or one of its comments on a line.
#[derive(Deserialize)]
struct Part {
    id: u64,
    #[serde(default, deserialize_with = "plain")]
    node_id: String,
    #[serde(default, deserialize_with = "known")]
    user: Option<User>,
    #[serde(default, deserialize_with = "plain")]
    body: String,
    /// Of a review; missing until it is sent.
    #[serde(default, deserialize_with = "known")]
    submitted_at: Option<String>,
    /// Of a comment on a line.
    #[serde(default, deserialize_with = "known")]
    created_at: Option<String>,
    #[serde(default, deserialize_with = "known")]
    pull_request_review_id: Option<u64>,
}

/// The last edit of each text for which GitHub reported it.
type Edits = BTreeMap<String, Option<Timestamp>>;

impl Part {
    fn may_command(&self) -> bool {
        self.body.to_ascii_lowercase().contains("windlass")
    }

    fn comment(self, id: u64, edits: &Edits) -> Comment {
        let may_command = self.may_command();
        let written = time(self.submitted_at.or(self.created_at));
        let edited = match edits.get(&self.node_id) {
            _ if !may_command => written,
            Some(edited) => edited.or(written),
            None => None,
        };
        Comment {
            id,
            author: account(self.user),
            body: self.body,
            written,
            edited,
        }
    }
}

impl GitHub {
    /// The reviews that were sent. They have no place in the order of the comments' numbers.
    pub(super) async fn reviews(&self, pull_request: u64) -> Result<Vec<Comment>, ForgeError> {
        let path = format!("pulls/{pull_request}/reviews?{}", self.pages());
        let reviews = all::<Part>(self.listed(&path).await?)?;
        if reviews.is_empty() {
            return Ok(Vec::new());
        }
        let path = format!("pulls/{pull_request}/comments?{}", self.pages());
        let lines = all::<Part>(self.listed(&path).await?)?;
        let joined = self.joined(reviews, lines).await?;
        Ok(joined.into_values().collect())
    }

    pub(super) async fn review(&self, pull_request: u64, id: u64) -> ForgeResult<Comment> {
        let path = format!("pulls/{pull_request}/reviews/{id}");
        let Some(answer) = self.http.get(&self.at(&path)).await? else {
            return Ok(None);
        };
        let review = read::<Part>(answer.body)?;
        let path = format!("{path}/comments?{}", self.pages());
        let mut lines = all::<Part>(self.listed(&path).await?)?;
        for line in &mut lines {
            line.pull_request_review_id = Some(id);
        }
        let mut joined = self.joined(vec![review], lines).await?;
        let review = joined.remove(&id);
        Ok(review.map(|review| Comment {
            id: Comment::REVIEWS + id,
            ..review
        }))
    }

    async fn joined(
        &self,
        reviews: Vec<Part>,
        lines: Vec<Part>,
    ) -> Result<BTreeMap<u64, Comment>, ForgeError> {
        let edits = self.edits(reviews.iter().chain(&lines)).await?;
        let sent = reviews.into_iter().filter(|it| it.submitted_at.is_some());
        let mut joined: BTreeMap<u64, Comment> = sent
            .map(|review| (review.id, review.comment(Comment::UNNUMBERED, &edits)))
            .collect_map();
        for line in lines {
            let review = line.pull_request_review_id;
            let review = review.and_then(|review| joined.get_mut(&review));
            let line = line.comment(Comment::UNNUMBERED, &edits);
            if let Some(review) = review.filter(|review| review.author == line.author) {
                join(review, line);
            }
        }
        Ok(joined)
    }

    async fn edits(&self, parts: impl Iterator<Item = &Part>) -> Result<Edits, ForgeError> {
        let mut edits = Edits::new();
        let mut ids: Vec<&str> = parts
            .filter(|part| part.may_command())
            .map(|part| part.node_id.as_str())
            .collect();
        // The newest ones are at the end.
        ids.drain(..ids.len().saturating_sub(MAX_NODES));
        if ids.is_empty() {
            return Ok(edits);
        }
        let query = json!({ "query": EDITS, "variables": { "ids": ids } });
        let request = self.http.put(Method::POST, self.http.graph(), &query);
        let answer = match request.await {
            Ok(Some(answer)) => answer.body,
            // Without an answer the texts count as edited: `hold` is accepted, and every other
            // command ignored.
            Ok(None) | Err(ForgeError::Denied(_) | ForgeError::Refused(_)) => Value::Null,
            Err(error) => return Err(error),
        };
        let nodes = answer.pointer("/data/nodes").and_then(Value::as_array);
        for node in nodes.into_iter().flatten() {
            let edited = match node.get("lastEditedAt") {
                Some(Value::Null) => None,
                Some(Value::String(at)) if at.parse::<Timestamp>().is_ok() => at.parse().ok(),
                _ => continue,
            };
            if let Some(id) = node.get("id").and_then(Value::as_str) {
                edits.insert(id.to_owned(), edited);
            }
        }
        Ok(edits)
    }
}
