//! Previews the pull requests of a forge. Each gets one comment and one status, which report the
//! roll after the merge. An event only wakes the worker, which then reads everything from the forge
//! and from Git: a forged or outdated webhook can cause work, but no wrong result.

pub(crate) mod comment_commands;
pub(crate) mod error;
pub mod handler;
pub mod merged_pull_requests;
pub(crate) mod missed_commands;
pub(crate) mod poller;
pub(crate) mod post_merge;
pub mod preview_policy;
pub(crate) mod previewer;
pub(crate) mod publish;
pub(crate) mod replies;
pub(crate) mod run_commands;
mod sequel;
pub(crate) mod sticky_comment;
