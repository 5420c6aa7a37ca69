//! Counts rolls for the metrics, apart from the history, which forgets. Only the worker that writes a
//! report counts it: a worker that joins and is sent the history would else see a burst of rolls.

use jiff::SignedDuration;
use rusqlite::{Connection, params};
use windlass_engine::outcome::Outcome;
use windlass_model::ids::{ClusterName, ComponentName, NodeName};

use super::{Store, StoreError};

/// Rolls that ended alike and took equally long.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollCount {
    pub outcome: String,
    /// Of each, rounded up.
    pub seconds: i64,
    pub count: i64,
    /// Of all together.
    pub millis: i64,
}

/// Rolls that a gate of this component ended on this node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GateFailureCount {
    pub node: String,
    pub component: String,
    pub count: i64,
}

impl Store {
    pub async fn roll_counts(&self, cluster: &ClusterName) -> Result<Vec<RollCount>, StoreError> {
        let name = cluster.to_string();
        self.call(move |connection| -> rusqlite::Result<_> {
            let mut statement = connection.prepare_cached(
                "SELECT outcome, seconds, count, millis FROM roll_count WHERE cluster = ?1",
            )?;
            let rows = statement.query_map([name], |row| {
                Ok(RollCount {
                    outcome: row.get(0)?,
                    seconds: row.get(1)?,
                    count: row.get(2)?,
                    millis: row.get(3)?,
                })
            })?;
            rows.collect()
        })
        .await
    }

    pub async fn gate_failure_counts(
        &self,
        cluster: &ClusterName,
    ) -> Result<Vec<GateFailureCount>, StoreError> {
        let name = cluster.to_string();
        self.call(move |connection| -> rusqlite::Result<_> {
            let mut statement = connection.prepare_cached(
                "SELECT node, component, count FROM gate_failure_count WHERE cluster = ?1
                 ORDER BY node, component",
            )?;
            let rows = statement.query_map([name], |row| {
                Ok(GateFailureCount {
                    node: row.get(0)?,
                    component: row.get(1)?,
                    count: row.get(2)?,
                })
            })?;
            rows.collect()
        })
        .await
    }
}

/// In the transaction that stores the report.
pub(super) fn count(
    connection: &Connection,
    cluster: &ClusterName,
    outcome: &Outcome,
    took: SignedDuration,
) -> rusqlite::Result<()> {
    // The clock may have been set back, or the roll was begun by another worker's.
    let millis = i64::try_from(took.as_millis()).unwrap_or_default().max(0);
    connection.execute(
        "INSERT INTO roll_count (cluster, outcome, seconds, count, millis)
         VALUES (?1, ?2, (?3 + 999) / 1000, 1, ?3)
         ON CONFLICT DO UPDATE SET count = count + 1, millis = millis + ?3",
        params![cluster.as_str(), outcome.word(), millis],
    )?;
    if let Some((node, component)) = failed_gate(outcome) {
        connection.execute(
            "INSERT INTO gate_failure_count (cluster, node, component, count) VALUES (?1, ?2, ?3, 1)
             ON CONFLICT DO UPDATE SET count = count + 1",
            params![cluster.as_str(), node.as_str(), component.as_str()],
        )?;
    }
    Ok(())
}

/// A gate's label begins with its component. The rest names sites, which would make a series each.
fn failed_gate(outcome: &Outcome) -> Option<(&NodeName, ComponentName)> {
    let failure = outcome.failure()?;
    let is_gate = matches!(failure.step.as_str(), "before" | "gates" | "soak");
    let (component, _) = failure.what.split_once(": ").filter(|_| is_gate)?;
    Some((&failure.node, component.parse().ok()?))
}
