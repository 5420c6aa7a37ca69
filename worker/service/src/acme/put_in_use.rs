//! Puts a finished certificate in use, unless the one in use is better.

use jiff::Timestamp;
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_model::acme::due::renewal;
use windlass_model::acme::order::OrderRequest;
use windlass_model::acme::{DesiredCertificate, Issued, OrderEntry, OrderFailure};

use super::error::OrderError;
use super::order_journal::OpenOrder;
use super::order_runner::{OrderRunner, PublishIssued, key_of};

impl<A: PublishIssued> OrderRunner<A> {
    pub(super) async fn store(
        &self,
        open: &OpenOrder,
        wanted: &DesiredCertificate,
    ) -> Result<OrderEntry, OrderError> {
        let begun = &open.order.begun;
        let Some(chain) = &open.order.chain else {
            return Err(OrderError::new(
                OrderFailure::OrderLost,
                "the chain is lost",
            ));
        };
        if let Some(why) = self.comes_late(chain, begun, wanted).await {
            return Err(OrderError::new(OrderFailure::OrderLost, why));
        }
        let leaf = self
            .files
            .put(&begun.certificate, chain, key_of(open)?)
            .map_err(OrderError::local)?;
        Ok(OrderEntry::Stored {
            issued: Issued {
                serial: leaf.serial,
                lifetime: leaf.lifetime,
                terms: begun.terms,
                directory: begun.directory.clone(),
            },
        })
    }

    /// An order that was resumed late may bring a certificate that is due for renewal, and that
    /// expires before the one in use. Then the one in use stays, unless its terms have changed, or
    /// the operator or the authority wants it replaced.
    async fn comes_late(
        &self,
        chain: &str,
        begun: &OrderRequest,
        wanted: &DesiredCertificate,
    ) -> Option<String> {
        let (new, now) = (LeafCertificate::read(chain).ok()?, Timestamp::now());
        let here = self.files.leaf(&begun.certificate).ok().flatten()?;
        let is_late = now >= renewal(&begun.certificate, &new.serial, new.lifetime);
        if !is_late || here.lifetime.until <= now.max(new.lifetime.until) {
            return None;
        }
        let known = self.journal.history(wanted).await.ok()?;
        let stored = known.issued.filter(|issued| issued.serial == here.serial);
        let fits = match stored {
            Some(issued) => issued.terms == begun.terms,
            None => here.is_for(&begun.names) && here.key == Some(begun.key),
        };
        let suggested = self.journal.suggestion(&begun.certificate).await.ok()?;
        let suggested = suggested.filter(|own| own.serial == here.serial);
        let window = suggested.and_then(|own| own.window);
        // A revoked one is to be replaced, because an operator or the authority said so.
        let is_unwanted = known.asked || window.is_some_and(|window| window.end <= now);
        (fits && !is_unwanted).then(|| {
            let (until, here) = (new.lifetime.until, here.lifetime.until);
            format!("the new certificate expires at {until}, before the one in use ({here})")
        })
    }
}
