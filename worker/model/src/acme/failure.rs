//! How an order can fail, how long to wait before the next attempt, and when to use another
//! authority. It guards against hitting rate limits, and against waiting until the certificate in
//! use has expired.

use jiff::{SignedDuration, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::backoff;
use crate::ids::Digest;

const MINUTE: SignedDuration = SignedDuration::from_mins(1);
const HOUR: SignedDuration = SignedDuration::from_hours(1);

/// An authority that fails for this long is replaced by the next one.
const SWITCH_AFTER: SignedDuration = SignedDuration::from_hours(6);
/// Let's Encrypt allows five failed validations an hour for each name.
const VALIDATION_WAIT: SignedDuration = SignedDuration::from_mins(20);

/// Why an order did not go on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
#[serde(rename = "Failure")]
pub enum OrderFailure {
    /// The authority could not be asked, or answered that it is not well.
    Unreachable,
    /// The authority says that we ask too much.
    RateLimited {
        /// When it says to come back.
        #[schemars(with = "Option<String>")]
        until: Option<Timestamp>,
    },
    /// The authority refuses: a name, the account, the profile.
    Refused,
    /// Our own probe says that a challenge would not be answered. The authority was not asked.
    PathBroken,
    /// The authority asked, and was not convinced.
    Unproven,
    /// The order came to nothing at the authority: expired, or declared invalid.
    OrderLost,
    /// Something on the worker's machine: no space, a missing secret, a missing program.
    Local,
}

/// One failure as it is remembered.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Failed")]
pub struct FailedAttempt {
    #[schemars(with = "String")]
    pub at: Timestamp,
    /// The authority's directory.
    pub directory: String,
    pub failure: OrderFailure,
    /// In words, for people.
    pub why: String,
    /// Under which settings it failed; `None`: a version wrote it that did not say.
    #[serde(skip)]
    pub settings: Option<Digest>,
}

/// Phrases in the message of a rate limit that applies to an account or an address, and so to every
/// certificate. Authorities distinguish their limits in the message alone.
const FOR_ALL: [&str; 3] = [
    "too many new orders",
    "too many new registrations",
    // From a proxy in front of the authority, which does not know about names.
    "too many requests",
];

impl FailedAttempt {
    /// Whether it is a rate limit that still applies.
    pub(super) fn limits_at(&self, now: Timestamp) -> bool {
        match self.failure {
            OrderFailure::RateLimited { until: Some(until) } => now < self.not_before(until),
            OrderFailure::RateLimited { until: None } => {
                now.duration_since(self.at) < self.failure.waits().1
            }
            _ => false,
        }
    }

    /// Whether it is a rate limit for all orders at that authority. One for a name, or for a set of
    /// names, does not concern other certificates.
    pub fn limits_all(&self) -> bool {
        let message = self.why.to_ascii_lowercase();
        matches!(self.failure, OrderFailure::RateLimited { .. })
            && FOR_ALL.iter().any(|phrase| message.contains(phrase))
    }

    /// The time that the authority gave, but not at once if that is now.
    fn not_before(&self, until: Timestamp) -> Timestamp {
        until.max(later(self.at, MINUTE))
    }

    /// The longest wait allowed: however often the order failed, it is retried several times before
    /// the certificate in use expires.
    fn longest(&self, ends: Option<Timestamp>) -> SignedDuration {
        let Some(ends) = ends else {
            return SignedDuration::MAX;
        };
        let left = ends.duration_since(self.at);
        let longest = if left.is_positive() { left / 4 } else { HOUR };
        let least = match self.failure {
            OrderFailure::Unproven => VALIDATION_WAIT,
            _ => MINUTE,
        };
        longest.max(least)
    }
}

fn later(at: Timestamp, wait: SignedDuration) -> Timestamp {
    at.checked_add(wait).unwrap_or(Timestamp::MAX)
}

impl OrderFailure {
    /// The first and the longest wait. Attempts that cost nothing are retried soon; a failed
    /// validation counts against the authority's limits.
    fn waits(&self) -> (SignedDuration, SignedDuration) {
        match self {
            Self::PathBroken => (MINUTE, MINUTE * 15),
            Self::Unreachable | Self::Local => (MINUTE, HOUR),
            Self::OrderLost => (MINUTE * 5, HOUR * 6),
            Self::Unproven => (VALIDATION_WAIT, HOUR * 12),
            Self::Refused => (HOUR, HOUR * 24),
            Self::RateLimited { .. } => (HOUR, HOUR * 24),
        }
    }

    /// Whether the order has ended, so that the next attempt begins a new one.
    pub fn ends_order(&self) -> bool {
        match self {
            Self::Refused | Self::Unproven | Self::OrderLost => true,
            Self::Unreachable | Self::RateLimited { .. } | Self::PathBroken | Self::Local => false,
        }
    }

    /// Whether the authority caused it, so that another one may succeed.
    fn is_authoritys(&self) -> bool {
        match self {
            Self::Unreachable | Self::RateLimited { .. } | Self::Refused | Self::OrderLost => true,
            Self::PathBroken | Self::Unproven | Self::Local => false,
        }
    }

    fn is_like(&self, other: &Self) -> bool {
        std::mem::discriminant(self) == std::mem::discriminant(other)
    }
}

/// When an authority may be contacted again. `failures` are those since the last success, oldest
/// first; `ends` is when the certificate in use expires.
pub(crate) fn again(
    directory: &str,
    failures: &[FailedAttempt],
    ends: Option<Timestamp>,
) -> Option<Timestamp> {
    let mut own = failures
        .iter()
        .rev()
        .filter(|failed| failed.directory == directory);
    let last = own.next()?;
    let (first, most) = last.failure.waits();
    let before = own
        .take_while(|failed| failed.failure.is_like(&last.failure))
        .count();
    let doublings = u32::try_from(before).unwrap_or(u32::MAX);
    let wait = backoff::doubled(first, doublings, most);
    Some(match last.failure {
        OrderFailure::RateLimited { until: Some(until) } => last.not_before(until),
        _ => later(last.at, wait.min(last.longest(ends))),
    })
}

/// The first failure since the last success that the authority caused.
fn failing_since(directory: &str, failures: &[FailedAttempt]) -> Option<Timestamp> {
    let mut own = failures
        .iter()
        .filter(|failed| failed.directory == directory);
    own.find(|failed| failed.failure.is_authoritys())
        .map(|failed| failed.at)
}

/// How long an authority may keep failing: the next one needs its time too before the certificate
/// expires.
fn time_for_authority(since: Timestamp, ends: Option<Timestamp>) -> SignedDuration {
    let left = ends.map(|ends| ends.duration_since(since));
    let left = left.filter(|left| left.is_positive());
    left.map_or(SWITCH_AFTER, |left| SWITCH_AFTER.min(left / 2))
}

/// The authority to use at `now`: the first that has not been failing for long, or if all have, the
/// one that may be contacted soonest. Also returned is the time from which it may be contacted.
pub(crate) fn choose<'a>(
    directories: impl Iterator<Item = &'a str>,
    failures: &[FailedAttempt],
    now: Timestamp,
    ends: Option<Timestamp>,
) -> Option<(usize, Option<Timestamp>)> {
    let each: Vec<(usize, Option<Timestamp>, bool)> = directories
        .enumerate()
        .map(|(index, directory)| {
            let since = failing_since(directory, failures);
            let long = since
                .is_some_and(|since| now.duration_since(since) >= time_for_authority(since, ends));
            (index, again(directory, failures, ends), long)
        })
        .collect();
    let patient = each.iter().find(|(_, _, long)| !long);
    let soonest = || each.iter().min_by_key(|(index, again, _)| (*again, *index));
    patient
        .or_else(soonest)
        .map(|(index, again, _)| (*index, *again))
}
