//! Publishes the records for DNS-01 challenges: writes them to the hidden primary (`dns_update`),
//! and waits until every server of the zone has them (`dns01_propagation`). Only then does the
//! authority validate, because a failed validation counts against its limits.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use windlass_model::acme::desired::Dns;
use windlass_model::acme::{ChallengeProof, DesiredCertificate, OrderFailure};
use windlass_model::collect::CollectMap as _;
use windlass_model::model::names::CertName;
use windlass_model::model::{Challenge, Model};
use windlass_model::secrets::{RenderSecrets, SecretText};

use super::dns_update::{Texts, update};
use super::dns01_propagation::{self, everywhere};
use super::dns01_provider::ProviderRecords;
use super::error::OrderError;
use super::resolver::Resolver;

/// After this no resolver has the earlier record in its cache: the time to live, and a second more,
/// since some count whole seconds.
const CACHED: Duration = Duration::from_secs(2);

/// Writes the records and checks that they are served.
#[derive(Debug, Clone)]
pub(crate) struct Dns01Records {
    /// How long secondaries may take to fetch a change from the primary.
    patience: Duration,
    resolver: Resolver,
    provider: Arc<Mutex<Option<Arc<ProviderRecords>>>>,
}

impl Dns01Records {
    pub(crate) fn new(resolver: Resolver) -> Self {
        Self {
            patience: Duration::from_secs(60),
            resolver,
            provider: Arc::default(),
        }
    }

    /// Sets the DNS provider for the following orders.
    pub(crate) fn configure(&self, model: &Model, materials: &RenderSecrets) {
        *self.provider.lock() = model.dns_provider().map(|provider| {
            let secret = provider
                .secret()
                .and_then(|name| materials.secrets.get(name));
            let certificates = model
                .certificates
                .iter()
                .filter(|(_, certificate)| model.by_dns(certificate))
                .map(|(name, _)| name.clone());
            Arc::new(ProviderRecords {
                secret: secret.cloned(),
                certificates: certificates.collect(),
                resolver: self.resolver.clone(),
                provider,
            })
        });
    }

    pub(super) fn provider(&self) -> Option<Arc<ProviderRecords>> {
        self.provider.lock().clone()
    }

    pub(crate) fn challenge(&self, wanted: &DesiredCertificate) -> Challenge {
        match self.provider() {
            Some(provider) if provider.certificates.contains(&wanted.name) => Challenge::Dns,
            _ => wanted.challenge(),
        }
    }

    /// Tests use another time limit.
    #[cfg(test)]
    pub(super) fn patient_for(self, patience: Duration) -> Self {
        Self { patience, ..self }
    }

    /// Checks that public DNS delegates the zones to our servers, that each name is an alias into
    /// the challenge zone and that the zone accepts updates. Removes what an earlier order left.
    pub(super) async fn clear(
        &self,
        (wanted, dns): (&DesiredCertificate, &Dns),
        names: &[CertName],
        key: Option<&SecretText>,
    ) -> Result<(), OrderError> {
        self.aliases(dns, names.iter()).await.map_err(broken)?;
        let zones = self.delegations(wanted, dns, names.iter()).await;
        zones.map_err(broken)?;
        let asked = names.iter().filter_map(|name| dns.names.get(&name.base()));
        let texts = asked.map(|asked| (asked.target.to_string(), BTreeSet::new()));
        update(dns, &texts.collect_map(), key).await
    }

    /// Replaces the records of earlier orders with these proofs. Waits until every server has them
    /// and no resolver has the earlier ones in its cache.
    pub(super) async fn write(
        &self,
        (wanted, dns): (&DesiredCertificate, &Dns),
        proofs: &[ChallengeProof],
        key: Option<&SecretText>,
    ) -> Result<(), OrderError> {
        if proofs.is_empty() {
            return Ok(());
        }
        let texts = texts(dns, proofs)?;
        let names = proofs.iter().map(|proof| &proof.name);
        self.aliases(dns, names.clone()).await.map_err(broken)?;
        if everywhere(dns, &texts, Duration::ZERO).await.is_ok() {
            return Ok(());
        }
        // Days may have passed since the order was placed.
        let zones = self.delegations(wanted, dns, names).await;
        zones.map_err(broken)?;
        update(dns, &texts, key).await?;
        let served = everywhere(dns, &texts, self.patience).await;
        served.map_err(broken)?;
        tokio::time::sleep(CACHED).await;
        Ok(())
    }

    /// Removes all records at the proofs' names.
    pub(super) async fn remove(
        &self,
        dns: &Dns,
        proofs: &[ChallengeProof],
        key: Option<&SecretText>,
    ) -> Result<(), OrderError> {
        if proofs.is_empty() {
            return Ok(());
        }
        let mut texts = texts(dns, proofs)?;
        texts.values_mut().for_each(BTreeSet::clear);
        update(dns, &texts, key).await
    }

    /// Checks that all zones that an authority queries are delegated to our servers: those of the
    /// names, and the challenge zone.
    async fn delegations(
        &self,
        wanted: &DesiredCertificate,
        dns: &Dns,
        names: impl Iterator<Item = &CertName>,
    ) -> Result<(), String> {
        let own = names.filter_map(|name| dns.names.get(&name.base())?.zone.as_ref());
        let mut zones: BTreeSet<_> = own.collect();
        zones.insert(&dns.zone);
        self.resolver.are_ours(wanted, zones).await
    }

    /// Checks that every name is an alias of its record's place.
    async fn aliases(
        &self,
        dns: &Dns,
        names: impl Iterator<Item = &CertName>,
    ) -> Result<(), String> {
        let names: BTreeSet<_> = names.map(CertName::base).collect();
        let asked = names.iter().filter_map(|name| dns.names.get(name));
        dns01_propagation::aliases(asked, &self.resolver).await
    }
}

fn texts(dns: &Dns, proofs: &[ChallengeProof]) -> Result<Texts, OrderError> {
    let mut texts = Texts::new();
    for proof in proofs {
        let Some(asked) = dns.names.get(&proof.name.base()) else {
            let why = format!(
                "the definitions no longer validate {} through DNS",
                proof.name
            );
            return Err(OrderError::new(OrderFailure::OrderLost, why));
        };
        let at = texts.entry(asked.target.to_string()).or_default();
        at.insert(proof.answer.clone());
    }
    Ok(texts)
}

pub(super) fn broken(why: String) -> OrderError {
    OrderError::new(OrderFailure::PathBroken, why)
}
