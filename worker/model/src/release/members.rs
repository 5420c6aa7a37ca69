//! What a component with `members` brings to its node.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Command, Script};
use crate::ids::ComponentName;

/// After so many seconds without an answer a machine is silent.
pub const STATE_SECONDS: u32 = 30;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename = "ReleaseMembers")]
pub struct Members {
    /// Shell text whose last line says what this machine is.
    #[schemars(with = "String")]
    pub state: Script,
    /// By which the system knows this machine; may be empty.
    pub address: String,
    /// Empty: `apply` begins it.
    pub bootstrap: Vec<Command>,
    pub invite: Option<Command>,
    pub join: Option<Command>,
    pub forget: Option<Command>,
    /// Seconds for which answers must stay the same.
    pub settle: u32,
    /// Seconds in which a member that was started must be in.
    pub deadline: u32,
    /// The components that it comes after.
    pub after: Vec<ComponentName>,
}
