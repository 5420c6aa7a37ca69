//! The steps that need the authority. Each first reads the order's state there, so that a step that
//! was carried out and not stored is not repeated. The exception is placing an order: if the worker
//! dies between the authority's response and the entry, the next worker places another.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use instant_acme::{
    AuthorizationStatus, CertificateIdentifier, ChallengeStatus, ChallengeType, Error, Identifier,
    NewOrder, Order, OrderStatus, RetryPolicy, RevocationReason, RevocationRequest,
};
use windlass_adapters::secrets::x509::LeafCertificate;
use windlass_model::acme::order::OrderRequest;
use windlass_model::acme::{ChallengeProof, OrderEntry, OrderFailure, OrderStep};
use windlass_model::model::Challenge;
use windlass_model::secrets::SecretText;

use super::account::AcmeSession;
use super::error::{self, OrderError, problem_text};
use super::key;

/// How long an authority may take to validate and to sign. After that the step is retried later.
const PATIENCE: RetryPolicy = RetryPolicy::new().timeout(Duration::from_secs(90));
/// Some authorities leave a challenge pending when they cannot connect, and validate again on
/// request. The worker requests it for this long, at this interval.
const VALIDATION_TIME: Duration = Duration::from_secs(60);
const VALIDATION_INTERVAL: Duration = Duration::from_secs(4);

impl AcmeSession {
    fn failed(&self, step: OrderStep) -> impl Fn(Error) -> OrderError + '_ {
        move |error| error::from_acme(error, step, &self.transport.last_response())
    }

    /// Places the order. `replaces` is the certificate before this one (RFC 9773).
    pub(super) async fn place(
        &self,
        begun: &OrderRequest,
        replaces: Option<&LeafCertificate>,
    ) -> Result<OrderEntry, OrderError> {
        let names = begun.names.iter();
        let names: Vec<Identifier> = names
            .map(|name| Identifier::Dns(name.as_str().to_owned()))
            .collect();
        let mut new = NewOrder::new(&names);
        if let Some(profile) = &begun.profile {
            let known: Vec<&str> = self
                .account
                .profiles()
                .map(|profile| profile.name)
                .collect();
            if !known.contains(&profile.as_str()) {
                let has = if known.is_empty() {
                    "none".to_owned()
                } else {
                    known.join(", ")
                };
                let why = format!(
                    "{} has no profile `{profile}`; it has: {has}",
                    begun.authority
                );
                return Err(OrderError::new(OrderFailure::Refused, why));
            }
            new = new.profile(profile.as_str());
        }
        let id = replaces.and_then(|leaf| CertificateIdentifier::try_from(&leaf.der).ok());
        if let Some(id) = id {
            let following = {
                let mut all = NewOrder::new(&names).replaces(id);
                if let Some(profile) = &begun.profile {
                    all = all.profile(profile.as_str());
                }
                all
            };
            match self.account.new_order(&following).await {
                Ok(order) => {
                    return Ok(OrderEntry::Placed {
                        url: order.url().to_owned(),
                    });
                }
                // Without a response it is unknown what the authority rejects.
                Err(error)
                    if self.transport.last_response().status.is_some()
                        && rejects_replacement(&error) => {}
                Err(error) => return Err(self.failed(OrderStep::Place)(error)),
            }
        }
        let order = self
            .account
            .new_order(&new)
            .await
            .map_err(self.failed(OrderStep::Place))?;
        Ok(OrderEntry::Placed {
            url: order.url().to_owned(),
        })
    }

    /// The challenges that the authority sets.
    pub(super) async fn proofs(
        &self,
        begun: &OrderRequest,
        url: &str,
    ) -> Result<OrderEntry, OrderError> {
        let failed = self.failed(OrderStep::Publish);
        let mut order = self.account.order(url.to_owned()).await.map_err(&failed)?;
        let mut proofs = Vec::new();
        let mut all = order.authorizations();
        while let Some(authorization) = all.next().await {
            let mut authorization = authorization.map_err(&failed)?;
            let named = authorization.identifier().to_string();
            match authorization.status {
                AuthorizationStatus::Valid => continue,
                AuthorizationStatus::Pending => {}
                other => {
                    let why = format!("the CA's authorization of {named} is {other:?}");
                    return Err(OrderError::new(OrderFailure::OrderLost, why));
                }
            }
            let name = begun.names.iter().find(|name| name.as_str() == named);
            let challenge = authorization.challenge(kind(begun));
            let (Some(name), Some(challenge)) = (name, challenge) else {
                let how = match begun.challenge {
                    Challenge::Http => "over HTTP",
                    Challenge::Dns => "through DNS",
                };
                let why = format!("the CA does not offer to validate {named} {how}");
                return Err(OrderError::new(OrderFailure::Refused, why));
            };
            proofs.push(ChallengeProof {
                name: name.clone(),
                token: challenge.token.clone(),
                answer: match begun.challenge {
                    Challenge::Http => challenge.key_authorization().as_str().to_owned(),
                    Challenge::Dns => challenge.key_authorization().dns_value(),
                },
            });
        }
        Ok(OrderEntry::Published { proofs })
    }

    /// Requests the validation, and waits until it succeeds.
    pub(super) async fn prove(
        &self,
        begun: &OrderRequest,
        url: &str,
    ) -> Result<OrderEntry, OrderError> {
        let order = self.account.order(url.to_owned()).await;
        self.convince(begun, order.map_err(self.failed(OrderStep::Prove))?)
            .await
    }

    /// The same for an order that was read earlier and may have changed since.
    pub(super) async fn convince(
        &self,
        begun: &OrderRequest,
        mut order: Order,
    ) -> Result<OrderEntry, OrderError> {
        let failed = self.failed(OrderStep::Prove);
        match order.state().status {
            OrderStatus::Ready | OrderStatus::Processing | OrderStatus::Valid => {
                return Ok(OrderEntry::Ready);
            }
            OrderStatus::Invalid => return Err(self.unproven(&mut order, None).await),
            OrderStatus::Pending => {}
        }
        let (began, mut asked) = (Instant::now(), BTreeSet::new());
        while let Err((name, error)) = request_validation(begun, &mut order).await {
            let error = failed(error);
            let OrderError::Failed {
                failure: OrderFailure::Unproven,
                why,
            } = error
            else {
                return Err(error);
            };
            if began.elapsed() > VALIDATION_TIME {
                return Err(OrderError::new(
                    OrderFailure::Unproven,
                    format!("{name}: {why}"),
                ));
            }
            // A worker that died may have requested the same validation, and the authority may have
            // finished it between our reading and our request. Then the next reading shows the
            // result at once.
            if !asked.insert(name) {
                tokio::time::sleep(VALIDATION_INTERVAL).await;
            }
            let again = self.account.order(order.url().to_owned()).await;
            order = again.map_err(&failed)?;
        }
        match order.poll_ready(&PATIENCE).await {
            Ok(OrderStatus::Invalid) => Err(self.unproven(&mut order, None).await),
            Ok(_) => Ok(OrderEntry::Ready),
            Err(error) => {
                let error = failed(error);
                match error {
                    OrderError::Failed {
                        failure: OrderFailure::Unproven,
                        why,
                    } => Err(self.unproven(&mut order, Some(why)).await),
                    other => Err(other),
                }
            }
        }
    }

    /// Which names failed the validation, and why: the order itself often gives no reason.
    async fn unproven(&self, order: &mut Order, reason: Option<String>) -> OrderError {
        let mut reasons = Vec::new();
        let mut all = order.authorizations();
        while let Some(Ok(mut authorization)) = all.next().await {
            if authorization.refresh().await.is_err() {
                continue;
            }
            let name = authorization.identifier().to_string();
            let problems = authorization
                .challenges
                .iter()
                .filter_map(|challenge| challenge.error.as_ref());
            reasons.extend(problems.map(|problem| format!("{name}: {}", problem_text(problem))));
        }
        let why = match (reasons.is_empty(), reason) {
            (false, _) => reasons.join("; "),
            (true, Some(reason)) => reason,
            (true, None) => "the CA declares the order invalid without a reason".to_owned(),
        };
        OrderError::new(OrderFailure::Unproven, why)
    }

    /// Sends the signing request.
    pub(super) async fn finalize(
        &self,
        begun: &OrderRequest,
        url: &str,
        key: &SecretText,
    ) -> Result<OrderEntry, OrderError> {
        let failed = self.failed(OrderStep::Finalize);
        let mut order = self.account.order(url.to_owned()).await.map_err(&failed)?;
        match order.state().status {
            OrderStatus::Ready => {}
            OrderStatus::Processing | OrderStatus::Valid => return Ok(OrderEntry::Finalized),
            other => {
                let why = format!("the order is {other:?} at the CA");
                return Err(OrderError::new(OrderFailure::OrderLost, why));
            }
        }
        let request = key::request(key, &begun.names).map_err(OrderError::local)?;
        order.finalize_csr(&request).await.map_err(&failed)?;
        Ok(OrderEntry::Finalized)
    }

    pub(super) async fn revoke(
        &self,
        leaf: &LeafCertificate,
        reason: RevocationReason,
    ) -> Result<(), OrderError> {
        let request = RevocationRequest {
            certificate: &leaf.der,
            reason: Some(reason),
        };
        let revoked = self.account.revoke(&request).await;
        match revoked {
            Err(Error::Api(problem))
                if problem
                    .r#type
                    .as_deref()
                    .is_some_and(|kind| kind.ends_with(":alreadyRevoked")) =>
            {
                Ok(())
            }
            revoked => revoked.map_err(self.failed(OrderStep::Place)),
        }
    }

    /// Waits for the signature, and fetches the certificate with its chain.
    pub(super) async fn download(&self, url: &str) -> Result<OrderEntry, OrderError> {
        let failed = self.failed(OrderStep::Download);
        let mut order = self.account.order(url.to_owned()).await.map_err(&failed)?;
        if order.state().status == OrderStatus::Invalid {
            return Err(OrderError::new(
                OrderFailure::OrderLost,
                "the CA declares the order invalid",
            ));
        }
        let chain = order.poll_certificate(&PATIENCE).await.map_err(&failed)?;
        Ok(OrderEntry::Downloaded { chain })
    }
}

/// Requests the validation of each pending challenge. The error names the one that the authority
/// rejects.
async fn request_validation(
    begun: &OrderRequest,
    order: &mut Order,
) -> Result<(), (String, Error)> {
    let mut all = order.authorizations();
    while let Some(authorization) = all.next().await {
        let mut authorization = authorization.map_err(|error| ("the order".to_owned(), error))?;
        if authorization.status != AuthorizationStatus::Pending {
            continue;
        }
        let name = authorization.identifier().to_string();
        if let Some(mut challenge) = authorization.challenge(kind(begun))
            && challenge.status == ChallengeStatus::Pending
        {
            challenge.set_ready().await.map_err(|error| (name, error))?;
        }
    }
    Ok(())
}

fn kind(begun: &OrderRequest) -> ChallengeType {
    match begun.challenge {
        Challenge::Http => ChallengeType::Http01,
        Challenge::Dns => ChallengeType::Dns01,
    }
}

/// Whether the authority rejects only that the order replaces another. It is then placed without.
fn rejects_replacement(error: &Error) -> bool {
    match error {
        Error::Unsupported(_) | Error::Other(_) => true,
        Error::Api(problem) => {
            let kind = problem.r#type.as_deref().unwrap_or_default();
            // `unauthorized`: the earlier certificate came from an account that was lost since.
            // `serverInternal`: pebble does not find it, and would not at any later try.
            let (_, kind) = kind.rsplit_once(':').unwrap_or_default();
            matches!(
                kind,
                "alreadyReplaced" | "malformed" | "unauthorized" | "serverInternal"
            )
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_earlier_certificate_that_is_not_found_prevents_no_order_but_a_limit_does() {
        for (kind, goes_on) in [("serverInternal", true), ("rateLimited", false)] {
            let problem = serde_json::json!({"type": format!("urn:ietf:params:acme:error:{kind}")});
            let error = Error::Api(serde_json::from_value(problem).unwrap());
            assert_eq!(rejects_replacement(&error), goes_on, "{kind}");
        }
    }
}
