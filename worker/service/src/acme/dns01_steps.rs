//! Adds the challenge's records before the authority validates, and removes them afterwards.

use windlass_model::acme::DesiredCertificate;
use windlass_model::model::Challenge;

use super::credentials::AcmeCredentials;
use super::dns01::broken;
use super::error::OrderError;
use super::order_journal::OpenOrder;
use super::order_runner::{OrderRunner, PublishIssued};

impl<A: PublishIssued> OrderRunner<A> {
    /// Checks that a record can be written for each name, and removes those of earlier orders.
    pub(super) async fn clear_records(
        &self,
        open: &OpenOrder,
        wanted: &DesiredCertificate,
        access: &AcmeCredentials,
    ) -> Result<(), OrderError> {
        match &wanted.dns {
            Some(dns) => {
                let names = &open.order.begun.names;
                let key = access.zone_key.as_ref();
                self.dns01_records.clear((wanted, dns), names, key).await
            }
            None => Ok(()),
        }
    }

    /// Writes the records that the authority will query, and waits until every name server has
    /// them.
    pub(super) async fn write_records(
        &self,
        open: &OpenOrder,
        wanted: &DesiredCertificate,
        access: &AcmeCredentials,
    ) -> Result<(), OrderError> {
        if open.order.begun.challenge == Challenge::Dns
            && let Some(provider) = self.dns01_records.provider()
        {
            return Box::pin(provider.write(&open.order.proofs))
                .await
                .map_err(broken);
        }
        match &wanted.dns {
            Some(dns) if open.order.begun.challenge == Challenge::Dns => {
                let key = access.zone_key.as_ref();
                let proofs = &open.order.proofs;
                self.dns01_records.write((wanted, dns), proofs, key).await
            }
            _ => Ok(()),
        }
    }

    /// Removes them. If the primary cannot be reached, the next order does it.
    pub(super) async fn withdraw(
        &self,
        open: &OpenOrder,
        wanted: &DesiredCertificate,
        access: &AcmeCredentials,
    ) {
        let begun = &open.order.begun;
        if begun.challenge == Challenge::Dns
            && let Some(provider) = self.dns01_records.provider()
        {
            return Box::pin(provider.remove(&open.order.proofs)).await;
        }
        let (Some(dns), Challenge::Dns) = (&wanted.dns, begun.challenge) else {
            return;
        };
        let key = access.zone_key.as_ref();
        if let Err(why) = self
            .dns01_records
            .remove(dns, &open.order.proofs, key)
            .await
        {
            let certificate = &begun.certificate;
            tracing::warn!(%certificate, why = ?why, "cannot remove the challenge's records; the next order removes them");
        }
    }
}
