//! A queue with its clock. The tests move a table's clock, so that no result depends on how busy the
//! machine is; a broker's time has to be waited for.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use rusqlite::Connection;
use windlass_adapters::queue::embedded::EmbeddedQueue;
use windlass_adapters::store::Store;

pub struct Backend<Q> {
    pub(super) queue: Q,
    table: Option<Store>,
}

impl Backend<EmbeddedQueue> {
    /// Its leases never expire by the machine's clock.
    pub fn table(path: &Path) -> Result<Self> {
        let store = Store::open(path)?;
        Ok(Self {
            queue: EmbeddedQueue::new(store.clone(), Duration::from_secs(3600)),
            table: Some(store),
        })
    }
}

impl<Q> Backend<Q> {
    pub fn broker(queue: Q) -> Self {
        Self { queue, table: None }
    }

    pub(super) fn is_table(&self) -> bool {
        self.table.is_some()
    }

    /// Moves a table's clock forward, once it has carried out all earlier calls. With a broker the
    /// caller then waits for what the time brings.
    pub(super) async fn skip(&self, time: Duration) -> Result<()> {
        if let Some(store) = &self.table {
            let millis = i64::try_from(time.as_millis())?;
            let age = "UPDATE event SET due = due - ?1, leased_until = leased_until - ?1";
            let age = move |db: &mut Connection| db.execute(age, [millis]);
            store.call(age).await?;
        }
        Ok(())
    }

    pub(super) async fn pass(&self, time: Duration) -> Result<()> {
        if !self.is_table() {
            tokio::time::sleep(time).await;
        }
        self.skip(time).await
    }
}
