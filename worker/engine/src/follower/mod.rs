//! Decides how one worker follows one branch or tag. Each pass reports the recent releases, queries
//! the source, releases what is new, and ends in a sleep.
//!
//! `Id` names a commit or a version, and `Problem` is the driver's description of a failure. A time
//! is the `Duration` since any fixed moment.

mod ci;
mod machine;
mod pace;
mod poller;
mod protocol;
mod statuses;
#[cfg(test)]
mod tests;

pub use machine::AppFollower;
pub use poller::{PolledSource, Pollers, REPORT_INTERVAL};
pub use protocol::{
    CiHold, CiStatus, CiVerdict, FollowAlert, FollowAnswer, FollowEffect, FollowFault,
    FollowFaultKind, FollowSettings, LatestRelease, ReleaseOutcome, ReleaseStage,
};
