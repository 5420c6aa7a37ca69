//! Why a node rolled back, as the node stores it.

use std::fmt;

use super::not_yet::NotYet;
use crate::ids::NodeName;

/// The reason that nodes store where a person takes their turns back.
pub const BY_A_PERSON: &str = "a person asked for it";
/// The agent reads this prefix too: it does not quarantine such a release.
const CANCELLED: &str = "cancelled: ";
/// Keeps the failure of a component named `cancelled` apart from a cancellation.
const FAILED: &str = "failed: ";

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RollbackReason<'a> {
    /// The roll was stopped or lost its worker. That says nothing against the release.
    Cancelled(&'a str),
    /// `windlass rollback`.
    Manual,
    /// A gate or step failed, on this node or on another.
    Failed {
        what: &'a str,
        node: &'a NodeName,
        message: &'a str,
    },
    /// The node rolled back on its own, for example after a failed step or a reboot.
    OnNode(&'a str),
}

impl<'a> RollbackReason<'a> {
    /// `nodes`: those that a failure may name.
    pub fn parse(text: &'a str, nodes: impl IntoIterator<Item = &'a NodeName>) -> Self {
        if let Some(detail) = text.strip_prefix(CANCELLED) {
            return Self::Cancelled(detail);
        }
        if text == BY_A_PERSON {
            return Self::Manual;
        }
        let escaped = text.strip_prefix(FAILED);
        let text = escaped
            .filter(|rest| rest.starts_with(CANCELLED))
            .unwrap_or(text);
        nodes
            .into_iter()
            .filter_map(|node| Some((node, text.split_once(&format!(": {node}: "))?)))
            // The message may name further nodes.
            .min_by_key(|(_, (what, _))| what.len())
            .map_or(Self::OnNode(text), |(node, (what, message))| Self::Failed {
                what,
                node,
                message,
            })
    }

    pub fn not_yet(text: &str) -> Option<NotYet<'_>> {
        NotYet::parse(text.strip_prefix(CANCELLED)?)
    }

    pub fn is_cancelled(text: &str) -> bool {
        matches!(
            RollbackReason::parse(text, []),
            RollbackReason::Cancelled(_)
        )
    }
}

impl fmt::Display for RollbackReason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let failure = match self {
            Self::Cancelled(detail) => return write!(f, "{CANCELLED}{detail}"),
            Self::Manual => return f.write_str(BY_A_PERSON),
            Self::Failed {
                what,
                node,
                message,
            } => format!("{what}: {node}: {message}"),
            Self::OnNode(text) => (*text).to_owned(),
        };
        if failure.starts_with(CANCELLED) {
            f.write_str(FAILED)?;
        }
        f.write_str(&failure)
    }
}
