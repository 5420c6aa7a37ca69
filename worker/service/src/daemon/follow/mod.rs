//! Follows a commit until it is live, for `git push` and `windlass status --wait`. A follower only
//! reads, so that losing it cannot affect a roll.

pub mod application;
mod application_ending;
pub(crate) mod application_lines;
mod ending;
pub(super) mod fate;
mod node_lines;
pub mod session;
pub(super) mod task;
