//! A finding's hint that names a command, which reports show on a line of its own.

use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Advice<'a> {
    pub command: &'a str,
    /// Begins with a verb: "see why it is not renewed".
    pub purpose: &'a str,
}

impl<'a> Advice<'a> {
    pub fn new(command: &'a str, purpose: &'a str) -> Self {
        Self { command, purpose }
    }

    /// `None` for any other hint, also one that goes on after a semicolon.
    pub fn parse(hint: &'a str) -> Option<Self> {
        let (command, purpose) = hint.strip_prefix("run `")?.split_once("` to ")?;
        (!command.contains('`') && !purpose.contains(';')).then_some(Self { command, purpose })
    }
}

impl fmt::Display for Advice<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "run `{}` to {}", self.command, self.purpose)
    }
}
