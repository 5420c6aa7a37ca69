//! Previews, so that a comment can link to a whole one, and a merge finds what was reviewed. Their
//! number and age are limited: the worker can make them again at any time.

use jiff::Timestamp;
use rusqlite::{Connection, OptionalExtension as _, params};
use uuid::Uuid;
use windlass_model::ids::ClusterName;
use windlass_report::preview::Preview;

use super::{Store, StoreError};

/// How many are kept of each cluster.
const KEPT: i64 = 500;
const KEPT_MS: i64 = 30 * 24 * 60 * 60 * 1000;
/// The size of one preview; a longer one loses files from its end.
const MOST_BYTES: usize = 4 * 1024 * 1024;

/// How many previews of a pull request are searched.
const LOOKED_THROUGH: i64 = 20;

/// Leaves out all differences but the first. Which of them were alike stays known, so that they are
/// counted as before.
pub(super) fn keep_first(preview: &mut Preview, count: usize) {
    preview.left_out += preview.diffs.len().saturating_sub(count);
    preview.diffs.truncate(count);
}

/// The stored preview that equals this one, with all its differences.
pub(super) fn like(
    connection: &Connection,
    preview: &Preview,
) -> Result<Option<Preview>, StoreError> {
    let mut statement = connection.prepare_cached(
        "SELECT body FROM preview WHERE cluster = ?1 AND request = ?2
         ORDER BY stored DESC, rowid DESC LIMIT ?3",
    )?;
    let number = preview.pull_request.number.cast_signed();
    let key = params![preview.cluster.as_str(), number, LOOKED_THROUGH];
    let bodies = statement.query_map(key, |row| row.get::<_, String>(0))?;
    for body in bodies {
        let kept: Preview = serde_json::from_str(&body?)?;
        if (&kept.pull_request, kept.reviewable(), &kept.verdict)
            == (
                &preview.pull_request,
                preview.reviewable(),
                &preview.verdict,
            )
        {
            return Ok(Some(kept));
        }
    }
    Ok(None)
}

impl Store {
    /// Stores a preview under an id that cannot be guessed. If the worker has a public address, the
    /// preview gets the address of its page.
    pub async fn add_preview(
        &self,
        mut preview: Preview,
        address: Option<&str>,
    ) -> Result<Preview, StoreError> {
        let id = Uuid::new_v4().simple().to_string();
        let page = |address: &str| format!("{}/previews/{id}", address.trim_end_matches('/'));
        preview.page = address.map(page);
        let mut kept = preview.clone();
        let body = loop {
            let body = serde_json::to_string(&kept)?;
            if body.len() <= MOST_BYTES || kept.diffs.is_empty() {
                break body;
            }
            let half = kept.diffs.len() / 2;
            keep_first(&mut kept, half);
        };
        let now = Timestamp::now().as_millisecond();
        let preview = self
            .call(move |connection| -> Result<Preview, StoreError> {
                let transaction = connection.transaction()?;
                let row = PreviewRow {
                    id: &id,
                    stored: now,
                    body: &body,
                    replicated: false,
                };
                insert(&transaction, &preview, &row, now)?;
                transaction.commit()?;
                Ok(preview)
            })
            .await?;
        self.news().notify_waiters();
        Ok(preview)
    }

    pub async fn preview(&self, id: &str) -> Result<Option<Preview>, StoreError> {
        let id = id.to_owned();
        self.call(move |connection| -> Result<Option<Preview>, StoreError> {
            let body: Option<String> = connection
                .query_row("SELECT body FROM preview WHERE id = ?1", [id], |row| {
                    row.get(0)
                })
                .optional()?;
            Ok(body.map(|body| serde_json::from_str(&body)).transpose()?)
        })
        .await
    }

    /// The newest preview of a pull request.
    pub async fn latest_preview(
        &self,
        cluster: &ClusterName,
        pull_request: u64,
    ) -> Result<Option<Preview>, StoreError> {
        let cluster = cluster.to_string();
        self.call(move |connection| -> Result<Option<Preview>, StoreError> {
            let body: Option<String> = connection
                .query_row(
                    "SELECT body FROM preview WHERE cluster = ?1 AND request = ?2
                     ORDER BY stored DESC, rowid DESC LIMIT 1",
                    params![cluster, pull_request.cast_signed()],
                    |row| row.get(0),
                )
                .optional()?;
            Ok(body.map(|body| serde_json::from_str(&body)).transpose()?)
        })
        .await
    }
}

/// What the table stores beside the preview itself.
pub(super) struct PreviewRow<'a> {
    pub(super) id: &'a str,
    pub(super) stored: i64,
    pub(super) body: &'a str,
    pub(super) replicated: bool,
}

/// Does nothing if the preview is there already.
pub(super) fn insert(
    connection: &Connection,
    preview: &Preview,
    row: &PreviewRow<'_>,
    now: i64,
) -> rusqlite::Result<()> {
    let cluster = preview.cluster.as_str();
    connection.execute(
        "INSERT INTO preview (id, cluster, request, stored, body, told) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
         ON CONFLICT (id) DO NOTHING",
        params![
            row.id,
            cluster,
            preview.pull_request.number.cast_signed(),
            row.stored,
            row.body,
            row.replicated
        ],
    )?;
    connection.execute("DELETE FROM preview WHERE stored < ?1", [now - KEPT_MS])?;
    connection
        .execute(
            "DELETE FROM preview WHERE cluster = ?1 AND id NOT IN
             (SELECT id FROM preview WHERE cluster = ?1 ORDER BY stored DESC, rowid DESC LIMIT ?2)",
            params![cluster, KEPT],
        )
        .map(drop)
}

#[cfg(test)]
mod tests {
    use windlass_engine::plan::ChangeKind;
    use windlass_report::preview::{PullRequest, Verdict};
    use windlass_report::report::diff::{FileDiff, SharedDiff};

    use super::*;

    #[test]
    fn it_stays_known_which_differences_are_alike() {
        let pull_request = PullRequest {
            number: 12,
            head: "head".to_owned(),
            base: "base".to_owned(),
            branch: "main".to_owned(),
        };
        let mut preview = Preview::new("example".parse().unwrap(), pull_request, Verdict::NoChange);
        let diff = |number: u8| SharedDiff {
            nodes: vec!["vps1".parse().unwrap()],
            file: FileDiff {
                path: format!("/etc/{number}.conf").parse().unwrap(),
                kind: ChangeKind::Create,
                added: 1,
                removed: 0,
                diff: None,
                note: None,
            },
        };
        preview.diffs = (0..4).map(diff).collect();
        preview.alike = vec![vec![0, 2], vec![1], vec![3]];
        keep_first(&mut preview, 2);
        assert_eq!((preview.diffs.len(), preview.left_out), (2, 2));
        assert_eq!(preview.alike, [vec![0, 2], vec![1], vec![3]]);
    }
}
