//! What a gate's failed probe proves, as its `ProbeResult::seen` shows.

use super::command_end::CommandEnd;
use super::explained::{ExplainedFailure, FATAL};
use super::probe::ProbeFailure;

/// With this exit status (`EX_TEMPFAIL`) a command reports that its own request timed out.
const TIMED_OUT: i32 = 75;
/// Follows the name of a node that did not run the probe.
const UNREACHABLE: &str = "cannot be reached: ";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GateFailure {
    /// A slow node looks the same as a broken one.
    Unanswered,
    /// A proxy has no healthy backend. Its own checks may have timed out.
    BadGateway,
    /// Any other wrong answer, or a refusal.
    Wrong,
    /// An `ExplainedFailure` with the label `fatal`.
    Fatal,
}

impl GateFailure {
    pub fn parse(seen: &str) -> Self {
        if seen.starts_with(FATAL) && ExplainedFailure::parse(seen).is_some() {
            return Self::Fatal;
        }
        match CommandEnd::parse(seen) {
            Some(CommandEnd::GateTimeout(_) | CommandEnd::Exit(TIMED_OUT)) => {
                return Self::Unanswered;
            }
            Some(_) => return Self::Wrong,
            None => {}
        }
        let after_node = seen.split_once(' ').map_or("", |(_, rest)| rest);
        let timed_out = |part: &str| ProbeFailure::parse(part) == ProbeFailure::TimedOut;
        if after_node.starts_with(UNREACHABLE) || seen.split(": ").any(timed_out) {
            Self::Unanswered
        } else if ProbeFailure::parse(seen).is_bad_gateway() {
            Self::BadGateway
        } else {
            Self::Wrong
        }
    }
}
