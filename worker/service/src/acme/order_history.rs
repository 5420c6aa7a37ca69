//! Derives from the entries of earlier orders, and of an active one, what they mean for the next.

use jiff::SignedDuration;
use rusqlite::OptionalExtension as _;
use windlass_adapters::store::StoreError;
use windlass_model::acme::{
    DesiredCertificate, FailedAttempt, OrderEntry, OrderFailure, OrderHistory,
};

use super::order_entries::{entries, read};
use super::order_journal::OrderJournal;
use super::renewal_request::RenewalRequest;

/// No wait between two tries is longer.
const RECENT: SignedDuration = SignedDuration::from_hours(25);

impl OrderJournal {
    /// What earlier orders mean for the next one. `issued` is the certificate that was stored last;
    /// the caller checks whether its file still exists.
    pub async fn history(&self, wanted: &DesiredCertificate) -> Result<OrderHistory, StoreError> {
        let (cluster, certificate) = (self.cluster.to_string(), wanted.name.to_string());
        let (own, others, asked) = self
            .store
            .call(move |db| {
                let mut own = Vec::new();
                let ids = "SELECT id FROM acme_order WHERE cluster = ?1 AND certificate = ?2 ORDER BY id";
                let ids: Vec<i64> = db
                    .prepare_cached(ids)?
                    .query_map([&cluster, &certificate], |row| row.get(0))?
                    .collect::<Result<_, _>>()?;
                for id in ids {
                    own.push(entries(db, id)?);
                }
                let mut others = Vec::new();
                let ids = "SELECT id FROM acme_order WHERE cluster = ?1 AND certificate <> ?2 ORDER BY certificate, id";
                let ids: Vec<i64> = db
                    .prepare_cached(ids)?
                    .query_map([&cluster, &certificate], |row| row.get(0))?
                    .collect::<Result<_, _>>()?;
                for id in ids {
                    others.push(entries(db, id)?);
                }
                let asked = "SELECT asked FROM acme_certificate WHERE cluster = ?1 AND certificate = ?2";
                let asked: Option<i64> = db.query_row(asked, [&cluster, &certificate], |row| row.get(0)).optional()?;
                Ok::<_, rusqlite::Error>((own, others, asked.unwrap_or(0)))
            })
            .await?;
        let mut known = OrderHistory {
            asked: asked != RenewalRequest::No as i64,
            ..OrderHistory::default()
        };
        for order in &own {
            add_order(&mut known, order, wanted);
        }
        if asked == RenewalRequest::AtOnce as i64 {
            known.failures.retain(is_limit);
        }
        for order in &others {
            known.limits.extend(limits(order));
        }
        Ok(known)
    }
}

fn is_limit(failed: &FailedAttempt) -> bool {
    matches!(failed.failure, OrderFailure::RateLimited { .. })
}

/// Adds one order, oldest first. Failures under other terms do not count for these, but limits of
/// the account do.
fn add_order(known: &mut OrderHistory, entries: &[(i64, String)], wanted: &DesiredCertificate) {
    let Some((_, OrderEntry::Begun(begun))) = read(entries).next() else {
        return;
    };
    let same = begun.terms == wanted.terms();
    let mut own = OrderHistory::default();
    collect(&mut own, entries);
    for (at, entry) in read(entries) {
        match entry {
            OrderEntry::Rehearsed if same => {
                known.rehearsed.push(begun.directory.clone());
                forget(known, &begun.directory);
            }
            OrderEntry::Stored { issued } => {
                known.issued = Some(issued);
                known.origin = Some(begun.clone());
                if same {
                    forget(known, &begun.directory);
                } else {
                    // This may be a renewal under the earlier terms while these failed, which has
                    // fixed nothing.
                    let recent = |failed: &FailedAttempt| at.duration_since(failed.at) < RECENT;
                    known.failures.retain(recent);
                }
            }
            _ => {}
        }
    }
    let counts = |failed: &FailedAttempt| same || failed.limits_all();
    known
        .failures
        .extend(own.failures.into_iter().filter(counts));
}

/// Drops the failures at this directory, where an order has succeeded. Limits of other authorities
/// still hold: the worker may ask them again soon.
fn forget(known: &mut OrderHistory, directory: &str) {
    let failures = std::mem::take(&mut known.failures);
    let elsewhere = failures
        .into_iter()
        .filter(|failed| failed.directory != directory);
    known.limits.extend(elsewhere.filter(is_limit));
}

/// The limits that another certificate's order met and that hold for all certificates.
fn limits(entries: &[(i64, String)]) -> Vec<FailedAttempt> {
    let mut other = OrderHistory::default();
    collect(&mut other, entries);
    other.failures.retain(FailedAttempt::limits_all);
    other.failures
}

/// The failures of one order since it last succeeded.
fn collect(known: &mut OrderHistory, entries: &[(i64, String)]) {
    let mut directory = String::new();
    for (at, entry) in read(entries) {
        match entry {
            OrderEntry::Begun(begun) => directory = begun.directory,
            OrderEntry::Failed {
                failure,
                why,
                settings,
            } => known.failures.push(FailedAttempt {
                at,
                directory: directory.clone(),
                failure,
                why,
                settings,
            }),
            OrderEntry::Stored { .. } | OrderEntry::Rehearsed => known.failures.clear(),
            _ => {}
        }
    }
}
