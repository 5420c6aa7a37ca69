//! Why a node has no turn in a roll, as `Skipped::why` has it.

use std::fmt;

const WAITS: &str = "its turn waits ";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SkipReason<'a> {
    /// A clustered service must change first; with the condition, such as "until galera is in".
    WaitsForMembers(&'a str),
    Other(&'a str),
}

impl<'a> SkipReason<'a> {
    pub fn parse(text: &'a str) -> Self {
        text.strip_prefix(WAITS)
            .map_or(Self::Other(text), Self::WaitsForMembers)
    }
}

impl fmt::Display for SkipReason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::WaitsForMembers(condition) => write!(f, "{WAITS}{condition}"),
            Self::Other(text) => f.write_str(text),
        }
    }
}
