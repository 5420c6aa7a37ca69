//! What is wrong with a record's name or value, before its place is known.

use crate::codes::{Code, definitions as codes};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    pub code: Code,
    pub message: String,
    pub hint: String,
}

impl Problem {
    pub(super) fn new(code: Code, message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
            hint: hint.into(),
        }
    }

    pub(super) fn of_value(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self::new(codes::RECORD_VALUE, message, hint)
    }
}

/// The beginning of a user's text, on one line.
pub(super) fn shown(text: &str) -> String {
    let start = text.trim().chars().take(80);
    start
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect()
}
