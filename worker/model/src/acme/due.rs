//! When a certificate is to be ordered: at once if it is missing or differs from what is desired,
//! otherwise when the authority suggests it (RFC 9773) or after a share of its lifetime, and never
//! sooner than failures and rate limits allow. Times are spread by the certificate's name, so that
//! the same input always gives the same time.

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::desired::DesiredCertificate;
use super::failure::{self, FailedAttempt};
use super::issued::{Issued, Lifetime};
use super::order::OrderRequest;
use crate::ids::Digest;
use crate::model::names::Label;

/// The time within which an authority suggests to renew.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RenewalWindow {
    #[schemars(with = "String")]
    pub start: Timestamp,
    #[schemars(with = "String")]
    pub end: Timestamp,
}

/// What earlier orders of a certificate mean for the next.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OrderHistory {
    pub issued: Option<Issued>,
    /// What the authority suggests for `issued`.
    pub window: Option<RenewalWindow>,
    /// Since the last success, oldest first.
    pub failures: Vec<FailedAttempt>,
    /// Rate limits for all certificates that other orders have hit, and those of this certificate
    /// at authorities that were replaced by another one.
    pub limits: Vec<FailedAttempt>,
    /// Directories at which these terms were rehearsed.
    pub rehearsed: Vec<String>,
    /// An operator requested its renewal.
    pub asked: bool,
    /// The order that `issued` resulted from.
    pub origin: Option<OrderRequest>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[serde(rename = "Why")]
pub enum DueReason {
    /// There is none yet.
    Missing,
    /// Other names, another kind of key or another profile are wanted.
    Changed,
    /// A person said so.
    Asked,
    /// The authority suggests the time.
    Suggested,
    /// Its lifetime comes to an end.
    Ageing,
}

/// What is due, and when.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Due {
    #[schemars(with = "String")]
    pub at: Timestamp,
    pub why: DueReason,
    /// Index into the wanted certificate's authorities.
    pub authority: usize,
    /// At the authority's directory for rehearsals first.
    pub rehearsal: bool,
    /// A failure puts it off.
    pub put_off: bool,
}

/// When to order the certificate next. `None` only if it has no authority.
pub fn due(desired: &DesiredCertificate, history: &OrderHistory, now: Timestamp) -> Option<Due> {
    let (ideal, why) = ideal(desired, history, now);
    let limits = history.limits.iter().filter(|failed| failed.limits_at(now));
    let mut failures: Vec<FailedAttempt> = history.failures.iter().chain(limits).cloned().collect();
    failures.sort_by_key(|failed| failed.at);
    let (authority, after) = {
        let rehearse = |index: usize| rehearsal(desired, history, index);
        let directories =
            (0..desired.authorities.len()).map(|index| directory(desired, index, rehearse(index)));
        let ends = history.issued.as_ref().map(|issued| issued.lifetime.until);
        failure::choose(directories, &failures, now.max(ideal), ends)?
    };
    let at = after.map_or(ideal, |after| after.max(ideal));
    Some(Due {
        at,
        why,
        authority,
        rehearsal: rehearsal(desired, history, authority),
        put_off: at > ideal && at > now,
    })
}

/// The certificate in use, as it is renewed while an order for different names or another key
/// fails: if the authority refuses one more name, the others must not lose their certificate.
/// `None` if there is nothing to keep, or the order is not delayed.
pub fn meanwhile(
    desired: &DesiredCertificate,
    history: &OrderHistory,
    next: &Due,
) -> Option<DesiredCertificate> {
    let origin = history.origin.as_ref()?;
    if next.why != DueReason::Changed || !next.put_off {
        return None;
    }
    let names = desired.names.iter();
    let names = names.filter(|name| origin.names.contains(name)).cloned();
    let before = DesiredCertificate {
        names: names.collect(),
        key: origin.key,
        profile: origin.profile.clone(),
        ..desired.clone()
    };
    (!before.names.is_empty() && before.terms() != desired.terms()).then_some(before)
}

/// When that renewal is due. Names that were removed from the definitions are no reason to renew it
/// sooner.
pub fn due_meanwhile(
    before: &DesiredCertificate,
    history: &OrderHistory,
    now: Timestamp,
) -> Option<Due> {
    let mut history = history.clone();
    history.asked = false;
    history.issued.as_mut()?.terms = before.terms();
    due(before, &history, now)
}

/// The ACME directory at which an order is placed.
pub fn directory(desired: &DesiredCertificate, authority: usize, rehearsal: bool) -> &str {
    let Some(authority) = desired.authorities.get(authority) else {
        return "";
    };
    let staging = authority.staging.as_ref().filter(|_| rehearsal);
    staging.unwrap_or(&authority.directory)
}

/// The first order of a certificate is rehearsed, where the authority has a directory for it.
fn rehearsal(desired: &DesiredCertificate, history: &OrderHistory, authority: usize) -> bool {
    let staging = desired
        .authorities
        .get(authority)
        .and_then(|own| own.staging.as_ref());
    let fresh = history
        .issued
        .as_ref()
        .is_none_or(|issued| issued.terms != desired.terms());
    staging.is_some_and(|staging| fresh && !history.rehearsed.contains(&staging.value))
}

fn ideal(
    desired: &DesiredCertificate,
    history: &OrderHistory,
    now: Timestamp,
) -> (Timestamp, DueReason) {
    let Some(issued) = &history.issued else {
        return (now, DueReason::Missing);
    };
    if issued.terms != desired.terms() {
        return (now, DueReason::Changed);
    }
    if history.asked {
        return (now, DueReason::Asked);
    }
    let ageing = renewal(&desired.name, &issued.serial, issued.lifetime);
    match history.window {
        // A window that begins after the certificate has expired is of no use.
        Some(window) if window.start < issued.lifetime.until => (
            within(&spread_by(&desired.name, &issued.serial), window)
                .min(last_call(issued.lifetime)),
            DueReason::Suggested,
        ),
        _ => (ageing, DueReason::Ageing),
    }
}

/// When this certificate is renewed, if its authority suggests no time.
pub fn renewal(name: &Label, serial: &str, lifetime: Lifetime) -> Timestamp {
    ageing(&spread_by(name, serial), lifetime)
}

fn spread_by(name: &Label, serial: &str) -> String {
    format!("{name} {serial}")
}

/// When a certificate is renewed for its age: with a third of its lifetime left (30 of 90 days, 15
/// of 45), or with half of a lifetime below ten days. That leaves three days to fix what blocks the
/// renewal of a 6-day certificate.
pub(crate) fn ageing(name: &str, lifetime: Lifetime) -> Timestamp {
    let length = lifetime.length();
    let short = length < SignedDuration::from_hours(10 * 24);
    let used = if short { length / 2 } else { length / 3 * 2 };
    // Up to a twentieth sooner, so that certificates issued on one day are not all renewed in one
    // minute.
    let sooner = share(name, length / 20);
    lifetime
        .from
        .checked_add(used - sooner)
        .unwrap_or(lifetime.from)
}

/// The latest time to renew: whatever an authority suggests, a tenth of the lifetime is left.
fn last_call(lifetime: Lifetime) -> Timestamp {
    let length = lifetime.length();
    lifetime
        .until
        .checked_sub(length / 10)
        .unwrap_or(lifetime.from)
}

/// A time within the window, spread by name as RFC 9773 demands.
fn within(name: &str, window: RenewalWindow) -> Timestamp {
    let length = window
        .end
        .duration_since(window.start)
        .max(SignedDuration::ZERO);
    window
        .start
        .checked_add(share(name, length))
        .unwrap_or(window.start)
}

/// A part of the length, always the same for one name.
fn share(name: &str, length: SignedDuration) -> SignedDuration {
    let digest = Digest::of(name.as_bytes());
    let [a, b, c, ..] = *digest.as_bytes();
    let part = (i64::from(a) << 16) | (i64::from(b) << 8) | i64::from(c);
    let seconds = (i128::from(length.as_secs()) * i128::from(part)) >> 24;
    SignedDuration::from_secs(i64::try_from(seconds).unwrap_or(0))
}
