//! The result of merging an application's Compose file or its declarations.

use std::collections::BTreeSet;

use windlass_report::report::message::Text;

use crate::app::compose::secrets::StackSecrets;
use crate::app::source::copy::FolderCopy;

/// What has been merged into the stack's Compose file.
pub(super) struct Takeover {
    pub(super) secrets: StackSecrets,
    /// The new secrets whose values the application's Git has.
    pub(super) published: BTreeSet<String>,
    pub(super) copy: FolderCopy,
    /// The keys that have changed on both sides.
    pub(super) conflicts: Vec<String>,
    pub(super) warnings: Vec<Text>,
}
