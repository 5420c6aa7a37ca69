//! Stores accounts and orders in the worker's database. Appending an entry is one transaction, on
//! disk before the next step begins, so that an order survives its worker. A private key is stored
//! with the entry that mentions it, and deleted with the one that stores the certificate.

use jiff::Timestamp;
use rusqlite::{OptionalExtension as _, params};
use windlass_adapters::secrets::AtRest;
use windlass_adapters::store::{Store, StoreError};
use windlass_model::acme::order::OrderRequest;
use windlass_model::acme::{Issued, Order, OrderEntry, OrderStep};
use windlass_model::ids::ClusterName;
use windlass_model::model::names::Label;
use windlass_model::secrets::SecretText;

use super::at_rest;
use super::order_entries::{entries, folded};
use super::order_record::Key;
use super::shared_orders::SharedOrders;

/// How many orders of each certificate are kept.
const KEPT: i64 = 50;

/// An active order.
#[derive(Debug, Clone)]
pub struct OpenOrder {
    pub id: i64,
    pub order: Order,
    pub key: Option<SecretText>,
}

/// The accounts and orders of one cluster.
#[derive(Debug, Clone)]
pub struct OrderJournal {
    pub(in crate::acme) store: Store,
    pub(in crate::acme) cluster: ClusterName,
    /// Encrypts private keys in the database.
    pub(in crate::acme) at_rest: AtRest,
    /// Shares the journal with other workers.
    pub(in crate::acme) shared: Option<SharedOrders>,
}

/// A stored order: its id, its key, its entries.
type Stored = (i64, Option<String>, Vec<(i64, String)>);

impl OrderJournal {
    pub fn new(store: Store, cluster: ClusterName) -> Self {
        Self {
            store,
            cluster,
            at_rest: AtRest::default(),
            shared: None,
        }
    }

    /// Encrypts keys before they are stored.
    pub fn at_rest(self, at_rest: AtRest) -> Self {
        Self { at_rest, ..self }
    }

    /// Shares the journal with other workers.
    pub fn common(self, shared: SharedOrders) -> Self {
        Self {
            shared: Some(shared),
            ..self
        }
    }

    async fn opened(&self, text: Option<String>) -> Result<Option<SecretText>, StoreError> {
        let Some(text) = text else { return Ok(None) };
        let opened = at_rest::opened(&self.at_rest, text.into_bytes()).await;
        let why = |why| StoreError::Sealed(format!("cannot read a stored private key: {why}"));
        let opened = opened.map_err(why)?;
        if opened.is_none() {
            tracing::warn!(cluster = %self.cluster, "ignoring a stored private key: it is encrypted to another identity");
        }
        Ok(opened)
    }

    async fn sealed(&self, secret: &SecretText) -> Result<String, StoreError> {
        let sealed = at_rest::sealed(&self.at_rest, secret.clone()).await;
        sealed.map_err(|why| StoreError::Sealed(format!("cannot store a private key: {why}")))
    }

    pub async fn credentials(&self, directory: &str) -> Result<Option<SecretText>, StoreError> {
        let key = (self.cluster.to_string(), directory.to_owned());
        let found = self.store.call(move |db| {
            let select =
                "SELECT credentials FROM acme_account WHERE cluster = ?1 AND directory = ?2";
            db.query_row(select, key, |row| row.get::<_, String>(0))
                .optional()
        });
        self.opened(found.await?).await
    }

    pub(crate) async fn keep_credentials(
        &self,
        directory: &str,
        credentials: &SecretText,
    ) -> Result<(), StoreError> {
        let row = (
            self.cluster.to_string(),
            directory.to_owned(),
            self.sealed(credentials).await?,
        );
        let insert = "INSERT OR REPLACE INTO acme_account (cluster, directory, credentials) VALUES (?1, ?2, ?3)";
        self.store
            .call(move |db| db.execute(insert, row).map(drop))
            .await?;
        self.share(&Key::Account(directory.to_owned())).await
    }

    /// Deletes an account that its authority does not know.
    pub(crate) async fn forget_account(&self, directory: &str) -> Result<(), StoreError> {
        let key = (self.cluster.to_string(), directory.to_owned());
        let delete = "DELETE FROM acme_account WHERE cluster = ?1 AND directory = ?2";
        self.store
            .call(move |db| db.execute(delete, key).map(drop))
            .await?;
        self.share(&Key::Account(directory.to_owned())).await
    }

    /// Begins an order. A certificate has one active order at most.
    pub async fn begin(&self, begun: OrderRequest) -> Result<OpenOrder, StoreError> {
        let entry = serde_json::to_string(&OrderEntry::Begun(begun.clone()))?;
        let (cluster, certificate) = (self.cluster.to_string(), begun.certificate.to_string());
        let now = Timestamp::now().as_millisecond();
        let id = self.store.call(move |db| {
            let tx = db.transaction()?;
            tx.execute(
                "INSERT INTO acme_order (cluster, certificate) VALUES (?1, ?2)",
                [&cluster, &certificate],
            )?;
            let id = tx.last_insert_rowid();
            tx.execute(
                "INSERT INTO acme_entry (order_id, at, entry) VALUES (?1, ?2, ?3)",
                params![id, now, entry],
            )?;
            tx.execute(
                "DELETE FROM acme_order WHERE cluster = ?1 AND certificate = ?2 AND over = 1 AND id NOT IN
                 (SELECT id FROM acme_order WHERE cluster = ?1 AND certificate = ?2 ORDER BY id DESC LIMIT ?3)",
                params![cluster, certificate, KEPT],
            )?;
            tx.commit()?;
            Ok::<_, rusqlite::Error>(id)
        });
        Ok(OpenOrder {
            id: id.await?,
            order: Order::new(begun),
            key: None,
        })
    }

    /// The certificate's active order. One with inconsistent entries or a lost key is aborted.
    pub async fn open(&self, certificate: &Label) -> Result<Option<OpenOrder>, StoreError> {
        let key = (self.cluster.to_string(), certificate.to_string());
        let found = self.store.call(move |db| -> rusqlite::Result<Option<Stored>> {
            let select = "SELECT id, key FROM acme_order WHERE cluster = ?1 AND certificate = ?2 AND over = 0";
            let order = db.query_row(select, key, |row| Ok((row.get(0)?, row.get(1)?))).optional()?;
            let Some((id, key)) = order else { return Ok(None) };
            Ok(Some((id, key, entries(db, id)?)))
        });
        let Some((id, key, entries)) = found.await? else {
            return Ok(None);
        };
        let has_key = key.is_some();
        let key = self.opened(key).await?;
        match folded(&entries) {
            Some(Ok(order)) if key.is_some() == has_key => Ok(Some(OpenOrder { id, order, key })),
            broken => {
                let why = match broken {
                    Some(Ok(_)) => "its key is encrypted to another identity".to_owned(),
                    Some(Err(invalid)) => invalid.to_string(),
                    None => "an entry cannot be read".to_owned(),
                };
                tracing::warn!(%certificate, why, "aborting an unreadable order");
                self.end(id).await?;
                Ok(None)
            }
        }
    }

    pub fn cluster(&self) -> &ClusterName {
        &self.cluster
    }

    /// The orders whose certificates are stored and not announced.
    pub(crate) async fn unannounced(&self) -> Result<Vec<OpenOrder>, StoreError> {
        let cluster = self.cluster.to_string();
        let select =
            "SELECT certificate FROM acme_order WHERE cluster = ?1 AND over = 0 ORDER BY id";
        let names = self.store.call(move |db| {
            let mut select = db.prepare_cached(select)?;
            let names = select.query_map([cluster], |row| row.get(0))?;
            names.collect::<rusqlite::Result<Vec<String>>>()
        });
        let mut orders = Vec::new();
        for name in names.await?.iter().filter_map(|name| name.parse().ok()) {
            let open = self.open(&name).await?;
            orders.extend(open.filter(|open| open.order.next() == OrderStep::Announce));
        }
        Ok(orders)
    }

    /// Stores the result of a step, with the private key if the step created one.
    pub async fn append(
        &self,
        open: &mut OpenOrder,
        entry: &OrderEntry,
        key: Option<SecretText>,
    ) -> Result<(), StoreError> {
        let mut order = open.order.clone();
        if let Err(invalid) = order.apply(entry) {
            return Err(StoreError::Schema(invalid.to_string()));
        }
        let over = order.next() == OrderStep::Over;
        // The key is in the certificate's file by then, or of no use.
        let forget = over || matches!(entry, OrderEntry::Stored { .. });
        let text = serde_json::to_string(entry)?;
        let made = match &key {
            Some(key) => Some(self.sealed(key).await?),
            None => None,
        };
        let id = open.id;
        let now = Timestamp::now().as_millisecond();
        self.store
            .call(move |db| {
                let tx = db.transaction()?;
                tx.execute(
                    "INSERT INTO acme_entry (order_id, at, entry) VALUES (?1, ?2, ?3)",
                    params![id, now, text],
                )?;
                tx.execute(
                    "UPDATE acme_order SET over = ?2, key = CASE WHEN ?3 THEN NULL ELSE coalesce(?4, key) END WHERE id = ?1",
                    params![id, over, forget, made],
                )?;
                tx.commit()
            })
            .await?;
        open.order = order;
        open.key = if forget {
            None
        } else {
            key.or_else(|| open.key.take())
        };
        let certificate = open.order.begun.certificate.clone();
        self.share(&Key::Certificate(certificate)).await
    }

    async fn end(&self, id: i64) -> Result<(), StoreError> {
        let update = "UPDATE acme_order SET over = 1, key = NULL WHERE id = ?1";
        self.store
            .call(move |db| db.execute(update, [id]).map(drop))
            .await
    }

    /// The certificates that its orders brought, as far as the journal goes back.
    pub async fn issued(&self, certificate: &Label) -> Result<Vec<Issued>, StoreError> {
        let key = (self.cluster.to_string(), certificate.to_string());
        let select = "SELECT json_extract(entry, '$.issued')
            FROM acme_entry JOIN acme_order ON acme_order.id = order_id
            WHERE cluster = ?1 AND certificate = ?2 AND json_extract(entry, '$.entry') = 'stored'";
        let issued = self.store.call(move |db| {
            let mut select = db.prepare_cached(select)?;
            let issued = select.query_map(key, |row| row.get(0))?;
            issued.collect::<rusqlite::Result<Vec<String>>>()
        });
        let issued = issued.await?;
        let issued = issued.iter().map(|text| serde_json::from_str(text));
        Ok(issued.collect::<Result<_, _>>()?)
    }
}
