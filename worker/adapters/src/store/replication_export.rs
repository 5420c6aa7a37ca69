//! Exports rows to the workers that share the clusters: whole rows, never what changed in them.
//! Each row stores whether it was sent. So it is marked together with its change, two changes in a
//! row are sent once, and a row that comes twice, late or in another order does no harm
//! (`replication_import`). With the embedded queue nothing reads them.

use rusqlite::{Connection, OptionalExtension as _, params};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use uuid::Uuid;
use windlass_model::ids::{ClusterName, Digest};
use windlass_report::preview::Preview;

use super::clusters::{Quarantined, quarantined};
use super::holds::{self, HoldChange};
use super::pull_requests::PullRequestRecord;
use super::reports::{self, Report};
use super::{Store, StoreError};

/// How many rows of each kind a worker receives that is new or was away for too long.
const AGAIN: i64 = 200;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "type", content = "data")]
pub enum ReplicatedRow {
    /// How a roll, or an attempt at one, ended.
    #[serde(rename = "windlass.told.report.v1")]
    Report(Box<ReplicatedReport>),
    /// What is known of a pull request.
    #[serde(rename = "windlass.told.request.v1")]
    PullRequest(Box<ReplicatedPullRequest>),
    /// A preview that has a page.
    #[serde(rename = "windlass.told.preview.v1")]
    Preview(Box<ReplicatedPreview>),
    /// What people said of a cluster, and how far it is rolled.
    #[serde(rename = "windlass.told.cluster.v1")]
    Cluster(ReplicatedCluster),
    /// A person held the branch, or released it.
    #[serde(rename = "windlass.told.hold.v1")]
    Hold(HoldChange),
    /// A worker is new, or was away for too long: it wants to be told what there is.
    #[serde(rename = "windlass.told.asked.v1")]
    Asked,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "ToldReport")]
pub struct ReplicatedReport {
    /// Milliseconds since 1970; later than every report of the cluster that its worker knew.
    pub at: i64,
    pub report: Report,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "ToldRequest")]
pub struct ReplicatedPullRequest {
    /// Milliseconds since 1970; later than what its worker knew of the pull request before.
    pub at: i64,
    #[serde(rename = "request")]
    pub pull_request: PullRequestRecord,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "ToldPreview")]
pub struct ReplicatedPreview {
    /// The end of its page's address.
    pub id: String,
    /// Milliseconds since 1970.
    pub stored: i64,
    pub preview: Preview,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "ToldCluster")]
pub struct ReplicatedCluster {
    /// Milliseconds since 1970; later than what its worker knew of the cluster before.
    pub at: i64,
    /// The commit that every reachable node holds.
    pub rolled: Option<String>,
    /// A rewound commit that a person said yes to.
    pub accepted: Option<String>,
    /// What a person released, though it is not what was reviewed.
    pub released: Option<Digest>,
    pub quarantine: Vec<Quarantined>,
}

/// Identifies a row in the version that was read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReplicatedKey {
    Report(i64),
    PullRequest(String, i64, i64),
    Preview(String),
    Cluster(String, i64),
    Hold(String, i64),
}

/// A row that is still to be replicated.
#[derive(Debug, Clone)]
pub struct PendingRow {
    pub row: ReplicatedKey,
    /// Absent if this version cannot read what another one wrote: the row is skipped.
    pub content: Option<(ClusterName, ReplicatedRow)>,
}

impl Store {
    /// The name under which this worker receives rows. The first call creates it.
    pub async fn worker(&self) -> Result<String, StoreError> {
        self.call(|connection| {
            let transaction = connection.transaction()?;
            let known = transaction.query_row("SELECT id FROM worker", [], |row| row.get(0));
            let id = match known.optional()? {
                Some(id) => id,
                None => {
                    let id = Uuid::new_v4().simple().to_string();
                    transaction.execute("INSERT INTO worker (id) VALUES (?1)", [&id])?;
                    id
                }
            };
            transaction.commit()?;
            Ok::<String, rusqlite::Error>(id)
        })
        .await
    }

    /// At most `limit` rows of each kind, the oldest first.
    pub async fn pending_rows(&self, limit: u32) -> Result<Vec<PendingRow>, StoreError> {
        self.call(move |connection| -> Result<Vec<PendingRow>, StoreError> {
            let mut pending = branch_holds(connection, limit)?;
            pending.extend(previews(connection, limit)?);
            pending.extend(pull_requests(connection, limit)?);
            pending.extend(clusters(connection, limit)?);
            // Reports come last: they wake other workers, which need the rest by then.
            pending.extend(reports(connection, limit)?);
            Ok(pending)
        })
        .await
    }

    /// Marks rows that the broker has. A row that has changed meanwhile is sent again.
    pub async fn mark_sent(&self, rows: Vec<ReplicatedKey>) -> Result<(), StoreError> {
        self.call(move |connection| {
            let transaction = connection.transaction()?;
            for row in rows {
                match row {
                    ReplicatedKey::Report(id) => {
                        transaction.execute("UPDATE report SET told = 1 WHERE id = ?1", [id])
                    }
                    ReplicatedKey::PullRequest(cluster, number, at) => transaction.execute(
                        "UPDATE request SET told = 1 WHERE cluster = ?1 AND number = ?2 AND changed = ?3",
                        params![cluster, number, at],
                    ),
                    ReplicatedKey::Preview(id) => {
                        transaction.execute("UPDATE preview SET told = 1 WHERE id = ?1", [id])
                    }
                    ReplicatedKey::Cluster(name, at) => transaction.execute(
                        "UPDATE cluster SET told = 1 WHERE name = ?1 AND at = ?2",
                        params![name, at],
                    ),
                    ReplicatedKey::Hold(name, at) => transaction.execute(
                        "UPDATE branch_hold SET told = 1 WHERE cluster = ?1 AND at = ?2",
                        params![name, at],
                    ),
                }?;
            }
            transaction.commit()
        })
        .await
    }

    /// Sends the newest rows again, because another worker asked for them.
    pub(crate) async fn tell_again(&self) -> Result<(), StoreError> {
        self.call(|connection| {
            let transaction = connection.transaction()?;
            transaction.execute(
                "UPDATE report SET told = 0 WHERE id IN (SELECT id FROM report ORDER BY at DESC LIMIT ?1)",
                [AGAIN],
            )?;
            transaction.execute(
                "UPDATE request SET told = 0 WHERE rowid IN
                 (SELECT rowid FROM request ORDER BY stage = 'over', changed DESC LIMIT ?1)",
                [AGAIN],
            )?;
            transaction.execute(
                "UPDATE preview SET told = 0 WHERE id IN (SELECT id FROM preview ORDER BY stored DESC LIMIT ?1)",
                [AGAIN],
            )?;
            transaction.execute("UPDATE cluster SET told = 0 WHERE at > 0", [])?;
            transaction.execute("UPDATE branch_hold SET told = 0", [])?;
            transaction.commit()
        })
        .await?;
        self.news().notify_waiters();
        Ok(())
    }
}

fn reports(connection: &Connection, limit: u32) -> Result<Vec<PendingRow>, StoreError> {
    let mut statement = connection
        .prepare_cached("SELECT id, at, body FROM report WHERE told = 0 ORDER BY id LIMIT ?1")?;
    let rows = statement.query_map([limit], |row| {
        Ok((row.get(0)?, row.get(1)?, row.get::<_, String>(2)?))
    })?;
    let mut pending = Vec::new();
    for row in rows {
        let (id, at, body): (i64, i64, String) = row?;
        let report = reports::read(0, &body).ok();
        pending.push(PendingRow {
            row: ReplicatedKey::Report(id),
            content: report.map(|report| {
                let cluster = report.cluster.clone();
                (
                    cluster,
                    ReplicatedRow::Report(Box::new(ReplicatedReport { at, report })),
                )
            }),
        });
    }
    Ok(pending)
}

fn pull_requests(connection: &Connection, limit: u32) -> Result<Vec<PendingRow>, StoreError> {
    let mut statement = connection.prepare_cached(
        "SELECT cluster, number, changed, body FROM request WHERE told = 0 ORDER BY changed LIMIT ?1",
    )?;
    let rows = statement.query_map([limit], |row| {
        Ok((row.get(0)?, row.get(1)?, row.get(2)?, row.get(3)?))
    })?;
    let mut pending = Vec::new();
    for row in rows {
        let (name, number, at, body): (String, i64, i64, String) = row?;
        let pull_request: Option<PullRequestRecord> = serde_json::from_str(&body).ok();
        let content = pull_request.map(|pull_request| {
            ReplicatedRow::PullRequest(Box::new(ReplicatedPullRequest { at, pull_request }))
        });
        let cluster: Option<ClusterName> = name.parse().ok();
        pending.push(PendingRow {
            content: cluster.zip(content),
            row: ReplicatedKey::PullRequest(name, number, at),
        });
    }
    Ok(pending)
}

fn previews(connection: &Connection, limit: u32) -> Result<Vec<PendingRow>, StoreError> {
    let mut statement = connection.prepare_cached(
        "SELECT id, stored, body FROM preview WHERE told = 0 ORDER BY stored LIMIT ?1",
    )?;
    let rows = statement.query_map([limit], |row| {
        Ok((row.get(0)?, row.get(1)?, row.get::<_, String>(2)?))
    })?;
    let mut pending = Vec::new();
    for row in rows {
        let (id, stored, body): (String, i64, String) = row?;
        let preview: Option<Preview> = serde_json::from_str(&body).ok();
        pending.push(PendingRow {
            row: ReplicatedKey::Preview(id.clone()),
            content: preview.map(|preview| {
                let cluster = preview.cluster.clone();
                let replicated = ReplicatedPreview {
                    id,
                    stored,
                    preview,
                };
                (cluster, ReplicatedRow::Preview(Box::new(replicated)))
            }),
        });
    }
    Ok(pending)
}

fn clusters(connection: &Connection, limit: u32) -> Result<Vec<PendingRow>, StoreError> {
    let mut statement = connection.prepare_cached(
        "SELECT name, at, rolled, accepted, released FROM cluster WHERE told = 0 LIMIT ?1",
    )?;
    let mut held = connection
        .prepare_cached("SELECT bundle, reason, at, times FROM quarantine WHERE cluster = ?1")?;
    let rows = statement.query_map([limit], |row| {
        let released: Option<String> = row.get(4)?;
        let replicated = ReplicatedCluster {
            at: row.get(1)?,
            rolled: row.get(2)?,
            accepted: row.get(3)?,
            released: released.and_then(|digest| digest.parse().ok()),
            quarantine: Vec::new(),
        };
        Ok((row.get::<_, String>(0)?, replicated))
    })?;
    let mut pending = Vec::new();
    for row in rows {
        let (name, mut replicated) = row?;
        let quarantine = held.query_map([&name], quarantined)?;
        let quarantine = quarantine.filter_map(Result::transpose);
        replicated.quarantine = quarantine.collect::<rusqlite::Result<_>>()?;
        let at = replicated.at;
        let cluster: Option<ClusterName> = name.parse().ok();
        pending.push(PendingRow {
            content: cluster.map(|cluster| (cluster, ReplicatedRow::Cluster(replicated))),
            row: ReplicatedKey::Cluster(name, at),
        });
    }
    Ok(pending)
}

fn branch_holds(connection: &Connection, limit: u32) -> Result<Vec<PendingRow>, StoreError> {
    let mut statement =
        connection.prepare_cached("SELECT cluster, at FROM branch_hold WHERE told = 0 LIMIT ?1")?;
    let mut pending = Vec::new();
    for row in statement.query_map([limit], |row| Ok((row.get(0)?, row.get(1)?)))? {
        let (name, at): (String, i64) = row?;
        let change = holds::latest(connection, &name).ok().flatten();
        pending.push(PendingRow {
            content: name.parse().ok().zip(change.map(ReplicatedRow::Hold)),
            row: ReplicatedKey::Hold(name, at),
        });
    }
    Ok(pending)
}
