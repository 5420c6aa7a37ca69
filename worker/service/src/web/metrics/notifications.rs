//! The counters of notifications, which the outbox keeps.

use windlass_adapters::store::{Store, StoreError};

use super::exposition::Family;

pub(super) async fn write(text: &mut String, store: &Store) -> Result<(), StoreError> {
    let counts: Vec<(String, String, i64)> = store
        .call(|connection| -> rusqlite::Result<_> {
            let mut statement = connection.prepare_cached(
                "SELECT target, result, count FROM notification_count ORDER BY target, result",
            )?;
            let rows = statement.query_map([], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?)));
            rows?.collect()
        })
        .await?;
    let help = "Notifications of this worker, by target and by what became of them.";
    let mut total = Family::new(text, "windlass_notifications_total", "counter", help);
    for (target, result, count) in &counts {
        total.sample(&[("target", target), ("result", result)], count);
    }
    Ok(())
}
