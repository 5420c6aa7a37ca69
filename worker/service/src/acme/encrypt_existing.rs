//! Encrypts keys that were stored before the worker had an identity, or that came from a worker
//! without one. A copy of the state directory must contain no readable key.

use windlass_adapters::secrets::AtRest;
use windlass_adapters::store::StoreError;
use windlass_model::secrets::SecretText;

use super::at_rest::sealed;
use super::order_journal::OrderJournal;

impl OrderJournal {
    /// Encrypts all stored keys that are still unencrypted.
    pub async fn seal(&self) -> Result<(), StoreError> {
        if !self.at_rest.seals() {
            return Ok(());
        }
        for (table, column) in [("acme_account", "credentials"), ("acme_order", "key")] {
            let cluster = self.cluster.to_string();
            let select = format!(
                "SELECT rowid, {column} FROM {table} WHERE cluster = ?1 AND {column} IS NOT NULL"
            );
            let rows = self.store.call(move |db| {
                let mut select = db.prepare(&select)?;
                let rows = select.query_map([cluster], |row| Ok((row.get(0)?, row.get(1)?)))?;
                rows.collect::<rusqlite::Result<Vec<(i64, String)>>>()
            });
            let clear = rows.await?.into_iter();
            for (id, text) in clear.filter(|(_, text)| !AtRest::is_sealed(text)) {
                let secret = SecretText::new(&text);
                let sealed = sealed(&self.at_rest, secret).await;
                let sealed = sealed.map_err(|why| {
                    StoreError::Sealed(format!("cannot store a private key: {why}"))
                })?;
                let update =
                    format!("UPDATE {table} SET {column} = ?3 WHERE rowid = ?1 AND {column} = ?2");
                let row = (id, text, sealed);
                self.store
                    .call(move |db| db.execute(&update, row).map(drop))
                    .await?;
            }
        }
        Ok(())
    }
}
