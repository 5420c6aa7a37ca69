//! The differences that an owner has accepted, for one commit of each cluster.

use rusqlite::{OptionalExtension as _, params};
use serde::{Deserialize, Serialize};
use windlass_model::ids::ClusterName;
use windlass_model::model::regressions::RegressionId;

use super::{Store, StoreError};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acceptance {
    pub commit: String,
    pub accepted: Vec<RegressionId>,
}

impl Acceptance {
    /// Replaces the cluster's earlier one.
    pub async fn save(&self, store: &Store, cluster: &ClusterName) -> Result<(), StoreError> {
        let (name, commit) = (cluster.to_string(), self.commit.clone());
        let entries = serde_json::to_string(&self.accepted)?;
        let saving = store.call(move |connection| -> Result<(), StoreError> {
            connection.execute(
                "INSERT OR REPLACE INTO acceptance (cluster, commit_id, entries) VALUES (?1, ?2, ?3)",
                params![name, commit, entries],
            )?;
            Ok(())
        });
        saving.await
    }

    pub async fn load(
        store: &Store,
        cluster: &ClusterName,
        commit: &str,
    ) -> Result<Vec<RegressionId>, StoreError> {
        let key = [cluster.to_string(), commit.to_owned()];
        let loading = store.call(move |connection| -> Result<Vec<RegressionId>, StoreError> {
            let query = "SELECT entries FROM acceptance WHERE cluster = ?1 AND commit_id = ?2";
            let entries: Option<String> = connection
                .query_row(query, key, |row| row.get(0))
                .optional()?;
            Ok(serde_json::from_str(entries.as_deref().unwrap_or("[]"))?)
        });
        loading.await
    }
}
