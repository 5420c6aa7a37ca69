//! The roll's journal: append-only rows, each on disk before the next step starts, so that
//! replaying them gives the state that a dead worker left.

use std::future::Future;

use jiff::Timestamp;
use rusqlite::{Connection, OptionalExtension as _, Params};
use windlass_adapters::store::{Store, StoreError};
use windlass_engine::outcome::Outcome;
use windlass_engine::plan::Plan;
use windlass_engine::roll::JournalEntry;
use windlass_model::ids::ClusterName;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct RollId(pub i64);

#[derive(Debug, thiserror::Error)]
pub enum JournalError {
    #[error("cannot access the roll's journal")]
    Store(#[from] StoreError),
    #[error("cannot parse an entry of the roll's journal")]
    Damaged(#[from] serde_json::Error),
}

/// A roll that has begun and not ended.
#[derive(Debug, Clone)]
pub struct OpenRoll {
    pub id: RollId,
    pub plan: Plan,
    pub entries: Vec<JournalEntry>,
}

/// A roll that has ended without a report.
#[derive(Debug, Clone)]
pub(crate) struct UnreportedRoll {
    pub plan: Plan,
    pub outcome: Outcome,
    pub begun: Timestamp,
}

pub trait Journal: Send + Sync {
    fn begin(&self, plan: &Plan) -> impl Future<Output = Result<RollId, JournalError>> + Send;
    /// Stores the plan again with its complete baseline, before the first node is touched.
    fn update_plan(
        &self,
        roll: RollId,
        plan: &Plan,
    ) -> impl Future<Output = Result<(), JournalError>> + Send;
    /// No more entries fit, so the roll must end on this worker.
    fn is_full(&self) -> bool;
    fn append(
        &self,
        roll: RollId,
        entry: &JournalEntry,
    ) -> impl Future<Output = Result<(), JournalError>> + Send;
    fn close(
        &self,
        roll: RollId,
        outcome: &Outcome,
    ) -> impl Future<Output = Result<(), JournalError>> + Send;
    fn unfinished(
        &self,
        cluster: &ClusterName,
    ) -> impl Future<Output = Result<Option<OpenRoll>, JournalError>> + Send;
    /// Deletes a roll that touched nothing: there is no outcome to report.
    fn forget(&self, roll: RollId) -> impl Future<Output = Result<(), JournalError>> + Send;
}

/// In the worker's database, which syncs every transaction to disk.
#[derive(Debug, Clone)]
pub struct StoreJournal {
    store: Store,
}

impl StoreJournal {
    pub fn new(store: Store) -> Self {
        Self { store }
    }

    /// The newest roll whose worker died between its end and its report. Storing a report marks the
    /// roll as reported.
    pub(crate) async fn unreported(
        &self,
        cluster: &ClusterName,
    ) -> Result<Option<UnreportedRoll>, JournalError> {
        let cluster = cluster.to_string();
        let row = self.store.call(move |db| {
            let newest = "SELECT plan, outcome, begun FROM roll
                WHERE cluster = ?1 AND told = 0 AND outcome IS NOT NULL ORDER BY id DESC LIMIT 1";
            let columns = |row: &rusqlite::Row<'_>| Ok((row.get(0)?, row.get(1)?, row.get(2)?));
            db.query_row(newest, [cluster], columns).optional()
        });
        let row: Option<(String, String, String)> = row.await?;
        row.map(|(plan, outcome, begun)| {
            Ok(UnreportedRoll {
                plan: serde_json::from_str(&plan)?,
                outcome: serde_json::from_str(&outcome)?,
                begun: begun.parse().unwrap_or_else(|_| Timestamp::now()),
            })
        })
        .transpose()
    }

    /// Plan and entries of the last roll that began in this time.
    pub(crate) async fn begun_between(
        &self,
        cluster: &ClusterName,
        (from, until): (Timestamp, Timestamp),
    ) -> Result<Option<(Plan, Vec<JournalEntry>)>, JournalError> {
        let values = (cluster.to_string(), from.to_string(), until.to_string());
        let rows = self.store.call(move |db| {
            let newest = "SELECT id, plan FROM roll WHERE cluster = ?1
                AND julianday(begun) BETWEEN julianday(?2) AND julianday(?3) ORDER BY id DESC LIMIT 1";
            with_entries(db, newest, values)
        });
        let found = rows.await?.map(parse).transpose()?;
        Ok(found.map(|roll| (roll.plan, roll.entries)))
    }
}

type StoredRoll = (i64, String, Vec<String>);

/// The roll whose id and plan the query gives.
fn with_entries(
    db: &Connection,
    query: &str,
    values: impl Params,
) -> rusqlite::Result<Option<StoredRoll>> {
    let roll = db.query_row(query, values, |row| Ok((row.get(0)?, row.get(1)?)));
    let Some((id, plan)): Option<(i64, String)> = roll.optional()? else {
        return Ok(None);
    };
    let mut entries =
        db.prepare_cached("SELECT entry FROM roll_entry WHERE roll = ?1 ORDER BY id")?;
    let entries = entries.query_map([id], |row| row.get(0))?;
    Ok(Some((id, plan, entries.collect::<Result<_, _>>()?)))
}

fn parse((id, plan, entries): StoredRoll) -> Result<OpenRoll, JournalError> {
    let entries = entries.iter().map(|entry| serde_json::from_str(entry));
    Ok(OpenRoll {
        id: RollId(id),
        plan: serde_json::from_str(&plan)?,
        entries: entries.collect::<Result<_, _>>()?,
    })
}

impl Journal for StoreJournal {
    async fn begin(&self, plan: &Plan) -> Result<RollId, JournalError> {
        let cluster = plan.cluster.to_string();
        let plan = serde_json::to_string(plan)?;
        let begun = Timestamp::now().to_string();
        let insert = "INSERT INTO roll (cluster, begun, plan) VALUES (?1, ?2, ?3)";
        let id = self.store.call(move |db| {
            db.execute(insert, (cluster, begun, plan))?;
            Ok::<_, rusqlite::Error>(db.last_insert_rowid())
        });
        Ok(RollId(id.await?))
    }

    async fn update_plan(&self, roll: RollId, plan: &Plan) -> Result<(), JournalError> {
        let plan = serde_json::to_string(plan)?;
        let update = "UPDATE roll SET plan = ?2 WHERE id = ?1";
        let done = self
            .store
            .call(move |db| db.execute(update, (roll.0, plan)).map(drop));
        Ok(done.await?)
    }

    async fn append(&self, roll: RollId, entry: &JournalEntry) -> Result<(), JournalError> {
        let entry = serde_json::to_string(entry)?;
        let insert = "INSERT INTO roll_entry (roll, entry) VALUES (?1, ?2)";
        let done = self.store.call(move |db| {
            let mut insert = db.prepare_cached(insert)?;
            insert.execute((roll.0, entry)).map(drop)
        });
        Ok(done.await?)
    }

    async fn close(&self, roll: RollId, outcome: &Outcome) -> Result<(), JournalError> {
        let outcome = serde_json::to_string(outcome)?;
        let update = "UPDATE roll SET outcome = ?2 WHERE id = ?1";
        let done = self
            .store
            .call(move |db| db.execute(update, (roll.0, outcome)).map(drop));
        Ok(done.await?)
    }

    async fn forget(&self, roll: RollId) -> Result<(), JournalError> {
        let delete = "DELETE FROM roll WHERE id = ?1";
        let done = self
            .store
            .call(move |db| db.execute(delete, [roll.0]).map(drop));
        Ok(done.await?)
    }

    async fn unfinished(&self, cluster: &ClusterName) -> Result<Option<OpenRoll>, JournalError> {
        let cluster = cluster.to_string();
        let rows = self.store.call(move |db| {
            let newest = "SELECT id, plan FROM roll WHERE cluster = ?1 AND outcome IS NULL
                ORDER BY id DESC LIMIT 1";
            with_entries(db, newest, [cluster])
        });
        rows.await?.map(parse).transpose()
    }

    fn is_full(&self) -> bool {
        false
    }
}
