//! Reads comments at GitLab. There a reaction counts as a change of the comment, and the REST
//! interface does not distinguish it from a new text. So GraphQL is asked for the last edit of each
//! text that may contain a command.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use windlass_model::collect::CollectMap as _;

use super::http::Http;
use super::json::{User, account, known, plain, time};
use crate::ports::forge::{Comment, ForgeError};

/// The most notes that one query names; the newest ones are chosen.
const MAX_NOTES: usize = 50;
/// GraphQL returns whole seconds.
const SECOND: Duration = Duration::from_secs(1);
/// The time alone is not enough: for a text that was never edited, it is that of the last reaction
/// or reply. Such a text has no editor; older versions name the ghost user.
const LAST_EDIT: &str = "lastEditedAt lastEditedBy { id }";

#[derive(Deserialize)]
pub(super) struct Note {
    pub(super) id: u64,
    #[serde(default, deserialize_with = "known")]
    author: Option<User>,
    #[serde(default, deserialize_with = "plain")]
    body: String,
    #[serde(default, deserialize_with = "known")]
    created_at: Option<String>,
    #[serde(default, deserialize_with = "known")]
    updated_at: Option<String>,
    /// A text of GitLab itself, such as "added 1 commit".
    #[serde(default, deserialize_with = "plain")]
    system: bool,
}

impl From<Note> for Comment {
    fn from(note: Note) -> Self {
        Self {
            id: note.id,
            author: account(note.author),
            body: note.body,
            written: time(note.created_at),
            edited: time(note.updated_at),
        }
    }
}

/// Whether an edit matters. It does not in the worker's own comments, which have the marker.
fn may_command(body: &str) -> bool {
    let body = body.to_ascii_lowercase();
    body.contains("windlass") && !body.contains("<!-- windlass:")
}

/// The comments that people wrote, with the times of their last edits.
pub(super) async fn comments_of(http: &Http, notes: Vec<Note>) -> Result<Vec<Comment>, ForgeError> {
    let notes = notes.into_iter().filter(|note| !note.system);
    let mut comments: Vec<Comment> = notes.map(Comment::from).collect();
    let doubtful = comments.iter().rev();
    let doubtful = doubtful.filter(|it| it.is_edited() && may_command(&it.body));
    let doubtful: Vec<u64> = doubtful.map(|it| it.id).take(MAX_NOTES).collect();
    if doubtful.is_empty() {
        return Ok(comments);
    }
    let edits = edits(http, &doubtful).await?;
    for comment in &mut comments {
        comment.edited = match edits.get(&comment.id) {
            Some(None) => comment.written,
            Some(Some(at)) => comment.edited.min(Some(*at + SECOND)),
            None => continue,
        };
    }
    Ok(comments)
}

/// The last edit of each text for which GitLab reported it.
async fn edits(http: &Http, notes: &[u64]) -> Result<BTreeMap<u64, Option<Timestamp>>, ForgeError> {
    let fields = notes
        .iter()
        .map(|id| format!("n{id}: note(id: \"gid://gitlab/Note/{id}\") {{ {LAST_EDIT} }}"));
    let fields = fields.collect::<Vec<_>>().join(" ");
    let query = json!({ "query": format!("query {{ {fields} }}") });
    let request = http.put(Method::POST, http.graph(), &query);
    let answer = match request.await {
        Ok(Some(answer)) => answer.body,
        // Without an answer the texts count as edited: `hold` is accepted, and every other command
        // ignored.
        Ok(None) | Err(ForgeError::Denied(_) | ForgeError::Refused(_)) => Value::Null,
        Err(error) => return Err(error),
    };
    // A field that failed is null too.
    let is_complete = answer["errors"].is_null();
    let edited = |id: &u64| {
        let note = &answer["data"][format!("n{id}")];
        let edited = match note.get("lastEditedAt")? {
            _ if is_complete && note.get("lastEditedBy") == Some(&Value::Null) => None,
            at => Some(at.as_str()?.parse().ok()?),
        };
        Some((*id, edited))
    };
    Ok(notes.iter().filter_map(edited).collect_map())
}
