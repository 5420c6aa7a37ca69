//! The outbox of notifications, the state that fills it, and the counters. None of it is
//! replicated.

use jiff::Timestamp;
use rusqlite::{Connection, OptionalExtension as _, params};
use windlass_model::ids::ClusterName;

use super::reports::{self, Report};
use super::{Store, StoreError};

/// What one poll changes.
#[derive(Debug, Clone, Default)]
pub struct NotificationBatch {
    pub state: String,
    pub targets: Vec<String>,
    /// Each goes to every target.
    pub bodies: Vec<String>,
    /// How many were held back for a summary.
    pub held: u32,
}

#[derive(Debug, Clone)]
pub struct OutboxRow {
    pub id: i64,
    pub created: Timestamp,
    pub body: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeliveryResult {
    Sent,
    /// One attempt; the row stays.
    Failed,
    Dropped,
}

impl Store {
    pub async fn notification_state(&self) -> Result<Option<String>, StoreError> {
        self.call(|connection| {
            let state = "SELECT state FROM notification_state";
            connection.query_row(state, [], |row| row.get(0)).optional()
        })
        .await
    }

    pub async fn add_notifications(&self, batch: NotificationBatch) -> Result<(), StoreError> {
        self.call(move |connection| {
            let transaction = connection.transaction()?;
            transaction.execute(
                "INSERT OR REPLACE INTO notification_state (id, state) VALUES (1, ?1)",
                [&batch.state],
            )?;
            let now = Timestamp::now().as_millisecond();
            for target in &batch.targets {
                for body in &batch.bodies {
                    transaction.execute(
                        "INSERT INTO notification (target, created, body) VALUES (?1, ?2, ?3)",
                        params![target, now, body],
                    )?;
                }
                // A counter that begins at 0 shows its first increase as one.
                for result in ["sent", "failed", "dropped"] {
                    count(&transaction, target, result, 0)?;
                }
                count(&transaction, target, "held", batch.held)?;
            }
            transaction.commit()
        })
        .await
    }

    /// The oldest that waits for this target, apart from those with these ids.
    pub async fn next_notification(
        &self,
        target: &str,
        except: &[i64],
    ) -> Result<Option<OutboxRow>, StoreError> {
        let (target, except) = (target.to_owned(), serde_json::to_string(except)?);
        self.call(move |connection| {
            let next = "SELECT id, created, body FROM notification WHERE target = ?1
                AND id NOT IN (SELECT value FROM json_each(?2)) ORDER BY id LIMIT 1";
            let row = connection.query_row(next, [target, except], |row| {
                Ok(OutboxRow {
                    id: row.get(0)?,
                    created: Timestamp::from_millisecond(row.get(1)?).unwrap_or_default(),
                    body: row.get(2)?,
                })
            });
            row.optional()
        })
        .await
    }

    /// The targets whose latest notification this process had to drop.
    pub fn failing_targets(&self) -> Vec<String> {
        self.failing_targets.lock().iter().cloned().collect()
    }

    /// Until when the hourly limit holds notifications back, if it does now.
    pub async fn muted_until(&self) -> Result<Option<Timestamp>, StoreError> {
        let until = self.call(|connection| {
            let query = "SELECT max(value) FROM notification_state, json_tree(state)
                WHERE path LIKE '%.pacing.muted'";
            connection.query_row(query, [], |row| row.get::<_, Option<String>>(0))
        });
        let until = until.await?.and_then(|text| text.parse().ok());
        Ok(until.filter(|until| *until > Timestamp::now()))
    }

    pub async fn record_delivery(
        &self,
        target: &str,
        id: i64,
        result: DeliveryResult,
    ) -> Result<(), StoreError> {
        let target = target.to_owned();
        if result == DeliveryResult::Sent {
            self.failing_targets.lock().remove(&target);
        } else if result == DeliveryResult::Dropped {
            self.failing_targets.lock().insert(target.clone());
        }
        let word = match result {
            DeliveryResult::Sent => "sent",
            DeliveryResult::Failed => "failed",
            DeliveryResult::Dropped => "dropped",
        };
        self.call(move |connection| {
            let transaction = connection.transaction()?;
            if result != DeliveryResult::Failed {
                transaction.execute("DELETE FROM notification WHERE id = ?1", [id])?;
            }
            count(&transaction, &target, word, 1)?;
            transaction.commit()
        })
        .await
    }

    /// Drops what waits for targets that were removed.
    pub async fn drop_notifications_except(&self, targets: &[String]) -> Result<(), StoreError> {
        self.failing_targets
            .lock()
            .retain(|own| targets.contains(own));
        let targets = serde_json::to_string(targets)?;
        self.call(move |connection| {
            let transaction = connection.transaction()?;
            let dropped: Vec<String> = transaction
                .prepare(
                    "DELETE FROM notification WHERE target NOT IN (SELECT value FROM json_each(?1))
                     RETURNING target",
                )?
                .query_map([targets], |row| row.get(0))?
                .collect::<Result<_, _>>()?;
            for target in dropped {
                count(&transaction, &target, "dropped", 1)?;
            }
            transaction.commit()
        })
        .await
    }

    /// The reports that were stored after the one with this id, the oldest first. One that cannot be
    /// read is left out, so that it does not block the later ones.
    pub async fn reports_after(
        &self,
        cluster: &ClusterName,
        id: i64,
    ) -> Result<Vec<Report>, StoreError> {
        let name = cluster.to_string();
        self.call(move |connection| {
            let mut statement = connection.prepare_cached(
                "SELECT id, body FROM report WHERE cluster = ?1 AND id > ?2 ORDER BY at, id",
            )?;
            let rows = statement.query_map(params![name, id], |row| {
                Ok(reports::read(row.get(0)?, &row.get::<_, String>(1)?).ok())
            })?;
            let rows = rows.filter_map(Result::transpose);
            rows.collect::<rusqlite::Result<_>>()
        })
        .await
    }
}

fn count(connection: &Connection, target: &str, result: &str, more: u32) -> rusqlite::Result<()> {
    connection
        .execute(
            "INSERT INTO notification_count (target, result, count) VALUES (?1, ?2, ?3)
             ON CONFLICT (target, result) DO UPDATE SET count = count + excluded.count",
            params![target, result, more],
        )
        .map(drop)
}
