//! What the worker knows of pull requests. It is a cache: without it the worker finds its comment
//! by the marker, and previews the request again.

use jiff::Timestamp;
use rusqlite::{Connection, OptionalExtension as _, params};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::ids::{ClusterName, Digest};
use windlass_report::preview::{CommitStatus, Preview, Verdict};

use super::{Store, StoreError, previews};

/// A row with a larger preview is stored without the differences, which are read from the table of
/// previews instead.
const MAX_PREVIEW_BYTES: usize = 512 * 1024;
/// How many changes for the outside such a row keeps: a comment made from it alone still names the
/// first ones.
const MOST_EFFECTS: usize = 100;
/// Pull requests that are over are kept this long, because they can be reopened.
const KEPT_DAYS: i64 = 90;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[serde(rename = "Stage")]
pub enum PullRequestPhase {
    #[default]
    Open,
    /// Merged, and how it was rolled is not told to its end.
    Merged,
    Over,
}

/// What is known of a pull request; the same at all workers that share its cluster.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "KnownRequest")]
pub struct PullRequestRecord {
    pub number: u64,
    pub stage: PullRequestPhase,
    pub head: String,
    /// The commit of the branch that it was previewed against.
    pub base: String,
    #[serde(default)]
    pub preview: Option<Preview>,
    /// When the last roll had ended that it was planned after: what a later one left on the nodes it does not know.
    #[serde(default)]
    #[schemars(with = "Option<String>")]
    pub settled: Option<Timestamp>,
    /// Our comment.
    #[serde(default)]
    pub comment: Option<u64>,
    /// The commit and what was said of it last.
    #[serde(default)]
    pub status: Option<(String, CommitStatus)>,
    /// The commit that the merge made.
    #[serde(default)]
    pub merged: Option<String>,
    /// The report that was told, by its name.
    #[serde(default)]
    pub told: Option<String>,
    /// The head that someone who may merge asked a preview of.
    #[serde(default)]
    pub wanted: Option<String>,
    /// Comments whose commands were carried out or refused.
    #[serde(default)]
    pub answered: Vec<u64>,
    /// Who holds it.
    #[serde(default)]
    pub held: Option<String>,
    /// The comment that held or released it last.
    #[serde(default)]
    pub ruled: Option<u64>,
    /// The newest comment that was looked at for commands.
    #[serde(default)]
    pub heard: Option<u64>,
    /// What waits for a release, because it is not what was reviewed.
    #[serde(default)]
    pub waits: Option<Digest>,
    /// Who was told that commands are not for them.
    #[serde(default)]
    pub refused: Vec<String>,
}

impl PullRequestRecord {
    pub fn new(number: u64) -> Self {
        Self {
            number,
            ..Self::default()
        }
    }

    /// Whether the preview is outdated: pull request, base or nodes have changed since.
    pub fn is_behind(&self, head: &str, base: &str, settled: Option<Timestamp>) -> bool {
        // A withheld preview did not run, so its base does not matter.
        let has_run = !self.base.is_empty();
        self.head != head || (has_run && (self.base != base || self.settled != settled))
    }

    /// Merges two versions: the newer one wins, but what only grows is kept of both. So of two that
    /// write at once, here or at two workers, neither loses a command or the fact that it was
    /// answered.
    pub(super) fn joined(mut newer: Self, older: Self) -> Self {
        if older.ruled > newer.ruled {
            (newer.ruled, newer.held) = (older.ruled, older.held);
        }
        newer.heard = newer.heard.max(older.heard);
        newer.wanted = newer.wanted.or(older.wanted);
        newer.comment = newer.comment.or(older.comment);
        for comment in older.answered {
            if !newer.answered.contains(&comment) {
                newer.answered.push(comment);
            }
        }
        newer.answered.sort_unstable();
        for login in older.refused {
            if !newer.refused.contains(&login) {
                newer.refused.push(login);
            }
        }
        newer.refused.sort_unstable();
        if let (Some(brief), Some(full)) = (&newer.preview, older.preview)
            && brief.verdict == Verdict::Checking
            && (brief.bundle, brief.whole, &brief.pull_request.head)
                == (full.bundle, full.whole, &full.pull_request.head)
        {
            // The newer one was read back from the comment, which lacks the details.
            newer.preview = Some(full);
        }
        newer
    }
}

impl PullRequestPhase {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Merged => "merged",
            Self::Over => "over",
        }
    }
}

impl Store {
    pub async fn pull_request(
        &self,
        cluster: &ClusterName,
        number: u64,
    ) -> Result<Option<PullRequestRecord>, StoreError> {
        let name = cluster.to_string();
        let found = self.call(
            move |connection| -> Result<Option<PullRequestRecord>, StoreError> {
                let Some(PullRequestRow { mut known, .. }) = find(connection, &name, number)?
                else {
                    return Ok(None);
                };
                if let Some(preview) = &mut known.preview
                    && preview.diffs.is_empty()
                    && preview.left_out > 0
                    && let Some(whole) = previews::like(connection, preview)?
                {
                    *preview = Preview {
                        held: preview.held.take(),
                        ..whole
                    };
                }
                Ok(Some(known))
            },
        );
        found.await
    }

    pub async fn remember_pull_request(
        &self,
        cluster: &ClusterName,
        known: &PullRequestRecord,
    ) -> Result<(), StoreError> {
        let (name, known) = (cluster.to_string(), known.clone());
        let now = Timestamp::now().as_millisecond();
        self.call(move |connection| -> Result<(), StoreError> {
            let transaction = connection.transaction()?;
            let (known, at) = match find(&transaction, &name, known.number)? {
                Some(row) => (
                    PullRequestRecord::joined(known, row.known),
                    now.max(row.at + 1),
                ),
                None => (known, now),
            };
            put(
                &transaction,
                &name,
                PullRequestRow {
                    known,
                    at,
                    replicated: false,
                },
            )?;
            transaction.execute(
                "DELETE FROM request WHERE stage = 'over' AND changed < ?1",
                [now - KEPT_DAYS * 24 * 60 * 60 * 1000],
            )?;
            Ok(transaction.commit()?)
        })
        .await?;
        self.news().notify_waiters();
        Ok(())
    }

    /// When the forge was last asked for what no webhook reported.
    pub async fn listened(&self, cluster: &ClusterName) -> Result<Option<Timestamp>, StoreError> {
        let name = cluster.to_string();
        self.call(move |connection| -> Result<Option<Timestamp>, StoreError> {
            let at: Option<Option<i64>> = connection
                .query_row(
                    "SELECT listened FROM cluster WHERE name = ?1",
                    [name],
                    |row| row.get(0),
                )
                .optional()?;
            Ok(at
                .flatten()
                .and_then(|at| Timestamp::from_millisecond(at).ok()))
        })
        .await
    }

    pub async fn listen(&self, cluster: &ClusterName, at: Timestamp) -> Result<(), StoreError> {
        let name = cluster.to_string();
        self.call(move |connection| -> Result<(), StoreError> {
            connection.execute(
                "INSERT INTO cluster (name, listened) VALUES (?1, ?2)
                 ON CONFLICT (name) DO UPDATE SET listened = ?2",
                params![name, at.as_millisecond()],
            )?;
            Ok(())
        })
        .await
    }

    /// The pull requests that are not over.
    pub async fn pull_requests(
        &self,
        cluster: &ClusterName,
    ) -> Result<Vec<PullRequestRecord>, StoreError> {
        let name = cluster.to_string();
        self.call(
            move |connection| -> Result<Vec<PullRequestRecord>, StoreError> {
                let mut statement = connection.prepare_cached(
                "SELECT body FROM request WHERE cluster = ?1 AND stage != 'over' ORDER BY number",
            )?;
                let bodies = statement.query_map([name], |row| row.get::<_, String>(0))?;
                let bodies = bodies.collect::<rusqlite::Result<Vec<_>>>()?;
                let known = bodies
                    .iter()
                    .filter_map(|body| serde_json::from_str(body).ok());
                Ok(known.collect())
            },
        )
        .await
    }
}

pub(super) struct PullRequestRow {
    pub(super) known: PullRequestRecord,
    pub(super) at: i64,
    pub(super) replicated: bool,
}

pub(super) fn find(
    connection: &Connection,
    cluster: &str,
    number: u64,
) -> rusqlite::Result<Option<PullRequestRow>> {
    let row = connection
        .prepare_cached(
            "SELECT body, changed, told FROM request WHERE cluster = ?1 AND number = ?2",
        )?
        .query_row(params![cluster, number.cast_signed()], |row| {
            Ok((row.get::<_, String>(0)?, row.get(1)?, row.get(2)?))
        })
        .optional()?;
    // A row that an older version wrote in another format is ignored.
    Ok(row.and_then(|(body, at, replicated)| {
        let known = serde_json::from_str(&body).ok()?;
        Some(PullRequestRow {
            known,
            at,
            replicated,
        })
    }))
}

pub(super) fn put(
    connection: &Connection,
    cluster: &str,
    row: PullRequestRow,
) -> Result<(), StoreError> {
    let PullRequestRow {
        mut known,
        at,
        replicated,
    } = row;
    let mut body = serde_json::to_string(&known)?;
    if let Some(preview) = &mut known.preview
        && body.len() > MAX_PREVIEW_BYTES
    {
        previews::keep_first(preview, 0);
        preview.effects.truncate(MOST_EFFECTS);
        preview.silent.truncate(MOST_EFFECTS);
        body = serde_json::to_string(&known)?;
    }
    connection.execute(
        "INSERT OR REPLACE INTO request (cluster, number, stage, changed, body, told) VALUES (?1, ?2, ?3, ?4, ?5, ?6)",
        params![cluster, known.number.cast_signed(), known.stage.word(), at, body, replicated],
    )?;
    Ok(())
}
