//! Asks authorities when to renew a certificate (RFC 9773), as often as they allow.

use instant_acme::{CertificateIdentifier, Error};
use jiff::{SignedDuration, Timestamp};
use rusqlite::OptionalExtension as _;
use serde::{Deserialize, Serialize};
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_adapters::store::StoreError;
use windlass_model::acme::RenewalWindow;
use windlass_model::backoff;
use windlass_model::model::Authority;
use windlass_model::model::names::Label;

use super::account::{self, AcmeSession};
use super::credentials::AcmeCredentials;
use super::order_journal::OrderJournal;
use super::order_record::Key;
use super::order_runner::{OrderRunner, PublishIssued};
use super::transport::{LastResponse, Transport};

/// Authorities say how often to ask for their suggestions, but not every value makes sense.
const SOONEST: SignedDuration = SignedDuration::from_mins(1);
const LATEST: SignedDuration = SignedDuration::from_hours(24);
/// After a lasting error, and for an authority without suggestions: it may have some later.
const LASTING: SignedDuration = SignedDuration::from_hours(6);
/// This many temporary errors in a row count as a lasting one.
const TRIES: u32 = 6;

/// An authority's suggestion for a certificate, and when to ask again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RenewalInfo {
    pub serial: String,
    /// `None`: the authority has no suggestion, or did not answer.
    pub window: Option<RenewalWindow>,
    pub again: Timestamp,
    /// A page where the authority explains the time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explanation: Option<String>,
    /// Failed requests since the last response.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub tries: u32,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde wants a reference")]
fn is_zero(number: &u32) -> bool {
    *number == 0
}

/// Why an authority sent no suggestion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NoRenewalInfo {
    /// The error is temporary: a timeout, or a failure of the authority.
    pub passes: bool,
    /// The error does not depend on the certificate: requests for others would fail too.
    pub silent: bool,
}

impl NoRenewalInfo {
    fn from_response(response: &LastResponse) -> Self {
        let is_down = response
            .status
            .is_some_and(|status| status.is_server_error());
        Self {
            passes: response.is_late || is_down,
            silent: response.status.is_none() || is_down,
        }
    }

    /// What holds until the next request. A silent authority has not withdrawn its suggestion, so a
    /// certificate that was due stays due.
    pub(crate) fn after(
        self,
        serial: &str,
        before: Option<RenewalInfo>,
        now: Timestamp,
    ) -> RenewalInfo {
        let before = before.unwrap_or_default();
        let (wait, tries) = match self.passes && before.tries < TRIES {
            true => (
                backoff::doubled(SOONEST, before.tries, LASTING),
                before.tries + 1,
            ),
            false => (LASTING, 0),
        };
        RenewalInfo {
            serial: serial.to_owned(),
            again: now.checked_add(wait).unwrap_or(now),
            tries,
            ..before
        }
    }
}

impl OrderJournal {
    pub(crate) async fn suggestion(
        &self,
        certificate: &Label,
    ) -> Result<Option<RenewalInfo>, StoreError> {
        let key = (self.cluster.to_string(), certificate.to_string());
        let select =
            "SELECT suggestion FROM acme_certificate WHERE cluster = ?1 AND certificate = ?2";
        let found = self.store.call(move |db| {
            db.query_row(select, key, |row| row.get::<_, Option<String>>(0))
                .optional()
        });
        let found = found.await?.flatten();
        Ok(found.and_then(|text| serde_json::from_str(&text).ok()))
    }

    pub(crate) async fn suggest(
        &self,
        certificate: &Label,
        suggestion: &RenewalInfo,
    ) -> Result<(), StoreError> {
        let row = (
            self.cluster.to_string(),
            certificate.to_string(),
            serde_json::to_string(suggestion)?,
        );
        let upsert =
            "INSERT INTO acme_certificate (cluster, certificate, suggestion) VALUES (?1, ?2, ?3)
            ON CONFLICT DO UPDATE SET suggestion = excluded.suggestion";
        self.store
            .call(move |db| db.execute(upsert, row).map(drop))
            .await?;
        self.share(&Key::Certificate(certificate.clone())).await
    }
}

impl<A: PublishIssued> OrderRunner<A> {
    /// Asks the authority when to renew the certificate.
    pub(crate) async fn suggested(
        &self,
        authority: &Authority,
        directory: &str,
        leaf: &LeafCertificate,
        access: &AcmeCredentials,
    ) -> Result<RenewalInfo, NoRenewalInfo> {
        let lasting = NoRenewalInfo {
            passes: false,
            silent: true,
        };
        let transport = Transport::new(authority, access).map_err(|_| lasting)?;
        let opening = account::open_over(
            transport.clone(),
            &self.journal,
            authority,
            directory,
            access,
        );
        let session = opening.await;
        let session =
            session.map_err(|_| NoRenewalInfo::from_response(&transport.last_response()))?;
        session.suggestion(leaf).await
    }
}

impl AcmeSession {
    /// When to renew the certificate, and when to ask again.
    async fn suggestion(&self, leaf: &LeafCertificate) -> Result<RenewalInfo, NoRenewalInfo> {
        let none = |again: SignedDuration| RenewalInfo {
            serial: leaf.serial.clone(),
            again: Timestamp::now() + again,
            ..RenewalInfo::default()
        };
        let Ok(id) = CertificateIdentifier::try_from(&leaf.der) else {
            return Ok(none(LATEST));
        };
        let (info, wait) = match self.account.renewal_info(&id).await {
            Ok(answer) => answer,
            Err(Error::Unsupported(_)) => return Ok(none(LASTING)),
            Err(error) => {
                tracing::debug!(%error, "the CA sent no renewal suggestion");
                return Err(NoRenewalInfo::from_response(
                    &self.transport.last_response(),
                ));
            }
        };
        let wait = SignedDuration::try_from(wait).unwrap_or(LATEST);
        let time = |time: i64| Timestamp::from_second(time).ok();
        let start = time(info.suggested_window.start.unix_timestamp());
        let end = time(info.suggested_window.end.unix_timestamp());
        let window = start
            .zip(end)
            .map(|(start, end)| RenewalWindow { start, end });
        Ok(RenewalInfo {
            // A window that ends before it begins counts as none (RFC 9773).
            window: window.filter(|window| window.start < window.end),
            explanation: info.explanation_url.filter(|url| is_page(url)),
            ..none(wait.clamp(SOONEST, LATEST))
        })
    }
}

/// Operators see the URL unchanged.
fn is_page(url: &str) -> bool {
    let is_web = url.starts_with("https://") || url.starts_with("http://");
    is_web && url.len() <= 500 && url.chars().all(|c| c.is_ascii_graphic())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_may_pass_is_asked_for_less_and_less_often_and_what_lasts_every_six_hours() {
        let now: Timestamp = "2026-12-19T10:00:00Z".parse().unwrap();
        let window = RenewalWindow {
            start: now,
            end: now + SignedDuration::from_hours(1),
        };
        let mut known = Some(RenewalInfo {
            window: Some(window),
            ..RenewalInfo::default()
        });
        let passes = NoRenewalInfo {
            passes: true,
            silent: true,
        };
        let mut minutes = Vec::new();
        for _ in 0..8 {
            let next = passes.after("01", known.take(), now);
            assert_eq!(next.window, Some(window), "not taken back");
            minutes.push(next.again.duration_since(now).as_mins());
            known = Some(next);
        }
        assert_eq!(minutes, [1, 2, 4, 8, 16, 32, 360, 1]);
        let lasts = NoRenewalInfo {
            passes: false,
            ..passes
        };
        let next = lasts.after("01", known, now);
        assert_eq!(next.again.duration_since(now).as_hours(), 6);
    }
}
