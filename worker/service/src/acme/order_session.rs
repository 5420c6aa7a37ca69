//! What an order requests from its authority, in one session for all steps.

use windlass_adapters::secrets::x509::{self, LeafCertificate};
use windlass_model::acme::order::OrderRequest;
use windlass_model::acme::{DesiredCertificate, OrderEntry, OrderFailure, OrderStep};

use super::account::{self, AcmeSession};
use super::credentials::AcmeCredentials;
use super::error::OrderError;
use super::order_journal::OpenOrder;
use super::order_runner::{OrderRunner, PublishIssued, key_of};

impl<A: PublishIssued> OrderRunner<A> {
    pub(super) async fn ask_authority(
        &self,
        step: OrderStep,
        open: &OpenOrder,
        wanted: &DesiredCertificate,
        session: &AcmeSession,
    ) -> Result<OrderEntry, OrderError> {
        let begun = &open.order.begun;
        let url = open.order.url.as_deref().unwrap_or_default();
        match step {
            OrderStep::Place => {
                let replaces = self.followed(begun, wanted).await;
                session.place(begun, replaces.as_ref()).await
            }
            OrderStep::Publish => session.proofs(begun, url).await,
            OrderStep::Finalize => session.finalize(begun, url, key_of(open)?).await,
            _ => {
                let entry = session.download(url).await?;
                if let OrderEntry::Downloaded { chain } = &entry {
                    check_signed(chain, open)?;
                }
                Ok(entry)
            }
        }
    }

    /// The certificate that this order replaces. It must come from the same authority: another one
    /// does not know it.
    async fn followed(
        &self,
        begun: &OrderRequest,
        wanted: &DesiredCertificate,
    ) -> Option<LeafCertificate> {
        let issued = self.journal.history(wanted).await.ok()?.issued?;
        if issued.directory != begun.directory {
            return None;
        }
        let leaf = self.files.leaf(&begun.certificate).ok().flatten()?;
        let suggested = self
            .journal
            .suggestion(&begun.certificate)
            .await
            .ok()
            .flatten()?;
        // Only an authority that suggests renewals keeps track of replacements.
        let is_it = issued.serial == leaf.serial && suggested.serial == leaf.serial;
        (is_it && suggested.window.is_some()).then_some(leaf)
    }

    pub(super) async fn session<'s>(
        &self,
        session: &'s mut Option<AcmeSession>,
        begun: &OrderRequest,
        wanted: &DesiredCertificate,
        access: &AcmeCredentials,
    ) -> Result<&'s AcmeSession, OrderError> {
        if session.is_none() {
            let named = wanted
                .authorities
                .iter()
                .find(|own| own.name == begun.authority);
            let Some(authority) = named else {
                let why = format!(
                    "the definitions no longer name the CA `{}`",
                    begun.authority
                );
                return Err(OrderError::new(OrderFailure::OrderLost, why));
            };
            *session =
                Some(account::open(&self.journal, authority, &begun.directory, access).await?);
        }
        session
            .as_ref()
            .ok_or_else(|| OrderError::local("there is no session with the CA"))
    }
}

/// Checks that the authority signed what was ordered.
fn check_signed(chain: &str, open: &OpenOrder) -> Result<(), OrderError> {
    let wrong = |why| {
        OrderError::new(
            OrderFailure::Refused,
            format!("the CA signed a different certificate than ordered: {why}"),
        )
    };
    x509::fits(chain, key_of(open)?.reveal()).map_err(wrong)?;
    let leaf = LeafCertificate::read(chain).map_err(wrong)?;
    if leaf.is_for(&open.order.begun.names) {
        return Ok(());
    }
    let names: Vec<&str> = leaf.names.iter().map(String::as_str).collect();
    Err(wrong(format!("it covers {}", names.join(", "))))
}
