//! Why a probe failed, as `ProbeResult::seen` begins.

use std::fmt;

/// How the result of a probe begins that got no answer from any service.
pub const REFUSED: &str = "refused";
pub const NO_ANSWER: &str = "no answer";
const UNREACHABLE: &str = "the host cannot be reached";
const NO_ROUTE: &str = "no route from this machine";
const CERTIFICATE: &str = "certificate";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProbeFailure {
    Refused,
    TimedOut,
    HostUnreachable,
    NoRoute,
    /// An HTTP answer that the gate does not accept.
    Status(u16),
    Certificate,
    Other,
}

impl ProbeFailure {
    /// Details may follow after a space or a colon.
    pub fn parse(seen: &str) -> Self {
        let begins = |prefix: &str| {
            seen.strip_prefix(prefix)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', ':']))
        };
        let silent = [
            Self::Refused,
            Self::TimedOut,
            Self::HostUnreachable,
            Self::NoRoute,
        ];
        if let Some(failure) = silent.into_iter().find(|kind| begins(&kind.to_string())) {
            return failure;
        }
        let status = seen.get(..3).filter(|digits| begins(digits));
        match status.and_then(|digits| digits.parse().ok()) {
            Some(status) => Self::Status(status),
            None if seen.contains(CERTIFICATE) => Self::Certificate,
            None => Self::Other,
        }
    }

    /// Whether no service answered at all. An error response such as 503 is an answer.
    pub fn is_silent(self) -> bool {
        matches!(
            self,
            Self::Refused | Self::TimedOut | Self::HostUnreachable | Self::NoRoute
        )
    }

    /// A proxy's answer when it has no healthy backend.
    pub fn is_bad_gateway(self) -> bool {
        matches!(self, Self::Status(502..=504))
    }
}

impl fmt::Display for ProbeFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused => f.write_str(REFUSED),
            Self::TimedOut => f.write_str(NO_ANSWER),
            Self::HostUnreachable => f.write_str(UNREACHABLE),
            Self::NoRoute => f.write_str(NO_ROUTE),
            Self::Status(status) => write!(f, "{status}"),
            Self::Certificate => write!(f, "the {CERTIFICATE} was rejected"),
            Self::Other => f.write_str("the request failed"),
        }
    }
}
