//! Stores that an operator wants a certificate renewed. Each event counts once, however often it is
//! redelivered, and the new certificate ends the request.

use rusqlite::{OptionalExtension as _, params};
use windlass_adapters::store::StoreError;
use windlass_model::model::names::Label;

use super::order_journal::OrderJournal;
use super::order_record::Key;

/// This many event ids are kept for each certificate, because other requests may arrive before an
/// event is redelivered.
const ASKED_BY: usize = 8;

/// What an operator requested for a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RenewalRequest {
    No = 0,
    /// Renew it.
    Yes = 1,
    /// Renew it, and do not wait because of earlier failures. Limits of authorities still hold.
    AtOnce = 2,
}

impl OrderJournal {
    /// Stores the request. `No`: it was carried out.
    pub(crate) async fn request_renewal(
        &self,
        certificate: &Label,
        asked: RenewalRequest,
    ) -> Result<(), StoreError> {
        let row = (
            self.cluster.to_string(),
            certificate.to_string(),
            asked as i64,
        );
        let upsert =
            "INSERT INTO acme_certificate (cluster, certificate, asked) VALUES (?1, ?2, ?3)
            ON CONFLICT DO UPDATE SET asked = excluded.asked";
        self.store
            .call(move |db| db.execute(upsert, row).map(drop))
            .await?;
        self.share(&Key::Certificate(certificate.clone())).await
    }

    /// Stores an event's request. A redelivered event has no effect at any worker: its request is
    /// stored, and may be done by then.
    pub(crate) async fn ask_by(
        &self,
        certificate: &Label,
        asked: RenewalRequest,
        event: &str,
    ) -> Result<(), StoreError> {
        let (cluster, name) = (self.cluster.to_string(), certificate.to_string());
        let event = event.to_owned();
        let noted = self.store.call(move |db| {
            let tx = db.transaction()?;
            let select = "SELECT asked_by FROM acme_certificate WHERE cluster = ?1 AND certificate = ?2";
            let by: Option<Option<String>> = tx
                .query_row(select, [&cluster, &name], |row| row.get(0))
                .optional()?;
            let by = by.flatten();
            let by = by.and_then(|by| serde_json::from_str(&by).ok());
            let mut by: Vec<String> = by.unwrap_or_default();
            if by.contains(&event) {
                return Ok(false);
            }
            by.push(event);
            by.drain(..by.len().saturating_sub(ASKED_BY));
            tx.execute(
                "INSERT INTO acme_certificate (cluster, certificate, asked, asked_by) VALUES (?1, ?2, ?3, ?4)
                 ON CONFLICT DO UPDATE SET asked = excluded.asked, asked_by = excluded.asked_by",
                params![cluster, name, asked as i64, serde_json::json!(by).to_string()],
            )?;
            tx.commit()?;
            Ok::<_, rusqlite::Error>(true)
        });
        if !noted.await? {
            return Ok(());
        }
        self.share(&Key::Certificate(certificate.clone())).await
    }

    /// Ends `AtOnce`, because the one try that does not wait begins.
    pub(super) async fn try_now(&self, certificate: &Label) -> Result<(), StoreError> {
        let key = (self.cluster.to_string(), certificate.to_string());
        let update = "UPDATE acme_certificate SET asked = 1
            WHERE cluster = ?1 AND certificate = ?2 AND asked = 2";
        let changed = self.store.call(move |db| db.execute(update, key)).await?;
        match changed {
            0 => Ok(()),
            _ => self.share(&Key::Certificate(certificate.clone())).await,
        }
    }
}
