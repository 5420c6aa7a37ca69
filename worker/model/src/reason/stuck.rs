//! Why a node needs an operator, as `StuckNode::why` has it.

use std::fmt;

/// How `why` begins where a member did not go back, because another one is not in.
const KEPT_FOR_MEMBERS: &str = "it keeps the new release while another member is not in";
const UNREACHABLE: &str = "it does not answer any more";
const TAKEN_OVER: &str = "a newer roll took over";
const INTERRUPTED: &str = "it was stopped before this turn was taken back";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StuckReason<'a> {
    /// Its state is unknown; with the last connection error.
    Unreachable(&'a str),
    /// Another roll has the node; with that roll's fence.
    TakenOver(&'a str),
    /// Rolling back would take a second member down; with the member that is down.
    KeptForMembers(&'a str),
    /// The operator stopped `windlass rollback` before it came to this node.
    Interrupted,
    RollbackFailed(&'a str),
}

impl<'a> StuckReason<'a> {
    pub fn parse(text: &'a str) -> Self {
        let detail = |prefix: &str| {
            let rest = text.strip_prefix(prefix)?;
            let bracketed = || rest.strip_prefix(" (")?.strip_suffix(')');
            Some(rest.strip_prefix(": ").or_else(bracketed).unwrap_or(rest))
        };
        detail(UNREACHABLE)
            .map(Self::Unreachable)
            .or_else(|| detail(TAKEN_OVER).map(Self::TakenOver))
            .or_else(|| detail(KEPT_FOR_MEMBERS).map(Self::KeptForMembers))
            .or_else(|| (text == INTERRUPTED).then_some(Self::Interrupted))
            .unwrap_or(Self::RollbackFailed(text))
    }
}

impl fmt::Display for StuckReason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unreachable(error) => write!(f, "{UNREACHABLE}: {error}"),
            Self::TakenOver(fence) => write!(f, "{TAKEN_OVER} ({fence})"),
            Self::KeptForMembers(member) => write!(f, "{KEPT_FOR_MEMBERS} ({member})"),
            Self::Interrupted => f.write_str(INTERRUPTED),
            Self::RollbackFailed(error) => f.write_str(error),
        }
    }
}
