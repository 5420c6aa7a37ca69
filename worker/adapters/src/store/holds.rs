//! Whether a person holds a cluster's branch. Of two changes the later one wins at every worker,
//! in whichever order and however often they arrive.

use jiff::Timestamp;
use rusqlite::{Connection, OptionalExtension as _, params};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use windlass_model::ids::ClusterName;

use super::{Store, StoreError};

/// No new commit is rolled until a person releases the branch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BranchHold {
    pub by: String,
    #[schemars(with = "String")]
    pub since: Timestamp,
    pub reason: String,
}

/// A branch was held or released.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HoldChange {
    /// Milliseconds since 1970; later than every change that its worker knew.
    pub at: i64,
    /// Absent: the branch is released.
    pub hold: Option<BranchHold>,
}

impl Store {
    pub async fn hold(&self, cluster: &ClusterName) -> Result<Option<BranchHold>, StoreError> {
        let name = cluster.to_string();
        let latest = self.call(move |connection| latest(connection, &name));
        Ok(latest.await?.and_then(|change| change.hold))
    }

    /// Holds the branch, or releases it with `None`.
    pub async fn set_hold(
        &self,
        cluster: &ClusterName,
        hold: Option<BranchHold>,
    ) -> Result<HoldChange, StoreError> {
        let name = cluster.to_string();
        let change = self.call(move |connection| -> Result<HoldChange, StoreError> {
            let now = Timestamp::now().as_millisecond();
            let known = latest(connection, &name)?;
            let at = known.map_or(now, |known| now.max(known.at.saturating_add(1)));
            let change = HoldChange { at, hold };
            merge(connection, &name, &change, false)?;
            Ok(change)
        });
        let change = change.await?;
        self.news().notify_waiters();
        Ok(change)
    }
}

pub(super) fn latest(
    connection: &Connection,
    name: &str,
) -> Result<Option<HoldChange>, StoreError> {
    let query = "SELECT at, hold FROM branch_hold WHERE cluster = ?1";
    let row = connection.query_row(query, [name], |row| Ok((row.get(0)?, row.get(1)?)));
    let Some((at, hold)): Option<(i64, String)> = row.optional()? else {
        return Ok(None);
    };
    let hold = serde_json::from_str(&hold)?;
    Ok(Some(HoldChange { at, hold }))
}

/// At the same time the text decides, and a hold (`{…}`) sorts after a release (`null`).
pub(super) fn merge(
    connection: &Connection,
    name: &str,
    change: &HoldChange,
    is_replicated: bool,
) -> Result<(), StoreError> {
    let hold = serde_json::to_string(&change.hold)?;
    connection.execute(
        "INSERT INTO branch_hold (cluster, at, hold, told) VALUES (?1, ?2, ?3, ?4)
         ON CONFLICT (cluster) DO UPDATE SET at = ?2, hold = ?3, told = ?4 WHERE (?2, ?3) > (at, hold)",
        params![name, change.at, hold, is_replicated],
    )?;
    Ok(())
}
