//! Why a roll waits: an action with `once: first` exited with 75.

use std::fmt;

/// The agent writes this prefix too.
const WAITS: &str = "waits: ";
/// The agent puts it between the action's label and its last line.
const AFTER_LABEL: &str = ": not yet: ";

/// The detail of a cancellation, as the node stores it: the action, and what it waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NotYet<'a>(pub &'a str);

impl<'a> NotYet<'a> {
    /// Stands in errors, events and failures where the failed step is named otherwise.
    pub const STEP: &'static str = "not yet";

    /// What the action waits for, followed by its label.
    pub fn awaited(&self) -> String {
        match self.0.split_once(AFTER_LABEL) {
            Some((label, reason)) => format!("{reason} ({label})"),
            None => self.0.to_owned(),
        }
    }

    pub fn parse(detail: &'a str) -> Option<Self> {
        detail.strip_prefix(WAITS).map(Self)
    }
}

impl fmt::Display for NotYet<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{WAITS}{}", self.0)
    }
}
