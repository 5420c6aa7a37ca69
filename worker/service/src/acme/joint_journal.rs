//! An order journal that several workers share. Each change goes into the shared store before the
//! next step begins, and a worker that gets the order lock first imports all earlier ones. Its own
//! database is a copy that may lag behind: `lock` updates it, and only the worker with the lock
//! writes to it.

use std::collections::BTreeSet;

use jiff::Timestamp;
use rusqlite::{OptionalExtension as _, params};
use windlass_adapters::secrets::AtRest;
use windlass_adapters::store::StoreError;
use windlass_model::ids::Digest;
use windlass_model::model::names::Label;
use windlass_model::secrets::SecretText;

use super::at_rest::{opened, sealed};
use super::order_journal::OrderJournal;
use super::order_record::{self, Key, SharedRecord, What};
use super::shared_orders::{OrderLock, SharedOrders};

impl OrderJournal {
    /// Takes the order lock and imports the shared records. `None`: another worker has the lock. A
    /// worker that shares nothing always gets it.
    pub async fn lock(&self) -> Result<Option<OrderLock>, StoreError> {
        let Some(shared) = &self.shared else {
            return Ok(Some(OrderLock::default()));
        };
        let opened = shared.store.open().await.map_err(StoreError::Common)?;
        let Some(open) = opened else { return Ok(None) };
        let sealed: Vec<(String, Vec<u8>)> = open
            .records()
            .iter()
            .map(|(key, sealed)| (key.clone(), sealed.clone()))
            .collect();
        let lock = shared.lock(open).await;
        let mut known = BTreeSet::new();
        for (key, sealed) in sealed {
            self.import_record(shared, &key, sealed).await?;
            known.insert(key);
        }
        // A worker that ordered alone until then adds its records.
        let cluster = self.cluster.clone();
        let keys = self
            .store
            .call(move |db| order_record::keys(db, &cluster))
            .await?;
        for key in keys
            .into_iter()
            .filter(|key| !known.contains(&key.to_string()))
        {
            self.share(&key).await?;
        }
        Ok(Some(lock))
    }

    /// Imports the records and certificates of other workers. `false`: another worker has the lock.
    pub async fn catch_up(&self) -> Result<bool, StoreError> {
        let Some(lock) = self.lock().await? else {
            return Ok(false);
        };
        lock.release().await;
        Ok(true)
    }

    /// Imports one record, unless it is known here. If the local one is newer, shares that instead.
    async fn import_record(
        &self,
        shared: &SharedOrders,
        key: &str,
        sealed: Vec<u8>,
    ) -> Result<(), StoreError> {
        let digest = Digest::of(&sealed).to_string();
        let row = (self.cluster.to_string(), key.to_owned());
        let select = "SELECT version, digest FROM acme_shared WHERE cluster = ?1 AND key = ?2";
        let known: Option<(i64, Option<String>)> = self
            .store
            .call(move |db| {
                db.query_row(select, row, |row| Ok((row.get(0)?, row.get(1)?)))
                    .optional()
            })
            .await?;
        if known.as_ref().and_then(|(_, digest)| digest.as_ref()) == Some(&digest) {
            return Ok(());
        }
        // Everyone who reaches the broker can write a record. Those of workers are encrypted.
        let foreign =
            self.at_rest.seals() && !std::str::from_utf8(&sealed).is_ok_and(AtRest::is_sealed);
        let text = if foreign {
            Ok(None)
        } else {
            opened(&self.at_rest, sealed).await
        };
        let text = text.map_err(|why| StoreError::Common(format!("the record `{key}`: {why}")))?;
        let Some(text) = text else {
            tracing::error!(cluster = %self.cluster, key, "ignoring a shared record: it is not encrypted to this worker's identity");
            return Ok(());
        };
        let record: SharedRecord = serde_json::from_str(text.reveal())?;
        if known.is_some_and(|(version, _)| version > record.version) {
            return self.share(&record.key()).await;
        }
        if let What::Certificate(own) = &record.what {
            if let Some(pem) = &own.pem {
                let put = shared.files.put_newer(&own.name, &SecretText::new(pem));
                put.map_err(StoreError::Common)?;
            } else if own.is_forgotten()
                && let Err(why) = shared.files.remove_expired(&own.name)
            {
                tracing::warn!(certificate = %own.name, why, "cannot remove an expired certificate that nothing uses");
            }
        }
        let (cluster, key) = (self.cluster.clone(), key.to_owned());
        let written = self.store.call(move |db| {
            let tx = db.transaction()?;
            order_record::write(&tx, &cluster, &record.what)?;
            tx.execute(
                "INSERT OR REPLACE INTO acme_shared (cluster, key, version, digest) VALUES (?1, ?2, ?3, ?4)",
                params![cluster.as_str(), key, record.version, digest],
            )?;
            tx.commit()
        });
        written.await
    }

    /// Writes a local record to the shared store. Does nothing if the worker shares nothing.
    pub(super) async fn share(&self, key: &Key) -> Result<(), StoreError> {
        let Some(shared) = &self.shared else {
            return Ok(());
        };
        let mut held = shared.held.lock().await;
        let Some(open) = held.as_mut() else {
            let why = "this worker does not have the order lock";
            return Err(StoreError::Common(why.to_owned()));
        };
        let Some(record) = self.record(shared, key).await? else {
            return Ok(());
        };
        let text = SecretText::new(&serde_json::to_string(&record)?);
        let sealed = sealed(&self.at_rest, text)
            .await
            .map_err(StoreError::Common)?;
        let digest = Digest::of(sealed.as_bytes()).to_string();
        let name = key.to_string();
        if let Err(why) = open.put(&name, sealed.into_bytes()).await {
            // Another worker may have the lock by then.
            *held = None;
            return Err(StoreError::Common(why));
        }
        let row = (self.cluster.to_string(), name, digest);
        let update = "UPDATE acme_shared SET digest = ?3 WHERE cluster = ?1 AND key = ?2";
        self.store
            .call(move |db| db.execute(update, row).map(drop))
            .await
    }

    /// The local record, with the next version.
    async fn record(
        &self,
        shared: &SharedOrders,
        key: &Key,
    ) -> Result<Option<SharedRecord>, StoreError> {
        let (cluster, key) = (self.cluster.clone(), key.clone());
        let found = self.store.call(move |db| {
            let tx = db.transaction()?;
            let Some(what) = order_record::read(&tx, &cluster, &key)? else {
                return Ok(None);
            };
            let version = tx.query_row(
                "INSERT INTO acme_shared (cluster, key, version) VALUES (?1, ?2, 1)
                 ON CONFLICT DO UPDATE SET version = version + 1, digest = NULL RETURNING version",
                [cluster.as_str(), &key.to_string()],
                |row| row.get(0),
            )?;
            tx.commit()?;
            Ok::<_, rusqlite::Error>(Some(SharedRecord { version, what }))
        });
        let mut found = found.await?;
        if let Some(SharedRecord {
            what: What::Certificate(own),
            ..
        }) = &mut found
        {
            own.pem = match shared.files.get(&own.name) {
                Ok(pem) => pem.map(|pem| pem.reveal().to_owned()),
                Err(why) => {
                    tracing::error!(certificate = %own.name, why, "cannot read the stored certificate; other workers do not get it");
                    None
                }
            };
        }
        Ok(found)
    }

    /// Stores the commit that a roll of any worker ended with.
    pub(crate) async fn roll_ended(&self, commit: &str, at: Timestamp) -> Result<(), StoreError> {
        if self.rolled().await?.is_some_and(|(_, known)| known >= at) {
            return Ok(());
        }
        let row = (
            self.cluster.to_string(),
            commit.to_owned(),
            at.as_millisecond(),
        );
        let insert = "INSERT OR REPLACE INTO acme_rolled (cluster, rolled, at) VALUES (?1, ?2, ?3)";
        self.store
            .call(move |db| db.execute(insert, row).map(drop))
            .await?;
        self.share(&Key::Rolled).await
    }

    pub async fn rolled(&self) -> Result<Option<(String, Timestamp)>, StoreError> {
        let cluster = self.cluster.to_string();
        self.store
            .call(move |db| order_record::rolled(db, &cluster))
            .await
    }

    pub fn is_common(&self) -> bool {
        self.shared.is_some()
    }

    /// Shares a certificate's file that a command changed. Requires the order lock.
    pub(crate) async fn publish_change(&self, certificate: &Label) -> Result<(), StoreError> {
        self.share(&Key::Certificate(certificate.clone())).await
    }
}
