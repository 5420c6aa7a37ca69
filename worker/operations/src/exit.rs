//! The exit codes that all commands share.

use std::process::ExitCode;

use windlass_engine::outcome::Outcome;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    Done,
    /// Findings, drift, or rolled back.
    Findings,
    Usage,
    /// An operator must act.
    Stuck,
}

impl From<&Outcome> for Exit {
    fn from(outcome: &Outcome) -> Self {
        match outcome.exit_code() {
            0 => Self::Done,
            1 => Self::Findings,
            _ => Self::Stuck,
        }
    }
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(match exit {
            Exit::Done => 0,
            Exit::Findings => 1,
            Exit::Usage => 2,
            Exit::Stuck => 3,
        })
    }
}
