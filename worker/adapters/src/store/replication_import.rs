//! Imports rows that other workers replicate. Of two versions of a row the later one wins,
//! whichever comes first, and what only grows is kept of both. So all workers end with the same
//! rows, and a repeated one changes nothing.

use jiff::Timestamp;
use rusqlite::{Connection, OptionalExtension as _, params};
use windlass_model::ids::ClusterName;

use super::pull_requests::{self, PullRequestRecord};
use super::replication_export::{
    ReplicatedCluster, ReplicatedPreview, ReplicatedPullRequest, ReplicatedReport, ReplicatedRow,
};
use super::{Store, StoreError, holds, previews, reports};

impl Store {
    pub async fn import_row(
        &self,
        cluster: &ClusterName,
        row: ReplicatedRow,
    ) -> Result<(), StoreError> {
        if row == ReplicatedRow::Asked {
            return self.tell_again().await;
        }
        let cluster = cluster.clone();
        self.call(move |connection| -> Result<(), StoreError> {
            let transaction = connection.transaction()?;
            let name = cluster.as_str();
            match row {
                ReplicatedRow::Report(row) => import_report(&transaction, &cluster, *row)?,
                ReplicatedRow::PullRequest(row) => import_pull_request(&transaction, name, *row)?,
                ReplicatedRow::Preview(row) => import_preview(&transaction, &cluster, *row)?,
                ReplicatedRow::Cluster(row) => import_cluster(&transaction, name, row)?,
                ReplicatedRow::Hold(row) => holds::merge(&transaction, name, &row, true)?,
                ReplicatedRow::Asked => {}
            }
            Ok(transaction.commit()?)
        })
        .await
    }
}

fn import_report(
    connection: &Connection,
    cluster: &ClusterName,
    replicated: ReplicatedReport,
) -> Result<(), StoreError> {
    let ReplicatedReport { at, mut report } = replicated;
    if report.cluster == *cluster && report.roll.is_some() {
        report.id = 0;
        reports::insert(connection, &report, at, true)?;
    }
    Ok(())
}

fn import_preview(
    connection: &Connection,
    cluster: &ClusterName,
    replicated: ReplicatedPreview,
) -> Result<(), StoreError> {
    if replicated.preview.cluster != *cluster {
        return Ok(());
    }
    let row = previews::PreviewRow {
        id: &replicated.id,
        stored: replicated.stored,
        body: &serde_json::to_string(&replicated.preview)?,
        replicated: true,
    };
    let now = Timestamp::now().as_millisecond();
    Ok(previews::insert(
        connection,
        &replicated.preview,
        &row,
        now,
    )?)
}

fn import_pull_request(
    connection: &Connection,
    cluster: &str,
    replicated: ReplicatedPullRequest,
) -> Result<(), StoreError> {
    let ReplicatedPullRequest { at, pull_request } = replicated;
    let row = match pull_requests::find(connection, cluster, pull_request.number)? {
        None => pull_requests::PullRequestRow {
            known: pull_request,
            at,
            replicated: true,
        },
        Some(row) => {
            // If two workers wrote at the same time, the content decides, at every worker alike.
            let is_newer = (at, serde_json::to_string(&pull_request)?)
                > (row.at, serde_json::to_string(&row.known)?);
            pull_requests::PullRequestRow {
                at: row.at.max(at),
                known: if is_newer {
                    PullRequestRecord::joined(pull_request, row.known)
                } else {
                    PullRequestRecord::joined(row.known, pull_request)
                },
                replicated: row.replicated,
            }
        }
    };
    pull_requests::put(connection, cluster, row)
}

fn import_cluster(
    connection: &Connection,
    cluster: &str,
    replicated: ReplicatedCluster,
) -> Result<(), StoreError> {
    let known = connection.query_row("SELECT at FROM cluster WHERE name = ?1", [cluster], |row| {
        row.get(0)
    });
    let known: Option<i64> = known.optional()?;
    if known.is_some_and(|known| known >= replicated.at) {
        return Ok(());
    }
    let released = replicated.released.map(|digest| digest.to_string());
    connection.execute(
        "INSERT INTO cluster (name, at, rolled, rolled_at, accepted, released, told) VALUES (?1, ?2, ?3, ?2, ?4, ?5, 1)
         ON CONFLICT (name) DO UPDATE SET at = ?2, rolled = ?3, rolled_at = ?2, accepted = ?4, released = ?5, told = 1",
        params![cluster, replicated.at, replicated.rolled, replicated.accepted, released],
    )?;
    connection.execute("DELETE FROM quarantine WHERE cluster = ?1", [cluster])?;
    for held in replicated.quarantine {
        connection.execute(
            "INSERT INTO quarantine (cluster, bundle, reason, at, times) VALUES (?1, ?2, ?3, ?4, ?5)",
            params![
                cluster,
                held.bundle.to_string(),
                held.reason,
                held.at.as_millisecond(),
                held.times
            ],
        )?;
    }
    Ok(())
}
