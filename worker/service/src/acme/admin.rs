//! Carries out at the authority what an operator asks for: revocations, and new account keys.

use instant_acme::RevocationReason;
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_model::acme::OrderFailure;
use windlass_model::model::Authority;
use windlass_model::secrets::SecretText;

use super::account::{self, AcmeSession};
use super::credentials::AcmeCredentials;
use super::error::OrderError;
use super::order_journal::OrderJournal;
use super::revoke_by_key;
use super::transport::Transport;

/// Why a certificate is revoked (RFC 5280): only the reasons that authorities accept from the
/// subscriber.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    Unspecified,
    KeyCompromise,
    AffiliationChanged,
    Superseded,
    CessationOfOperation,
}

impl Reason {
    fn to_rfc5280(self) -> RevocationReason {
        match self {
            Self::Unspecified => RevocationReason::Unspecified,
            Self::KeyCompromise => RevocationReason::KeyCompromise,
            Self::AffiliationChanged => RevocationReason::AffiliationChanged,
            Self::Superseded => RevocationReason::Superseded,
            Self::CessationOfOperation => RevocationReason::CessationOfOperation,
        }
    }
}

/// Has the authority revoke the certificate: with the account, or with the certificate's own key if
/// there is no account or another one ordered it.
pub async fn revoke(
    journal: &OrderJournal,
    authority: &Authority,
    directory: &str,
    access: &AcmeCredentials,
    (leaf, key, reason): (&LeafCertificate, &SecretText, Reason),
) -> Result<(), String> {
    let known = journal.credentials(directory).await;
    if known.map_err(|error| error.to_string())?.is_some() {
        let revoked = match account::open(journal, authority, directory, access).await {
            Ok(session) => session.revoke(leaf, reason.to_rfc5280()).await,
            Err(error) => Err(error),
        };
        match revoked {
            Ok(()) => return Ok(()),
            Err(
                OrderError::NoAccount
                | OrderError::Failed {
                    failure: OrderFailure::Refused,
                    ..
                },
            ) => {}
            Err(error) => return Err(error_text(error, authority)),
        }
    }
    let transport = Transport::new(authority, access)?;
    let number = reason.to_rfc5280() as u8;
    let revoked = revoke_by_key::revoke(&transport, directory, (leaf, key), number).await;
    revoked.map_err(|why| format!("{}: {why}", authority.name))
}

/// Replaces the key of the account at an authority.
pub(crate) async fn roll_account_key(
    journal: &OrderJournal,
    authority: &Authority,
    directory: &str,
    access: &AcmeCredentials,
) -> Result<(), String> {
    let mut session = open_existing(journal, authority, directory, access).await?;
    account::roll_over(journal, directory, &mut session)
        .await
        .map_err(|error| error_text(error, authority))
}

/// Opens the existing account: a new one has no key to replace.
async fn open_existing(
    journal: &OrderJournal,
    authority: &Authority,
    directory: &str,
    access: &AcmeCredentials,
) -> Result<AcmeSession, String> {
    let known = journal.credentials(directory).await;
    if known.map_err(|error| error.to_string())?.is_none() {
        return Err(format!(
            "this worker has no account with {}",
            authority.name
        ));
    }
    account::open(journal, authority, directory, access)
        .await
        .map_err(|error| error_text(error, authority))
}

fn error_text(error: OrderError, authority: &Authority) -> String {
    match error {
        OrderError::Failed { why, .. } => format!("{}: {why}", authority.name),
        OrderError::NoAccount => format!("{} no longer has our account", authority.name),
        OrderError::Store(error) => error.to_string(),
    }
}
