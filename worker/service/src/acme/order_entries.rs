//! Reads an order's entries from the database.

use jiff::Timestamp;
use windlass_model::acme::order::InvalidOrder;
use windlass_model::acme::{Order, OrderEntry};

/// The entries with their times, as stored.
pub(super) fn entries(
    db: &rusqlite::Connection,
    order: i64,
) -> rusqlite::Result<Vec<(i64, String)>> {
    db.prepare_cached("SELECT at, entry FROM acme_entry WHERE order_id = ?1 ORDER BY id")?
        .query_map([order], |row| Ok((row.get(0)?, row.get(1)?)))?
        .collect()
}

/// The readable entries.
pub(super) fn read(entries: &[(i64, String)]) -> impl Iterator<Item = (Timestamp, OrderEntry)> {
    entries.iter().filter_map(|(at, entry)| {
        let at = Timestamp::from_millisecond(*at).ok()?;
        Some((at, serde_json::from_str(entry).ok()?))
    })
}

/// The order that the entries make. `None`: one of them is unreadable.
pub(super) fn folded(entries: &[(i64, String)]) -> Option<Result<Order, InvalidOrder>> {
    let all: Vec<OrderEntry> = read(entries).map(|(_, entry)| entry).collect();
    (all.len() == entries.len()).then(|| Order::fold(&all))
}
