//! The worker's account at an authority: created once for each cluster and directory, and stored
//! with its key in the database.

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD_NO_PAD, BASE64_URL_SAFE_NO_PAD};
use instant_acme::{Account, AccountCredentials, ExternalAccountKey, NewAccount};
use windlass_model::acme::{OrderFailure, OrderStep};
use windlass_model::model::Authority;
use windlass_model::secrets::SecretText;

use super::credentials::AcmeCredentials;
use super::error::{self, OrderError};
use super::order_journal::OrderJournal;
use super::transport::Transport;

/// An open account, and the connection to its authority.
pub(super) struct AcmeSession {
    pub(super) account: Account,
    pub(super) transport: Transport,
}

/// Opens the stored account, or creates one.
pub(super) async fn open(
    journal: &OrderJournal,
    authority: &Authority,
    directory: &str,
    access: &AcmeCredentials,
) -> Result<AcmeSession, OrderError> {
    let transport = Transport::new(authority, access).map_err(OrderError::local)?;
    open_over(transport, journal, authority, directory, access).await
}

/// The same over a transport of the caller, who can then read the last response even after a
/// failure.
pub(super) async fn open_over(
    transport: Transport,
    journal: &OrderJournal,
    authority: &Authority,
    directory: &str,
    access: &AcmeCredentials,
) -> Result<AcmeSession, OrderError> {
    let failed = |error| error::from_acme(error, OrderStep::Place, &transport.last_response());
    let builder = Account::builder_with_http(Box::new(transport.clone()));
    let account = match journal.credentials(directory).await? {
        Some(known) => {
            let credentials: AccountCredentials =
                serde_json::from_str(known.reveal()).map_err(|_| {
                    OrderError::local("the account's credentials in the database cannot be read")
                })?;
            builder
                .from_credentials(credentials)
                .await
                .map_err(failed)?
        }
        None => {
            let contact: Vec<String> = access
                .contact
                .iter()
                .map(|mail| format!("mailto:{mail}"))
                .collect();
            let contact: Vec<&str> = contact.iter().map(String::as_str).collect();
            let new = NewAccount {
                contact: &contact,
                terms_of_service_agreed: true,
                only_return_existing: false,
            };
            let binding = binding(authority, access)?;
            let made = builder
                .create(&new, directory.to_owned(), binding.as_ref())
                .await;
            let made = made.map_err(|error| account_refused(failed(error), authority));
            let (account, credentials) = made?;
            store_credentials(journal, directory, &credentials).await?;
            tracing::info!(authority = %authority.name, directory, "account created");
            account
        }
    };
    Ok(AcmeSession { account, transport })
}

/// "The client lacks sufficient authorization" names nothing: it is the account that the authority
/// refuses.
fn account_refused(error: OrderError, authority: &Authority) -> OrderError {
    let OrderError::Failed {
        failure: OrderFailure::Refused,
        why,
    } = error
    else {
        return error;
    };
    let hint = match &authority.eab {
        Some(eab) => format!(
            "; `eab` in cluster.yaml names the key `{}`: check that the secret `{}` belongs to it",
            eab.key_id, eab.secret
        ),
        None => String::new(),
    };
    let name = &authority.name;
    OrderError::new(
        OrderFailure::Refused,
        format!("{name} refuses to create an account: {why}{hint}"),
    )
}

/// Replaces the account's key. A worker that dies in between loses the account and creates a new
/// one.
pub(super) async fn roll_over(
    journal: &OrderJournal,
    directory: &str,
    session: &mut AcmeSession,
) -> Result<(), OrderError> {
    let updated = session.account.update_key().await;
    let credentials = updated.map_err(|error| {
        error::from_acme(error, OrderStep::Place, &session.transport.last_response())
    })?;
    store_credentials(journal, directory, &credentials).await
}

async fn store_credentials(
    journal: &OrderJournal,
    directory: &str,
    credentials: &AccountCredentials,
) -> Result<(), OrderError> {
    let text = serde_json::to_string(credentials)
        .map_err(|_| OrderError::local("cannot serialize the account's credentials"))?;
    Ok(journal
        .keep_credentials(directory, &SecretText::new(&text))
        .await?)
}

fn binding(
    authority: &Authority,
    access: &AcmeCredentials,
) -> Result<Option<ExternalAccountKey>, OrderError> {
    let Some(eab) = &authority.eab else {
        return Ok(None);
    };
    let Some(secret) = &access.eab else {
        let why = format!(
            "the worker was not given the secret `{}`, which {} requires",
            eab.secret, authority.name
        );
        return Err(OrderError::local(why));
    };
    let text = secret.reveal().trim().trim_end_matches('=');
    let key = BASE64_URL_SAFE_NO_PAD
        .decode(text)
        .or_else(|_| BASE64_STANDARD_NO_PAD.decode(text));
    let key = key.map_err(|_| {
        OrderError::new(
            OrderFailure::Local,
            format!("the secret `{}` is not base64", eab.secret),
        )
    })?;
    Ok(Some(ExternalAccountKey::new(eab.key_id.clone(), &key)))
}
