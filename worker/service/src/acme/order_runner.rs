//! Carries out orders, step by step, until one is finished or fails.

use std::fs::File;
use std::future::Future;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use windlass_adapters::store::StoreError;
use windlass_model::acme::due::{Due, directory};
use windlass_model::acme::order::OrderRequest;
use windlass_model::acme::{
    ChallengeProof, DesiredCertificate, Issued, OrderEntry, OrderFailure, OrderStep,
};
use windlass_model::ids::Digest;
use windlass_model::model::Challenge;
use windlass_model::model::names::{CertName, Label};
use windlass_model::secrets::SecretText;

use super::account::AcmeSession;
use super::certificate_files::CertificateFiles;
use super::credentials::AcmeCredentials;
use super::dns01::Dns01Records;
use super::error::OrderError;
use super::http01_preflight::{Http01Preflight, Urgency};
use super::key;
use super::order_journal::{OpenOrder, OrderJournal};
use super::renewal_request::RenewalRequest;
use crate::http01_tokens::Http01Tokens;

/// Limits the certificates in one event, because brokers limit the size of messages.
const MAX_PER_EVENT: usize = 50;
/// How long an order waits for a silent address while others of the name answer.
const SILENCE: SignedDuration = SignedDuration::from_mins(10);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Publishes new certificates, with chain and key, to the worker that rolls. An id that is
/// published again has no effect.
pub(crate) trait PublishIssued: Send + Sync {
    fn announce(
        &self,
        id: &str,
        issued: &[(Label, SecretText)],
    ) -> impl Future<Output = Result<(), String>> + Send;
}

/// How a run of an order ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum OrderResult {
    /// There is a new certificate, still to be announced.
    Issued(Issued),
    /// The rehearsal succeeded; the real order comes next.
    Rehearsed,
    /// The order did not continue.
    Failed { failure: OrderFailure, why: String },
}

/// New certificates were not announced. The next attempt announces them.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PublishError {
    #[error("cannot announce new certificates: {0}")]
    Queue(String),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Runs the orders of one cluster.
#[derive(Debug, Clone)]
pub(crate) struct OrderRunner<A> {
    pub journal: OrderJournal,
    pub files: CertificateFiles,
    pub http01_tokens: Http01Tokens,
    pub http01_preflight: Http01Preflight,
    pub dns01_records: Dns01Records,
    pub publish_issued: A,
}

impl<A: PublishIssued> OrderRunner<A> {
    /// Resumes the certificate's active order, or begins the one that is due, and carries it out.
    pub(crate) async fn run(
        &self,
        wanted: &DesiredCertificate,
        due: &Due,
        access: &AcmeCredentials,
    ) -> Result<Option<OrderResult>, StoreError> {
        let _ours = self.claim().await;
        self.journal.try_now(&wanted.name).await?;
        let at = directory(wanted, due.authority, due.rehearsal);
        let challenge = self.dns01_records.challenge(wanted);
        let fitting = |open: &OpenOrder| {
            let begun = &open.order.begun;
            let same = begun.terms == wanted.terms()
                && begun.directory == at
                && begun.challenge == challenge;
            same || open.order.next() == OrderStep::Announce
        };
        let mut open = match self.journal.open(&wanted.name).await? {
            Some(open) if fitting(&open) => open,
            outdated => {
                if let Some(mut outdated) = outdated {
                    self.abandon(&mut outdated, wanted, access).await?;
                }
                let Some(begun) = order_request(wanted, due, challenge) else {
                    return Ok(None);
                };
                self.journal.begin(begun).await?
            }
        };
        let mut session = None;
        loop {
            if let (OrderStep::Announce, Some(issued)) = (open.order.next(), &open.order.issued) {
                return Ok(Some(OrderResult::Issued(issued.clone())));
            }
            if let Some(ran) = self
                .advance(&mut open, &mut session, wanted, access)
                .await?
            {
                return Ok(Some(ran));
            }
        }
    }

    /// Completes an order whose worker died after it stored the file and before it stored the
    /// entry. The file alone makes nothing due, so the certificate would never be announced.
    pub(crate) async fn prune_and_adopt(
        &self,
        wanted: &DesiredCertificate,
    ) -> Result<(), StoreError> {
        let Some(mut open) = self.journal.open(&wanted.name).await? else {
            return Ok(());
        };
        if open.order.next() != OrderStep::Store || open.order.begun.terms != wanted.terms() {
            return Ok(());
        }
        let _ours = self.claim().await;
        if let Ok(entry) = self.store(&open, wanted).await {
            self.journal.append(&mut open, &entry, None).await?;
        }
        Ok(())
    }

    /// Waits for the lock. A command holds it for seconds, while it replaces a key. On a disk
    /// without locks the order continues as far as it can.
    async fn claim(&self) -> Option<File> {
        loop {
            match self.files.claim() {
                Ok(Some(ours)) => return Some(ours),
                Ok(None) => tokio::time::sleep(RETRY_INTERVAL).await,
                Err(why) => {
                    tracing::warn!(why, "cannot lock the orders; a command may interfere");
                    return None;
                }
            }
        }
    }

    /// Announces all certificates that are stored and not announced, in one event, so that they are
    /// rolled together.
    pub(crate) async fn announce(&self) -> Result<(), PublishError> {
        let mut orders = self.journal.unannounced().await?;
        for orders in orders.chunks_mut(MAX_PER_EVENT) {
            let issued = orders.iter().filter_map(|open| {
                let name = &open.order.begun.certificate;
                Some((name.clone(), self.files.get(name).ok().flatten()?))
            });
            let issued: Vec<(Label, SecretText)> = issued.collect();
            self.publish_issued
                .announce(&self.event_id(orders), &issued)
                .await
                .map_err(PublishError::Queue)?;
            for open in orders {
                self.journal
                    .request_renewal(&open.order.begun.certificate, RenewalRequest::No)
                    .await?;
                self.journal
                    .append(open, &OrderEntry::Announced, None)
                    .await?;
            }
        }
        Ok(())
    }

    /// The event's id, which is the same at every worker.
    fn event_id(&self, orders: &[OpenOrder]) -> String {
        let issued = orders.iter().filter_map(|open| open.order.issued.as_ref());
        let serials = issued.map(|issued| issued.serial.as_bytes());
        let digest = Digest::of_parts(serials).to_string();
        format!("certificates-{}-{digest}", self.journal.cluster())
    }

    /// Ends an order because the definitions want other terms or another authority.
    async fn abandon(
        &self,
        open: &mut OpenOrder,
        wanted: &DesiredCertificate,
        access: &AcmeCredentials,
    ) -> Result<(), StoreError> {
        self.withdraw(open, wanted, access).await;
        let entry = OrderEntry::Failed {
            failure: OrderFailure::OrderLost,
            why: "the definitions have changed since the order began".to_owned(),
            settings: None,
        };
        self.journal.append(open, &entry, None).await
    }

    /// Carries out one step and stores its entry. `None`: another step follows.
    pub(super) async fn advance(
        &self,
        open: &mut OpenOrder,
        session: &mut Option<AcmeSession>,
        wanted: &DesiredCertificate,
        access: &AcmeCredentials,
    ) -> Result<Option<OrderResult>, StoreError> {
        let step = open.order.next();
        let over_http = open.order.begun.challenge == Challenge::Http;
        let given = |_: &&ChallengeProof| open.order.answers() && over_http;
        let proofs = open.order.proofs.iter().filter(given);
        let _given = self
            .http01_tokens
            .give(proofs.map(|proof| (proof.token.clone(), proof.answer.clone())));
        let mut tried = self.carry_out(open, session, wanted, access).await;
        if matches!(tried, Err(OrderError::NoAccount)) {
            self.journal
                .forget_account(&open.order.begun.directory)
                .await?;
            *session = None;
            // The order is not placed yet, so it continues with a new account.
            if step == OrderStep::Place {
                tried = self.carry_out(open, session, wanted, access).await;
            }
        }
        let (failure, why) = match tried {
            Ok((entry, key)) => {
                tracing::debug!(certificate = %wanted.name, ?step, "order step done");
                self.journal.append(open, &entry, key).await?;
                return Ok(ended(&entry));
            }
            Err(OrderError::Failed { failure, why }) => (failure, why),
            Err(OrderError::NoAccount) => {
                let why = "the CA no longer has our account, so the order is lost";
                (OrderFailure::OrderLost, why.to_owned())
            }
            Err(OrderError::Store(error)) => return Err(error),
        };
        let named = wanted.authorities.iter();
        let mut named = named.filter(|own| own.name == open.order.begun.authority);
        let entry = OrderEntry::Failed {
            failure: failure.clone(),
            why: why.clone(),
            settings: named
                .next()
                .map(|own| access.settings(own, open.order.begun.challenge)),
        };
        self.journal.append(open, &entry, None).await?;
        Ok(Some(OrderResult::Failed { failure, why }))
    }

    async fn carry_out(
        &self,
        open: &OpenOrder,
        session: &mut Option<AcmeSession>,
        wanted: &DesiredCertificate,
        access: &AcmeCredentials,
    ) -> Result<(OrderEntry, Option<SecretText>), OrderError> {
        let begun = &open.order.begun;
        let entry = match open.order.next() {
            OrderStep::MakeKey => {
                let key = key::make(begun.key).await.map_err(OrderError::local)?;
                return Ok((OrderEntry::Keyed, Some(key)));
            }
            // An order alone counts against the authority's limits, so it is placed only if it can
            // succeed.
            OrderStep::Place => {
                match begun.challenge {
                    Challenge::Http => self.probe(wanted, begun.names.iter()).await?,
                    Challenge::Dns => self.clear_records(open, wanted, access).await?,
                }
                let session = self.session(session, begun, wanted, access).await?;
                self.ask_authority(OrderStep::Place, open, wanted, session)
                    .await?
            }
            OrderStep::Probe if begun.challenge == Challenge::Dns => {
                self.write_records(open, wanted, access).await?;
                OrderEntry::Probed
            }
            OrderStep::Probe => {
                let names = open.order.proofs.iter().map(|proof| &proof.name);
                self.probe(wanted, names).await?;
                OrderEntry::Probed
            }
            OrderStep::Store => self.store(open, wanted).await?,
            // `run` stops before this step, because `announce` publishes several orders together.
            OrderStep::Announce | OrderStep::Over => OrderEntry::Announced,
            OrderStep::EndRehearsal => OrderEntry::Rehearsed,
            OrderStep::Prove => {
                // The records may be gone: a worker died, or another order removed them.
                self.write_records(open, wanted, access).await?;
                let session = self.session(session, begun, wanted, access).await?;
                let url = open.order.url.as_deref().unwrap_or_default();
                let proven = session.prove(begun, url).await;
                if !matches!(&proven, Err(error) if error.passes()) {
                    self.withdraw(open, wanted, access).await;
                }
                proven?
            }
            step => {
                let session = self.session(session, begun, wanted, access).await?;
                self.ask_authority(step, open, wanted, session).await?
            }
        };
        Ok((entry, None))
    }

    async fn probe(
        &self,
        wanted: &DesiredCertificate,
        names: impl Iterator<Item = &CertName>,
    ) -> Result<(), OrderError> {
        let urgency = self.urgency(wanted).await;
        let probed = self
            .http01_preflight
            .probe(wanted, names, &self.http01_tokens, urgency);
        let probed = probed.await;
        probed.map_err(|why| OrderError::new(OrderFailure::PathBroken, why))
    }

    /// Whether the order has waited long enough for a silent address. An authority may choose that
    /// one, but the certificate in use must not expire meanwhile.
    async fn urgency(&self, wanted: &DesiredCertificate) -> Urgency {
        let Ok(known) = self.journal.history(wanted).await else {
            return Urgency::Fresh;
        };
        let mut broken = known.failures.iter();
        let Some(first) = broken.find(|failed| failed.failure == OrderFailure::PathBroken) else {
            return Urgency::Fresh;
        };
        // An imported or restored certificate is in no order's history.
        let leaf = self.files.leaf(&wanted.name).ok().flatten();
        let lifetime = leaf.map(|leaf| leaf.lifetime);
        let left = lifetime.map(|lifetime| lifetime.until.duration_since(first.at));
        let left = left.filter(|left| left.is_positive());
        let wait = left.map_or(SILENCE, |left| SILENCE.min(left / 4));
        let now = Timestamp::now();
        if now.duration_since(first.at) < wait {
            Urgency::Fresh
        } else if lifetime.is_some_and(|it| it.until.duration_since(now) < it.length() / 10) {
            Urgency::Expiring
        } else {
            Urgency::HasWaited
        }
    }
}

fn order_request(
    wanted: &DesiredCertificate,
    due: &Due,
    challenge: Challenge,
) -> Option<OrderRequest> {
    let authority = wanted.authorities.get(due.authority)?;
    Some(OrderRequest {
        certificate: wanted.name.clone(),
        authority: authority.name.clone(),
        directory: directory(wanted, due.authority, due.rehearsal).to_owned(),
        names: wanted.names.clone(),
        key: wanted.key,
        profile: wanted.profile.clone(),
        terms: wanted.terms(),
        rehearsal: due.rehearsal,
        challenge,
    })
}

pub(super) fn key_of(open: &OpenOrder) -> Result<&SecretText, OrderError> {
    let lost = || {
        OrderError::new(
            OrderFailure::OrderLost,
            "the private key of the order is lost",
        )
    };
    open.key.as_ref().ok_or_else(lost)
}

fn ended(entry: &OrderEntry) -> Option<OrderResult> {
    matches!(entry, OrderEntry::Rehearsed).then_some(OrderResult::Rehearsed)
}
