//! The history of one cluster's traffic. Each worker counts for itself, so none depends on another.
//! It has a file of its own, which keeps the main database small.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use rusqlite::{Connection, OptionalExtension as _, Row, params};
use rusqlite_migration::{M, Migrations};
use serde::Serialize;
use serde::de::DeserializeOwned;
use windlass_engine::traffic::{RequestSums, Resolution, SiteTraffic, TrafficSlot};
use windlass_model::ids::{ClusterName, NodeName};
use windlass_model::model::names::Label;

use super::{Store, StoreError};

/// A database stores how many of these it has run, so their order and their text must not change.
const STEPS: &[M<'static>] = &[M::up(include_str!("migrations/traffic_01.sql"))];
const MIGRATIONS: Migrations<'static> = Migrations::from_slice(STEPS);

/// Cheap to clone.
#[derive(Debug, Clone)]
pub struct TrafficStore(Store);

impl TrafficStore {
    pub fn path(state: &Path, cluster: &ClusterName) -> PathBuf {
        state.join(format!("traffic-{cluster}.db"))
    }

    pub fn open(path: &Path) -> Result<Self, StoreError> {
        Store::open_with(path, &MIGRATIONS).map(Self)
    }

    /// Up to when each edge's requests are stored.
    pub async fn counted_until(&self) -> Result<BTreeMap<NodeName, i64>, StoreError> {
        let rows = self.rows("SELECT node, counted_until FROM edge", (), |row| {
            Ok((row.get::<_, String>(0)?.parse().ok(), row.get(1)?))
        });
        let rows = rows.await?.into_iter();
        Ok(rows.filter_map(|(node, at)| Some((node?, at))).collect())
    }

    /// In one transaction with the edge's position, so that a crash counts nothing twice.
    pub async fn add(
        &self,
        edge: &NodeName,
        slots: Vec<(Label, TrafficSlot)>,
        until: i64,
    ) -> Result<(), StoreError> {
        let edge = edge.to_string();
        let adding = self.0.call(move |connection| -> Result<(), StoreError> {
            let transaction = connection.transaction()?;
            for (site, slot) in &slots {
                add_to_total(&transaction, site, &slot.traffic.total())?;
                for resolution in Resolution::ALL {
                    add_to_slot(&transaction, site, resolution, slot)?;
                }
            }
            let position = "INSERT OR REPLACE INTO edge VALUES (?1, ?2)";
            transaction.execute(position, params![edge, until])?;
            Ok(transaction.commit()?)
        });
        adding.await
    }

    pub async fn prune(&self, now: i64) -> Result<(), StoreError> {
        let pruning = self.0.call(move |connection| -> Result<(), StoreError> {
            for resolution in Resolution::ALL {
                let old = params![resolution.seconds(), now - resolution.retention()];
                connection.execute("DELETE FROM slot WHERE resolution = ?1 AND start < ?2", old)?;
            }
            let unused =
                "DELETE FROM total WHERE NOT EXISTS (SELECT 1 FROM slot WHERE site = total.site)";
            connection.execute(unused, ())?;
            Ok(())
        });
        pruning.await
    }

    /// The slots that start in the period, the oldest first.
    pub async fn slots(
        &self,
        site: &Label,
        resolution: Resolution,
        period: Range<i64>,
    ) -> Result<Vec<TrafficSlot>, StoreError> {
        let query = "SELECT start, end, routes FROM slot
            WHERE site = ?1 AND resolution = ?2 AND start >= ?3 AND start < ?4 ORDER BY start";
        let keys = (
            site.to_string(),
            resolution.seconds(),
            period.start,
            period.end,
        );
        let slot = |row: &Row<'_>| {
            Ok(TrafficSlot {
                start: row.get(0)?,
                end: row.get(1)?,
                traffic: json(row, 2)?,
            })
        };
        self.rows(query, keys, slot).await
    }

    /// The start and the sums of each slot from `since` on, without their routes.
    pub async fn series(
        &self,
        site: &Label,
        resolution: Resolution,
        since: i64,
    ) -> Result<Vec<(i64, RequestSums)>, StoreError> {
        let query =
            "SELECT start, total FROM slot WHERE site = ?1 AND resolution = ?2 AND start >= ?3";
        let keys = (site.to_string(), resolution.seconds(), since);
        self.rows(query, keys, |row| Ok((row.get(0)?, json(row, 1)?)))
            .await
    }

    /// All that was ever counted, by site.
    pub async fn totals(&self) -> Result<Vec<(String, RequestSums)>, StoreError> {
        let query = "SELECT site, sums FROM total ORDER BY site";
        self.rows(query, (), |row| Ok((row.get(0)?, json(row, 1)?)))
            .await
    }

    pub async fn set_watch(&self, at: i64, sites: &impl Serialize) -> Result<(), StoreError> {
        let sites = serde_json::to_string(sites)?;
        let query = "INSERT OR REPLACE INTO watch VALUES (1, ?1, ?2)";
        let storing = self.0.call(move |it| it.execute(query, params![at, sites]));
        storing.await.map(drop)
    }

    /// What `set_watch` stored last.
    pub async fn watch<T>(&self) -> Result<Option<(i64, T)>, StoreError>
    where
        T: DeserializeOwned + Send + 'static,
    {
        let query = "SELECT at, sites FROM watch";
        let rows = self.rows(query, (), |row| Ok((row.get(0)?, json(row, 1)?)));
        Ok(rows.await?.pop())
    }

    async fn rows<T: Send + 'static>(
        &self,
        query: &'static str,
        keys: impl rusqlite::Params + Send + 'static,
        read: fn(&Row<'_>) -> Result<T, StoreError>,
    ) -> Result<Vec<T>, StoreError> {
        let reading = self.0.call(move |connection| -> Result<_, StoreError> {
            let mut statement = connection.prepare_cached(query)?;
            statement.query_and_then(keys, read)?.collect()
        });
        reading.await
    }
}

fn json<T: DeserializeOwned>(row: &Row<'_>, column: usize) -> Result<T, StoreError> {
    Ok(serde_json::from_str(&row.get::<_, String>(column)?)?)
}

fn stored<T: DeserializeOwned + Default>(
    connection: &Connection,
    query: &str,
    keys: impl rusqlite::Params,
) -> Result<T, StoreError> {
    let mut statement = connection.prepare_cached(query)?;
    let text: Option<String> = statement.query_row(keys, |row| row.get(0)).optional()?;
    Ok(text.map_or_else(|| Ok(T::default()), |text| serde_json::from_str(&text))?)
}

fn add_to_total(
    connection: &Connection,
    site: &Label,
    more: &RequestSums,
) -> Result<(), StoreError> {
    let site = site.as_str();
    let mut sums: RequestSums =
        stored(connection, "SELECT sums FROM total WHERE site = ?1", [site])?;
    sums.add(more);
    let row = params![site, serde_json::to_string(&sums)?];
    connection.execute("INSERT OR REPLACE INTO total VALUES (?1, ?2)", row)?;
    Ok(())
}

fn add_to_slot(
    connection: &Connection,
    site: &Label,
    resolution: Resolution,
    slot: &TrafficSlot,
) -> Result<(), StoreError> {
    let (site, seconds, (start, end)) = (
        site.as_str(),
        resolution.seconds(),
        resolution.span_of(slot),
    );
    let query = "SELECT routes FROM slot WHERE site = ?1 AND resolution = ?2 AND start = ?3";
    let mut traffic: SiteTraffic = stored(connection, query, params![site, seconds, start])?;
    traffic.add(&slot.traffic);
    traffic.bound(TrafficSlot::MOST_ROUTES);
    let (total, routes) = (
        serde_json::to_string(&traffic.total())?,
        serde_json::to_string(&traffic)?,
    );
    connection.execute(
        "INSERT INTO slot VALUES (?1, ?2, ?3, ?4, ?5, ?6)
         ON CONFLICT DO UPDATE SET end = max(end, ?4), total = ?5, routes = ?6",
        params![site, seconds, start, end, total, routes],
    )?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use windlass_engine::traffic::{EdgeCount, next_page};

    use super::*;

    const START: i64 = 1_800_000_000;

    /// Two requests for each of `routes` paths, of which one fails.
    async fn add_minute(store: &TrafficStore, edge: &str, start: i64, routes: usize) {
        let row = |route| {
            format!("row 1 shop - GET /p{start}/n{route} 2 1 1 0 8 2,0,0,0,0,0,0,0,0,0,0 7 0 1\n")
        };
        let output = (0..routes).map(row).collect::<String>() + &format!("end {}\n", start + 60);
        let query = next_page(start, start + 60, start + 60, &[]).unwrap();
        let count = EdgeCount::parse(&output).unwrap();
        let (edge, slots) = (edge.parse().unwrap(), TrafficSlot::of_count(&query, &count));
        store.add(&edge, slots, count.end).await.unwrap();
    }

    #[tokio::test]
    async fn every_request_is_kept_at_each_resolution_in_bounded_rows_until_it_is_old() {
        let folder = tempfile::tempdir().unwrap();
        let (path, shop) = (folder.path().join("traffic.db"), "shop".parse().unwrap());
        let store = TrafficStore::open(&path).unwrap();
        for minute in 0..30 {
            add_minute(&store, "vps1", START + minute * 60, 100).await;
        }
        add_minute(&store, "vps2", START, 1).await;
        let store = TrafficStore::open(&path).unwrap();
        let positions = Vec::from_iter(store.counted_until().await.unwrap().into_values());
        assert_eq!(positions, [START + 1800, START + 60]);
        for (resolution, count) in Resolution::ALL.into_iter().zip([30, 3, 1]) {
            let slots = store.slots(&shop, resolution, 0..i64::MAX).await.unwrap();
            let totals = slots.iter().map(|slot| slot.traffic.total().tally.failed);
            assert_eq!((slots.len(), totals.sum::<u64>()), (count, 3001));
            let routes = slots.iter().map(|slot| slot.traffic.routes().count());
            assert!(routes.max() <= Some(TrafficSlot::MOST_ROUTES + 1));
        }
        for (days, wanted) in [(1, [0, 3, 1, 1]), (3, [0, 0, 1, 1]), (31, [0; 4])] {
            store.prune(START + days * 86_400).await.unwrap();
            let mut left = Vec::new();
            for resolution in Resolution::ALL {
                left.push(store.series(&shop, resolution, 0).await.unwrap().len());
            }
            left.push(store.totals().await.unwrap().len());
            assert_eq!(left, wanted, "after {days} days");
        }
    }
}
