//! Why a probe observed nothing. The texts are stored in journals and baselines, where
//! `ProbeFailure` reads them back.

use std::time::Duration;

use windlass_model::reason::ProbeFailure;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProbeError {
    #[error("{}", ProbeFailure::Refused)]
    Refused,
    #[error("{} within {} s", ProbeFailure::TimedOut, .0.as_secs_f32())]
    TimedOut(Duration),
    /// The caller did not wait for the probe's timeout.
    #[error("{}", ProbeFailure::TimedOut)]
    Abandoned,
    #[error("{}", ProbeFailure::HostUnreachable)]
    HostUnreachable,
    #[error("{}", ProbeFailure::NoRoute)]
    NoRoute,
    /// A firewall rejected the connection.
    #[error("{0}")]
    Prohibited(String),
    #[error("the connection was reset")]
    Reset,
    #[error("the connection was closed")]
    Closed { detail: Option<String> },
    #[error("TLS: {} within {} s", ProbeFailure::TimedOut, .0.as_secs_f32())]
    HandshakeTimedOut(Duration),
    /// The handshake failed, or the certificate was rejected.
    #[error("{0}")]
    Tls(String),
    /// Malformed, or an error of DNS such as SERVFAIL.
    #[error("{0}")]
    BadResponse(String),
    /// This says nothing about the server: the request is invalid, or the node could not make it.
    #[error("{0}")]
    NotAttempted(String),
    /// The node that should relay the connection did not, in the words of `NodeWriter::connect`.
    #[error("{0}")]
    NotRelayed(String),
    #[error("{0}")]
    Other(String),
}

impl ProbeError {
    /// Whether no service answered at all.
    pub fn is_silent(&self) -> bool {
        match self {
            Self::Refused
            | Self::TimedOut(_)
            | Self::Abandoned
            | Self::HostUnreachable
            | Self::NoRoute => true,
            Self::NotRelayed(why) => ProbeFailure::parse(why).is_silent(),
            _ => false,
        }
    }

    /// A dropped packet and a refusal both prove a closed port. A machine without a route to the
    /// node proves nothing.
    pub(crate) fn proves_closed_port(&self) -> bool {
        matches!(
            self,
            Self::Refused | Self::TimedOut(_) | Self::HostUnreachable
        )
    }
}
