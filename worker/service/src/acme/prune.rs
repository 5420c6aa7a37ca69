//! Deletes expired certificates that nothing uses. An empty record remains, so that the other
//! workers delete them too.

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};
use rusqlite::params;
use windlass_adapters::store::StoreError;
use windlass_model::model::names::Label;

use super::certificate_files::CertificateFiles;
use super::order_journal::OrderJournal;
use super::order_record::Key;

/// Limits of authorities hold for other certificates too, and last for a week. And an operator who
/// removes a site may add it again.
const RETENTION: SignedDuration = SignedDuration::from_hours(30 * 24);

impl OrderJournal {
    /// Deletes certificates that are not `wanted`, have expired, and had no order for a while.
    /// Requires the order lock.
    pub(crate) async fn forget_all_but(
        &self,
        wanted: &BTreeSet<Label>,
        files: &CertificateFiles,
    ) -> Result<(), StoreError> {
        let cluster = self.cluster.to_string();
        let before = (Timestamp::now() - RETENTION).as_millisecond();
        let select =
            "SELECT certificate FROM acme_order JOIN acme_entry ON order_id = acme_order.id
            WHERE cluster = ?1 GROUP BY certificate HAVING max(at) < ?2";
        let old = self.store.call(move |db| {
            let mut select = db.prepare_cached(select)?;
            let names = select.query_map(params![cluster, before], |row| row.get(0))?;
            names.collect::<rusqlite::Result<Vec<String>>>()
        });
        let old = old.await?;
        let old = old.iter().filter_map(|name| name.parse::<Label>().ok());
        for name in old.filter(|name| !wanted.contains(name)) {
            match files.remove_expired(&name) {
                Ok(true) => self.forget(name).await?,
                Ok(false) => {}
                Err(why) => {
                    tracing::warn!(certificate = %name, why, "cannot delete an expired certificate that nothing uses")
                }
            }
        }
        Ok(())
    }

    async fn forget(&self, name: Label) -> Result<(), StoreError> {
        tracing::info!(cluster = %self.cluster, certificate = %name, "deleted an expired certificate that nothing uses");
        let row = (self.cluster.to_string(), name.to_string());
        let deleted = self.store.call(move |db| {
            let tx = db.transaction()?;
            for table in ["acme_order", "acme_certificate"] {
                let delete = format!("DELETE FROM {table} WHERE cluster = ?1 AND certificate = ?2");
                tx.execute(&delete, params![row.0, row.1])?;
            }
            tx.commit()
        });
        deleted.await?;
        self.share(&Key::Certificate(name)).await
    }
}
